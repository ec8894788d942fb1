/** The lines that state what the faults did to the store, from simulated runs whose true values are known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exportedOfRun, resultOf } from "../../../src/commands/run/result.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { leaderOverlapOf } from "../../../src/harness/metrics/leader-overlap.ts";
import { slowMemberOf } from "../../../src/harness/metrics/slow-member.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { firstScreen } from "../../../src/harness/report/run/first-screen.ts";
import { episodesTable } from "../../../src/harness/report/run/overview.ts";
import { electionsText, writePauseText } from "../../../src/harness/report/text/impact/failovers.ts";
import { impactFacts, impactsOf } from "../../../src/harness/report/text/impact/impacts.ts";
import { metricWords } from "../../../src/harness/report/text/metric-change.ts";
import { samplesOfRun } from "../../../src/harness/run/evaluate/samples.ts";
import { SAMPLES_MAX, ServerTrack } from "../../../src/harness/run/observe/server-track.ts";
import { SAMPLES } from "../../../src/harness/stored/formats/samples.ts";
import { withMemberEpisodes } from "../../../src/harness/stored/upgrade/episodes.ts";
import { serviceLevelsOf } from "../../../src/harness/suite/previous/service-levels.ts";
import { verdictOf } from "../reproduce/failures.ts";
import { partitionedRun } from "./partitioned-run.ts";

const S = 1e9;
const MEMBERS = ["n1", "n2", "n3"];
const END = 60;
const PLAN_TEXT = `name: p
leases: { count: 1, ttl: 10s, keepAliveEvery: 1s }
phases: [{ name: steady, open: { ratePerSecond: 30 }, duration: ${END}s, mix: { put: 1 } }]
faults: [{ name: cut, cut-link: { between: n1/n3 }, phase: steady, at: 10s, duration: 20s }]`;
const PLAN = parsePlan(PLAN_TEXT, "p", () => 1, BUILT_IN);
const PASS = verdictOf({});
const ENVIRONMENT = partitionedRun([]).samples.environment;

function cutOf(...pairs: string[][]) {
  const receivers = Object.fromEntries(
    MEMBERS.map((member) => [member, pairs.flatMap((pair) => (pair.includes(member) ? pair : []))]).map(
      ([member, ends]) => [member, ends.filter((end) => end !== member)],
    ),
  );
  return { demands: "floor", links: { effect: "cut", receivers } };
}

const LINK = { members: ["n1", "n3"], consequence: cutOf(["n1", "n3"]) };

function takingOut(...members: string[]) {
  return { members, consequence: { members } };
}

/** The events of one fault. All times in this file are in seconds. */
function fault(effect: object, from = 10, to = 30, name = "cut") {
  return [
    { atNs: from * S, kind: "fault-injected", fault: name, description: "", ...effect },
    { atNs: to * S, kind: "fault-healed", fault: name },
  ];
}

function within(at: number, from: number, to: number): boolean {
  return at >= from && at < to;
}

/** A member's readings, one every `step` seconds. A role of null is a reading that it did not answer. */
function readings(member: string, { role, megabytes, dbMegabytes, step }) {
  const spans = Array.from({ length: END / step }, (_, i) => ({ startNs: i * step * S, endNs: (i + 1) * step * S }));
  return {
    member,
    process: spans.map((span) => ({
      ...span,
      cpuSeconds: 0,
      residentBytes: megabytes(member, span.startNs / S) * 1e6,
    })),
    metrics: spans.flatMap(({ startNs, endNs }) => {
      const own = role(member, endNs / S);
      const from = role(member, startNs / S) === null ? endNs : startNs;
      return own === null ? [] : { startNs: from, endNs, role: own, dbBytes: dbMegabytes(endNs / S) * 1e6 };
    }),
  };
}

