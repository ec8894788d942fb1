/** Keeps the evidence of a series that may last for days, in space that does not grow with each run. */
import type { Evidence } from "../../model/outcome.ts";
import { type EvaluatedSeries, evidenceKey, mergeEvidence, type SeriesRun, withRunCount } from "../../policy/series.ts";

/** Counts the runs that ended alike, and keeps the texts of the first. */
export class RunTally {
  readonly #runs = new Map<string, Required<SeriesRun>>();

  get runs(): readonly SeriesRun[] {
    return [...this.#runs.values()];
  }

  add(evidence: readonly Evidence[], isMasked = false): void {
    const key = [isMasked, ...new Set(evidence.map(evidenceKey).sort())].join();
    const earlier = this.#runs.get(key) ?? { evidence: [], times: 0 };
    this.#runs.set(key, {
      evidence: mergeEvidence([...earlier.evidence, ...evidence]),
      times: earlier.times + 1,
      isMasked,
    });
  }
}

/** Each distinct piece of the runs' evidence once, with the number of runs that had it. */
export function summarizeSeries({ runs, total }: EvaluatedSeries): readonly Evidence[] {
  return mergeEvidence(runs.flatMap(({ evidence }) => evidence)).map((merged) => {
    const count = runs
      .filter(({ evidence }) => evidence.map(evidenceKey).includes(evidenceKey(merged)))
      .reduce((sum, { times = 1 }) => sum + times, 0);
    return withRunCount(merged, count, total);
  });
}
