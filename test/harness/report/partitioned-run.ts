/** A synthetic run folder with a history, logs and hand-made findings, for the report's tests. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { combine } from "../../../src/harness/checks/verdict.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { samplesOf } from "../../../src/harness/metrics/samples.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { DEADLINE_REASON, type HistoryRecord, type OperationRecord } from "../../../src/harness/model/history.ts";
import type { Phase, Plan } from "../../../src/harness/model/plan.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import type { CheckResult, CounterexampleStep, Finding, Verdict } from "../../../src/harness/model/verdict.ts";
import {
  RUN_FILES,
  writeEvents,
  writePlan,
  writeSamples,
  writeVerdict,
} from "../../../src/harness/stored/run-files.ts";
import { writeHistory } from "../history/write-history.ts";
import { exampleRun } from "./example.ts";

export const S = 1e9;
export const MS = 1e6;
const MEMBERS = ["n1", "n2", "n3"];

const PHASES: readonly Phase[] = [
  {
    name: "most",
    loop: { kind: "closed", concurrency: 6 },
    durationMs: 1000,
    mix: { "get-serializable": 1 },
    measured: true,
  },
  {
    name: "steady",
    loop: { kind: "open", ratePerSecond: 400, arrivals: "even" },
    durationMs: 10_000,
    mix: { "get-linearizable": 2, "get-serializable": 1, put: 2 },
    measured: true,
  },
];

/** A closed loop from 1 s to 2 s, then an open loop until 12 s. The leader n1 is cut off from 5 s to 8 s. */
const EVENTS: readonly RunEvent[] = [
  ...MEMBERS.map((member, i): RunEvent => ({ atNs: 0, kind: "member-started", member, pid: 100 + i })),
  { atNs: 0.5 * S, kind: "leader", member: "n1", term: 2 },
  { atNs: 1 * S, kind: "phase-started", phase: "most" },
  { atNs: 2 * S, kind: "phase-ended", phase: "most" },
  { atNs: 2 * S, kind: "phase-started", phase: "steady" },
  {
    atNs: 5 * S,
    kind: "fault-injected",
    fault: "partition",
    members: ["n1"],
    description: "n1 cut off from its peers",
  },
  { atNs: 6.2 * S, kind: "leader", member: "n2", term: 3 },
  { atNs: 8 * S, kind: "fault-healed", fault: "partition" },
  {
    atNs: 8.1 * S,
    kind: "fault-measured",
    fault: "partition",
    figures: [{ name: "longest without a write", value: 1.234 * S, unit: "ns" }],
  },
  { atNs: 12 * S, kind: "phase-ended", phase: "steady" },
];

/** Puts time out on n1 while it is cut off, and fail elsewhere until the election. */
function operation(id: number, phase: string, startNs: number, keyOf: (id: number) => string): OperationRecord {
  const [client, key] = [id % 6, keyOf(id)];
  const member = MEMBERS[client % 3] as string;
  const isPut = phase === "steady" && id % 5 < 2;
  const serializable = phase === "most" || id % 5 === 2;
  const base = { type: "operation", id, client, member, phase, intendedNs: startNs, startNs } as const;
  const endNs = startNs + Math.round((isPut ? 3 : serializable ? 0.3 : 0.8) * (1 + ((id * 7) % 11) / 5) * MS);
  if (!isPut) {
    const kv = { value: "7", createRevision: 2, modRevision: 9, version: 2 };
    const outcome = { kind: "ok", response: { kind: "get", revision: id, kv } } as const;
    return { ...base, endNs, request: { kind: "get", key, serializable }, outcome };
  }
  const request = { kind: "put", key, value: String(id) } as const;
  if (member === "n1" && startNs >= 5 * S && startNs < 8 * S)
    return { ...base, request, endNs: startNs + S, outcome: { kind: "unknown", reason: DEADLINE_REASON } };
  if (startNs >= 5 * S && startNs < 6.2 * S)
    return { ...base, request, endNs, outcome: { kind: "failed", reason: "unavailable: etcdserver: no leader" } };
  return { ...base, request, endNs, outcome: { kind: "ok", response: { kind: "put", revision: id } } };
}

export function step(
  actor: string,
  member: string,
  startNs: number,
  tookNs: number,
  rest: Partial<CounterexampleStep> = {},
): CounterexampleStep {
  const entries = [{ key: "k3", value: "7" }];
  return {
    actor,
    member,
    startNs,
    endNs: startNs + tookNs,
    outcome: "ok",
    request: "get k3",
    response: "k3 = 7 (revision 9, version 2)",
    revision: 9,
    entries,
    ...rest,
  };
}