/** `serve` returns when a put succeeds, or null if it fails. `deliver` returns when n2's watcher gets its event. */
function run({
  events = fault(LINK),
  serve = (_member, at) => at,
  deliver = (at) => at,
  role = (member, _at) => (member === "n1" ? "leader" : "follower"),
  megabytes = (_member, _at) => 79,
  dbMegabytes = (_at) => 1,
  step = 2,
  leases = [],
  plan = PLAN,
  roundTrips = undefined,
} = {}) {
  const operations = new Operations();
  const watchEvents = new WatchEvents(operations.texts);
  const { members, phases, keys } = operations.texts;
  const deliveries = [];
  for (let i = 0; i < END * 30; i++) {
    const member = MEMBERS[i % 3];
    const dueNs = Math.round((i * S) / 30);
    const key = keys.code("k");
    const row = operations.begin(0, members.code(member), phases.code("steady"), key, dueNs, dueNs, OPERATIONS.put);
    operations.value.set(row, row);
    const served = serve(member, i / 30);
    if (served === null) {
      operations.fail(row, dueNs + 1e6, "failed", "no leader");
      continue;
    }
    operations.complete(row, Math.round(served * S) + 1e6, i + 2);
    deliveries.push([
      Math.round(deliver(served) * S) + 1e6,
      { kind: "put", key, value: row, revision: i + 2, version: i + 1 },
    ]);
  }
  for (const [atNs, event] of deliveries.sort(([a], [b]) => a - b))
    watchEvents.write(0, members.code("n2"), atNs, event);
  const all = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    ...events,
    { atNs: END * S, kind: "phase-ended", phase: "steady" },
  ].sort((a, b) => a.atNs - b.atNs);
  const server = { members: MEMBERS.map((member) => readings(member, { role, megabytes, dbMegabytes, step })) };
  const cpu = Array.from({ length: END }, (_, at) => ({
    atNs: (at + 0.5) * S,
    members: {},
    clientMicros: 0,
    residentBytes: MEMBERS.map((member) => megabytes(member, at) * 1e6),
    residentOf: Object.fromEntries(MEMBERS.map((member) => [member, megabytes(member, at) * 1e6])),
  }));
  const watchers = [{ type: "watcher", what: "opened", watcher: 0, member: "n2", atNs: 0, revision: 1 }];
  const recorder = { operations, watchEvents, watchers, leases, account: { entries: [] } };
  const measured = samplesOfRun("r", {
    plan,
    registry: BUILT_IN,
    command: "faultline run p",
    subject: { plan, cluster: { members: MEMBERS.map((name) => ({ name })) }, machine: {}, roundTrips },
    load: {
      driver: { recorder },
      saturated: [],
      starvation: [],
      cpu,
      server,
      appRecords: [],
      measuredApps: [],
      unsent: 0,
    },
    journal: { events: all, startedAt: new Date(0), nowNs: () => END * S },
  });
  return SAMPLES.parse(JSON.parse(JSON.stringify({ ...measured, environment: ENVIRONMENT })));
}

function decide(samples, text: string) {
  const { thresholds, errors } = readThresholds({ ...PLAN, thresholds: [text] });
  assert.deepEqual(errors, []);
  return evaluateRunThresholds(thresholds, samples, PASS)[0];
}

const LIMITS = { errors: "1%", memory: "100MB", "lost-leases": "1", elections: "1", p50: "5ms" };

/** The run's lines. A threshold must accept the metric of each, and fail the run. */
function lines(scenario): string[] {
  const samples = run(scenario);
  for (const { metric } of impactsOf(samples))
    assert.equal(decide(samples, `${metric} < ${LIMITS[metric.split(".").at(-1)] ?? "2s"}`).verdict, "missed", metric);
  return impactFacts(samples).map((fact) => fact.join(": "));
}

function failing(members: string[], from = 10, to = 30) {
  return (member, at) => (members.includes(member) && within(at, from, to) ? null : at);
}

test("the end of a cut link that fails is named, with the members that do not", () => {
  assert.deepEqual(lines({ serve: failing(["n3"], 11, 30) }), [
    "errors: 95.0 % of put requests through n3 failed during cut, against 0 % through n1, n2 (put@n3.cut.errors)",
  ]);
});

test("the errors of a member that a fault has disabled are no impact", () => {
  const restart = [
    { atNs: 10.5 * S, kind: "member-exited", member: "n3", planned: true, crashed: false },
    { atNs: 29 * S, kind: "member-started", member: "n3", pid: 1 },
  ];
  const cases = {
    "taken out": fault(takingOut("n3")),
    "singled out": fault({ members: ["n3"] }),
    "without clients": fault({ members: ["n3"], consequence: { clients: ["n3"] } }),
    "cut off in one direction": fault({ members: ["n3"], consequence: cutOf(["n1", "n3"], ["n2", "n3"]) }),
    "cut off by two faults": [...fault(LINK), ...fault({ members: [], consequence: cutOf(["n2", "n3"]) }, 10, 30, "b")],
    "restarted by a fault on all": [...fault({ members: MEMBERS, consequence: { demands: "floor" } }), ...restart],
  };
  for (const [name, events] of Object.entries(cases))
    assert.deepEqual(lines({ events, serve: failing(["n3"]) }), [], name);
});

test("packet loss and a short delay do not disable a member, but a flapping cut and a long delay do", () => {
  const count = (links: object, onlyDelays = true): number => {
    const consequence = { links: { ...cutOf(["n1", "n3"], ["n2", "n3"]).links, ...links } };
    return lines({ events: fault({ members: ["n3"], consequence, onlyDelays }), serve: failing(["n3"]) }).length;
  };
  assert.deepEqual([count({ effect: "unreliable" }), count({ effect: "delay", delayMs: 499 })], [1, 1]);
  assert.deepEqual([count({ effect: "unreliable" }, false), count({ effect: "delay", delayMs: 500 })], [0, 0]);
});

