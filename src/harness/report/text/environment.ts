/** Decides where each qualifier of a run's environment is displayed. */
import { type Caveat, caveatOf } from "../../model/caveats.ts";
import { rowOf } from "../../model/qualifier-kinds.ts";
import type { Qualified } from "../../model/qualifiers.ts";

interface EnvironmentRemarks {
  /** What only qualifies the metrics. */
  readonly caveats: readonly Caveat[];
  /** What the user can act on. */
  readonly warnings: readonly string[];
  /** The details of what slowed the run. `limitCaveats` states those causes, for the intervals that they affect. */
  readonly notes: readonly string[];
}

export function environmentRemarks({ qualifiers = [] }: Qualified): EnvironmentRemarks {
  const remarks = { caveats: [] as Caveat[], warnings: [] as string[], notes: [] as string[] };
  for (const qualifier of qualifiers) {
    const { text = "", because, shownAs } = rowOf(qualifier);
    if (shownAs === "caveat") remarks.caveats.push(caveatOf(qualifier, text));
    else if (!("lackedCpu" in qualifier)) remarks[because === undefined ? "warnings" : "notes"].push(text);
  }
  return remarks;
}
