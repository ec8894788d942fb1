/** Decides what runs next within a warm-up that waits for a condition, and within phases that alternate. */
import { sum } from "../../base/sum.ts";
import { groupDurationMs, type PhaseGroup } from "../model/alternation.ts";
import { type Phase, PROLONGATION_MAX } from "../model/plan.ts";

/** The length of one throughput measurement of a warm-up. */
const WINDOW_MS = 250;
/** The number of windows in each of the two periods that are compared. */
const PERIOD_WINDOWS = 3;
/** A rate that changed by less than this factor from one period to the next is steady. */
const CHANGE_MAX = 1.1;
/** Each slice waits for its last response, so a member that hangs would prolong every one by the request timeout. */
const OVERRUN_MAX = 3;

export interface SequenceContext {
  readonly nowMs: () => number;
  /** Whether the load has been interrupted, or cannot go on. */
  readonly isOver: () => boolean;
}

/**
 * Runs a warm-up in windows: for at least `durationMs`, then until its throughput is steady or `untilSteadyMs`
 * has passed. `run` resolves with a window's number of successes. Resolves with false if the limit ended the warm-up.
 */
export async function warmUp(
  { durationMs, untilSteadyMs = durationMs }: Pick<Phase, "durationMs" | "untilSteadyMs">,
  run: (durationMs: number) => Promise<number>,
  { nowMs, isOver }: SequenceContext,
): Promise<boolean> {
  const beganMs = nowMs();
  const rates: number[] = [];
  while (!isOver()) {
    const startMs = nowMs();
    if (startMs - beganMs >= durationMs && isSteady(rates)) break;
    if (startMs - beganMs >= untilSteadyMs) return false;
    rates.push((await run(WINDOW_MS)) / (nowMs() - startMs));
  }
  return true;
}

/**
 * Like `warmUp`, but until `untilRequests` have succeeded. Resolves with the number that were still missing at the time
 * limit, or with 0.
 */
export async function sendRequests(
  { durationMs, untilRequests = 0 }: Pick<Phase, "durationMs" | "untilRequests">,
  run: (durationMs: number) => Promise<number>,
  { nowMs, isOver }: SequenceContext,
): Promise<number> {
  const beganMs = nowMs();
  let missing = untilRequests - (await run(durationMs));
  while (missing > 0 && !isOver()) {
    if (nowMs() - beganMs >= PROLONGATION_MAX * durationMs) return missing;
    missing -= await run(WINDOW_MS);
  }
  return 0;
}

function isSteady(rates: readonly number[]): boolean {
  if (rates.length < 2 * PERIOD_WINDOWS) return false;
  const [before, last] = [sum(rates.slice(-2 * PERIOD_WINDOWS, -PERIOD_WINDOWS)), sum(rates.slice(-PERIOD_WINDOWS))];
  // The rate may also dip, while the JIT compiler takes a core.
  return Math.max(before, last) < CHANGE_MAX * Math.min(before, last);
}

/**
 * Yields the phase of each slice in turn. Every second round is reversed (A B, B A), which cancels a linear drift. No
 * round begins after `OVERRUN_MAX` times the planned duration.
 */
export function* turnsOf(group: PhaseGroup, { nowMs, isOver }: SequenceContext): Generator<Phase> {
  const endMs = nowMs() + OVERRUN_MAX * groupDurationMs(group);
  for (let round = 0; round < (group[0].slices ?? 1) && nowMs() < endMs; round++)
    for (const phase of round % 2 === 0 ? group : group.toReversed()) {
      if (isOver()) return;
      yield phase;
    }
}
