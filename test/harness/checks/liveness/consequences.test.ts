/** A fault excuses only what it explains: who must serve under each consequence, and how much a verdict has checked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limitOf } from "../../../../src/harness/checks/liveness/allowances.ts";
import { disruptionsOf } from "../../../../src/harness/checks/liveness/disruptions.ts";
import { DELAY, MAINTENANCE } from "../../../../src/harness/model/consequence.ts";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { decideOutcome, evidenceOfPart } from "../../../../src/harness/model/outcome.ts";
import { mergeEvidence } from "../../../../src/harness/policy/series.ts";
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
} from "./scenario.ts";

const N1_AWAY = { members: ["n1"] };
const NO_SPACE = "resource exhausted: etcdserver: mvcc: database space exceeded";
const PROBED = { atNs: 63 * S, kind: "recovery-probed", startNs: 62 * S, members: MEMBERS, shapes: [], failures: [] };

const fault = (consequence, from, to, name = "f", more = {}) => [
  { atNs: from * S, kind: "fault-injected", fault: name, members: [], description: "", consequence, ...more },
  { atNs: to * S, kind: "fault-healed", fault: name },
];
const calls = (from, to, more = {}) => [
  { atNs: from * S, kind: "calls-started", fault: "f" },
  { atNs: to * S, kind: "calls-ended", fault: "f", ...more },
];
const leader = (member, second, term) => ({ atNs: second * S, kind: "leader", member, term });
const caughtUp = (member, second) => ({ atNs: second * S, kind: "caught-up", members: [member] });
const onMember = (wanted, from, to) => (second, member) => member === wanted && between(from, to, NO_LEADER)(second);

/** One of the sets of `disruptionsOf` in seconds, such as "5-15 39-50". */
function periods(events, { set = "exempt", members = MEMBERS, recoverySeconds = 10 } = {}) {
  const sorted = events.toSorted((a, b) => a.atNs - b.atNs);
  const { spans } = disruptionsOf(sorted, members, [], recoverySeconds * S)[set];
  return spans.map(({ startNs, endNs }) => `${startNs / S}-${endNs / S}`).join(" ");
}

test("waiver explained-by-fault stops at the recovery time for the quorum that remains", () => {
  const events = fault(N1_AWAY, 5, 35);
  assert.equal(kindOf({ events, put: onMember("n1", 5, 40) }), "pass");
  assert.equal(kindOf({ events, put: between(5, 15, NO_LEADER) }), "pass");
  assert.equal(kindOf({ events, put: between(34, 40, NO_LEADER) }), "pass");
  assert.equal(kindOf({ events, put: onMember("n2", 5, 17) }), "liveness");
  assert.equal(
    evidenceOf({ events, put: between(5, 35, NO_LEADER) })[0].summary,
    `Liveness failure: 100 % of put requests failed in f (15.0 s to 34.0 s) on the quorum that remained without n1 (380 of 380, limit 5 %); most frequent error: ${NO_LEADER}`,
  );
});

test("no member must serve without a quorum, or beside a fault that states no consequence", () => {
  const away = fault(N1_AWAY, 5, 90);
  assert.equal(periods(away), "5-15 89-100");
  assert.equal(periods(fault(undefined, 5, 90)), "5-100");
  assert.equal(periods([...away, ...fault(undefined, 30, 50, "g")]).split(" ")[1], "30-100");
  assert.equal(periods(away, { members: ["n1", "n2"] }), "5-100");
  const two = fault({ members: ["n1", "n2"] }, 5, 90);
  assert.equal(periods(two), "5-100");
  assert.equal(periods(two, { members: [...MEMBERS, "n4", "n5"] }), "5-15 89-100");
  assert.equal(periods([...away, { atNs: 30 * S, kind: "member-exited", member: "n2", crashed: true }]), "5-15 30-100");
});

