/** Generates the plans for one cluster of the read-modes benchmark, and estimates their duration. */
import { SLICES_MIN } from "../../model/alternation.ts";
import { type ReadMode, readClasses, SERIALIZABLE_CLASSES } from "../../model/operations.ts";
import { memberNames, RATE_MAX } from "../../model/plan.ts";
import { siteOf } from "../../model/topology.ts";
import { percentOf, WRITE_CLASSES } from "./mix.ts";
import { type ClusterSetup, commonRole, ownTopology, READ_MODES, type Role, rolesOf } from "./options.ts";
import { type WrittenPlan, withPreloadWithin } from "./workload.ts";

export const STEADY_PHASE = "steady";
/** The multiples of `readersOf` with which throughput is measured. At the first, the read modes alternate. */
export const READER_FACTORS = [1, 2, 4] as const;
/** The rates of the sweep, as percentages of the highest throughput. */
const SWEEP_PERCENTS = [10, 30, 50, 70, 90];
const SWEEP_STEP_MS = 1200;
const WARM_UP_MS = 2000;
/** A p99 needs 1,000 reads of each mode through each member, plus a margin because the mix is random. */
const STEADY_READS = 1150;
const STEADY_MS = { min: 2500, max: 30_000 } as const;
/** The load before a partition, and the time for the members to catch up after it. */
export const BEFORE_PARTITION_MS = 500;
export const AFTER_PARTITION_MS = 2500;
/** The time for launching, settling, checking and writing the report, as measured on two slow cores. */
const RUN_OVERHEAD_MS = 12_000;
/** The probe must end within a minute, however many keys the user's plan has. */
const PROBE_PRELOAD_MAX_MS = 3000;
/** The highest rates of a sweep or a probe may overload the store. That is a result, not a failure. */
const ANY_ERRORS = { thresholds: ["request.run.errors <= 100%"] } as const;

/** A phase in plan-file syntax, except for its duration. */
type TimedPhase = WrittenPlan & { readonly ms: number };

export function capacityPhase(role: Role, mode: ReadMode, factor: number): string {
  return `${role}, ${mode}, readers x${factor}`;
}

/** The plan that measures a healthy cluster at a fixed rate and at its limit, and partitions it unless `isSplit`. */
export function planOf(setup: ClusterSetup): WrittenPlan {
  return isSplit(setup) ? planWith(setup, healthyPhases(setup)) : partitionedPlan(setup, healthyPhases(setup));
}

/** The plan of a second run for the partitions. Null if `planOf` has them, or there are none. */
export function partitionPlanOf(setup: ClusterSetup): WrittenPlan | null {
  return isSplit(setup) ? partitionedPlan(setup, [{ name: STEADY_PHASE, ms: STEADY_MS.min, ...loadOf(setup) }]) : null;
}

/** Whether only the partitions need proxies. They then get a run of their own, so that the healthy one has none. */
function isSplit(setup: ClusterSetup): boolean {
  const { runtime = "process", proxy = "auto" } = setup.workload.settings;
  const hasTopology = setup.cluster.delayMs > 0 || setup.cluster.sites !== undefined;
  return runtime === "process" && proxy === "auto" && !hasTopology && partitionsOf(setup).length > 0;
}

function partitionedPlan(setup: ClusterSetup, before: readonly TimedPhase[]): WrittenPlan {
  const faults = partitionsOf(setup).map(({ name, isolate }) => ({
    name: `cut-${name}`,
    partition: { isolate },
    phase: `without ${name}`,
    at: `${BEFORE_PARTITION_MS}ms`,
    duration: `${partitionMs(setup)}ms`,
  }));
  return { ...planWith(setup, [...before, ...partitionPhases(setup)]), faults };
}

export interface SweepStep {
  readonly phase: string;
  readonly mode: ReadMode;
  readonly offeredPerSecond: number;
}

/** The rising rates at which a read mode is offered, given its highest throughput in reads per second. */
export function sweepSteps(mode: ReadMode, mostPerSecond: number): readonly SweepStep[] {
  return SWEEP_PERCENTS.map((percent) => ({
    phase: `${mode}-${percent}`,
    mode,
    offeredPerSecond: Math.min(RATE_MAX, Math.ceil((mostPerSecond * percent) / 100)),
  }));
}

