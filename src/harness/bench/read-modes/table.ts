/** The table of throughput and cost in every healthy cluster of the read-modes benchmark. */
import { formatCount, formatMicros, NO_VALUE } from "../../model/format.ts";
import type { TextBlock } from "../../report/document/result.ts";
import { percentileText } from "./answer.ts";
import type { ModeMetrics } from "./metrics.ts";
import { clusterText } from "./options.ts";
import type { ClusterResult } from "./series.ts";

export const THROUGHPUT_LEGEND =
  "Each cell shows linearizable / serializable reads. A rate counts as the maximum if twice as many readers raised it by less than 10 %. ≥ marks a rate that is only a lower bound, because more readers still raised it, reads timed out, the host was busy or stalled, or the load generator was saturated. Latencies are measured at the fixed request rate, not at the maximum.";

/** Shows both read modes in each cell, with a row for each cluster and role. */
export function throughputTable(metrics: readonly ModeMetrics[], clusters: readonly ClusterResult[]): TextBlock {
  const healthy = metrics.filter(({ cut }) => !cut).toSorted((a, b) => a.mode.localeCompare(b.mode));
  const rows = healthy
    .filter(({ mode }) => mode === "linearizable")
    .map((row) => {
      const modes = healthy.filter((other) => clusterText(other) === clusterText(row) && other.asked === row.asked);
      const pair = (textOf: (mode: ModeMetrics) => string): string => modes.map(textOf).join(" / ");
      return [
        clusterText(row) + measuredText(row, clusters),
        row.asked === "leader" ? "leader" : "followers",
        pair(throughput),
        pair(({ cpuMicros }) => formatMicros(cpuMicros)),
        pair((mode) => percentileText(mode, "p50")),
        pair((mode) => percentileText(mode, "p99")),
      ];
    });
  return { columns: [{ title: "cluster", kind: "name" }, "via", "max reads/s", "CPU per read", "p50", "p99"], rows };
}

function throughput({ mostPerSecond, driverWasLimit }: ModeMetrics): string {
  return mostPerSecond === null ? NO_VALUE : `${driverWasLimit ? "≥ " : ""}${formatCount(Math.round(mostPerSecond))}`;
}

/** The round trips of the row's cluster, such as " (measured 1.41 ms before the load)". Empty if it has none. */
function measuredText(row: ModeMetrics, clusters: readonly ClusterResult[]): string {
  const trips = clusters.find((cluster) => clusterText(cluster) === clusterText(row))?.roundTrips ?? [];
  const values = trips.flatMap(({ requestedMs, measuredMs }) => {
    if (measuredMs === null) return [];
    return row.sites === undefined ? `${measuredMs} ms` : `${measuredMs} ms for ${requestedMs} ms`;
  });
  return values.length === 0 ? "" : ` (measured ${values.join(", ")} before the load)`;
}
