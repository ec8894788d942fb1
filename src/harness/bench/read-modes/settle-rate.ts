/** Probes each target of the read-modes benchmark, and settles the one request rate at which all are measured. */
import type { Samples } from "../../model/samples.ts";
import type { RunEnd, Series } from "../../run/series/series.ts";
import { type BenchmarkConfig, type Cluster, clusterText } from "./options.ts";
import { probePlanOf } from "./plan.ts";
import {
  choiceText,
  isTooHigh,
  measurementsOf,
  overloadText,
  type ProbeResult,
  probedSetups,
  probeSteps,
} from "./probe.ts";
import { carriedRate } from "./rate.ts";
import { atRate, probeMs } from "./time.ts";
import type { WrittenPlan } from "./workload.ts";

/** Runs the plan of a probe. */
type ProbeRunner = (
  cluster: Cluster,
  plan: WrittenPlan,
) => Promise<RunEnd<{ readonly samples: Samples; readonly cpuShares: ReadonlyMap<string, number> }>>;

interface SettledRate {
  /** The benchmark at that rate, fitted to the rest of its budget. */
  readonly config: BenchmarkConfig;
  /** Why the rate was chosen, or that the plan's is too high. Absent if there is nothing to say. */
  readonly rateNote?: string;
}

/** The multiple of its estimate up to which the probe's time is charged. The rest is most likely a target's build. */
const CHARGED_FACTOR_MAX = 2;

/** The target that carries least decides. A target whose probe has no result leaves the rate as it is. */
export async function settleRate(planned: BenchmarkConfig, series: Series, run: ProbeRunner): Promise<SettledRate> {
  if (planned.probe === undefined) return { config: planned };
  const { progress } = series.context;
  const wantedPerSecond = planned.workload.ratePerSecond;
  let least: ProbeResult | null = null;
  let rateNote: string | null = null;
  const unprobed: string[] = [];
  for (const setup of probedSetups(planned)) {
    if (series.isStopped) break;
    const { cluster } = setup;
    progress.log(`probing which rate this host carries: ${clusterText(cluster)}`);
    const steps = probeSteps(setup);
    const { result: probe, error } = await run(cluster, probePlanOf(setup, steps));
    if (series.isStopped) break;
    const measurements = probe && measurementsOf(steps, probe.samples, probe.cpuShares);
    if (measurements === null) {
      const reason = error?.text.split("\n")[0] ?? "it ended before its last step";
      progress.log(`warning: the rate may be too high for ${cluster.target}, whose probe has no result: ${reason}`);
      unprobed.push(`The probe of ${cluster.target} had no result.`);
      continue;
    }
    const result = { ...carriedRate(measurements, wantedPerSecond), cluster };
    if (least !== null && !carriesLess(result, least)) continue;
    least = result;
    if (planned.probe === "lower") rateNote = choiceText(planned, result);
    else if (isTooHigh(planned, result)) {
      rateNote = overloadText(planned, result);
      // The warning does not wait for the other targets, so that the user can stop early.
      progress.log(`warning: ${rateNote}`);
    }
  }
  if (planned.probe === "lower" && rateNote !== null) {
    progress.log(rateNote);
    rateNote = [rateNote, ...unprobed].join(" ");
  }
  const ratePerSecond = planned.probe === "lower" && least !== null ? least.ratePerSecond : wantedPerSecond;
  const spentMs = Math.min(series.elapsedMs, CHARGED_FACTOR_MAX * probeMs(planned));
  return { config: atRate(planned, ratePerSecond, spentMs), ...(rateNote !== null && { rateNote }) };
}

function carriesLess(a: ProbeResult, b: ProbeResult): boolean {
  return a.ratePerSecond === b.ratePerSecond ? !a.fits && b.fits : a.ratePerSecond < b.ratePerSecond;
}