test("learners are no part of a quorum, but a member without clients is", () => {
  const added = { atNs: 0, kind: "member-added", member: "n3", isLearner: true };
  assert.equal(periods([added, ...fault(N1_AWAY, 5, 90)], { members: ["n1", "n2"] }), "5-100");
  const events = [...fault(N1_AWAY, 5, 35), ...fault({ clients: ["n2"] }, 5, 35, "g")];
  assert.equal(kindOf({ events, put: onMember("n2", 5, 35) }), "pass");
  assert.equal(kindOf({ events, put: onMember("n3", 5, 35) }), "liveness");
});

test("the recovery time has a minimum only while a member is away, and starts when the fault is in place", () => {
  assert.equal(periods(fault(N1_AWAY, 5, 30), { recoverySeconds: 2 }), "5-10.8 29-32");
  assert.equal(periods(fault(N1_AWAY, 5, 5.5), { recoverySeconds: 2 }), "5-7.5");
  assert.equal(periods(fault(N1_AWAY, 5, 90, "f", { placedNs: 12 * S })), "5-22 89-100");
});

test("a member that is back counts towards a quorum once it has caught up, but must serve in a complete cluster", () => {
  const events = [...fault(N1_AWAY, 1, 2), ...fault({ members: ["n2"] }, 20, 90, "g")];
  assert.equal(periods(events), "1-12 20-100");
  assert.equal(periods([...events, caughtUp("n1", 3)]), "1-12 20-30 89-100");
  assert.equal(periods([...events, caughtUp("n1", 40)]), "1-12 20-50 89-100");
  assert.equal(kindOf({ events, put: onMember("n1", 1, 40) }), "liveness");
});

test("a member's restart is a change, even if its fault heals only later", () => {
  const started = { atNs: 85 * S, kind: "member-started", member: "n1", pid: 1 };
  assert.equal(periods([...fault(N1_AWAY, 5, 90), started]), "5-15 85-100");
});

test("with a short election timeout, a restart lasts until the load has redialled, but at most 5 s", () => {
  const started = { atNs: 6 * S, kind: "member-started", member: "n1", pid: 1 };
  const restart = [started, ...fault(N1_AWAY, 5, 6)];
  const exempt = (...events) => periods([...restart, ...events], { recoverySeconds: 2 });
  assert.equal(exempt(caughtUp("n1", 6.5)), "5-8");
  assert.equal(exempt(caughtUp("n1", 9)), "5-10");
  assert.equal(exempt(caughtUp("n1", 20)), "5-11");
  assert.equal(exempt(), "5-11");
  assert.equal(periods([{ ...started, atNs: 0 }]), "", "the first start is no restart");

  const run = { events: [...restart, caughtUp("n1", 9)], electionTimeoutMs: 100 };
  assert.equal(kindOf({ ...run, put: onMember("n1", 5, 10) }), "pass");
  assert.equal(kindOf({ ...run, put: onMember("n1", 5, 15) }), "liveness");
});

test("drops are excused only while a member is away", () => {
  const dropsAt = (second) => {
    const dropped = { workload: "mix", shape: "put", member: "n2", outcome: "not-sent", heldUpBy: "store" };
    const account = [{ ...dropped, reason: "dropped: full", count: 500, startNs: second * S, endNs: second * S }];
    return kindOf({ events: [...fault(N1_AWAY, 1, 20), PROBED], account });
  };
  assert.deepEqual([15, 35].map(dropsAt), ["pass", "liveness"]);
});

test("a nemesis explains nothing, but its faults do, even one whose injection failed", () => {
  const nemesis = fault({}, 0, 40, "nemesis");
  assert.match(evidenceOf({ events: nemesis, put: between(20, 32, NO_LEADER) })[0].summary, /with no fault active/);
  assert.equal(periods([...nemesis, ...fault(undefined, 2, 3)], { set: "spans" }), "2-13");
  assert.equal(periods([...nemesis, { atNs: 3 * S, kind: "fault-unproven", fault: "f", sinceNs: 2 * S }]), "2-13");
});

