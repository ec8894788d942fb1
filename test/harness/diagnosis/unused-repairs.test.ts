/** Which repairs of a Raft log a run's logs rule out, and which settings the verdict names for them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkDocument } from "../../../src/commands/run/verdict-document.ts";
import { RepairLog } from "../../../src/harness/diagnosis/repair-log.ts";
import { WITH_A_SNAPSHOT } from "../../../src/harness/diagnosis/repair-settings.ts";
import { separationsOf } from "../../../src/harness/diagnosis/separations.ts";
import { unusedRepairsOf } from "../../../src/harness/diagnosis/unused-repairs.ts";
import type { UnusedRepair } from "../../../src/harness/model/log-repairs.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUGS, findBug } from "../../../src/harness/policy/known-issues.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { missedRepairsText } from "../../../src/harness/report/text/log-repairs.ts";
import { GAP_LINE } from "../../../src/harness/stored/epochs/log-trimmer.ts";
import { pageOf, sectionOf, textOf } from "../report/pages.ts";
import { failedCheck, partitionedRun } from "../report/partitioned-run.ts";

const NEW_RAFT = "newRaft 1f [peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]";
const CONFLICT = "found conflict at index 12 [existing term: 2, conflicting term: 3]";
const SNAPSHOT = '{"level":"info","msg":"applied snapshot"}';

/** The first lines of a process of etcd-ts, or with another `msg` of etcd 3.5 and later. */
function start(snapshotCount = 10_000, catchUpEntries = 5000, msg = "starting etcd-ts"): string[] {
  const fields = { msg, "snapshot-count": snapshotCount, "snapshot-catchup-entries": catchUpEntries };
  return [JSON.stringify(fields), JSON.stringify({ msg: NEW_RAFT })];
}
const GO_START = start(10_000, 5000, "starting an etcd server");
const START_OF_3_4 = [
  "2027-01-09 20:00:00.000001 I | embed: snapshot count = 100000",
  `raft2027/01/09 20:00:00 INFO: ${NEW_RAFT}`,
];

const FOLLOWER_OUT = { consequence: { members: ["n2"] } };
const LEADER_OUT = { consequence: { members: ["n1"] } };
const FLAPPING = { consequence: { demands: "floor", links: { effect: "unreliable", receivers: { n1: ["n2"] } } } };

interface Scene {
  /** The fields of the injection, which lasts from 2 s to 4 s while n1 leads. Null for a run without one. */
  readonly injection?: object | null;
  /** The fault `cut` as the plan has it, and further lines of that plan. */
  readonly fault?: string;
  readonly plan?: string;
  readonly events?: readonly object[];
  /** The lines of every member, and further ones of n1. */
  readonly log?: readonly string[];
  readonly ofFirst?: readonly string[];
  readonly writesPerSecond?: number;
  readonly go?: string;
}

function unused(scene: Scene): readonly UnusedRepair[] {
  const { injection = FOLLOWER_OUT, fault = "partition: { isolate: follower }, duration: 2s", go } = scene;
  const { log = go === undefined ? start() : GO_START, ofFirst = [], writesPerSecond = 50 } = scene;
  const text = `name: p
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 20s, mix: { put: 1 } }]
faults: [{ name: cut, at: 2s, ${fault} }]
${scene.plan ?? ""}`;
  const plan = parsePlan(text, "p", () => 1, BUILT_IN);
  const members = ["n1", "n2", "n3"];
  const ofFault = [
    { atNs: 2e9, kind: "fault-injected", fault: "cut", members: [], ...injection },
    { atNs: 4e9, kind: "fault-healed", fault: "cut" },
  ];
  const events = [
    ...members.map((member) => ({ atNs: 0, kind: "member-started", member })),
    { atNs: 0, kind: "leader", member: "n1" },
    ...(injection === null ? [] : ofFault),
    ...(scene.events ?? []),
  ].sort((a, b) => a.atNs - b.atNs);
  const logs = new Map(
    members.map((member) => {
      const own = new RepairLog(events.filter((one) => one.kind === "member-started" && one.member === member).length);
      for (const line of [...log, ...(member === "n1" ? ofFirst : [])]) own.add(line);
      return [member, own];
    }),
  );
  const classes = [
    { class: "put", ok: 2 * writesPerSecond },
    { class: "get-linearizable", ok: 10_000 },
  ];
  const samples = { stretches: [{ phase: "steady", faults: ["cut"], durationNs: 2e9, classes }] };
  const separations = separationsOf(events, 3);
  return unusedRepairsOf({ plan, events, samples, separations, logs, goVersions: go === undefined ? [] : [go] });
}