export function sweepPlanOf(setup: ClusterSetup, steps: readonly SweepStep[]): WrittenPlan {
  const phases = steps.map(({ phase, mode, offeredPerSecond }) => ({
    name: phase,
    ms: SWEEP_STEP_MS * setup.pace,
    open: { ratePerSecond: offeredPerSecond },
    mix: { [`get-${mode}`]: 1 },
    via: commonRole(setup.cluster),
  }));
  return { ...planWith(setup, phases), ...ANY_ERRORS };
}

export interface ProbeStep {
  readonly phase: string;
  readonly ratePerSecond: number;
  readonly ms: number;
}

/** The plan that offers the load of the steady phase at several rates. It has proxies if the partitions have. */
export function probePlanOf(setup: ClusterSetup, steps: readonly ProbeStep[]): WrittenPlan {
  const phases = steps.map(({ phase, ratePerSecond, ms }) => ({ name: phase, ms, ...loadOf(setup, ratePerSecond) }));
  return {
    ...planWith({ ...setup, workload: withPreloadWithin(setup.workload, PROBE_PRELOAD_MAX_MS) }, phases),
    name: "rate-probe",
    description: "Finds the request rate that this host carries.",
    ...(isSplit(setup) && { proxy: "embedded" }),
    ...ANY_ERRORS,
  };
}

/** The estimated duration of the run of `probePlanOf`. */
export function expectedProbeMs({ workload }: ClusterSetup, steps: readonly ProbeStep[]): number {
  const fixedMs = RUN_OVERHEAD_MS + Math.min(workload.preloadMs, PROBE_PRELOAD_MAX_MS) + WARM_UP_MS;
  return steps.reduce((sum, { ms }) => sum + ms, fixedMs);
}

/** The estimated duration of one cluster's runs. */
export function expectedMs(setup: ClusterSetup): number {
  const fixedMs = RUN_OVERHEAD_MS + setup.workload.preloadMs + WARM_UP_MS;
  const secondRunMs = isSplit(setup) ? fixedMs + STEADY_MS.min : 0;
  const sweepMs = fixedMs + READ_MODES.length * SWEEP_PERCENTS.length * SWEEP_STEP_MS * setup.pace;
  return RUN_OVERHEAD_MS + loadMs(setup) + secondRunMs + (setup.isDetailed ? sweepMs : 0);
}

/** The load that every cluster gets, if one run has all of it: preload, warm-up, healthy phases and partitions. */
export function loadMs(setup: ClusterSetup): number {
  const phases = [...healthyPhases(setup), ...partitionPhases(setup)];
  return phases.reduce((sum, { ms }) => sum + ms, setup.workload.preloadMs + WARM_UP_MS);
}

function planWith(setup: ClusterSetup, phases: readonly TimedPhase[]): WrittenPlan {
  const { target, members, delayMs, sites } = setup.cluster;
  const { topology, ...settings } = setup.workload.settings;
  const uniform = { sites: memberNames(members).map((_, i) => `site${i + 1}`), rtt: `${2 * delayMs}ms` };
  const closed = {
    concurrency: Math.max(members, Math.round(readersOf(setup, "linearizable") / valuesPerRequest(setup))),
  };
  const warmUp = { name: "warm-up", ms: WARM_UP_MS, closed, mix: setup.workload.mix, measured: false };
  return {
    name: "read-modes",
    description: "Linearizable reads, serializable reads and watches, through each member.",
    ...settings,
    target,
    members,
    ...(delayMs === 0 ? {} : { topology: uniform }),
    ...(sites === undefined ? {} : { topology }),
    phases: [warmUp, ...phases].map(({ ms, ...phase }) => ({ ...phase, duration: `${Math.round(ms)}ms` })),
  };
}

