/** Finds the phases in which the store served almost no requests. */
import type { Operations } from "../history/operations.ts";
import type { RunEvent } from "../model/events.ts";
import { FINAL_PHASE, PRELOAD_PHASE } from "../model/history.ts";
import type { UnresponsivePhase } from "../model/verdict.ts";

/** A phase is unresponsive if less than this fraction of its requests succeeded. */
const SUCCESS_RATE_MIN = 0.1;

/** The load phases with no requests or almost no successes, in order of start. */
export function unresponsivePhases(operations: Operations, events: readonly RunEvent[]): UnresponsivePhase[] {
  const phases = new Map<string, { requests: number; answered: number; readonly reasons: Map<string, number> }>();
  const tallyOf = (phase: string) => {
    const tally = phases.get(phase) ?? { requests: 0, answered: 0, reasons: new Map() };
    phases.set(phase, tally);
    return tally;
  };
  for (const event of events) if (event.kind === "phase-started") tallyOf(event.phase);
  const { phase: phaseOf, texts } = operations;
  const tallies: ReturnType<typeof tallyOf>[] = [];
  for (let row = 0; row < operations.length; row++) {
    tallies[phaseOf.get(row)] ??= tallyOf(texts.phases.text(phaseOf.get(row)));
    const tally = tallies[phaseOf.get(row)] as ReturnType<typeof tallyOf>;
    tally.requests++;
    if (operations.isOk(row)) tally.answered++;
    else tally.reasons.set(operations.reason(row), (tally.reasons.get(operations.reason(row)) ?? 0) + 1);
  }
  phases.delete(FINAL_PHASE);
  // A preload repeats what fails, and reports for itself if it gives up.
  if (events.some(({ kind }) => kind === "preloaded")) phases.delete(PRELOAD_PHASE);
  return [...phases].flatMap(([phase, { requests, answered, reasons }]) => {
    if (requests > 0 && answered >= requests * SUCCESS_RATE_MIN) return [];
    const [reason = ""] = [...reasons].sort(([, a], [, b]) => b - a)[0] ?? [];
    return [{ phase, requests, answered, reason }];
  });
}
