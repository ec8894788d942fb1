/** Synthetic runs for the liveness check. */
import { checkLiveness, type LivenessOptions } from "../../../../src/harness/checks/liveness/liveness.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { measuredIntervals } from "../../../../src/harness/metrics/intervals.ts";
import { readThresholds } from "../../../../src/harness/metrics/thresholds.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { DEADLINE_REASON, type OperationRecord } from "../../../../src/harness/model/history.ts";
import type { Phase } from "../../../../src/harness/model/plan.ts";

export const S = 1e9;
export const MEMBERS = ["n1", "n2", "n3"];
export const HEADER = {
  type: "history",
  version: 1,
  run: "r",
  members: MEMBERS,
  initialRevision: 1,
  watchers: 0,
  watchEventsLost: 0,
} as const;
export const STEADY: Phase = {
  name: "steady",
  loop: { kind: "open", ratePerSecond: 30, arrivals: "even" },
  durationMs: 40_000,
  mix: { put: 1, "look-back": 1 },
  measured: true,
};
export const INTERNAL = "internal: boom";
export const NO_LEADER = "unavailable: etcdserver: no leader";
export const END = {
  atNs: 62 * S,
  kind: "converged",
  converged: true,
  revisions: {},
  unserved: {},
  waitedNs: 20 * S,
} as const;

export interface Scenario extends Partial<Omit<LivenessOptions, "thresholds">> {
  /** The result of the put at this second: an error reason, or the seconds that it takes to succeed. Default: 0.001. */
  readonly put?: (second: number, member: string, i: number) => string | number | false;
  readonly form?: "look-back";
  readonly phase?: Partial<Phase>;
  readonly events?: readonly RunEvent[];
  readonly end?: Partial<Extract<RunEvent, { kind: "converged" }>> | null;
  readonly thresholds?: readonly string[];
}

/** 1,200 puts in 40 s, through three members in turn, with a deadline of 2 s. */
export function runOf({ put = () => false, form, phase, events = [], end, thresholds = [], ...options }: Scenario) {
  let revision = 1;
  const records = Array.from({ length: 1200 }, (_, id): OperationRecord => {
    const [startNs, member] = [Math.round((id * S) / 30), MEMBERS[id % 3] as string];
    const result = put(id / 30, member, id) || 0.001;
    const seconds = typeof result === "number" ? result : result === DEADLINE_REASON ? 2 : 0.001;
    return {
      type: "operation",
      id,
      client: id % 3,
      member,
      phase: "steady",
      request: { kind: "put", key: "k", value: `v${id}`, ...(form === undefined ? {} : { form, at: 1 }) },
      intendedNs: startNs,
      startNs,
      endNs: startNs + seconds * S,
      outcome:
        typeof result === "number"
          ? { kind: "ok", response: { kind: "put", revision: ++revision } }
          : { kind: "unknown", reason: result },
    };
  });
  const all: RunEvent[] = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: 40 * S, kind: "phase-ended", phase: "steady" },
    ...events,
    ...(end === null ? [] : [{ ...END, ...end }]),
  ];
  all.sort((a, b) => a.atNs - b.atNs);
  const phases = [{ ...STEADY, ...phase }];
  const liveness: LivenessOptions = {
    intervals: measuredIntervals(phases, all, 62 * S),
    faults: [],
    thresholds: readThresholds({ phases, faults: [], thresholds }).thresholds,
    electionTimeoutMs: 1000,
    deadlineMs: 2000,
    hasQuota: false,
    hostStalls: [],
    ...options,
  };
  return { records, events: all, liveness };
}

export function allEvidenceOf(scenario: Scenario) {
  const { records, events, liveness } = runOf(scenario);
  return checkLiveness({ header: HEADER, operations: Operations.of(records), events }, liveness);
}

/** Without the note on coverage, which every run with a fault has. */
export function evidenceOf(scenario: Scenario) {
  return allEvidenceOf(scenario).filter(({ coverage }) => coverage === undefined);
}

export const kindOf = (scenario: Scenario): string =>
  evidenceOf(scenario)
    .map(({ kind, waived }) => (kind === "warning" ? (waived?.by ?? kind) : kind))
    .join();
export const between = (from: number, to: number, reason: string) => (second: number) =>
  second >= from && second < to && reason;
export const fault = (from: number, to: number): RunEvent[] => [
  { atNs: from * S, kind: "fault-injected", fault: "cut", members: ["n1"], description: "" },
  { atNs: to * S, kind: "fault-healed", fault: "cut" },
];
export const shortOfCpu = (from: number, to: number) => [
  { startNs: from * S, endNs: to * S, resource: "cpu" } as const,
];
export const refused = (member: string, second: number): RunEvent => ({
  atNs: second * S,
  kind: "member-refused",
  member,
});
