/** Carries of each version, as they were stored. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Base } from "../../../../src/harness/checks/index/base.ts";
import { PACKAGE_FOLDER } from "../../../../src/harness/host/package.ts";
import { loadCarry } from "../../../../src/harness/run/epochs/carry-files.ts";
import { readCarry } from "../../../../src/harness/stored/epochs/files.ts";

const FOLDER = join(PACKAGE_FOLDER, "test/harness/run/epochs/stored-run");

test("a carry of version 1 has its keys only in the base once it is loaded", () => {
  assert.equal(readCarry(FOLDER, 4)?.version, 1);
  const past = loadCarry(FOLDER, 4)?.model.past ?? assert.fail();
  assert.ok(past.keyCount > 0);
  assert.deepEqual(["layers" in past, "keys" in past, "changes" in past], [true, false, false]);
});

test("a carry of version 2 has the last change of each key in its base", () => {
  const folder = FOLDER.replace(/stored-run$/, "stored-base");
  assert.equal(readCarry(folder, 4)?.version, 2);
  const { layers, floor } = loadCarry(folder, 4)?.model.past ?? assert.fail();
  const base = new Base(layers, floor);
  const last = [0, 1, 2].map((key) => base.changesOf(`faultline/${key}`).at(-1));
  assert.deepEqual(
    last.map(({ value, modRevision }) => `${value} at ${modRevision}`),
    ["62 at 28", "75 at 33", "79 at 35"],
  );
});
