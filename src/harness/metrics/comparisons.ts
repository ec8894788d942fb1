/** Compares the throughput of phases that alternated, round by round. */
import { phaseGroups } from "../model/alternation.ts";
import type { Phase } from "../model/plan.ts";
import type { PhaseComparison } from "../model/samples.ts";
import { hodgesLehmann } from "../stats/signed-rank.ts";

/** The error probability of each end of the 95 % confidence interval. */
const TAIL = 0.025;

/**
 * Compares the first phase of each alternating group with every other. `ratesOf` returns the throughput of each of a
 * phase's slices, in time order, and none if the phase did not run in slices.
 */
export function comparisonsOf(
  phases: readonly Phase[],
  ratesOf: (phase: Phase) => readonly number[],
): readonly PhaseComparison[] {
  return phaseGroups(phases).flatMap(([first, ...others]) =>
    others.map((other) => ({ phase: first.name, versus: other.name, ...compare(ratesOf(first), ratesOf(other)) })),
  );
}

/** Works on ranks, so that one slice with a garbage collection or a stall of the host does not decide the result. */
function compare(rates: readonly number[], versus: readonly number[]): Omit<PhaseComparison, "phase" | "versus"> {
  const logs = rates.slice(0, versus.length).map((rate, round) => Math.log(rate / (versus[round] as number)));
  const unknown = { rounds: logs.length, ratio: null, faster: null };
  // A slice without any success shows an outage, not a throughput.
  if (logs.length === 0 || !logs.every(Number.isFinite)) return unknown;
  const { median, low, high } = hodgesLehmann(logs, TAIL);
  if (!Number.isFinite(low)) return unknown;
  return {
    rounds: logs.length,
    ratio: { estimate: Math.exp(median), low: Math.exp(low), high: Math.exp(high) },
    faster: low > 0 ? "phase" : high < 0 ? "versus" : null,
  };
}
