/** Creating a data directory with its missing parents. */
import assert from "node:assert/strict";
import { existsSync, fstatSync, statSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { makeDurably } from "../../../src/env/node/disk.ts";
import { temporaryFolder } from "../../support/resources.ts";

const folder = temporaryFolder();

test("missing parents are created for the owner alone, and the parent of each new directory is synced", async (t) => {
  await using handle = await open(folder);
  const sync = t.mock.method(Object.getPrototypeOf(handle), "sync", async function (this: typeof handle) {
    return fstatSync(this.fd).ino;
  });
  const synced = () => Promise.all(sync.mock.calls.map(({ result }) => result));
  const parents = [join(folder, "a", "b"), join(folder, "a"), folder];
  await makeDurably(join(folder, "a", "b", "c"));
  assert.equal(statSync(join(folder, "a", "b")).mode & 0o777, 0o700);
  assert.deepEqual(
    await synced(),
    parents.map((parent) => statSync(parent).ino),
  );
  await makeDurably(join(folder, "a", "b", "c"));
  assert.equal(sync.mock.callCount(), parents.length, "an existing directory needs no sync");
});

test("a path that cannot be created is an error, and no endless loop", async () => {
  writeFileSync(join(folder, "file"), "");
  await assert.rejects(makeDurably(join(folder, "file", "x")), { code: "ENOTDIR" });
  if (existsSync("/proc/self")) await assert.rejects(makeDurably("/proc/nope/deeper"), { code: "ENOENT" });
});
