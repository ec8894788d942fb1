/** A cluster that stays down because its restore has failed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { evidenceOf, fault, S } from "./scenario.ts";

const reason = "`snapshot restore` failed for n1: bad checksum";
const LOST: RunEvent = { atNs: 41 * S, kind: "cluster-lost" };
const FAILED: RunEvent = { atNs: 43 * S, kind: "fault-unproven", fault: "cut", cause: "no-effect", reason };
const RESTORED: RunEvent = {
  atNs: 42 * S,
  kind: "cluster-restored",
  revision: 1,
  lostWrites: 0,
  lostRevisions: 0,
  downtimeNs: S,
};

function summaryOf(...events: readonly RunEvent[]): string {
  const [first] = evidenceOf({
    events: [...fault(40, 44), ...events],
    end: { converged: false, unserved: { n1: "reads" } },
  });
  assert.equal(first?.kind, "liveness");
  return first.summary;
}

test("the failure is named after the restore only if that left the cluster down", () => {
  assert.equal(summaryOf(LOST, FAILED), `The cluster was not restored: ${reason}`);
  assert.match(summaryOf(LOST, { ...FAILED, fault: "kill-app" }), /^Liveness failure: n1 served no reads/);
  assert.match(summaryOf(FAILED), /^Liveness failure: n1 served no reads/);
  assert.match(summaryOf(LOST, RESTORED, FAILED), /^Liveness failure: n1 served no reads/);
});
