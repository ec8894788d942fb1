/** What a liveness failure records as stuck, and since when. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AccountEntry } from "../../../../src/harness/model/account.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { between, evidenceOf, INTERNAL, MEMBERS, NO_LEADER, S, type Scenario } from "./scenario.ts";

function stuckIn(scenario: Scenario): readonly string[] {
  return evidenceOf(scenario).flatMap(({ outages = [] }) => outages.map(({ what }) => what));
}

function served(shape: string): AccountEntry {
  return { workload: "api", shape, member: "n1", count: 100, startNs: S, endNs: 2 * S, outcome: "ok" };
}

function failed(shape: string): AccountEntry {
  return { ...served(shape), outcome: "unknown", reason: INTERNAL };
}

test("a shape or a duty has one identity, whether the mix, a workload or the probe finds it stuck", () => {
  const failures = ["put", "lease-expiry"].map((shape) => ({ shape, member: "n1", reason: INTERNAL }));
  const probe: RunEvent = {
    atNs: 90 * S,
    kind: "recovery-probed",
    startNs: 70 * S,
    members: MEMBERS,
    shapes: ["put"],
    failures,
  };
  assert.deepEqual(stuckIn({ put: between(20, 30, INTERNAL), account: [failed("put")], events: [probe] }), [
    "put",
    "lease expiry",
  ]);
});

test("an outage begins with its errors, not with its phase or a stray error", () => {
  const [found] = evidenceOf({ put: (second) => (second === 1 ? NO_LEADER : between(20, 30, INTERNAL)(second)) });
  assert.deepEqual(
    found.outages?.map(({ sinceNs, untilNs }) => [sinceNs, untilNs]),
    [[20 * S, 40 * S]],
  );
});

test("an outage of all writes is an identity of its own", () => {
  const put = () => INTERNAL;
  assert.deepEqual(stuckIn({ put, account: [failed("delete"), failed("get-linearizable")] }), ["all writes"]);
  assert.deepEqual(stuckIn({ put, account: [served("delete")] }), ["put"]);
  assert.deepEqual(stuckIn({ put }), ["all writes", "put"]);
  assert.ok(stuckIn({ put, account: [failed("delete"), failed("get-serializable")] }).includes("get-serializable"));
  assert.deepEqual(stuckIn({ end: { unserved: { n1: "writes" } } }), ["writes"]);
  assert.deepEqual(stuckIn({ end: { unserved: { n1: "writes", n2: "writes", n3: "writes" } } }), ["all writes"]);
});

test("an outage of all writes does not hide a shape that fails only in part", () => {
  const account = [failed("delete"), failed("get-linearizable"), served("get-linearizable")];
  assert.deepEqual(stuckIn({ put: () => INTERNAL, account }).toSorted(), ["all writes", "get-linearizable"]);
});

test("everything that is stuck is recorded, although the details list only twenty symptoms", () => {
  const account = Array.from({ length: 30 }, (_, i) => failed(`shape-${i}`));
  assert.equal(stuckIn({ account }).length, 30);
});
