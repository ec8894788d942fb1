/** The short run that precedes the read-modes benchmark: its clusters, its steps, and what is said of its result. */
import { TIMER_GRANULARITY_NS } from "../../metrics/latency-start.ts";
import { wasSaturated } from "../../metrics/limits.ts";
import { formatCount } from "../../model/format.ts";
import type { NamedIntervalSummary, Samples } from "../../model/samples.ts";
import { DISTURBED_SHARE, disturbancesOf } from "./disturbance.ts";
import { type BenchmarkConfig, type Cluster, type ClusterSetup, clusterText, setupsOf } from "./options.ts";
import type { ProbeStep } from "./plan.ts";
import type { CarriedRate, StepMeasurement } from "./rate.ts";
import { DEFAULT_WORKLOAD } from "./workload.ts";

/** What the probe of one cluster found. */
export interface ProbeResult extends CarriedRate {
  readonly cluster: Cluster;
}

/** The host's counters are read twice a second, so a shorter step would say little. */
const STEP_MS = { min: 1000, max: 1500 } as const;
/** Below this rate, the fixed costs of a cluster outweigh those of its requests. */
const RATE_MIN = 50;
/** The factor between the steps above the default rate. */
const RISE = 4;
/** A step at a very high rate is cut short, so that checking its history does not delay the result. */
const STEP_REQUESTS_MAX = 20_000;
/** The share of failed requests from which a rate counts as not served. */
const ERROR_SHARE_MAX = 0.01;

/**
 * The cluster of each target that costs most: the largest one, at the shortest delay above 0. Without a delay it has no
 * proxies, and a longer delay lets the members batch more. Empty if the benchmark has no probe.
 */
export function probedSetups(config: BenchmarkConfig): readonly ClusterSetup[] {
  if (config.probe === undefined) return [];
  const delayRank = ({ delayMs }: Cluster): number => (delayMs === 0 ? Number.MAX_SAFE_INTEGER : delayMs);
  const byCost = setupsOf(config).toSorted(
    ({ cluster: a }, { cluster: b }) => b.members - a.members || delayRank(a) - delayRank(b),
  );
  return config.targets.flatMap((target) => byCost.find(({ cluster }) => cluster.target === target) ?? []);
}

/**
 * The rates fall, so that the high ones warm up the processes for the low ones, and then rise again, so that a burst of
 * compilation cannot spoil a rate's only step. Rates above the default come last, because they may leave a backlog.
 */
export function probeSteps({ workload, pace }: ClusterSetup): readonly ProbeStep[] {
  const wanted = workload.ratePerSecond;
  const first = Math.min(wanted, DEFAULT_WORKLOAD.ratePerSecond);
  const lower: number[] = [];
  for (let rate = first / 2; rate >= RATE_MIN; rate /= 2) lower.push(Math.round(rate));
  const stepMs = Math.min(STEP_MS.max, Math.max(STEP_MS.min, STEP_MS.max * pace));
  // A budget that allows only the shortest steps has no room to repeat the lower rates.
  const rates = [first, ...lower, ...(stepMs > STEP_MS.min ? lower.toReversed().slice(1) : [])];
  for (let rate = first * RISE; rate <= wanted / 2; rate *= RISE) rates.push(rate);
  return [...rates, wanted].map((ratePerSecond, index) => ({
    phase: `step-${index + 1}`,
    ratePerSecond,
    ms: Math.min(stepMs, (1000 * STEP_REQUESTS_MAX) / ratePerSecond),
  }));
}

/** Applies the rules for marks to each step. Null if the run ended before its last step. */
export function measurementsOf(
  steps: readonly ProbeStep[],
  samples: Samples,
  cpuShares: ReadonlyMap<string, number>,
): readonly StepMeasurement[] | null {
  const measurements = steps.flatMap(({ phase, ratePerSecond }): StepMeasurement[] => {
    const interval = samples.stretches?.find((one) => one.phase === phase);
    if (interval === undefined) return [];
    const isOverloaded =
      isDisturbedBy({ ...samples, starvation: [] }, interval) ||
      wasSaturated([phase], samples.environment) ||
      fellBehind(interval);
    const wasStalled = isDisturbedBy({ ...samples, cpuSaturation: [] }, interval);
    return [{ ratePerSecond, cpuShare: cpuShares.get(phase) ?? null, isOverloaded, wasStalled }];
  });
  return measurements.length === steps.length ? measurements : null;
}

function isDisturbedBy(samples: Samples, { startNs, durationNs }: NamedIntervalSummary): boolean {
  const { certain } = disturbancesOf(samples, startNs);
  return certain.sharedNs({ startNs, endNs: startNs + durationNs }) >= DISTURBED_SHARE * durationNs;
}

/** Whether most requests were sent late, or too many failed. */
function fellBehind({ startLag, requests }: NamedIntervalSummary): boolean {
  const { ok = 0, failed = 0, unknown = 0 } = requests ?? {};
  const errors = failed + unknown;
  return (startLag?.p50Ns ?? 0) > TIMER_GRANULARITY_NS || errors > ERROR_SHARE_MAX * (ok + errors);
}

/** Whether the probe found that the host does not carry the workload's rate. */
export function isTooHigh({ workload }: BenchmarkConfig, { ratePerSecond, fits }: ProbeResult): boolean {
  return !fits || ratePerSecond < workload.ratePerSecond;
}

/** Says which rate the benchmark has chosen, and why. */
export function choiceText(config: BenchmarkConfig, result: ProbeResult): string {
  const rate = `The rate is ${formatCount(result.ratePerSecond)} requests/s`;
  if (!isTooHigh(config, result)) return `${rate}, which this host sustained in a probe.`;
  const probe = `in a probe of ${clusterText(result.cluster)}`;
  if (!result.fits)
    return `${rate}, the lowest that the benchmark tries. This host could not sustain even that rate ${probe}.`;
  return `${rate}, because this host could not sustain ${formatCount(config.workload.ratePerSecond)} requests/s ${probe}.`;
}

/** Says that the rate of the user's plan is too high, and names one that is not. */
export function overloadText({ workload }: BenchmarkConfig, { cluster, ratePerSecond, fits }: ProbeResult): string {
  const remedy = fits
    ? `This host can sustain \`--rate ${ratePerSecond}\``
    : `Even \`--rate ${ratePerSecond}\` would be too high, so use fewer members or more cores`;
  const rate = `The plan's ${formatCount(workload.ratePerSecond)} requests/s`;
  return `${rate} overload this host, as a probe of ${clusterText(cluster)} showed. ${remedy}.`;
}
