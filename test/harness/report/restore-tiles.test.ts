/** The tiles that show the cost of a restore in a run's report. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { restoreTiles } from "../../../src/harness/report/run/overview.ts";

test("the tiles count the lost writes and the downtime", () => {
  assert.deepEqual(restoreTiles({}), []);
  const [lost, downtime] = restoreTiles({ restore: { lostWrites: 27, lostRevisions: 31, downtimeNs: 2e9 } }).map(
    ({ markup }) => markup,
  );
  assert.match(lost, /Lost writes.*27.*the restore undid 31 revisions/s);
  assert.match(downtime, /Downtime.*2\.00 s.*until the restored cluster served/s);
});