function healthyPhases(setup: ClusterSetup): readonly TimedPhase[] {
  const { cluster, workload, pace, timedPerSecond = workload.ratePerSecond } = setup;
  const rarestPercent = Math.min(...SERIALIZABLE_CLASSES.flatMap((name) => workload.mix[name] ?? []));
  const readsPerSecond = (timedPerSecond * rarestPercent) / 100 / cluster.members;
  const steadyMs = Math.min(STEADY_MS.max, Math.max(STEADY_MS.min, (1000 * STEADY_READS) / readsPerSecond));
  return [
    ...rolesOf(cluster).flatMap((role) => capacityPhases(setup, role)),
    { name: STEADY_PHASE, ms: steadyMs * pace, ...loadOf(setup) },
  ];
}

function partitionPhases(setup: ClusterSetup): readonly TimedPhase[] {
  const ms = BEFORE_PARTITION_MS + partitionMs(setup) + AFTER_PARTITION_MS;
  return partitionsOf(setup).map(({ name }) => ({ name: `without ${name}`, ms, ...loadOf(setup) }));
}

function loadOf({ workload }: ClusterSetup, ratePerSecond = workload.ratePerSecond): WrittenPlan {
  return { open: { ratePerSecond, arrivals: workload.arrivals }, mix: workload.mix };
}

/** How many values a request moves on average. As many lists or watched writes in flight as gets would time out. */
function valuesPerRequest({ workload, cluster }: ClusterSetup): number {
  const { mix, keysPerList, watchersPerMember } = workload;
  const listed = percentOf(mix, readClasses("range")) * (keysPerList - 1);
  const delivered = percentOf(mix, WRITE_CLASSES) * watchersPerMember * cluster.members;
  return 1 + (listed + delivered) / 100;
}

function capacityPhases(setup: ClusterSetup, role: Role): readonly TimedPhase[] {
  return READER_FACTORS.flatMap((factor) =>
    READ_MODES.map((mode) => ({
      name: capacityPhase(role, mode, factor),
      // A phase lasts for many round trips, so that its start and its end weigh little.
      ms: (700 + 20 * networkMs(setup, mode)) * setup.pace,
      closed: { concurrency: factor * readersOf(setup, mode) },
      mix: { [`get-${mode}`]: 1 },
      via: role,
      ...(factor === READER_FACTORS[0] ? { slices: SLICES_MIN } : {}),
    })),
  );
}

/** A closed loop completes readers / latency reads per second, so it takes more readers to saturate a distant store. */
function readersOf(setup: ClusterSetup, mode: ReadMode): number {
  return Math.min(1000, Math.round(60 + 10 * networkMs(setup, mode)));
}

/** The round-trip time that a read waits for at least once: to a remote client, or for a quorum. */
function networkMs(setup: ClusterSetup, mode: ReadMode): number {
  const isLocal = mode === "serializable" && ownTopology(setup)?.clients === undefined;
  return isLocal ? 0 : 2 * setup.cluster.delayMs;
}

/**
 * The roles or sites that are isolated in turn. The leader's site comes last, because the leadership does not return
 * to it. With fewer than three members, no side would keep a quorum.
 */
function partitionsOf(setup: ClusterSetup): readonly { readonly name: string; readonly isolate: unknown }[] {
  const { members } = setup.cluster;
  if (members < 3) return [];
  const topology = ownTopology(setup);
  const sites = new Set(topology && memberNames(members).map((member) => siteOf(topology, member)));
  const inOrder = [...sites].sort((a, b) => Number(a === topology?.leader) - Number(b === topology?.leader));
  // Of two sites, isolating either cuts the same links.
  const isolated = sites.size === 2 ? inOrder.slice(1) : inOrder;
  if (sites.size > 1) return isolated.map((site) => ({ name: site, isolate: { site } }));
  return (setup.isDetailed ? ["leader", "follower"] : ["leader"]).map((role) => ({ name: role, isolate: role }));
}

/** A partition outlasts an election, which takes up to two timeouts, and then the requests that are counted. */
export function partitionMs({ workload, pace }: ClusterSetup): number {
  return Math.round(Math.max(2500, 2.5 * workload.electionTimeoutMs) + 1500 * pace + workload.deadlineMs);
}
