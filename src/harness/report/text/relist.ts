/** Describes the relists of a run, for the report and the terminal. The table of periods has their latencies. */

import { sum } from "../../../base/sum.ts";
import { formatBytes, formatDuration, formatTimestamp, plural } from "../../model/format.ts";
import { RELIST } from "../../model/metric.ts";
import type { NamedIntervalSummary, Samples } from "../../model/samples.ts";
import type { Fact } from "../document/result.ts";

/** When the API servers listed again, the members' memory, and the load generator's delay. None without a relist. */
export function relistFacts({ relists, stretches = [] }: Samples): readonly Fact[] {
  const during = stretches.filter(({ isRelist }) => isRelist);
  const [first] = during;
  if (relists === undefined || first === undefined) return [];
  const { started, completed } = relists;
  const lists = completed === started ? plural(started, "list") : `${completed} of ${plural(started, "list")}`;
  const duration = formatDuration(sum(during.map(({ durationNs }) => durationNs)));
  const before = stretches.filter(({ startNs }) => startNs < first.startNs);
  return [
    [RELIST, `${lists} of all keys completed in ${duration}, from ${formatTimestamp(first.startNs)}`],
    ...memoryFacts(before, during),
    ...delayFacts(first),
  ];
}

/** The time before includes the fault that caused the relist, so the difference is the relist's own. */
function memoryFacts(before: readonly NamedIntervalSummary[], during: readonly NamedIntervalSummary[]): Fact[] {
  const [beforeBytes, duringBytes] = [peakBytes(before), peakBytes(during)];
  if (duringBytes === 0) return [];
  const earlier = beforeBytes === 0 ? "" : `, ${formatBytes(beforeBytes)} before it`;
  return [["memory", `a member had up to ${formatBytes(duringBytes)} in the relist${earlier}`]];
}

/** 0 if no member reported its memory. */
function peakBytes(intervals: readonly NamedIntervalSummary[]): number {
  return Math.max(0, ...intervals.map(({ memory }) => memory?.peakBytes ?? 0));
}

function delayFacts({ name, startLag }: NamedIntervalSummary): Fact[] {
  if (startLag === undefined || startLag.p50Ns === null) return [];
  const delays = `p50 ${formatDuration(startLag.p50Ns)}, max ${formatDuration(startLag.maxNs)}`;
  return [["delay", `faultline's scheduling delay in ${name}: ${delays}`]];
}
