/** Runs the read-modes benchmark, one cluster after the other, and collects its metrics. */

import { assert } from "../../../base/assert.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { type BuildIdentity, type TestedStore, testedStoreOf } from "../../model/build.ts";
import type { MeasuredRoundTrip } from "../../model/delays.ts";
import { EXIT, SIGNAL_EXITS } from "../../model/exit.ts";
import {
  decideOutcome,
  type Evidence,
  fullDiskEvidence,
  interruptEvidence,
  type Outcome,
} from "../../model/outcome.ts";
import type { NetworkPath } from "../../model/proxies.ts";
import { REMARK, withQualifiers } from "../../model/qualifiers.ts";
import type { NamedIntervalSummary } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { MARK_LEGEND } from "../../report/text/indicative.ts";
import { type Limit, limitsIn } from "../../report/text/limit.ts";
import type { Progress } from "../../run/hooks.ts";
import type { RunResult } from "../../run/options.ts";
import { evidenceOfRun, type RunEnd, Series, type SeriesContext } from "../../run/series/series.ts";
import { type ModeMetrics, metricsOfRun, type RatePoint, ratePointsOf } from "./metrics.ts";
import { percentOf, WRITE_CLASSES } from "./mix.ts";
import { type BenchmarkConfig, type Cluster, type ClusterSetup, clusterText, commonRole, setupsOf } from "./options.ts";
import { type Places, placesOf } from "./places.ts";
import { partitionPlanOf, planOf, STEADY_PHASE, sweepPlanOf, sweepSteps } from "./plan.ts";
import type { PlanUse } from "./plan-use.ts";
import { settleRate } from "./settle-rate.ts";
import { totalMs } from "./time.ts";
import type { Workload, WrittenPlan } from "./workload.ts";

/** How the run of one cluster ended. */
interface RunOutcome extends Cluster {
  /** The cluster, and whether this is a further run of it. */
  readonly subject: string;
  readonly exitCode: number;
  /** The verdict's headline, or the error if there is no verdict. */
  readonly said: string;
  readonly report: string | null;
  /** The command line that repeats the run. Null if the run left no folder. */
  readonly command: string | null;
  /** Absent if there is no verdict, and in the results up to 0.10.0. */
  readonly store?: TestedStore;
}

export interface ClusterResult extends Cluster, Places {
  /** The build that was measured. Absent in the results up to 0.7.0. */
  readonly build?: BuildIdentity | undefined;
  /** What the traffic of the healthy cluster passed through. Partitions always have proxies. */
  readonly path: NetworkPath;
  /** Those of the run that measured the healthy cluster. Empty if it had no delays. */
  readonly roundTrips: readonly MeasuredRoundTrip[];
  /** What limited the latencies of each part, if it was not the store. */
  readonly limits: Readonly<Record<"healthy" | "partitions" | "rates", readonly Limit[]>>;
  /** Empty if the cluster had no sweep of rates. */
  readonly rates: readonly RatePoint[];
}

export interface RecordedRun extends RunResult {
  readonly history: RunHistory;
  /** The share of the usable cores that a probe used in each phase, if that could be measured. */
  readonly cpuShares: ReadonlyMap<string, number>;
}

export type PlanRunner = (
  plan: WrittenPlan,
  progress: Progress,
  purpose: "probe" | "measurement",
) => Promise<RecordedRun>;

interface Load extends Pick<Workload, "ratePerSecond" | "deadlineMs" | "mix" | "keysPerList" | "watchersPerMember"> {
  /** The writes of `mix`, rounded to a whole percentage. */
  readonly writePercent: number;
}

export interface ReadModesResult {
  readonly outcome: Outcome;
  readonly figures: readonly ModeMetrics[];
  readonly clusters: readonly ClusterResult[];
  readonly load: Load;
  /** Absent without a user's plan. */
  readonly plan?: PlanUse;
  readonly runs: readonly RunOutcome[];
  readonly interrupted: boolean;
  readonly machine: RunResult["samples"]["environment"] | null;
  /** Which latencies are unreliable. Null if none is. */
  readonly indicativeOnly: string | null;
  /** What the probe found about the rate, if that needs saying. It is for people, and is not part of the JSON. */
  readonly rateNote?: string;
}

