/** Creating a run's folder. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { makeFolder } from "../../../src/harness/run/folder.ts";
import { temporaryFolder } from "../../support/resources.ts";

const folder = temporaryFolder();

test("a name that is taken gets a suffix, and the reports folder is created with its parents", () => {
  const reportsDir = join(folder, "a", "reports");
  assert.deepEqual([makeFolder(reportsDir, "run"), makeFolder(reportsDir, "run")], ["run", "run-2"]);
});

test("a file in place of the reports folder is an error, and not a name that is taken", () => {
  writeFileSync(join(folder, "file"), "");
  assert.throws(() => makeFolder(join(folder, "file"), "run"), /cannot create .*; choose another folder with --out$/);
});
