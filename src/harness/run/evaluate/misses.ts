/** Warns when a run has measured reads of keys that do not exist, which cost a store less than real ones. */

import { sum } from "../../../base/sum.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatShare } from "../../model/format.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import { REMARK } from "../../model/qualifiers.ts";
import type { Samples } from "../../model/samples.ts";

const READS_MIN = 100;

/** One warning, about the first interval in which most reads missed. */
export function missWarnings(
  { keys, phases }: Plan,
  { stretches = [] }: Pick<Samples, "stretches">,
  events: readonly RunEvent[],
): readonly Evidence[] {
  if (keys.preload !== true && phases.some(deletesOften)) return [];
  for (const { name, reads } of stretches) {
    if (reads === undefined || reads.count < READS_MIN || reads.hits >= reads.count / 2) continue;
    const advice =
      keys.preload === true ? "the preloaded keys did not last" : "set keys.preload to create the keys first";
    const summary = `Most reads missed: ${formatShare(reads.hits, reads.count)} found their key in ${name}; ${advice}`;
    return [{ subject: "hit rate", kind: "warning", summary, ...(isFaultTest(events) && REMARK) }];
  }
  return [];
}

/** A fault test checks a miss as it checks a hit. A run with only delays is a benchmark. */
function isFaultTest(events: readonly RunEvent[]): boolean {
  return events.some((event) => event.kind === "fault-injected" && !event.onlyDelays);
}

/** Whether the mix keeps a third of the keys or more deleted, so that its misses are intended. */
function deletesOften({ mix }: Phase): boolean {
  const weightOf = (request: "put" | "delete"): number =>
    sum(OPERATION_CLASSES.map((name) => (OPERATIONS[name].request === request ? (mix[name] ?? 0) : 0)));
  return weightOf("delete") > 0 && weightOf("delete") >= weightOf("put") / 2;
}