test("a delay explains the errors of slowness and no other, and its successes dilute no later error rate", () => {
  const events = fault(DELAY, 5, 20);
  const kindWith = (reason) => kindOf({ events, put: between(5, 30, reason) });
  for (const reason of [DEADLINE_REASON, NO_LEADER, "unknown: raft proposal dropped"])
    assert.equal(kindWith(reason), "pass,warning", reason);
  for (const reason of [INTERNAL, NO_SPACE]) assert.equal(kindWith(reason), "liveness", reason);
  assert.equal(kindOf({ events, put: between(35, 35.6, NO_LEADER) }), "liveness");
});

test("maintenance explains the timeouts that overlap a call, and needs a recovery time only for a new term", () => {
  const maintenance = [leader("n1", 0, 2), ...fault(MAINTENANCE, 0, 39)];
  const events = [...maintenance, ...calls(10, 15)];
  assert.equal(kindOf({ events, put: between(8, 15, DEADLINE_REASON) }), "pass");
  assert.equal(kindOf({ events, put: between(10, 15, NO_LEADER) }), "liveness");
  const put = between(15, 25, DEADLINE_REASON);
  assert.equal(kindOf({ events, put }), "liveness");
  assert.equal(kindOf({ events: [...maintenance, ...calls(10, 15, { mayContinue: true })], put }), "pass");
  assert.equal(periods([...events, leader("n2", 16, 3)]), "13-26");
  assert.equal(periods([...events, leader("n2", 19, 3)]), "");
});

test("a quota explains only the lack of space", () => {
  const events = fault({ ...MAINTENANCE, errors: ["no-space"] }, 5, 20);
  assert.equal(kindOf({ events, put: between(5, 20, NO_SPACE) }), "pass");
  assert.equal(kindOf({ events, put: between(5, 20, DEADLINE_REASON) }), "liveness");
});

test("a quota does not explain the refusal of a request that needs no space", () => {
  const kindWith = (shape, faults = fault({ errors: ["no-space"] }, 5, 20), more = {}) => {
    const refused = { workload: "api", shape, member: "n2", outcome: "failed", reason: NO_SPACE, ...more };
    const account = [{ ...refused, count: 50, startNs: 10 * S, endNs: 10 * S }];
    return kindOf({ events: [...faults, PROBED], account, hasQuota: true });
  };
  for (const shape of ["put", "lease-grant", "update", "nested-txn"]) assert.equal(kindWith(shape), "pass", shape);
  for (const shape of ["range", "delete", "lease-keepalive", "remove", "read-only-txn", "leader"]) {
    assert.equal(kindWith(shape), "liveness", shape);
    assert.equal(kindWith(shape, []), "liveness", `${shape} under the quota of a flag`);
  }
  for (const shape of ["nested-txn", "multi-write-txn"]) {
    assert.equal(kindWith(shape, undefined, { hasNoPut: true }), "liveness", shape);
    assert.equal(kindWith(shape, [], { hasNoPut: true }), "liveness", `${shape} under the quota of a flag`);
  }
});

test("epochs keep a refused transaction without a put apart from those with one", () => {
  const refused = { workload: "api", shape: "nested-txn", member: "n2", outcome: "failed", reason: NO_SPACE };
  const both = { ...refused, count: 50, startNs: 10 * S, endNs: 10 * S };
  const account = [both, { ...both, hasNoPut: true }];
  const { records, events, liveness } = runOf({ events: [PROBED], account, hasQuota: true });
  const run = { seconds: 150, header: HEADER, operations: records, events, options: { liveness } };
  const summary = agreed(run, ({ outcome }) => outcome.reasons.find(({ kind }) => kind === "liveness")?.summary, [11]);
  assert.match(summary, /50 % of nested-txn \(api\) requests failed/);
});

