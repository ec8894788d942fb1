/** Warns if a build's paired runs had round trips between sites that differ from the plan's. */
import type { Evidence } from "../../model/outcome.ts";
import { roundTripWarning } from "../../model/round-trip-warning.ts";
import type { Samples } from "../../model/samples.ts";
import { median } from "../../stats/median.ts";

export type RunNetwork = Pick<Samples["environment"], "roundTrips" | "path">;

/** The median over the runs decides, because one disturbed measurement is likely among many. */
export function buildRoundTripWarnings(build: string, runs: readonly RunNetwork[]): readonly Evidence[] {
  const all = runs.flatMap(({ roundTrips = [] }) => roundTrips);
  const medians = [...Map.groupBy(all, ({ requestedMs }) => requestedMs)].map(([requestedMs, trips]) => {
    const valuesMs = trips.flatMap(({ measuredMs }) => measuredMs ?? []);
    return { requestedMs, measuredMs: valuesMs.length === 0 ? null : Number(median(valuesMs).toFixed(2)) };
  });
  const warning = roundTripWarning(medians, runs[0]?.path);
  return warning === null
    ? []
    : [{ subject: `topology of ${build}`, kind: "warning", summary: `${build}: ${warning}` }];
}
