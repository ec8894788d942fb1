/** Shows what became of each mutation in a suite, and the suite's rate. */
import { formatTable } from "../../../src/commands/shared/table.ts";
import type { Drawn } from "./draw.ts";
import { placeOf } from "./mutation.ts";
import type { Finding } from "./search.ts";

export interface Fate {
  readonly mutation: Drawn;
  readonly stop: Finding | undefined;
  readonly isReached: boolean;
  /** Whether the benchmark ended one of its runs before the verdict. */
  readonly hasTimedOut: boolean;
}

const Z_95 = 1.959964;
const OUTCOMES = ["FAIL", "INCONCLUSIVE", "timed out", "survived", "unreached"] as const;

/** Wilson's 95 % score interval of a proportion. */
export function wilsonInterval(successes: number, trials: number): readonly [low: number, high: number] {
  const centre = successes + Z_95 ** 2 / 2;
  const margin = Z_95 * Math.sqrt((successes * (trials - successes)) / trials + Z_95 ** 2 / 4);
  const scale = trials + Z_95 ** 2;
  return [Math.max(0, (centre - margin) / scale), Math.min(1, (centre + margin) / scale)];
}

export function rateTables(fates: readonly Fate[]): string {
  const rows = fates.map((fate) => {
    const { mutation, stop } = fate;
    return [String(mutation.id), placeOf(mutation), String(mutation.label), outcomeOf(fate), stop?.entry.name ?? ""];
  });
  const observable = fates.filter(({ mutation }) => mutation.label === "observable");
  return [
    formatTable([["mutation", "line", "label", "result", "entry"], ...rows], () => true),
    formatTable([
      ["mutations", "stopped", "rate", "95 % interval", ...OUTCOMES],
      ["observable", ...rateCells(observable)],
      ["all", ...rateCells(fates)],
    ]),
  ].join("\n\n");
}

function outcomeOf({ stop, isReached, hasTimedOut }: Fate): string {
  if (stop !== undefined) return stop.result.status;
  if (hasTimedOut) return "timed out";
  return isReached ? "survived" : "unreached";
}

function rateCells(fates: readonly Fate[]): readonly string[] {
  if (fates.length === 0) return ["0 of 0"];
  const stopped = fates.filter(({ stop }) => stop !== undefined).length;
  const [rate, low, high] = [stopped / fates.length, ...wilsonInterval(stopped, fates.length)].map((share) =>
    Math.round(100 * share),
  );
  const counts = OUTCOMES.map((outcome) => String(fates.filter((fate) => outcomeOf(fate) === outcome).length));
  return [`${stopped} of ${fates.length}`, `${rate} %`, `${low} to ${high} %`, ...counts];
}
