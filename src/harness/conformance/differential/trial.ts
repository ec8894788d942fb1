/**
 * Decides from replays on both builds whether a change belongs to the new one. There are only two ways to confirm it,
 * however often the counts are looked at, and a race that both builds share takes either less than once in 1,000.
 */
import { chanceOfSplit } from "../../stats/binomial.ts";

/** The first way: the new build has the change in each of these first replays, and the previous one in none. */
const STRAIGHT_REPLAYS = 5;
/** The second way: an exact test on this many replays. They end early once the rest cannot change its result. */
const REPLAYS_MAX = 20;
const CHANCE_MAX = 1 / 1000;
/** A replay that is disturbed before a change says nothing about it, so there are spare ones. */
const DISTURBED_MAX = 5;

export interface Replays {
  readonly total: number;
  /** In how many each build differed from the first play of the previous one. */
  readonly previous: number;
  readonly actual: number;
}

export interface Trial extends Replays {
  readonly disturbed: number;
}

export type TrialVerdict = "open" | "confirmed" | "unproven" | "undecided";

export const NEW_TRIAL: Trial = { total: 0, previous: 0, actual: 0, disturbed: 0 };

/** `patience` is the number of replays after which a change is given up, unless the new build has had it more often. */
export function verdictOfTrial(trial: Trial, patience: number): TrialVerdict {
  const { total, previous, actual, disturbed } = trial;
  const isStraight = actual === total && previous === 0;
  const left = REPLAYS_MAX - total;
  if ((isStraight && total >= STRAIGHT_REPLAYS) || isSignificant(actual, previous + left)) return "confirmed";
  if (disturbed > DISTURBED_MAX) return isStraight ? "undecided" : "unproven";
  // Giving up early can only miss a change, and keeps accidents from slowing down the test of a good build.
  const lacksLead = actual <= previous && total >= patience;
  return lacksLead || !isSignificant(actual + left, previous) ? "unproven" : "open";
}

/** Counts a replay, given which builds have differed in it, or null if it was disturbed. */
export function withReplay(trial: Trial, differs: Readonly<Record<"previous" | "actual", boolean>> | null): Trial {
  if (differs === null) return { ...trial, disturbed: trial.disturbed + 1 };
  if (trial.total === REPLAYS_MAX) return trial;
  return {
    ...trial,
    total: trial.total + 1,
    previous: trial.previous + Number(differs.previous),
    actual: trial.actual + Number(differs.actual),
  };
}

function isSignificant(actual: number, previous: number): boolean {
  return chanceOfSplit({ failed: actual, runs: REPLAYS_MAX }, { failed: previous, runs: REPLAYS_MAX }) < CHANCE_MAX;
}