function repairs(scene: Scene): string {
  return unused(scene)
    .map(({ repair }) => repair)
    .join();
}

/** The settings for a repair that the scene has not exercised. */
function advice(scene: Scene, wanted = "snapshot"): string | undefined {
  const found = unused(scene).find(({ repair }) => repair === wanted);
  assert.ok(found, `${wanted} is not ruled out`);
  return found.set?.join(" ");
}

function shortLog(entries: number): string {
  return `flags.snapshot-count=${entries} flags.snapshot-catchup-entries=${entries}`;
}

const ELECTION = { atNs: 3.5e9, kind: "leader", member: "n3" };
const RESTART = { atNs: 3.9e9, kind: "member-started", member: "n1" };

test("a repair is unused unless some member has logged it, in the format of any release", () => {
  const applied = "2027-01-09 20:00:05.000001 I | etcdserver: finished applying incoming snapshot at index 7";
  for (const [log, snapshot, conflict] of [
    [start(), SNAPSHOT, JSON.stringify({ msg: CONFLICT })],
    [GO_START, SNAPSHOT, JSON.stringify({ logger: "raft", msg: CONFLICT })],
    [START_OF_3_4, applied, `raft2027/01/09 20:00:05 INFO: ${CONFLICT}`],
  ] as const) {
    assert.equal(repairs({ injection: LEADER_OUT, log }), "snapshot,truncation");
    assert.equal(repairs({ injection: LEADER_OUT, log, ofFirst: [snapshot] }), "truncation");
    assert.equal(repairs({ injection: LEADER_OUT, log, ofFirst: [conflict] }), "snapshot");
  }
});

test("logs that cannot tell rule nothing out", () => {
  const injection = LEADER_OUT;
  assert.equal(repairs({ injection, log: [] }), "", "a quiet log level");
  assert.equal(repairs({ injection, log: ["INFO another store is ready"] }), "");
  assert.equal(repairs({ injection, ofFirst: [GAP_LINE] }), "");
  assert.equal(repairs({ injection, events: [{ atNs: 9e9, kind: "log-unchecked" }] }), "");
  const later = { ...RESTART, atNs: 9e9 };
  assert.equal(repairs({ injection, events: [later] }), "", "a process whose lines are missing");
  const received = '{"level":"info","msg":"receiving database snapshot"}';
  const killed = { injection, events: [later], ofFirst: [received, ...start()] };
  assert.equal(repairs(killed), "truncation", "a kill before the snapshot was applied");
  const [older = ""] = start();
  assert.equal(repairs({ injection, log: [older] }), "snapshot", "etcd-ts up to 0.10.0");
  assert.equal(repairs({ injection, events: [later], ofFirst: [older] }), "snapshot", "a rollback to that release");
});

test("truncation is mentioned only after a running leader could not send to a majority", () => {
  const links = (receivers: object) => ({ consequence: { demands: "floor", links: { effect: "cut", receivers } } });
  assert.equal(repairs({ injection: links({ n1: ["n2", "n3"] }) }), "snapshot,truncation");
  for (const injection of [FOLLOWER_OUT, FLAPPING, links({ n2: ["n1"], n3: ["n1"] }), { ...LEADER_OUT, pauses: true }])
    assert.equal(repairs({ injection }), "snapshot");
  assert.equal(repairs({ injection: LEADER_OUT, events: [RESTART], ofFirst: start() }), "snapshot", "a kill");
});

test("only a partition or a kill brings a repair into the line of a pass", () => {
  const line = (injection: object | null) => missedRepairsText([unused({ injection })]);
  const expected =
    "Not exercised: catch-up from a snapshot (add --set flags.snapshot-count=10 --set flags.snapshot-catchup-entries=10)";
  assert.deepEqual([line(FOLLOWER_OUT), line(FLAPPING)], [expected, expected]);
  const loss = { consequence: { errors: ["timeout"], links: FLAPPING.consequence.links } };
  const steps = { consequence: { demands: "floor", members: ["n2"] } };
  for (const injection of [null, loss, steps, { ...FOLLOWER_OUT, pauses: true }]) assert.equal(line(injection), null);
  assert.equal(missedRepairsText([unused({}), unused({})]), expected);
  assert.equal(missedRepairsText([unused({}), undefined]), null, "another run of the series may have reached it");
});

test("a setting from a stored verdict stays one word of a shell", () => {
  const line = missedRepairsText([[{ repair: "snapshot", followsFault: true, set: ["seed=1 --trust"] }]]);
  assert.equal(line, "Not exercised: catch-up from a snapshot (add --set 'seed=1 --trust')");
});

