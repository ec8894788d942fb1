/** Says which of two phases had the higher throughput, or that the run cannot tell. */
import { kindsInBothModes, type OperationClass } from "../../model/operations.ts";
import type { CapacitySummary, PhaseComparison, Samples } from "../../model/samples.ts";

/** One sentence for each pair of phases that alternated, or a warning if the read modes ran one after the other. */
export function comparisonTexts({ comparisons = [], capacity }: Samples): readonly string[] {
  if (comparisons.length > 0) return comparisons.map(comparisonText);
  return kindsInBothModes(capacity.map(onlyClassOf)).length > 0
    ? [
        "The read modes ran one after the other, so their order may explain a difference; set `slices` in the plan to alternate them",
      ]
    : [];
}

/** The class of all the phase's requests; null if it sent several. */
export function onlyClassOf({ classes: [one, other] }: CapacitySummary): OperationClass | null {
  return other === undefined ? (one?.class ?? null) : null;
}

function comparisonText({ phase, versus, rounds, ratio, faster }: PhaseComparison): string {
  const undecided = `This run cannot tell "${phase}" and "${versus}" apart`;
  if (ratio === null) return `${undecided}: too few rounds alternated, or a slice had no successful request`;
  const interval = `95 % interval ${intervalText(ratio)}, ${rounds} rounds`;
  if (faster === null) return `${undecided} (throughput ratio: ${interval})`;
  return `"${phase}" has ${ratio.estimate.toFixed(2)} times the throughput of "${versus}" (${interval})`;
}

/** Rounded outwards, so that the interval that is shown contains the exact one. */
function intervalText({ low, high }: NonNullable<PhaseComparison["ratio"]>): string {
  return `${(Math.floor(low * 100) / 100).toFixed(2)} to ${(Math.ceil(high * 100) / 100).toFixed(2)}`;
}
