/** Generates the plan for one cluster of the read-modes benchmark, and estimates its duration. */
import { type ClusterSetup, READ_MODES, type ReadMode, type Scenario, scenariosOf } from "./options.ts";

/** The warm-up's minimum, typical and maximum duration. */
const WARM_UP_MS = { min: 1500, typical: 3000, max: 6000 } as const;
/** The read modes alternate this many times. Between distant members, a slice must last for several round trips. */
const SLICES = { near: 20, distant: 8 } as const;
/** The duration of the closed-loop phase that measures the maximum throughput of one read mode. */
const CAPACITY_MS = 1000;
/**
 * The duration of the fixed-rate phase. A p99 needs 1,000 samples of each read mode, plus a margin because the mix is
 * random.
 */
const STEADY_MS = 2500;
/** The request timeout. */
export const DEADLINE_MS = 1000;
/**
 * The duration of the partition. The election takes up to two seconds, and only then does the old leader fall behind.
 */
const PARTITION_MS = 3500;
/**
 * The partition starts this late, so that the phase can pick its members while there is a leader, and verify the delay.
 */
const PARTITION_AFTER_MS = 800;
/** The time for the old leader to catch up after the partition. */
const HEALED_MS = 1000;
/** The estimated time for launching, settling, checking and writing the report. */
const RUN_OVERHEAD_MS = 10_000;
/** The estimated extra time of a phase with a delay, which is probed before, during and after the phase. */
const DELAY_OVERHEAD_MS = 1100;

/** A plan in plan-file syntax. */
export type WrittenPlan = Readonly<Record<string, unknown>>;

/**
 * The name of a scenario's closed-loop phase for `mode`, or of its fixed-rate phase with both modes if `mode` is null.
 */
export function phaseName({ delayMs, asked, cut }: Scenario, mode: ReadMode | null): string {
  const what = mode ?? (cut ? "leader partitioned" : "steady");
  return `${delayMs} ms, ${asked}, ${what}`;
}

/** The name of the fault that partitions the leader in this scenario. */
export function partitionName(scenario: Scenario): string {
  return `cut-${scenario.delayMs}-${scenario.asked}`;
}

export function planOf(setup: ClusterSetup): WrittenPlan {
  const scenarios = scenariosOf(setup);
  const phases = scenarios.flatMap((scenario) => phasesOf(scenario, setup.pace));
  const mix = { put: 2, "get-serializable": 9, "get-linearizable": 9 };
  const warmUp = {
    name: "warm-up",
    closed: { concurrency: 60 },
    duration: `${WARM_UP_MS.min}ms`,
    untilSteady: `${WARM_UP_MS.max}ms`,
    mix,
  };
  return {
    name: "read-modes",
    description: "Serializable versus linearizable reads, through the leader and through followers.",
    target: setup.target,
    members: setup.members,
    keys: { prefix: "read-modes/", count: 512, valueBytes: 256 },
    clients: { connectionsPerMember: 2, deadline: `${DEADLINE_MS}ms`, watchersPerMember: 0 },
    phases: [{ ...warmUp, measured: false }, ...phases.map(({ written }) => written)],
    faults: [
      ...phases.flatMap(({ name, delayMs }) => delays(name, delayMs)),
      ...scenarios.flatMap(partitions(setup.pace)),
    ],
    checks: ["linearizable", "serializable", "converged"],
  };
}

/** The estimated duration of one cluster's run. */
export function expectedMs(setup: ClusterSetup): number {
  const phases = scenariosOf(setup).flatMap((scenario) => phasesOf(scenario, setup.pace));
  const distant = phases.filter(({ delayMs }) => delayMs > 0).length;
  return (
    RUN_OVERHEAD_MS + WARM_UP_MS.typical + DELAY_OVERHEAD_MS * distant + phases.reduce((sum, { ms }) => sum + ms, 0)
  );
}

function phasesOf(scenario: Scenario, pace: number) {
  const { asked, cut, delayMs } = scenario;
  const phase = (mode: ReadMode | null, ms: number, load: object) => {
    const name = phaseName(scenario, mode);
    // The second read mode alternates with the first, and shares its fault.
    return { name, delayMs: mode === READ_MODES[1] ? 0 : delayMs, ms, written: { name, duration: `${ms}ms`, ...load } };
  };
  // During the partition, writes go to the majority side, so that the old leader's reads become stale.
  const via = { "get-serializable": asked, "get-linearizable": asked, put: cut ? "follower" : "leader" };
  const steady = {
    open: { ratePerSecond: 1000 },
    mix: { "get-serializable": 45, "get-linearizable": 45, put: 10 },
    via,
  };
  if (cut) return [phase(null, PARTITION_AFTER_MS + Math.round(PARTITION_MS * pace) + HEALED_MS, steady)];
  const capacity = READ_MODES.map((mode) =>
    phase(mode, Math.round(CAPACITY_MS * pace), {
      closed: { concurrency: 60 },
      mix: { [`get-${mode}`]: 1 },
      via: asked,
      slices: delayMs === 0 ? SLICES.near : SLICES.distant,
    }),
  );
  return [...capacity, phase(null, Math.round(STEADY_MS * pace), steady)];
}

function delays(phase: string, delayMs: number) {
  if (delayMs === 0) return [];
  return [{ latency: { between: "members", delay: `${delayMs}ms` }, phase, name: nameOf(phase) }];
}

function partitions(pace: number) {
  return (scenario: Scenario) => {
    if (!scenario.cut) return [];
    const times = { at: `${PARTITION_AFTER_MS}ms`, duration: `${Math.round(PARTITION_MS * pace)}ms` };
    return [
      { partition: { isolate: "leader" }, phase: phaseName(scenario, null), ...times, name: partitionName(scenario) },
    ];
  };
}

function nameOf(phase: string): string {
  return phase.replace(/[^a-z0-9]+/g, "-");
}
