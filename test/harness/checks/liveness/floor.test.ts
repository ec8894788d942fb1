/** The floor, what the links of network faults explain, and the warning of an excused outage. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLiveness } from "../../../../src/harness/checks/liveness/liveness.ts";
import { receiversOf } from "../../../../src/harness/faults/network/links.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { DELAY, FLOOR, MAINTENANCE, OUTAGE, QUEUED_MAINTENANCE } from "../../../../src/harness/model/consequence.ts";
import { ALL_WRITES } from "../../../../src/harness/model/failure.ts";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { decideOutcome } from "../../../../src/harness/model/outcome.ts";
import { Availability } from "../../../../src/harness/policy/availability.ts";
import { policyLines } from "../../../../src/harness/report/text/policy.ts";
import { slowTest } from "../../../support/effort.ts";
import { agreed } from "../carried-state.ts";
import {
  allEvidenceOf,
  between,
  evidenceOf,
  HEADER,
  INTERNAL,
  kindOf,
  MEMBERS,
  NO_LEADER,
  runOf,
  S,
  STEADY,
  shortOfCpu,
} from "./scenario.ts";

const FOUR = [...MEMBERS, "n4"];
const FIVE = [...FOUR, "n5"];
const TIMING = { deadlineMs: 2000, electionTimeoutMs: 1000, topologyRttMs: 0 };
const NO_SPACE = "resource exhausted: etcdserver: mvcc: database space exceeded";
const COMPACTED = "out of range: etcdserver: mvcc: required revision has been compacted";
const OLD_LOGIN = "invalid argument: etcdserver: revision of auth store is old";

/** "n1>n2" is one direction of a link, and "n1-n2" both. */
function receivers(text: string) {
  return receiversOf(
    text.split(" ").flatMap((link) => {
      const ends = link.split(/[->]/);
      return link.includes(">") ? [ends] : [ends, ends.toReversed()];
    }),
  );
}
const cut = (links) => ({ ...FLOOR, links: { effect: "cut", receivers: receivers(links) } });
const lossy = (links) => ({ ...DELAY, links: { effect: "unreliable", receivers: receivers(links) } });
const delay = (delayMs, links) => ({ ...DELAY, links: { effect: "delay", receivers: receivers(links), delayMs } });
const fault = (consequence, from = 2, to = 38, name = "f") => [
  { atNs: from * S, kind: "fault-injected", fault: name, members: [], description: "", consequence },
  { atNs: to * S, kind: "fault-healed", fault: name },
];
const leader = (member, second = 0, term = 2) => ({ atNs: second * S, kind: "leader", member, term });
const step = (member, standing, second = 0) => ({
  atNs: second * S,
  kind: "fault-stepped",
  fault: "f",
  member,
  standing,
});

const DEAF_LEADER = [leader("n1"), ...fault(cut("n2>n1 n3>n1"))];
const NO_WRITES = between(2, 38, NO_LEADER);

/** The members whose writes count under these faults while n1 is the last leader, or "none" without a floor. */
function floorOf(consequences, { members = MEMBERS, events = [] } = {}) {
  const availability = new Availability(members, TIMING);
  const injected = consequences.map((consequence, i) => fault(consequence, 0, 1, `f${i}`)[0]);
  for (const event of [leader("n1"), ...injected, ...events]) availability.advance(event);
  return availability.floorMembers?.join(" ") ?? "none";
}

/** Like `kindOf`, for a load that sends only the puts for which `isSent` holds. */
function kindWithOnly(isSent, scenario) {
  const { records, events, liveness } = runOf(scenario);
  const operations = Operations.of(records.filter(({ id, member }) => isSent(id / 30, member, id)));
  const evidence = checkLiveness({ header: HEADER, operations, events }, liveness);
  return evidence.flatMap(({ kind, cause, coverage }) => (coverage === undefined ? (cause ?? kind) : [])).join();
}

