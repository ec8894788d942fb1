/** A member that an operator has replaced may refuse requests as a learner, like one that is restarting. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { INTERNAL, kindOf, S } from "./scenario.ts";

const LEARNER = "failed precondition: etcdserver: rpc not supported for learner";

function kindWith(reason: string, replaced: string, thresholds = ["request.steady.errors <= 100%"]): string {
  const watches = { workload: "watchers", shape: "watch-from-revision", member: "n3", outcome: "failed" };
  const account = [{ ...watches, reason, count: 20, startNs: 9 * S, endNs: 10 * S }];
  const events = [{ atNs: 9 * S, kind: "member-replaced", member: replaced, formerId: "1", memberId: "2" }];
  return kindOf({ account, events, thresholds });
}

test("a plan that allows errors allows those of a replaced member's time as a learner, and no other refusal", () => {
  assert.equal(kindWith(LEARNER, "n3"), "pass,planned-errors");
  assert.equal(kindWith(LEARNER, "n2"), "liveness");
  assert.equal(kindWith(INTERNAL, "n3"), "liveness");
  assert.equal(kindWith(LEARNER, "n3", []), "liveness");
});
