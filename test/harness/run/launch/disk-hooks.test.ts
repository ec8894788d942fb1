/** When etcd-ts is launched with its test hooks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WAL_SEGMENT_VARIABLE } from "../../../../src/base/control-file.ts";
import { needsDiskHooks } from "../../../../src/harness/run/launch/disk-hooks.ts";

test("only what acts inside the server needs its hooks", () => {
  const env = { [WAL_SEGMENT_VARIABLE]: "65536" };
  for (const options of [{ disks: { injectable: true } }, { failpoints: true }, { instruments: true }, { env }])
    assert.equal(needsDiskHooks(options), true, JSON.stringify(options));
  assert.equal(needsDiskHooks({ disks: { powerLoss: true, megabytes: 64 }, env: { GOGC: "10" } }), false);
});