test("a load that may overload the store excuses fewer errors than a threshold of 100 %", () => {
  const kindWith = (reason, plan) => kindOf({ put: (_, __, i) => i % 2 === 0 && reason, ...plan });
  for (const reason of [DEADLINE_REASON, NO_LEADER, "unknown: raft proposal dropped"])
    assert.equal(kindWith(reason, { mayOverload: true }), "pass,planned-errors", reason);
  for (const reason of [INTERNAL, "unavailable: boom"]) {
    assert.equal(kindWith(reason, { mayOverload: true }), "liveness", reason);
    assert.equal(kindWith(reason, { thresholds: ["request.run.errors <= 100%"] }), "pass,planned-errors", reason);
  }
});

test("the errors that a threshold allows in a phase are allowed during its faults", () => {
  const scenario = { events: fault(N1_AWAY, 5, 35), put: between(5, 35, NO_LEADER) };
  assert.equal(kindOf({ ...scenario, thresholds: ["request.steady.errors <= 100%"] }), "pass,planned-errors,warning");
});

test("a fault keeps its allowed errors beside another, and a clock's jump inherits none", () => {
  const events = [...fault({}, 1, 39, "outer"), ...fault(N1_AWAY, 5, 35)];
  const run = runOf({ events, put: between(5, 35, NO_LEADER), thresholds: ["request.steady.errors <= 100%"] });
  const interval = run.liveness.intervals.find(({ name }) => name === "outer+f");
  const limitWith = (name, more = {}) => {
    const thresholds = [{ ...run.liveness.thresholds[0], figure: `request.${name}.errors` }];
    return limitOf({ workload: "mix", shape: "put", interval }, { thresholds, ...more });
  };
  assert.equal(limitWith("outer"), 1);
  assert.equal(limitWith("other"), 0.05);
  assert.equal(limitWith("steady", { clockRates: new Map(interval.faults.map((name) => [name, 1])) }), 0.05);
});

test("a threshold on the interval open-loop raises the limit, unless the name is taken", () => {
  const scenario = {
    events: fault(N1_AWAY, 4, 24),
    put: (_, __, i) => i % 10 === 0 && NO_LEADER,
    thresholds: ["request.open-loop.errors < 20%"],
  };
  assert.equal(kindOf({ ...scenario, hasOpenLoopInterval: true }), "pass,planned-errors");
  assert.equal(kindOf(scenario), "liveness");
});

test("a threshold on the interval healthy raises the limit of open loops", () => {
  const scenario = {
    events: fault(N1_AWAY, 4, 24),
    put: (_, __, i) => i % 10 === 0 && NO_LEADER,
    thresholds: ["request.healthy.errors < 20%"],
    hasHealthyInterval: true,
  };
  assert.equal(kindOf(scenario), "pass,planned-errors");
  assert.equal(kindOf({ ...scenario, put: between(35, 40, NO_LEADER) }), "liveness");
  assert.equal(kindOf({ ...scenario, hasHealthyInterval: false }), "liveness");
  const { liveness } = runOf(scenario);
  const [open] = liveness.intervals;
  const interval = { ...open, phase: { ...open.phase, loop: { kind: "closed", concurrency: 1 } } };
  assert.equal(limitOf({ workload: "mix", shape: "put", interval }, liveness), 0.05);
});

test("a failover in which the few requests failed is no pass", () => {
  const events = [leader("n1", 0, 2), ...fault(N1_AWAY, 5, 16.3)];
  const [doubt] = evidenceOf({ events, put: between(5, 17, NO_LEADER) });
  assert.equal(doubt.cause, "unresponsive");
  assert.match(doubt.summary, /6 of 6 requests to the remaining quorum failed/);
});

const coverageLines = (outcome) => policyLines(outcome, { isAboutFaults: true }).head;
const outcomeOf = (scenario) => decideOutcome(["liveness"], allEvidenceOf(scenario));
const noteOf = (scenario) => outcomeOf(scenario).notes.find(({ coverage }) => coverage);
const checkedPercentOf = (scenario) => {
  const { checkedRequests, requests } = noteOf(scenario).coverage;
  return Math.floor((100 * checkedRequests) / requests);
};
const FAILOVER = [leader("n1", 0, 2), ...fault(N1_AWAY, 4, 24), leader("n2", 6, 3)];

