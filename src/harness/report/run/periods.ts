/** Compares the read modes, writes and watches in each period of a run, for its summary and for its page. */
import { formatCount, formatDuration, formatRate, formatShare, plural } from "../../model/format.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../model/operations.ts";
import type { ClassSummary, IntervalSummary, LatencySummary, Samples } from "../../model/samples.ts";
import type { IntervalRow } from "../../model/stored-run.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { Fact } from "../document/result.ts";
import { latencyText } from "../text/indicative.ts";

/** More phases than this are shown together. */
const PHASES_MAX = 4;
export const LATENCIES = ["p50", "p99", "max"] as const;

type Period = readonly [name: string, summary: IntervalSummary | undefined];

/** The open-loop time: healthy and during faults, or else by phase. */
export function periodsOf({ overview, healthy, stretches = [] }: Samples): readonly Period[] {
  if (overview?.loop === "open" && overview.conditions !== undefined) {
    const { healthy: before, faults, recovery } = overview.conditions;
    const during: Period = ["during faults", faults];
    if (healthy !== undefined) return [["healthy", healthy], during];
    return before === undefined ? [during, ["after faults", recovery]] : [["before faults", before], during];
  }
  const open = stretches.filter(({ loop, classes }) => loop === "open" && classes.length > 0);
  if (open.length > PHASES_MAX && overview !== undefined) return [[plural(open.length, "phase"), overview]];
  return open.map((interval) => [interval.name, interval]);
}

/** A row for each class of `classesOf` and for watches: its name, successes per second, `LATENCIES` and error rate. */
export function requestRows(summary: IntervalSummary): readonly (readonly string[])[] {
  const { classes, watchDelivery } = summary;
  const times = (latency: LatencySummary): string[] => LATENCIES.map((measure) => latencyText(latency, measure));
  const shown = classesOf([summary]);
  return [
    ...classes
      .filter((one) => shown.includes(one.class))
      .map((one) => [OPERATIONS[one.class].label, perSecond(one.perSecond), ...times(one.latency), errorRate(one)]),
    ...(watchDelivery.count === 0 ? [] : [["watch delivery", "", ...times(watchDelivery), ""]]),
  ];
}

function perSecond(rate: number): string {
  return formatRate(rate).replace("/s", "");
}

/** The operation classes to show: the reads, and the one class that best represents each interval's writes. */
export function classesOf(intervals: readonly Pick<IntervalRow, "classes">[]): readonly OperationClass[] {
  const sent = intervals.map(({ classes }) => classes.map((one) => one.class));
  const isRead = (name: OperationClass): boolean => OPERATIONS[name].request === "get";
  const writes = sent.map(
    (names) => names.find((name) => OPERATIONS[name].request === "put") ?? names.find((name) => !isRead(name)),
  );
  return [
    ...OPERATION_CLASSES.filter((name) => isRead(name) && sent.some((names) => names.includes(name))),
    ...OPERATION_CLASSES.filter((name) => writes.includes(name)),
  ];
}

export function errorRate({ ok, failed, unknown }: ClassSummary): string {
  return formatShare(failed + unknown, ok + failed + unknown);
}

/** The member whose serializable reads were the most stale during the faults. */
export function stalenessFacts({ staleness }: Verdict): readonly Fact[] {
  const [worst] = staleness
    .filter(({ stale, window }) => stale > 0 && window === "during")
    .sort((a, b) => b.worstNs - a.worstNs);
  if (worst === undefined) return [];
  const { member, reads, outdated, worstNs, worstAgeNs } = worst;
  const text =
    outdated && worstAgeNs
      ? `${formatCount(outdated)} of ${formatCount(reads)} serializable reads on ${member} during faults returned a value that was up to ${formatDuration(worstAgeNs)} out of date`
      : `serializable reads on ${member} were up to ${formatDuration(worstNs)} behind during faults`;
  return [["stale", `${text}, which that mode allows`]];
}