/**
 * Probes the rate, and then measures one cluster after the other. A failed run does not stop the others. The metrics of
 * a run with a consistency violation are dropped, because a wrong response is easy to give fast.
 */
export async function measureReadModes(
  planned: BenchmarkConfig,
  run: PlanRunner,
  context: SeriesContext,
): Promise<ReadModesResult> {
  const series = new Series(context);
  const figures: ModeMetrics[] = [];
  const runs: RunOutcome[] = [];
  const evidence: Evidence[] = [];
  let machine: ReadModesResult["machine"] = null;
  const clusters: ClusterResult[] = [];

  /** Records how a run ended. Returns null if it has no usable measurements. */
  function record(cluster: Cluster, subject: string, end: RunEnd<RecordedRun>): RecordedRun | null {
    if (end.error !== null) {
      // An interrupted run is recorded as inconclusive. The interrupt itself is added to the evidence once, below.
      const isSignal = Object.values<number>(SIGNAL_EXITS).includes(end.error.exitCode);
      const error = isSignal ? { ...end.error, exitCode: EXIT.inconclusive } : end.error;
      runs.push({ ...cluster, subject, exitCode: error.exitCode, said: error.text, report: null, command: null });
      evidence.push(...evidenceOfRun(subject, { ...end, error }, null));
      return null;
    }
    const { samples, verdict } = end.result;
    runs.push({ ...cluster, subject, ...endingOf(end.result) });
    machine ??= samples.environment;
    const result = { verdict: withRoundTripsAsRemark(verdict) };
    evidence.push(...evidenceOfRun(subject, { ...end, result }, samples.command));
    return verdict.exitCode === EXIT.safety ? null : end.result;
  }

  const { config, ...note } = await settleRate(planned, series, async (cluster, plan) => {
    const end = await series.run("probe", (progress) => run(plan, progress, "probe"));
    if (showsDefect(end)) record(cluster, `${clusterText(cluster)}, probe`, end);
    return end;
  });
  const setups = setupsOf(config);
  const probedMs = series.elapsedMs;
  for (const index of series.steps(setups.length)) {
    const setup = setups[index] as ClusterSetup;
    const { cluster } = setup;
    const subject = clusterText(cluster);
    // Scale the estimate by how much slower or faster than expected the runs have been so far.
    const slowdown = index === 0 ? 1 : (series.elapsedMs - probedMs) / totalMs(setups.slice(0, index));
    const left = timeText(totalMs(setups.slice(index)) * slowdown);
    context.progress.log(`${index + 1} of ${setups.length}: ${subject}; ${left} left`);
    const label = `${index + 1}/${setups.length}`;
    const attempt = async (name: string, plan: WrittenPlan): Promise<RecordedRun | null> =>
      record(cluster, name, await series.run(label, (progress) => run(plan, progress, "measurement")));
    const result = await attempt(subject, planOf(setup));
    if (result === null) continue;
    const runAgain: FurtherRun = async (purpose, plan) =>
      series.isStopped ? null : await attempt(`${subject}, ${purpose}`, plan);
    const firstPlaces = placesOf(setup, result.history, result.samples);
    const partitionPlan = firstPlaces.byRole.length === 0 ? null : partitionPlanOf(setup);
    const second = partitionPlan === null ? null : await runAgain("partitions", partitionPlan);
    // A violation under a partition also discredits the speed of the healthy run.
    if (runs.at(-1)?.exitCode === EXIT.safety) continue;
    const { partitions } = second === null ? firstPlaces : placesOf(setup, second.history, second.samples);
    const places = { ...firstPlaces, partitions };
    const metrics = metricsOfRun(cluster, places, result.samples, result.history.operations);
    figures.push(...metrics);
    if (metrics.length > 0) {
      const { rates, rateLimits } = setup.isDetailed ? await sweep(setup, metrics, runAgain) : NO_SWEEP;
      const limits = {
        healthy: limitsWhere(result, ({ phase }) => phase === STEADY_PHASE),
        partitions: limitsWhere(second ?? result, ({ faults }) => faults.length > 0),
        rates: rateLimits,
      };
      const { path, roundTrips = [], build } = result.samples.environment;
      assert(path !== undefined, "a new run records its path");
      clusters.push({ ...cluster, ...places, path, roundTrips, limits, rates, build });
    } else if (result.verdict.exitCode === EXIT.pass)
      evidence.push({
        subject,
        kind: "inconclusive",
        cause: "too-few-samples",
        summary: `${subject}: nothing was measured`,
      });
  }
  // Targets are measured in turn, but the JSON result keeps all delays of a target together.
  figures.sort((a, b) => a.members - b.members || config.targets.indexOf(a.target) - config.targets.indexOf(b.target));
  evidence.push(...interruptEvidence("bench", context.interruption.by), ...fullDiskEvidence(series.fullDisk));
  const subjects = setups.map(({ cluster }) => clusterText(cluster));
  const outcome = decideOutcome(subjects, evidence);
  const indicativeOnly = figures.some(({ indicative }) => indicative.length > 0) ? MARK_LEGEND : null;
  const interrupted = series.isInterrupted;
  return { outcome, figures, clusters, ...loadOf(config), runs, interrupted, machine, indicativeOnly, ...note };
}

