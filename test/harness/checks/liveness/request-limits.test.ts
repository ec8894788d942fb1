/** Requests that exceed a limit of the store leave liveness undecided, and hide no other failure. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FLOOR } from "../../../../src/harness/model/consequence.ts";
import { PROBE_SOURCE } from "../../../../src/harness/model/request-limits.ts";
import { agreed } from "../carried-state.ts";
import { between, evidenceOf, HEADER, INTERNAL, kindOf, MEMBERS, runOf, S } from "./scenario.ts";

const TOO_LARGE = "invalid argument: etcdserver: request is too large";
const TOO_MANY = "invalid argument: etcdserver: too many operations in txn request";
const BYTES = { flag: "max-request-bytes", value: 32768, sources: ["put"] } as const;
const REFUSED = { put: () => TOO_LARGE, exceededLimits: [BYTES] };

test("the refusals under each limit are inconclusive, and name it", () => {
  for (const [flag, reason] of [
    ["max-request-bytes", TOO_LARGE],
    ["max-request-bytes", "resource exhausted: grpc: received message larger than max (900040 vs. 557056)"],
    ["max-txn-ops", TOO_MANY],
    ["max-txn-read-bytes", "resource exhausted: etcdserver: txn would read more than --max-txn-read-bytes"],
  ] as const) {
    const [found, ...others] = evidenceOf({ put: () => reason, exceededLimits: [{ ...BYTES, flag }] });
    assert.deepEqual([found.kind, found.cause, others], ["inconclusive", "request-limit", []]);
    assert.match(found.summary, new RegExp(`^Requests exceeded the store's ${flag} of 32768, .* 100 % of put`));
  }
  const { records, events, liveness } = runOf(REFUSED);
  const run = { seconds: 150, header: HEADER, operations: records, events, options: { liveness } };
  assert.ok(agreed(run, ({ outcome }) => outcome.reasons.some(({ cause }) => cause === "request-limit"), [7, 30]));
});

test("waiver oversized-requests stops at other requests, other limits and other errors", () => {
  assert.equal(kindOf({ ...REFUSED, exceededLimits: [] }), "liveness");
  assert.equal(kindOf({ ...REFUSED, form: "look-back" }), "liveness");
  assert.equal(kindOf({ ...REFUSED, put: () => TOO_MANY }), "liveness");
  // 4 % of all puts, but every one that is within the limit.
  const [found] = evidenceOf({ ...REFUSED, put: (_second, _member, i) => (i % 25 === 0 ? INTERNAL : TOO_LARGE) });
  assert.equal(found.kind, "liveness");
  assert.match(found.summary, /48 of 48.*boom$/);
});

test("the refusals of one member, or of a part of the run, prevent a pass", () => {
  assert.equal(
    kindOf({ ...REFUSED, put: (second, member) => member === "n2" && second < 4 && TOO_LARGE }),
    "inconclusive",
  );
  assert.equal(kindOf({ ...REFUSED, put: between(10, 20, TOO_LARGE) }), "inconclusive");
});

test("a majority that refuses every write has not missed the floor", () => {
  const consequence = { ...FLOOR, members: ["n1"] };
  const events = [
    { atNs: 0, kind: "leader", member: "n2", term: 2 },
    { atNs: S, kind: "fault-injected", fault: "kill", members: ["n1"], description: "", consequence },
    { atNs: 39 * S, kind: "fault-healed", fault: "kill" },
  ] as const;
  assert.equal(kindOf({ ...REFUSED, events }), "inconclusive");
});

test("a refused probe is excused only if the probe may exceed the limit, and nothing else failed", () => {
  const kindWith = (sources: readonly string[], ...reasons: readonly string[]): string => {
    const failures = reasons.map((reason, i) => ({ shape: "put", member: MEMBERS[i], reason, successes: 0 }));
    const probe = {
      atNs: 82 * S,
      kind: "recovery-probed",
      startNs: 62 * S,
      members: MEMBERS,
      shapes: ["put"],
      failures,
    };
    return kindOf({ events: [probe], exceededLimits: [{ ...BYTES, sources }] });
  };
  assert.equal(kindWith([PROBE_SOURCE], TOO_LARGE), "inconclusive");
  assert.equal(kindWith(["put"], TOO_LARGE), "liveness");
  assert.equal(kindWith([PROBE_SOURCE], TOO_LARGE, INTERNAL), "liveness");
});
