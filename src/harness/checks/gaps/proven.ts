/**
 * The type of a statement that holds in every log which explains the history.
 *
 * The log that the search built is only one of those logs, or a guess. A plain boolean that was computed from it is not
 * assignable to `Proven`, so a chosen value cannot become the proof of a violation by accident.
 */

declare const inEveryLog: unique symbol;

/** False means "not proven", which is always safe to say. */
export type Proven = false | (true & { readonly [inEveryLog]: true });

/** For a rule that compares only what the history recorded, and reads nothing that the search chose. */
export const BY_RECORDS = true as Proven;

/** Only `KnownGaps` and `Prover` may call this function, and each call has its argument beside it. */
export function proven(holds: boolean): Proven {
  return holds as Proven;
}