/** The isolated n1 returns a value that the new leader has overwritten. */
export const STALE_READ: Finding = {
  text: "client 0 read k3 = 7 from n1, 697 ms after the put of k3 = 41 was acknowledged",
  operations: [],
  atNs: 7.0001 * S,
  rule: "Linearizable",
  class: "stale read",
  count: 313,
  byMember: { n1: 313 },
  byFault: { none: 13, partition: 300 },
  counterexample: {
    steps: [
      step("client 3", "n1", 4.9001 * S, 3 * MS, { request: "put k3 = 7", response: "revision 9" }),
      step("client 1", "n2", 6.3001 * S, 3 * MS, { request: "put k3 = 41", response: "revision 52" }),
      step("client 0", "n1", 7.0001 * S, 0.4 * MS),
    ],
    conflict: {
      wrong: 2,
      against: 1,
      reason: "The read returns revision 9, but revision 52 was acknowledged before it started.",
    },
  },
};

export function failedCheck(check: string, findings: readonly Finding[], rest: Partial<CheckResult> = {}): CheckResult {
  return {
    check,
    verdict: "invalid",
    summary: "Anomalies were found.",
    findings,
    findingsTotal: findings.length,
    tookMs: 12,
    ...rest,
  };
}

export interface PartitionedRun {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly verdict: Verdict;
  readonly records: readonly HistoryRecord[];
}

/** 600 operations in the closed loop and 4,000 in the open one. `keyOf` names the key of an operation. */
export function partitionedRun(
  checks: readonly CheckResult[],
  keyOf = (id: number): string => `k${id % 23}`,
): PartitionedRun {
  const records = [
    ...Array.from({ length: 600 }, (_, i) => operation(i, "most", Math.round(S + (i * S) / 600), keyOf)),
    ...Array.from({ length: 4000 }, (_, i) => operation(600 + i, "steady", 2 * S + i * 2.5 * MS, keyOf)),
  ];
  const example = exampleRun("a test machine");
  const operations = Operations.of(records);
  const environment = { ...example.samples.environment, qualifiers: undefined };
  const input = {
    ...example.samples,
    command: "node main.js run steady --seed 7",
    durationNs: 13 * S,
    environment,
    phases: PHASES,
    events: EVENTS,
    cpu: [],
  };
  const verdict = combine({
    run: "example",
    planned: [],
    checks,
    silentPhases: [],
    staleness: [{ window: "during", member: "n1", reads: 80, stale: 46, worstNs: 1.77 * S, worstRevisions: 190 }],
    serializableAsLinearizable: "invalid",
    interruptedBy: null,
    crashed: [],
    doubts: [],
  });
  const samples = samplesOf(input, operations, WatchEvents.of([], operations.texts));
  return { plan: { ...example.plan, phases: PHASES }, events: EVENTS, samples, verdict, records };
}

/** The run with its samples taken again, from these events and with each member and each side of their faults. */
export function withSides(run: PartitionedRun, events = run.events): PartitionedRun {
  const operations = Operations.of(run.records as readonly OperationRecord[]);
  const input = { ...run.samples, phases: PHASES, members: MEMBERS, placesOf: (member) => [member], events, cpu: [] };
  return { ...run, events, samples: samplesOf(input, operations, WatchEvents.of([], operations.texts)), records: [] };
}

/** Writes the run's files. `logs` has each member's messages with their times in seconds; "debug..." has that level. */
export async function writeRun(
  folder: string,
  { plan, events, samples, verdict, records }: Omit<PartitionedRun, "records"> & Partial<PartitionedRun>,
  logs: Readonly<Record<string, readonly (readonly [seconds: number, message: string])[]>> = {},
): Promise<string> {
  mkdirSync(join(folder, RUN_FILES.logs), { recursive: true });
  writePlan(folder, plan);
  writeEvents(folder, events);
  writeSamples(folder, samples);
  writeVerdict(folder, verdict);
  const header = {
    type: "history",
    version: 1,
    run: "example",
    members: MEMBERS,
    initialRevision: 1,
    watchers: 0,
    watchEventsLost: 0,
  } as const;
  if (records !== undefined) await writeHistory(join(folder, RUN_FILES.history), header, records);
  for (const [member, lines] of Object.entries(logs)) {
    const text = lines.map(([seconds, msg]) => {
      const ts = new Date(Date.parse(samples.startedAt) + seconds * 1000).toISOString();
      return `${JSON.stringify({ level: msg.startsWith("debug") ? "debug" : "info", ts, term: 3, msg })}\n`;
    });
    writeFileSync(join(folder, RUN_FILES.logs, `${member}.log`), text.join(""));
  }
  return folder;
}