test("a result and its page name each unused repair once, with or without a fault", async () => {
  const run = partitionedRun([failedCheck("linearizable", [], { verdict: "valid" })]);
  for (const injection of [FOLLOWER_OUT, null]) {
    const verdict = { ...run.verdict, unusedRepairs: unused({ injection }) };
    const named = /Not exercised: catch-up from a snapshot/g;
    assert.equal(resultMarkdown(checkDocument(verdict, null)).match(named)?.length, 1);
    assert.equal(textOf(sectionOf(await pageOf({ ...run, verdict }), "checks")).match(named)?.length, 1);
  }
});

test("the log is made shorter than what the member misses, or else the fault waits until it is", () => {
  const until = "faults.cut.until=needs-snapshot";
  assert.deepEqual(
    [5000, 500, 50, 5, 1].map((writesPerSecond) => advice({ writesPerSecond })),
    [shortLog(1000), shortLog(100), shortLog(10), shortLog(3), until],
  );
  const fault = "cut-link: { between: n1/n2, every: 200ms }, duration: 2s";
  assert.equal(advice({ injection: FLAPPING, fault, writesPerSecond: 500 }), shortLog(10));
  assert.equal(advice({ injection: FLAPPING, fault, writesPerSecond: 1 }), undefined);
  assert.equal(advice({ plan: "flags: { snapshot-count: 10 }", log: start(10) }), shortLog(10));
  const short = "flags: { snapshot-count: 10, snapshot-catchup-entries: 10 }";
  assert.equal(advice({ plan: short, log: start(10, 10) }), until);
  assert.equal(advice({ injection: { consequence: { members: ["n1", "n2", "n3"] } }, writesPerSecond: 0 }), undefined);
});

test("no setting is named that the build refuses, or with which it meets one of its known bugs", () => {
  assert.equal(advice({ go: "3.7.5" }), shortLog(10));
  assert.equal(advice({ go: "3.5.13" }), "faults.cut.until=needs-snapshot");
  assert.equal(advice({ log: ['{"msg":"starting etcd-ts"}'] }), undefined, "an early etcd-ts");
  assert.equal(advice({ go: "3.4.23", log: START_OF_3_4 }), undefined, "15271");
  const unwatched = "clients: { watchersPerMember: 0 }";
  assert.equal(advice({ go: "3.4.23", log: START_OF_3_4, plan: unwatched }), "faults.cut.until=needs-snapshot");
  for (const scene of [
    { plan: "clients: { users: 1 }" },
    { plan: "flags: { corrupt-check-time: 2s }" },
    { plan: "env: { ETCD_VERIFY: all }" },
    { injection: { ...FOLLOWER_OUT, powerLoss: "at-once" } },
    { ofFirst: ['{"msg":"starting defragment"}'] },
  ]) {
    assert.equal(advice({ ...scene, go: "3.7.5" }), undefined, JSON.stringify(scene));
    assert.equal(advice(scene), shortLog(10), "etcd-ts has none of those bugs");
  }
});

test("every known bug whose summary has a snapshot says what else it needs", () => {
  const missing = BUGS.filter(({ id, summary }) => /snapshot/.test(summary) && !(id in WITH_A_SNAPSHOT));
  assert.deepEqual(missing, []);
  for (const id of Object.keys(WITH_A_SNAPSHOT)) assert.ok(findBug(id), id);
});

test("a truncation needs a partition that outlasts an election, and a log that is not replaced by a snapshot", () => {
  const injection = LEADER_OUT;
  const fault = "partition: { isolate: leader }, duration: 500ms";
  assert.equal(advice({ injection, fault }, "truncation"), "faults.cut.duration=5s");
  assert.equal(advice({ injection, fault, plan: "flags: { election-timeout: 4000 }" }, "truncation"), undefined);
  assert.equal(advice({ injection, fault, writesPerSecond: 1 }, "truncation"), undefined);
  assert.equal(advice({ injection, events: [ELECTION] }, "truncation"), undefined);
  const replaced = { injection, events: [ELECTION], log: start(10, 10), ofFirst: [SNAPSHOT] };
  const plan = "flags: { snapshot-count: 10, snapshot-catchup-entries: 10 }";
  assert.equal(advice({ ...replaced, plan }, "truncation"), "flags.snapshot-catchup-entries=1000000");
  assert.equal(advice(replaced, "truncation"), undefined, "a fault has set the flags, and overrides the plan");
});
