/** Says beside a run's latencies and rates what limited them, if it was not the store. */
import { sum } from "../../../base/sum.ts";
import { usedAllCores, wasLimitedByHost } from "../../metrics/limits.ts";
import { formatDuration, formatRate } from "../../model/format.ts";
import type { NamedIntervalSummary, Samples } from "../../model/samples.ts";
import { starvationText } from "../../model/starvation.ts";

interface Limit {
  readonly name: string;
  readonly evidence: string;
}

/** Null if nothing but the store is known to have limited the run. Several limits are only named, to fit the line. */
export function limitText(samples: Samples): string | null {
  const limits = limitsOf(samples);
  const [first] = limits;
  if (first === undefined) return null;
  if (limits.length === 1) return `Limited by ${first.name}: ${first.evidence}`;
  return `Limited by ${new Intl.ListFormat("en-GB").format(limits.map(({ name }) => name))}`;
}

/** A closed loop's rate in these phases, marked as a lower bound if the load generator limited one of them. */
export function peakText(perSecond: number, phases: readonly string[], { environment }: Samples): string {
  const isLowerBound = environment.saturated?.some(({ phase }) => phases.includes(phase));
  return `${isLowerBound ? "≥ " : ""}${formatRate(perSecond)}`;
}

/** A rate in an interval, or in all intervals of its kind of loop if `name` is not that of one. */
export function rateText(
  perSecond: number,
  { name, loop }: { readonly name?: string; readonly loop: "open" | "closed" },
  samples: Samples,
): string {
  if (loop === "open") return formatRate(perSecond);
  const { stretches = [] } = samples;
  const own = stretches.find((interval) => interval.name === name);
  const phases = (own === undefined ? stretches : [own]).map(({ phase }) => phase);
  return peakText(perSecond, phases, samples);
}

function limitsOf({ stretches = [], environment, starvation = [] }: Samples): readonly Limit[] {
  const loaded = stretches.filter(({ classes }) => classes.length > 0);
  // The latencies are those of the open loops, if there are any. A closed loop beside them has only `peakText`.
  const open = loaded.filter(({ loop }) => loop === "open");
  const shown = open.length > 0 ? open : loaded;
  const limits: Limit[] = [];

  const busy = environment.saturated?.find(({ phase }) => shown.some((interval) => interval.phase === phase));
  if (busy !== undefined)
    limits.push({ name: "the load generator", evidence: `it was ${busy.busyPercent} % busy in ${busy.phase}` });

  const saturated = shown.filter(usedAllCores);
  if (saturated.length > 0) {
    const duration = formatDuration(sum(saturated.map(({ cpuSaturatedNs = 0 }) => cpuSaturatedNs)));
    limits.push({ name: "the run's use of all cores", evidence: `for ${duration} in ${namesOf(saturated)}` });
  }

  if (loaded.some(wasLimitedByHost)) {
    // One cause fits the line. The report lists them all.
    const [longest] = starvation.toSorted((a, b) => b.endNs - b.startNs - (a.endNs - a.startNs));
    const alike = starvation.filter(
      ({ cause, resource }) => cause === longest?.cause && resource === longest?.resource,
    );
    limits.push({ name: "the host", evidence: starvationText(alike) });
  }

  const warming = loaded.filter(({ warmingRatio }) => warmingRatio !== undefined);
  if (warming.length > 0)
    limits.push({ name: "cold members", evidence: `they were still warming up in ${namesOf(warming)}` });
  return limits;
}

function namesOf([first, ...others]: readonly NamedIntervalSummary[]): string {
  return others.length === 0 ? `${first?.name}` : `${first?.name} and later`;
}