test("the write outage names its fault, and a metric that has its value", () => {
  const samples = run({ serve: failing(MEMBERS, 12, 24) });
  assert.equal(
    writePauseText(samples),
    "Writes paused on all members for 12.0 s, starting 12.0 s into the run, during cut (put.run.outage)",
  );
  assert.equal(decide(samples, "put.run.outage < 1s").value, samples.outage.endNs - samples.outage.startNs);
  for (const from of [29.9, 40])
    assert.match(writePauseText(run({ serve: failing(MEMBERS, from, from + 5) })), /, after cut \(put.run.outage\)$/);
  const repeated = [10, 30].flatMap((from) => fault(LINK, from, from + 5));
  assert.match(writePauseText(run({ events: repeated, serve: failing(MEMBERS, 36, 39) })), /, after cut /);
  assert.match(
    writePauseText(run({ serve: failing(MEMBERS, 12, 13.5) })),
    /12.0 s into the run$/,
    "a healthy failover",
  );
});

test("the write outage says that it had not ended, and leaves out no fault in silence", () => {
  assert.match(writePauseText(run({ serve: failing(MEMBERS, 50, 1000) })), / for at least [\d.]+ s, /);
  const samples = run({ serve: failing(MEMBERS, 12, 24) });
  const during = (...faults: string[]) => {
    const faultOutages = faults.map((name) => ({ ...samples.outage, fault: name }));
    return writePauseText({ ...samples, overview: { ...samples.overview, faultOutages } });
  };
  assert.match(during("a", "b", "c"), /, during a, b and c \(/);
  assert.match(during("a", "b", "c", "d"), /, during a, b and 2 more \(/);
});

test("elections beyond a healthy failover name their interval and their metric", () => {
  const textOf = (...times: number[]): string | null => {
    const elections = times.map((at, i) => ({ atNs: at * S, kind: "leader", member: "n2", term: i + 3 }));
    return electionsText({ ...run({ events: [...fault(takingOut("n3")), ...elections] }), deposition: undefined });
  };
  assert.deepEqual(
    [textOf(), textOf(12), textOf(31), textOf(12, 31), textOf(12, 14, 16, 31), textOf(12, 55)],
    [
      null,
      "1 election",
      "1 election after cut (cluster.after-cut.elections)",
      "2 elections, 1 of them after cut (cluster.after-cut.elections)",
      "4 elections, 3 of them during cut (cluster.cut.elections)",
      "2 elections, 1 without a fault (cluster.run.elections-without-fault)",
    ],
  );
  const restart = [...fault(takingOut(...MEMBERS)), { atNs: 31 * S, kind: "leader", member: "n2", term: 3 }];
  assert.equal(electionsText(run({ events: restart })), "1 election");
});

test("the successor of a killed leader is no election without a fault, however late it is seen", () => {
  const started = { atNs: 12 * S, kind: "member-started", member: "n1", pid: 1, downSinceNs: 10.1 * S };
  const leaders = [50, 55].map((at, i) => ({ atNs: at * S, kind: "leader", member: "n1", term: i + 3 }));
  const count = (...later: object[]): number =>
    run({ events: [...fault(takingOut(...MEMBERS), 10, 12), started, ...later] }).electionsWithoutFault;
  assert.deepEqual([count(leaders[0]), count(...leaders)], [0, 1]);
});

test("a leader that is deposed although the faults hit only others is named, even after one election", () => {
  const elected = (at: number, term = 3) => ({ atNs: at * S, kind: "leader", member: "n2", term });
  const campaigns = [12, 14, 16].map((at, i) => ({ atNs: at * S, kind: "election", member: "n3", term: i + 3 }));
  const follower = fault(takingOut("n3"));
  assert.deepEqual(lines({ events: [...follower, ...campaigns, elected(32, 7)] }), [
    "deposed: n1 lost the leadership after cut although no fault had hit it; 2 elections in that interval (cluster.after-cut.elections)",
  ]);
  assert.match(lines({ events: [...follower, elected(12)] }).join(), /during cut .*; 1 election in/);
  assert.equal(electionsText(run({ events: [...follower, elected(32)] })), "1 election");
  const earlier = fault({ members: MEMBERS, consequence: {} }, 4, 5, "b");
  assert.match(lines({ events: [...earlier, ...follower, elected(12)] }).join(), /^deposed/);
  const outlasting = [...fault(takingOut("n3"), 10, END - 2), elected(END + 1)];
  assert.match(lines({ events: outlasting }).join(), /^deposed: n1 lost the leadership after cut/);
  const exit = { atNs: 12.2 * S, kind: "member-exited", member: "n1", planned: true, crashed: false };
  const cases = {
    "it was hit": [...fault(takingOut("n1")), elected(12)],
    "it had no quorum": [...fault(takingOut("n2", "n3")), elected(32)],
    "the fault is on the cluster": [...fault({ members: [], consequence: { demands: "floor" } }), elected(12)],
    "it handed over to stop": [...follower, elected(12), exit],
    "the fault is long past": [...follower, elected(50)],
  };
  for (const [name, events] of Object.entries(cases)) assert.deepEqual(lines({ events }), [], name);
});

test("the errors of a failover, or of all members alike, are no impact", () => {
  assert.deepEqual(lines({ serve: failing(["n3"], 10, 14) }), []);
  assert.deepEqual(lines({ serve: failing(MEMBERS) }), []);
});

test("a longer election timeout allows a longer failover", () => {
  const plan = parsePlan(`${PLAN_TEXT}\nflags: { election-timeout: 5000 }`, "p", () => 1, BUILT_IN);
  assert.deepEqual(lines({ plan, serve: failing(["n3"]) }), []);
});

test("a bystander that fails beside a disabled member is named", () => {
  assert.deepEqual(lines({ events: fault(takingOut("n1")), serve: failing(["n1", "n2"]) }), [
    "errors: 100 % of put requests through n2 failed during cut, against 0 % through n3 (put@n2.cut.errors)",
  ]);
});

test("errors that continue after the heal are an impact, unless they only add up over many heals", () => {
  assert.deepEqual(lines({ events: fault(takingOut("n3")), serve: failing(["n3"], 10, 39) }), [
    "errors: 30.0 % of put requests through n3 failed after cut, against 0 % through n1, n2 (put@n3.after-cut.errors)",
  ]);
  const events = [10, 20, 30, 40, 50].flatMap((from) => fault(takingOut("n3"), from, from + 5));
  assert.deepEqual(
    lines({ events, serve: (member, at) => (member === "n3" && at >= 10 && at % 10 < 7 ? null : at) }),
    [],
  );
});

test("an interval that no threshold can name gives way to the whole run", () => {
  assert.deepEqual(lines({ events: fault(LINK, 10, 30, "drawn"), serve: failing(["n3"]) }), [
    "errors: 100 % of put requests through n3 failed during drawn, against 0 % through n1, n2; 33.3 % over the run (put@n3.run.errors)",
  ]);
});

test("requests that wait for the heal instead of failing are an impact", () => {
  assert.deepEqual(lines({ serve: (member, at) => (member === "n3" && within(at, 10, 30) ? 30 : at) }), [
    "stalled: no put through n3 succeeded for 20.0 s during cut, while other members served (put@n3.cut.outage)",
  ]);
});

test("watchers that lag on a member that no fault hit are an impact, unless the cluster was down", () => {
  const deliver = (at) => (within(at, 12, 24) ? 24 : at);
  assert.deepEqual(lines({ deliver }), [
    "lag: watchers on n2 were up to 12.0 s behind during cut, although no fault had hit that member (watch-lag@others.cut.max)",
  ]);
  assert.deepEqual(lines({ deliver, serve: failing(MEMBERS, 12.5, 24) }), []);
  const exit = { atNs: 12 * S, kind: "member-exited", member: "n2", planned: true, crashed: false };
  assert.deepEqual(lines({ deliver, events: [...fault(takingOut("n1")), exit] }), [], "the watcher's member was down");
});

/** The requests to the member wait until the end of each period. */
function waiting(member: string, ...periods: number[][]) {
  return (through, at) => (through === member && periods.find(([from, to]) => within(at, from, to))?.[1]) || at;
}

/** A fault on all members that restarts each for a second, at these times. */
function rolling(from: number, to: number, times: number[]) {
  const restarts = MEMBERS.map((member, i) => ({
    atNs: (times[i] + 1) * S,
    kind: "member-started",
    member,
    pid: 1,
    downSinceNs: times[i] * S,
  }));
  return [...fault({ members: MEMBERS, consequence: { demands: "floor" } }, from, to), ...restarts];
}

test("a stall is hidden only by the faults of its own time", () => {
  const earlier = rolling(2, 8, [2, 4, 6]).map((event) => ("fault" in event ? { ...event, fault: "roll" } : event));
  assert.deepEqual(lines({ events: [...earlier, ...fault(LINK)], serve: waiting("n3", [15, 25]) }), [
    "stalled: no put through n3 succeeded for 10.0 s during cut, while other members served (put@n3.cut.outage)",
  ]);
  const events = rolling(10, 30, [10, 12, 14]);
  assert.deepEqual(lines({ events, serve: waiting("n1", [20, 28]) }), [
    "stalled: no put through n1 succeeded for 8.10 s during cut, while other members served (put@n1.cut.outage)",
  ]);
  assert.deepEqual(lines({ events, serve: waiting("n1", [40, 48]) }), [
    "stalled: no put through n1 succeeded for 8.10 s after cut, while other members served (put@n1.after-cut.outage)",
  ]);
  assert.deepEqual(lines({ events, serve: waiting("n1", [10, 15]) }), [], "its own restart");
});

test("the outage of a disabled member hides neither its stall in another round, nor the part after the heal", () => {
  const events = [...fault(takingOut("n3"), 10, 25), ...fault(takingOut("n1"), 35, 50)];
  assert.deepEqual(lines({ events, serve: waiting("n3", [10, 25]) }), []);
  assert.deepEqual(lines({ events, serve: waiting("n3", [10, 25], [40, 47]) }), [
    "stalled: no put through n3 succeeded for 7.03 s during cut, while other members served (put@n3.cut.outage)",
  ]);
  assert.deepEqual(lines({ events: fault(takingOut("n3")), serve: waiting("n3", [10, 38]) }), [
    "stalled: no put through n3 succeeded for 28.0 s, 8.00 s of that after cut, while no fault had disabled it and other members served (put@n3.after-cut.outage)",
  ]);
});

test("one member's errors do not hide another's stall", () => {
  const serve = (member, at) => (member === "n2" ? waiting("n2", [40, 48])(member, at) : failing(["n3"])(member, at));
  assert.match(lines({ serve }).join("\n"), /^errors: .* through n3 .*\nstalled: no put through n2 /);
});

test("the errors of a member count outside the time in which the same fault had disabled it", () => {
  const serve = (member, at) => (member === "n1" && within(at, 20, 50) && Math.round(at * 10) % 2 === 0 ? null : at);
  assert.match(
    lines({ events: rolling(10, 50, [10, 12, 14]), serve }).join(),
    /^errors: 4\d.\d % of all requests through n1 failed during cut while no fault had disabled it, against 0 % through n2, n3 \(request@n1.cut.errors\)$/,
  );
});

test("watchers that stay behind for longer than a failover after the heal are an impact", () => {
  const events = fault(takingOut("n2"));
  const until = (end: number) => (at) => (within(at, 10, end) ? end : at);
  assert.deepEqual(lines({ events, deliver: until(39) }), [
    "lag: watchers on n2 were still behind 9.00 s after cut healed, by up to 29.0 s (watch-lag.cut.max)",
  ]);
  assert.deepEqual(lines({ events, deliver: until(34) }), []);
  const silent = [events[0], { ...events[1], silenceNs: 20 * S }];
  assert.match(lines({ events: silent, deliver: until(39) }).join(), /^lag: /, "TCP explains it, but it is an outage");
  const again = [...events, ...fault(takingOut("n2"), 32, 38, "b")];
  assert.deepEqual(lines({ events: again, deliver: until(39) }), []);
});

test("a lag is hidden only by the faults of its own time", () => {
  const events = [...fault(takingOut("n2"), 5, 20), ...fault(takingOut("n1"), 25, 40)];
  assert.match(
    lines({ events, deliver: (at) => (within(at, 27, 39) ? 39 : at) }).join(),
    /^lag: watchers on n2 were up to 12.0 s behind during cut, although no fault had hit that member/,
  );
});

/** Every put takes 1 ms, and those through n3 take `ms` more in the period. */
function slowed(ms: number, from = 10, to = 30) {
  return (member, at) => (member === "n3" && within(at, from, to) ? at + ms / 1000 : at);
}

const SLOW_DISK = { members: ["n3"], consequence: { demands: "floor", impaired: ["n3"] } };

test("a member that is ten times slower than the others is named, with or without a fault", () => {
  assert.match(
    lines({ events: fault(SLOW_DISK), serve: slowed(39.5) }).join(),
    /^slow: the median put through n3 took 40 times as long as through n1, n2 during cut: 40.\d ms against 1.0\d ms \(put@n3.cut.p50\)$/,
  );
  assert.match(lines({ events: fault(SLOW_DISK, 10, 14), serve: slowed(40, 10, 14) }).join(), /^slow: /);
  assert.match(lines({ events: [], serve: slowed(40, 0, END) }).join(), /^slow: .* in steady: /);
  assert.match(lines({ events: fault(takingOut("n3")), serve: slowed(40, 30, END) }).join(), /^slow: .* after cut: /);
});

test("a member is not called slow for a small factor, a few samples, or the seconds after a heal", () => {
  assert.deepEqual(lines({ events: fault(SLOW_DISK), serve: slowed(8) }), []);
  assert.deepEqual(lines({ events: fault(SLOW_DISK, 10, 11.5), serve: slowed(40, 10, 11.5) }), []);
  assert.deepEqual(lines({ events: fault(takingOut("n3"), 10, 56), serve: waiting("n3", [10, 59]) }), []);
  const medianOf = (p50Ns: number) => ({ classes: [{ class: "get-serializable", latency: { count: 1000, p50Ns } }] });
  const places = MEMBERS.map((name) => ({ name, ...medianOf(name === "n3" ? 900e3 : 60e3) }));
  const summaries = [{ name: "steady", startNs: 0, durationNs: END * S, places }];
  const quick = { members: MEMBERS, events: [], intervals: [], summaries, siteRttNs: 0, failoverNs: 5 * S };
  assert.equal(slowMemberOf(quick), undefined, "medians below a millisecond");
});

test("a site or a network fault explains a slow member, but only as far as its delay goes", () => {
  const count = (links: object, ms: number): number => {
    const consequence = { links: { ...cutOf(["n1", "n3"], ["n2", "n3"]).links, ...links } };
    return lines({ events: fault({ members: ["n3"], consequence, onlyDelays: true }), serve: slowed(ms) }).length;
  };
  const delay = { effect: "delay", delayMs: 20 };
  assert.deepEqual([count(delay, 80), count({ effect: "unreliable" }, 400), count(delay, 400)], [0, 0, 1]);
  const roundTrips = [{ requestedMs: 40, measuredMs: 41 }];
  const inSites = (ms: number): number => lines({ events: [], roundTrips, serve: slowed(ms, 0, END) }).length;
  assert.deepEqual([inSites(80), inSites(400)], [0, 1]);
});

test("a run of 0.9.0 keeps its lines on a stall and a lag", () => {
  const measured = run({ serve: waiting("n3", [10, 30]), deliver: (at) => (within(at, 12, 24) ? 24 : at) });
  const stored = { ...measured, stalls: undefined, watcherLags: undefined };
  assert.deepEqual(impactFacts(withMemberEpisodes(stored)), impactFacts(measured));
  assert.equal(impactFacts(measured).length, 2);
});

function caughtUp(at: number, ...members: string[]) {
  return { atNs: at * S, kind: "caught-up", members };
}

test("a member that takes long to catch up is named, but not for the time of another fault", () => {
  const cut = fault(takingOut("n3"));
  assert.deepEqual(lines({ events: [...cut, caughtUp(44, "n3")] }), [
    "catch-up: n3 caught up only 14.0 s after cut healed (member.run.catch-up)",
  ]);
  assert.deepEqual(lines({ events: [...cut, caughtUp(33, "n3")] }), []);
  assert.deepEqual(lines({ events: [...cut, ...fault(takingOut("n3"), 31, 50, "b"), caughtUp(51, "n3")] }), []);
});

test("a member that never catches up meets no limit", () => {
  const events = [...fault(LINK), caughtUp(31, "n1", "n2")];
  assert.deepEqual(lines({ events }), [
    "catch-up: n3 was still behind the others 30.0 s after cut healed (member.run.catch-up)",
  ]);
  assert.equal(decide(run({ events }), "member.run.catch-up < 1m").verdict, "inconclusive");
  assert.equal(decide(run(), "member.run.catch-up < 1m").verdict, "inconclusive");
});

/** n2 leads from 12 s on, and n1 has `ofFirst(at)`. */
function succession(ofFirst) {
  const events = [...fault(takingOut("n1")), { atNs: 11.9 * S, kind: "leader", member: "n2", term: 3 }];
  const role = (member, at) => (member === "n1" ? ofFirst(at) : member === "n2" && at >= 12 ? "leader" : "follower");
  return { events, role };
}

const TWO_LEADERS = succession((at) => (at <= 30 ? "leader" : "follower"));
const UNREAD = succession((at) => (within(at, 11, 30) ? null : at <= 30 ? "leader" : "follower"));

test("two members that claim to lead are named", () => {
  assert.deepEqual(lines(TWO_LEADERS), [
    "leaders: n1 and n2 both claimed to lead for 18.0 s during cut (cluster.run.leader-overlap)",
  ]);
});

test("a leader that steps down late, wakes up from a pause, or is elected again is no second leader", () => {
  assert.deepEqual(lines(succession((at) => (at <= 14 ? "leader" : "leaderless"))), []);
  const paused = { ...UNREAD, events: UNREAD.events.map((event) => ({ ...event, pauses: true })) };
  assert.equal(decide(run(paused), "cluster.run.leader-overlap < 1ms").verdict, "met");
  const turns = Array.from({ length: END }, (_, i) => ({
    atNs: (i + 0.5) * S,
    kind: "leader",
    member: MEMBERS[i % 2],
  }));
  const events = turns.map((turn, i) => ({ ...turn, term: i + 3 }));
  assert.deepEqual(lines({ events, role: (member) => (member === "n3" ? "follower" : "leader") }), []);
});

test("no limit on two leaders is met if a member's role is unknown, or was read too rarely", () => {
  const silent = run({ role: (member) => (member === "n3" ? null : "follower") });
  assert.equal(decide(silent, "cluster.run.leader-overlap < 5s").verdict, "inconclusive");
  assert.equal(decide(run(UNREAD), "cluster.run.leader-overlap < 5s").verdict, "inconclusive");
  assert.equal(decide(run({ step: 10 }), "cluster.run.leader-overlap < 5s").verdict, "inconclusive");
});

test("two leaders are measured as precisely in a run of hours, whose readings are merged", () => {
  const endNs = 8 * 3600 * S;
  const overlapOf = (untilSecond: number) => {
    const leads = { n1: (at) => at <= untilSecond, n2: (at) => at >= 5000 };
    const members = Object.entries(leads).map(([member, isLeader]) => {
      const track = new ServerTrack(member);
      for (let at = 0; at * S <= endNs; at += 2)
        track.addScrape(at * S, { role: isLeader(at) ? "leader" : "follower" });
      assert.ok(track.samples.metrics.length <= SAMPLES_MAX);
      return track.samples;
    });
    return leaderOverlapOf({ members }, [], [{ name: "steady", startNs: 0, endNs, faults: [] }]);
  };
  assert.deepEqual(overlapOf(4998), { durationNs: 0, members: [] });
  assert.deepEqual(overlapOf(5018), { durationNs: 18 * S, members: ["n1", "n2"], interval: "steady" });
});

/** A request about the lease "a". A TTL of null is a timeout. */
function request(action: string, at: number, ttlSeconds: number | null, member = "n3") {
  const outcome = ttlSeconds === null ? { kind: "unknown", reason: "timeout" } : { kind: "ok", ttlSeconds };
  return { type: "lease", lease: "a", action, member, startNs: at * S, endNs: at * S, outcome };
}

function livingUntil(at: number) {
  return [request("grant", 9, 2), request("time-to-live", at, 0), request("time-to-live", at + 0.5, -1)];
}

test("a lease that outlives its TTL by more than a failover explains is an impact", () => {
  assert.deepEqual(lines({ leases: livingUntil(40) }), [
    "leases: a lease of 2 s that was never renewed lived for 31.0 s, overlapping cut, and so 29.0 s beyond its TTL (cluster.run.lease-overrun)",
  ]);
  assert.deepEqual(lines({ leases: livingUntil(18) }), []);
  assert.deepEqual(lines({ leases: livingUntil(35), events: fault(takingOut("n1", "n2")) }), []);
});

test("a late lease is stated whatever the election timeout, and sooner if the plan sets its TTL", () => {
  const planOf = (text: string) => parsePlan(text, "p", () => 1, BUILT_IN);
  const slow = planOf(`${PLAN_TEXT}\nflags: { election-timeout: 5000 }`);
  assert.match(lines({ plan: slow, leases: livingUntil(27.5) }).join(), /16.5 s beyond its TTL/);
  const plan = planOf(PLAN_TEXT.replace("ttl: 10s", "ttl: 10s, abandonedTtl: 2s"));
  assert.match(lines({ plan, leases: livingUntil(15) }).join(), /4.00 s beyond its TTL/);
  assert.deepEqual(lines({ plan, leases: livingUntil(11.5) }), []);
});

test("`--verbose` and the page have the values that are too small for an impact", () => {
  const samples = run({ leases: livingUntil(15), events: [...fault(takingOut("n3")), caughtUp(33, "n3")] });
  const document = resultOf({ samples, verdict: PASS, leases: null, reportPath: "r/report.html" }, null);
  for (const output of [terminalText(document, { verbose: true }), episodesTable(samples).markup]) {
    assert.match(output, /4.00 s.{1,60}cluster.run.lease-overrun/s);
    assert.match(output, /3.00 s.{1,60}member.run.catch-up/s);
    assert.match(output, /cluster.run.leader-overlap/);
  }
});

test("only a lease that was never renewed, and was queried after its TTL, has an overrun", () => {
  const overrun = (leases) => decide(run({ leases }), "cluster.run.lease-overrun < 1s");
  const [grant, ...queries] = livingUntil(40);
  assert.equal(overrun([grant, queries[1]]).value, 0);
  assert.equal(overrun([grant, request("time-to-live", 40, null)]).verdict, "inconclusive");
  assert.equal(overrun([grant, request("keepalive", 10, null), ...queries]).verdict, "inconclusive");
  assert.equal(overrun([grant, request("grant", 20, null), ...queries]).verdict, "inconclusive");
  const { errors } = readThresholds({ ...PLAN, leases: null, thresholds: ["cluster.run.lease-overrun < 1s"] });
  assert.match(errors[0].message, /lease-overrun needs the workload `leases`$/);
});

test("a lease that is lost despite its keepalives is an impact, unless they went to a disabled member", () => {
  const kept = [request("grant", 1, 10), request("keepalive", 9, 10)];
  const failures = [14, 19, 24].map((at) => request("keepalive", at, null));
  const gone = request("keepalive", 30, 0);
  const leases = [...kept, ...failures, gone, gone];
  assert.deepEqual(lines({ leases }), [
    "leases: 1 lease expired despite keepalives through n3 during cut (cluster.run.lost-leases)",
  ]);
  assert.deepEqual(lines({ leases, events: fault(takingOut("n3")) }), []);
  const lost = (scenario) => decide(run(scenario), "cluster.run.lost-leases < 1").value;
  assert.equal(lost({ leases, events: fault(takingOut("n3")) }), 1);
  assert.equal(lost({ leases: [...kept, gone] }), 0, "its client had given it up");
  assert.equal(lost({ leases: [...kept, ...failures, request("revoke", 25, null), gone] }), 0);
});

test("a member whose memory rises far above its peers' or its own earlier level is named", () => {
  assert.deepEqual(lines({ megabytes: (member, at) => (member === "n1" && at >= 20 ? 277 : 79) }), [
    "memory: n1 rose from 79.0 MB to 277 MB during cut, and no other member above 79.0 MB (member.cut.memory)",
  ]);
  assert.deepEqual(lines({ megabytes: (_, at) => (at >= 40 ? 400 : 79) }), [
    "memory: all members rose alike, from 79.0 MB to as much as 400 MB after cut, which the load alone may explain (member.after-cut.memory)",
  ]);
  assert.deepEqual(lines({ megabytes: (member, at) => (member !== "n3" && at >= 20 ? 400 : 79) }), [
    "memory: n1, n2 rose from 79.0 MB to as much as 400 MB during cut, and no other member above 79.0 MB (member.cut.memory)",
  ]);
});

test("a threshold can limit the memory of one member or side, which a tracker gets only then", () => {
  const samples = run({ megabytes: (member, at) => (member === "n1" && within(at, 20, 30) ? 277 : 79) });
  const megabytes = (name: string): number => decide(samples, `member@${name}.memory < 100MB`).value / 1e6;
  assert.deepEqual(["n1.run", "n1.cut", "n1.healthy", "n2.run"].map(megabytes), [277, 277, 79, 79]);
  assert.deepEqual(["hit.cut", "others.cut", "hit.run"].map(megabytes), [277, 79, 277]);
  assert.equal(metricWords("member@n1.run.memory"), "memory of n1");
  const exported = (verdict): string[] =>
    exportedOfRun({ samples, verdict }, PLAN).flatMap(({ name }) => (name.startsWith("member@") ? name : []));
  assert.deepEqual(exported(PASS), []);
  const thresholds = [decide(samples, "member@n1.run.memory < 100MB")];
  assert.deepEqual(exported({ ...PASS, thresholds }), ["member@n1.run.memory"]);
});

test("a rise of all members is an impact if the growth of the database explains only a part of it", () => {
  const count = (db: number): number =>
    lines({ megabytes: (_, at) => (at >= 20 ? 400 : 79), dbMegabytes: (at) => (at >= 20 ? db : 1) }).length;
  assert.deepEqual([40, 65, 66].map(count), [1, 1, 0]);
});

test("memory that was high before, that follows the database, or that only a restart lowered is no impact", () => {
  assert.deepEqual(lines({ megabytes: (member) => (member === "n1" ? 277 : 79) }), []);
  assert.deepEqual(lines({ megabytes: (_, at) => 50 + 10 * at, dbMegabytes: (at) => 5 * at }), []);
  assert.deepEqual(lines({ megabytes: (member, at) => (at < 10 ? 200 : member === "n1" ? 280 : 60) }), []);
});

test("the terminal and the page state an impact whether the run passes or is inconclusive", () => {
  const samples = run(TWO_LEADERS);
  for (const verdict of [PASS, verdictOf({ doubts: [{ cause: "fault-unverified", text: "unverified" }] })]) {
    const document = resultOf({ samples, verdict, leases: null, reportPath: "r/report.html" }, null);
    for (const verbose of [false, true]) assert.match(terminalText(document, { verbose }), /^leaders +n1 and n2 both/m);
    const { header } = firstScreen({ plan: PLAN, samples, verdict, events: [] }, { figure: null });
    assert.match(header.markup, /n1 and n2 both claimed.*<code>cluster.run.leader-overlap<\/code>/);
  }
});

test("a tracker gets a new metric only if a threshold names it, and a suite compares none", () => {
  const samples = run({ ...TWO_LEADERS, leases: livingUntil(40) });
  const isNew = ({ name }) => /leader-overlap|lease-overrun/.test(name);
  const exported = (verdict) => exportedOfRun({ samples, verdict }, PLAN).filter(isNew);
  assert.deepEqual(exported(PASS), []);
  const thresholds = [decide(samples, "cluster.run.leader-overlap < 5s")];
  assert.deepEqual(
    exported({ ...PASS, thresholds }).map(({ name }) => name),
    ["cluster.run.leader-overlap"],
  );
  assert.deepEqual(serviceLevelsOf(samples, PLAN).filter(isNew), []);
});