function loadOf({ workload, plan }: BenchmarkConfig): Pick<ReadModesResult, "load" | "plan"> {
  const { ratePerSecond, deadlineMs, mix, keysPerList, watchersPerMember } = workload;
  const writePercent = Math.round(percentOf(mix, WRITE_CLASSES));
  return {
    load: { ratePerSecond, writePercent, deadlineMs, mix, keysPerList, watchersPerMember },
    ...(plan && { plan }),
  };
}

function endingOf({ samples, verdict, reportPath }: RunResult): Omit<RunOutcome, keyof Cluster | "subject"> {
  const store = testedStoreOf(samples.environment);
  return { exitCode: verdict.exitCode, said: verdict.headline, report: reportPath, command: samples.command, store };
}

/**
 * Whether a probe counts towards the outcome. It overloads the host on purpose, which excuses doubts and slowness, but
 * no violation or crash. A cluster that cannot be launched is reported by its own run.
 */
function showsDefect({ result, error }: RunEnd<RecordedRun>): boolean {
  if (error !== null) return error.exitCode === EXIT.bug || error.exitCode === EXIT.gate;
  return result.verdict.outcome.reasons.some(({ kind }) => kind === "violation" || kind === "crash" || kind === "bug");
}

/** Each run measures its own round trips, and the result warns only of those behind its answer. */
function withRoundTripsAsRemark(verdict: Verdict): Verdict {
  const notes = verdict.outcome.notes.map(
    (note): Evidence => (note.subject === "topology" ? withQualifiers(note, REMARK.qualifiers) : note),
  );
  return { ...verdict, outcome: { ...verdict.outcome, notes } };
}

function limitsWhere({ samples }: RunResult, isShown: (interval: NamedIntervalSummary) => boolean): readonly Limit[] {
  return limitsIn(samples, samples.stretches?.filter(isShown) ?? []);
}

/** Runs another plan for the same cluster. Resolves with null if it has no usable measurements. */
type FurtherRun = (purpose: string, plan: WrittenPlan) => Promise<RecordedRun | null>;

interface Sweep {
  readonly rates: readonly RatePoint[];
  readonly rateLimits: readonly Limit[];
}

const NO_SWEEP: Sweep = { rates: [], rateLimits: [] };

async function sweep(setup: ClusterSetup, metrics: readonly ModeMetrics[], run: FurtherRun): Promise<Sweep> {
  const steps = metrics.flatMap(({ asked, mode, mostPerSecond }) =>
    asked === commonRole(setup.cluster) && mostPerSecond !== null ? sweepSteps(mode, mostPerSecond) : [],
  );
  const result = steps.length === 0 ? null : await run("rising rates", sweepPlanOf(setup, steps));
  if (result === null) return NO_SWEEP;
  return { rates: ratePointsOf(steps, result.samples), rateLimits: limitsWhere(result, () => true) };
}

function timeText(ms: number): string {
  return ms < 90_000 ? `about ${Math.ceil(ms / 10_000) * 10} s` : `about ${Math.round(ms / 60_000)} min`;
}
