/** Finds the phases in which the store served almost no requests. */

import type { Operations } from "../history/operations.ts";
import type { RunEvent } from "../model/events.ts";
import { FINAL_PHASE, PRELOAD_PHASE } from "../model/history.ts";
import type { UnresponsivePhase } from "../model/verdict.ts";
import { type Epoch, WHOLE_HISTORY } from "./epochs/epoch.ts";

/** A phase is unresponsive if less than this fraction of its requests succeeded. */
const SUCCESS_RATE_MIN = 0.1;
/** How many of a phase's errors are carried to the next epoch: the most frequent ones. */
const REASONS_MAX = 100;

/** The requests of a phase so far, with the count of each error, the most frequent first. */
interface PhaseTotal extends Omit<UnresponsivePhase, "reason"> {
  readonly reasons: readonly (readonly [string, number])[];
}

/** The load phases with no requests or almost no successes so far, in order of start. */
export function unresponsivePhases(
  operations: Operations,
  events: readonly RunEvent[],
  epoch: Epoch = WHOLE_HISTORY,
): UnresponsivePhase[] {
  const carried = (epoch.carried ?? []) as readonly PhaseTotal[];
  const phases = new Map(
    carried.map(({ phase, reasons, ...counts }) => [phase, { ...counts, reasons: new Map(reasons) }]),
  );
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
  const totals = [...phases].map(([phase, { reasons, ...counts }]): PhaseTotal => {
    return { phase, ...counts, reasons: [...reasons].sort(([, a], [, b]) => b - a).slice(0, REASONS_MAX) };
  });
  epoch.carry(totals);
  return totals
    .filter(({ requests, answered }) => requests === 0 || answered < requests * SUCCESS_RATE_MIN)
    .map(({ reasons, ...counts }) => ({ ...counts, reason: reasons[0]?.[0] ?? "" }));
}
