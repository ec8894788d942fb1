/** Describes the state of the store in an interval, for the report and the terminal. */

import { MEASURES } from "../../metrics/measures.ts";
import { formatBytes, formatMicros, formatShare } from "../../model/format.ts";
import type { IntervalRow } from "../../model/stored-run.ts";

/** The warm CPU cost, the hit rate and the store's size, as far as they were measured. */
export function storeTexts({ warmCpu, reads, dbBytes }: IntervalRow): readonly string[] {
  return [
    ...(warmCpu === undefined ? [] : [`${MEASURES["warm-cpu"].label} ${formatMicros(warmCpu.microsPerRequest)}`]),
    ...(reads === undefined ? [] : [`${MEASURES["hit-rate"].label} ${formatShare(reads.hits, reads.count)}`]),
    ...(dbBytes === undefined ? [] : [`${MEASURES["db-size"].label} ${formatBytes(dbBytes)}`]),
  ];
}
