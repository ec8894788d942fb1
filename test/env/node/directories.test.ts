/** Recursive directory creation. */
import assert from "node:assert/strict";
import { existsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { makeDirectories } from "../../../src/env/node/directories.ts";
import { temporaryFolder } from "../../support/resources.ts";

const folder = temporaryFolder();

test("missing parents are created with the given mode, and existing directories are kept", () => {
  const made = makeDirectories(join(folder, "a", "b", "c"), 0o700);
  assert.deepEqual(made, [join(folder, "a"), join(folder, "a", "b"), join(folder, "a", "b", "c")]);
  assert.equal(statSync(join(folder, "a", "b")).mode & 0o777, 0o700);
  assert.deepEqual(makeDirectories(join(folder, "a", "b", "c"), 0o700), []);
});

test("a path that cannot be created throws instead of looping", () => {
  writeFileSync(join(folder, "file"), "");
  assert.throws(() => makeDirectories(join(folder, "file", "x")), { code: "ENOTDIR" });
  if (existsSync("/proc/self")) assert.throws(() => makeDirectories("/proc/nope/deeper"), { code: "ENOENT" });
});