test("a majority that commits nothing under a one-way partition misses the floor", () => {
  const [missed, ...others] = evidenceOf({ events: DEAF_LEADER, put: NO_WRITES });
  assert.match(
    missed.summary,
    /^Liveness failure: no write succeeded for 24\.9 s in f \(12\.0 s to 36\.9 s\), although a majority was connected and the recovery time had passed \(500 writes to n2, n3/,
  );
  assert.equal(missed.outages[0].what, ALL_WRITES);
  assert.deepEqual(others, []);
});

test("the floor begins after the recovery time, and is missed after as long again without any success", () => {
  const kindWith = (put) => kindOf({ events: DEAF_LEADER, put });
  assert.equal(kindWith(between(2, 11.5, NO_LEADER)), "pass");
  assert.equal(kindWith(between(2, 21.5, NO_LEADER)), "pass,warning");
  assert.equal(kindWith(between(2, 22.5, NO_LEADER)), "liveness");
  assert.equal(kindWith(between(25, 35.5, NO_LEADER)), "liveness");
  assert.equal(
    kindWith((second, _, i) => i % 270 !== 1 && NO_WRITES(second)),
    "pass",
  );
});

test("a deadline that outlasts the fault hides no outage", () => {
  const put = (second) => second >= 2 && second < 38 && 38.5 - second;
  assert.equal(kindOf({ events: DEAF_LEADER, put, deadlineMs: 60_000 }), "liveness");
});

test("the wait of lost writes in a ramp's idle step does not prolong an outage, but one before it counts", () => {
  const phase = { loop: { ...STEADY.loop, to: 0, steps: 4 } };
  const kindFrom = (from: number) => {
    const put = (second) => second >= from && 39 - second;
    return kindWithOnly((second) => second < 30, { events: DEAF_LEADER, put, phase, deadlineMs: 60_000 });
  };
  assert.equal(kindFrom(25), "pass");
  assert.equal(kindFrom(18), "liveness");
});

test("a few failed writes are inconclusive, and a time without writes is unchecked", () => {
  const scenario = { events: DEAF_LEADER, put: NO_WRITES };
  assert.equal(
    kindWithOnly((_, __, id) => id % 120 === 1, scenario),
    "unresponsive",
  );
  assert.equal(
    kindWithOnly((second) => second < 2 || Math.floor(second) % 15 === 0, scenario),
    "pass",
  );
  assert.equal(
    kindWithOnly((_, member) => member === "n1", scenario),
    "pass,warning",
  );
});

test("an outage reaches into a later phase only if that goes on writing, and does not outlast its last phase", () => {
  /** The puts fail from 13 s to 25 s. A phase ends at each of `ends`, and only `isSent` puts are sent. */
  const kindWith = (ends, isSent, put = between(13, 25, NO_LEADER)) => {
    const intervals = ends.map((end, i) => {
      const phase = { ...STEADY, name: `p${i}` };
      return { phase, name: "f", faults: ["f"], startNs: (ends[i - 1] ?? 0) * S, endNs: end * S };
    });
    return kindWithOnly(isSent, { events: DEAF_LEADER, put, intervals, deadlineMs: 20_000 });
  };
  const outside = (from, to) => (second) => second < from || second >= to;
  assert.equal(kindWith([15, 23, 40], outside(15, 23)), "pass");
  assert.equal(kindWith([15, 23, 40], outside(15, 15)), "liveness");
  const waitUntil = (end) => (second) => second >= 13 && second < 15 && end - second;
  assert.equal(kindWith([15], outside(15, 40), waitUntil(25)), "pass");
});

test("each change starts the recovery time again, but an election does not", () => {
  const kindWith = (...more) => kindOf({ events: [...DEAF_LEADER, ...more], put: NO_WRITES });
  assert.equal(kindWith(step("n1", "changing", 20)), "pass,warning");
  assert.equal(kindWith(...fault(lossy("clients-n1"), 20, 38, "g")), "pass,warning");
  assert.equal(kindWith(leader("n2", 10, 3), leader("n3", 20, 4), leader("n2", 30, 5)), "liveness");
});

test("what allows errors also allows them below the floor, and no other errors", () => {
  const kindWith = (reason, plan, ...more) =>
    kindOf({ events: [...DEAF_LEADER, ...more], put: between(2, 38, reason), ...plan });
  assert.equal(kindWith(NO_LEADER, { thresholds: ["request.run.errors <= 100%"] }), "pass,warning");
  assert.equal(kindWith(NO_LEADER, { mayOverload: true }), "pass,warning");
  assert.equal(kindWith(INTERNAL, { mayOverload: true }), "liveness");
  assert.equal(kindWith(NO_SPACE, { hasQuota: true }), "pass");
  assert.equal(kindWith(NO_SPACE, {}), "liveness");
  assert.equal(kindWith(NO_LEADER, { hostStalls: shortOfCpu(12, 30) }), "inconclusive");
  assert.equal(kindWith(NO_LEADER, { hostStalls: shortOfCpu(12, 13) }), "liveness");
  assert.equal(kindWith(INTERNAL, { hostStalls: shortOfCpu(12, 30) }), "liveness");
  assert.equal(kindWith(NO_LEADER, {}, ...fault({ clients: ["n2", "n3"] }, 2, 38, "g")), "pass,warning");
  assert.equal(kindWith(OLD_LOGIN, {}, ...fault({ errors: ["expired-login"] }, 2, 38, "g")), "pass,warning");
  assert.equal(kindWith(OLD_LOGIN, {}), "liveness");
});

test("a call that hangs suspends the floor only if it can block the store for that long", () => {
  const kindWith = (consequence, dbBytes, reason = DEADLINE_REASON, ...more) => {
    const call = [...fault(consequence, 2, 38, "g"), { atNs: 3 * S, kind: "calls-started", fault: "g" }];
    return kindOf({ events: [...DEAF_LEADER, ...call, ...more], put: between(2, 38, reason), dbBytes });
  };
  const small = 32 * 2 ** 20;
  assert.equal(kindWith(MAINTENANCE, small), "liveness");
  assert.equal(kindWith(MAINTENANCE, small, NO_LEADER, leader("n2", 15, 3), leader("n3", 28, 4)), "liveness");
  assert.equal(kindWith(MAINTENANCE, small + 1), "pass,warning");
  assert.equal(kindWith(MAINTENANCE, undefined), "pass,warning");
  assert.equal(kindWith(QUEUED_MAINTENANCE, small), "pass,warning");
  assert.equal(kindWith(MAINTENANCE, undefined, INTERNAL), "liveness");
});

test("a call that hangs does not excuse a store that never fails over", () => {
  const kindWith = (consequence) => {
    const call = [...fault(consequence, 1, 38, "g"), { atNs: 3 * S, kind: "calls-started", fault: "g" }];
    const events = [leader("n1"), ...fault({ members: ["n1"] }), ...call];
    return kindOf({ events, put: between(3, 36, DEADLINE_REASON), dbBytes: 1e6 });
  };
  assert.equal(kindWith(MAINTENANCE), "liveness");
  // Stored runs have this consequence for all calls.
  assert.equal(kindWith({ errorsDuringCalls: ["timeout", "backpressure"] }), "pass,warning");
});

test("a write that the majority rightly refuses ends an outage, since it could not have succeeded", () => {
  /** Each second, one write to n2 is lost. The others are refused by `refusing`, and time out elsewhere. */
  const kindWith = (reason, refusing, plan) => {
    const errorOf = (member, i) => (refusing.includes(member) && i % 30 !== 1 ? reason : DEADLINE_REASON);
    const events = [...DEAF_LEADER, ...fault({ errors: ["expired-login"] }, 2, 38, "g")];
    return kindOf({ events, put: (second, member, i) => between(2, 36, errorOf(member, i))(second), ...plan });
  };
  assert.equal(kindWith(NO_SPACE, MEMBERS, { hasQuota: true }), "pass");
  assert.equal(kindWith(OLD_LOGIN, MEMBERS), "pass,warning");
  assert.equal(kindWith(COMPACTED, MEMBERS, { form: "look-back" }), "pass");
  assert.equal(kindWith(COMPACTED, MEMBERS), "liveness");
  assert.equal(kindWith(NO_SPACE, ["n1"], { hasQuota: true }), "liveness");
  assert.equal(kindWith(OLD_LOGIN, ["n1"]), "liveness");
});

test("a quota excuses below the floor only the writes that need space", () => {
  const kindWith = (request) => {
    const refused = { workload: "api", member: "n2", outcome: "failed", reason: NO_SPACE, count: 1, ...request };
    const account = Array.from({ length: 30 }, (_, i) => ({ ...refused, startNs: (5 + i) * S, endNs: (5 + i) * S }));
    const probed = { atNs: 63 * S, kind: "recovery-probed", startNs: 62 * S, members: [], shapes: [], failures: [] };
    return kindWithOnly((second) => second < 2, { events: [...DEAF_LEADER, probed], account, hasQuota: true });
  };
  assert.equal(kindWith({ shape: "multi-write-txn" }), "pass");
  assert.equal(kindWith({ shape: "multi-write-txn", hasNoPut: true }), "liveness");
  assert.equal(kindWith({ shape: "unlock" }), "liveness");
});

test("a closed loop excuses an outage only if its writes were queueing before it", () => {
  const kindAfter = (seconds) =>
    kindOf({
      events: DEAF_LEADER,
      phase: { loop: { kind: "closed", concurrency: 60 } },
      put: (second) => (second < 5 ? seconds : DEADLINE_REASON),
    });
  assert.deepEqual([1.5, 0.01].map(kindAfter), ["pass,warning", "liveness"]);
});

test("steady cuts leave the floor if a majority is connected, or if every voter reaches one", () => {
  assert.equal(floorOf([cut("n1>n2 n1>n3")]), "n2 n3");
  assert.equal(floorOf([cut("n1-n3")]), "n1 n2");
  assert.equal(floorOf([cut("n1-n3"), { members: ["n1"] }]), "n2 n3");
  assert.equal(floorOf([cut("n1-n3"), { members: ["n2"] }]), "none");
  assert.equal(floorOf([cut("n1>n2"), cut("n2>n3"), cut("n3>n1")]), "none");
  assert.equal(floorOf([cut("n1-n3 n2-n4")], { members: FOUR }), "n1 n2 n4");
  assert.equal(floorOf([cut("n2-n4"), { members: ["n1"] }], { members: FOUR }), "none");
  const ring = cut("n1-n3 n1-n4 n2-n4 n2-n5 n3-n5");
  assert.equal(floorOf([ring], { members: FIVE }), "n1 n2 n5");
  assert.equal(floorOf([ring, { members: ["n1"] }], { members: FIVE }), "none");
});

test("unreliable links and impaired members leave the floor while the leader has a majority without them", () => {
  for (const consequence of [lossy("n1-n3 n2-n3"), delay(2000, "n1>n3 n2>n3"), { ...FLOOR, impaired: ["n3"] }]) {
    assert.equal(floorOf([consequence]), "n1 n2");
    assert.equal(floorOf([consequence], { events: [leader("n3")] }), "none");
    assert.equal(floorOf([consequence, { members: ["n2"] }]), "none");
    assert.equal(floorOf([consequence, { members: ["n3"] }], { events: [leader("n3")] }), "n1 n2");
  }
  assert.equal(floorOf([lossy("clients-n2")]), "n1 n3");
});

test("the majority is that of the current voters, without learners and members that are behind", () => {
  const after = (...events) => floorOf([FLOOR, { members: ["n3"] }], { events });
  assert.equal(after(step("n4", "outside")), "n1 n2");
  assert.equal(after(step("n4", "changing")), "none");
  assert.equal(after(step("n4", "voting")), "n1 n2 n4");
  assert.equal(after(step("n2", "changing")), "none");
  const back = fault({ members: ["n2"] });
  assert.equal(after(...back), "none");
  assert.equal(after(...back, { atNs: 0, kind: "caught-up", members: ["n2"] }), "n1 n2");
  const shrunk = ["n3", "n4", "n5"].map((member) => step(member, "outside"));
  assert.equal(floorOf([FLOOR], { members: FIVE, events: shrunk }), "n1 n2");
});

test("the faults of plugins and of stored runs have no floor, but their outages get a warning", () => {
  assert.equal(floorOf([FLOOR, undefined]), "none");
  for (const consequence of [undefined, DELAY]) {
    const [pass, warning] = evidenceOf({ events: fault(consequence), put: NO_WRITES });
    assert.equal(pass.kind, "pass");
    assert.match(warning.summary, /^No write succeeded for 35\.8 s in f /);
  }
});

test("the loss of the quorum and the recovery from it get no warning", () => {
  for (const consequence of [{ members: ["n1", "n2"] }, cut("n1>n2 n2>n3 n3>n1"), OUTAGE]) {
    const events = [...fault(consequence, 2, 15, "g"), ...fault(undefined)];
    assert.equal(kindOf({ events, put: between(2, 34, NO_LEADER) }), "pass");
    assert.equal(kindOf({ events, put: NO_WRITES }), "pass,warning");
  }
});

test("a delay explains nothing if ten round trips fit into the deadline and the election timeout", () => {
  const kindWith = (delaysMs, options = {}) => {
    const delays = delaysMs.flatMap((ms, i) => fault(delay(ms, "n1-n2 n1-n3 n2-n3"), 2, 38, `f${i}`));
    return kindOf({ events: [leader("n1"), ...delays], put: between(10, 15, DEADLINE_REASON), ...options });
  };
  assert.equal(kindWith([50]), "liveness");
  assert.equal(kindWith([51]), "pass");
  assert.equal(kindWith([30, 30]), "pass");
  assert.equal(kindWith([50], { deadlineMs: 900 }), "pass");
  assert.equal(kindWith([50], { topologyRttMs: 10 }), "pass");
});

test("a follower's delay within the election timeout explains only its own errors, and those of an election", () => {
  const kindWith = (ms, failing, ...more) =>
    kindOf({
      events: [leader("n1"), ...fault(delay(ms, "n1-n3 n2-n3")), ...more],
      put: (second, member) => member === failing && between(10, 15, DEADLINE_REASON)(second),
    });
  assert.equal(kindWith(350, "n3"), "pass");
  assert.equal(kindWith(350, "n2"), "liveness");
  assert.equal(kindWith(600, "n2"), "pass");
  assert.equal(kindWith(350, "n2", leader("n3", 1, 3)), "pass");
  assert.equal(kindWith(350, "n2", leader("n2", 11, 3)), "pass");
  assert.equal(kindWith(350, "n2", leader("n2", 25, 3)), "liveness");
});

const coverageLines = (outcome) => policyLines(outcome, { isAboutFaults: true }).head;

test("the coverage line names the fault that excused the rest", () => {
  const lineOf = (events) => coverageLines(decideOutcome(["liveness"], allEvidenceOf({ events }))).join();
  assert.match(
    lineOf(DEAF_LEADER),
    /checked before the faults, but not .*; the other requests were allowed to fail because of f, but a connected majority had to commit some write$/,
  );
  assert.match(
    lineOf([...fault(FLOOR, 2, 5), ...fault(FLOOR, 6, 20, "g")]),
    /; the other requests were allowed to fail because of g and 1 other fault$/,
  );
});

slowTest("epochs find the outages of the whole history", () => {
  const kinds = [11, 20, 38].map((until) => {
    const { records, events, liveness } = runOf({ events: DEAF_LEADER, put: between(2, until, DEADLINE_REASON) });
    const run = { seconds: 150, header: HEADER, operations: records, events, options: { liveness } };
    const view = ({ outcome }) =>
      [...outcome.reasons, ...outcome.notes].filter(({ subject }) => subject === "liveness" || subject === "outage");
    return agreed(run, view, [7, 30]).flatMap(({ kind }) => (kind === "pass" ? [] : kind));
  });
  assert.deepEqual(kinds, [[], ["warning"], ["liveness"]]);
});
