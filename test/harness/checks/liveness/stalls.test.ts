/** A stall of the host, or an election timeout that is only assumed, excuses only what a delay can cause. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { agreed } from "../carried-state.ts";
import { between, evidenceOf, HEADER, INTERNAL, kindOf, MEMBERS, runOf, S, shortOfCpu } from "./scenario.ts";

const CORRUPT = "etcdserver: corrupt cluster";

test("a stall does not excuse a member that refuses its requests after the load", () => {
  const kindWith = (errors) =>
    kindOf({ end: { unserved: { n1: "reads" }, ...errors }, hostStalls: shortOfCpu(41, 62) });
  assert.equal(kindWith({ frequentReason: "deadline exceeded", wasRefused: false }), "inconclusive");
  assert.equal(kindWith({ frequentReason: "boom", wasRefused: true }), "liveness");
  // Earlier releases stored only the message.
  assert.equal(kindWith({ frequentReason: CORRUPT }), "liveness");
  for (const frequentReason of ["etcdserver: no leader", "connection lost: ECONNRESET", undefined])
    assert.equal(kindWith({ frequentReason }), "inconclusive", frequentReason);
});

test("a stall does not excuse a probe that was mostly refused, even if its last attempt timed out", () => {
  const kindWith = (frequentReason) => {
    const failures = [{ shape: "put", member: "n1", reason: DEADLINE_REASON, frequentReason, successes: 0 }];
    const probe = {
      atNs: 82 * S,
      kind: "recovery-probed",
      startNs: 62 * S,
      members: MEMBERS,
      shapes: ["put"],
      failures,
    };
    return kindOf({ events: [probe], hostStalls: shortOfCpu(62, 82) });
  };
  assert.equal(kindWith(DEADLINE_REASON), "inconclusive");
  assert.equal(kindWith(`data loss: ${CORRUPT}`), "liveness");
});

/** n1 leads, `away` are down from 1 s to `healed`, and n2 is elected at `elected`. */
function failover({ away = ["n1"], elected = 16, healed = 39 } = {}) {
  const events = [
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    { atNs: S, kind: "fault-injected", fault: "kill", members: away, description: "", consequence: { members: away } },
    { atNs: elected * S, kind: "leader", member: "n2", term: 3 },
    { atNs: healed * S, kind: "fault-healed", fault: "kill" },
  ];
  return { events, put: between(1, 16, DEADLINE_REASON), isTimingAssumed: true };
}

test("a slow failover of a running cluster is inconclusive, and names the assumed value and the key", () => {
  const [found] = evidenceOf(failover());
  assert.deepEqual([found.kind, found.cause], ["inconclusive", "unknown-timing"]);
  assert.match(found.summary, /`availability\.electionTimeout`.* assumed 1\.0 s/);
  assert.equal(kindOf(failover({ healed: 2 })), "inconclusive");
  assert.equal(kindOf(failover({ away: ["n2", "n3"], healed: 2 })), "inconclusive");
});

test("a failover is over once a later request has succeeded, so a later election does not extend it", () => {
  // n1 returns in time to stay in office, and loses it long afterwards.
  const scenario = { ...failover({ healed: 2, elected: 38 }), put: between(20, 30, DEADLINE_REASON) };
  assert.equal(kindOf(scenario), "liveness");
  const { records, events, liveness } = runOf(scenario);
  const run = { seconds: 150, header: HEADER, operations: records, events, options: { liveness } };
  assert.ok(agreed(run, ({ outcome }) => outcome.reasons.some(({ kind }) => kind === "liveness"), [7, 30]));
});

test("waiver assumed-timing stops at stated timing, refusals, other outages and the probes after the load", () => {
  assert.equal(kindOf({ ...failover(), isTimingAssumed: false }), "liveness");
  assert.equal(kindOf({ ...failover(), put: between(1, 16, INTERNAL) }), "liveness");
  assert.equal(kindOf({ ...failover(), put: between(1, 35, DEADLINE_REASON) }), "liveness");
  assert.equal(kindOf(failover({ elected: 3 })), "liveness");
  assert.equal(kindOf(failover({ away: ["n3"] })), "liveness");
  assert.match(kindOf({ ...failover({ elected: 60 }), end: { unserved: { n1: "reads" } } }), /^liveness/);
});