test("a verdict says how much it has checked, without a warning", () => {
  const outcome = outcomeOf({ events: FAILOVER });
  // Three members for 4 s, two for 9 s, and three for 6 s, at 10 requests per second each.
  assert.deepEqual(outcome.waived, [{ by: "explained-by-fault", count: 1200 - 480 }]);
  assert.ok(outcome.notes.every(({ kind }) => kind === "pass"));
  assert.deepEqual(coverageLines(outcome), [
    "Availability was checked before the faults, across a failover and after the last fault, but not on the hit members or in the time allowed for recovery",
  ]);
  assert.deepEqual([noteOf({ events: FAILOVER }).summary], coverageLines(outcome));
  assert.equal(checkedPercentOf({ events: FAILOVER }), 40);
  const lineOf = (scenario) => coverageLines(outcomeOf(scenario)).join();
  assert.match(
    lineOf({ events: [leader("n2", 0, 2), ...fault(N1_AWAY, 4, 24)] }),
    /before the faults, during part of a fault and after the last fault, but not across a failover$/,
  );
  assert.match(
    lineOf({ events: [leader("n1", 0, 2), ...fault(N1_AWAY, 30, 35)] }),
    /checked before the faults, but not across a failover or after/,
  );
  assert.equal(lineOf({}), "");
});

test("requests that the plan allows to fail are neither checked nor explained by a fault", () => {
  for (const plan of [{ thresholds: ["request.run.errors <= 100%"] }, { mayOverload: true, put: () => NO_LEADER }]) {
    const outcome = outcomeOf({ events: FAILOVER, ...plan });
    assert.match(
      coverageLines(outcome).at(-1),
      /^Availability was not checked; every request was allowed to fail because of .* the plan$/,
    );
    assert.equal(checkedPercentOf({ events: FAILOVER, ...plan }), 0);
    assert.equal(outcome.waived.find(({ by }) => by === "explained-by-fault").count, 1200 - 480);
  }
});

test("a success does not count as checked if its timeout would have been excused", () => {
  const lineOf = (scenario) => coverageLines(outcomeOf(scenario)).join();
  const nothing = /Availability was not checked; every request was allowed to fail because of /;
  assert.match(lineOf({ events: [...FAILOVER, ...fault(DELAY, 0, 40, "delay")] }), nothing);
  assert.match(lineOf({ events: FAILOVER, mayOverload: true }), nothing);
  assert.equal(checkedPercentOf({ events: [...fault(MAINTENANCE, 0, 40), ...calls(10, 20)] }), 75);
});

test("a series adds up what its runs have checked", () => {
  const parts = [FAILOVER, fault(undefined, 8, 35)].flatMap((events) =>
    evidenceOfPart({ subject: "plan", summary: "" }, outcomeOf({ events })),
  );
  for (const evidence of [parts, mergeEvidence(parts)])
    assert.deepEqual(coverageLines(decideOutcome(["plan"], evidence)), [
      "Availability was checked before the faults, across a failover (in some runs) and after the last fault (in some runs), but not where a fault allowed errors",
    ]);
});

slowTest("epochs reach the verdict and the coverage of the whole history", () => {
  const statuses = [onMember("n1", 4, 24), between(4, 24, NO_LEADER)].map((put) => {
    const { records, events, liveness } = runOf({ events: FAILOVER, put });
    const run = { seconds: 150, header: HEADER, operations: records, events, options: { liveness } };
    const view = ({ outcome }) =>
      [...outcome.reasons, ...outcome.notes].filter(({ subject }) => subject === "liveness");
    return agreed(run, view, [7, 30]).map(({ kind }) => kind);
  });
  assert.deepEqual(statuses, [
    ["pass", "pass"],
    ["liveness", "pass"],
  ]);
});
