/** The best guess for a gap that no write can fill, so that the rest of the history can still be checked. */

import type { Gaps } from "../gaps/gaps.ts";
import { fulfils } from "../gaps/observed.ts";
import type { Proven } from "../gaps/proven.ts";
import { changesOf } from "./changes.ts";
import type { Choice, Choices } from "./choices.ts";

export interface Unexplained extends Choice {
  /** The first of `count` consecutive gaps. */
  readonly revision: number;
  readonly count: number;
  /**
   * `undelivered`: the candidate fits, but a watch did not deliver it. `inexact`: it makes a pinned change, but differs
   * from the responses otherwise. `early`: it could not have started yet. `repeated`: it is in the log already.
   * `unwritten`: no candidate makes the pinned changes, which the log then takes from the responses. `empty`: no
   * candidate fits, and no change is known.
   */
  readonly why: "undelivered" | "inexact" | "early" | "repeated" | "unwritten" | "empty";
  /** Whether it is a violation whatever other gaps contain. */
  readonly isProven: Proven;
}

/** The log must end just before `revision`. */
export function bestGuess(gaps: Gaps, choices: Choices, revision: number, count: number): Unexplained {
  const { observed, candidates, history, clock } = gaps;
  const gap = { revision, count, candidate: null, changes: [], isProven: false } as const;
  const [undelivered] = count > 1 || history.sessions.length === 0 ? [] : choices.at(revision, false);
  if (undelivered !== undefined && observed.hasUndelivered(undelivered.changes, choices.mayBeCompacted))
    return { ...gap, ...undelivered, why: "undelivered" };
  const pins = observed.pins.get(revision) ?? [];
  if (pins.length === 0) return { ...gap, why: "empty" };
  const reserved = candidates.reserved.get(revision);
  const deadlineNs = clock.deadlineNs(revision);
  const matching = (reserved === undefined ? pins.flatMap(({ key }) => candidates.byKey.get(key) ?? []) : [reserved])
    .map((candidate) => ({ candidate, changes: candidate.changesAt(history, revision) }))
    .filter(({ changes }) => pins.some((pin) => changes.some((change) => fulfils(change, { ...pin, lease: null }))));
  const available = matching.find(({ candidate }) => candidate.isAvailable(deadlineNs));
  if (available !== undefined) return { ...gap, ...available, why: "inexact" };
  // Only a lease's end or a unique value identifies a write that was not available.
  const [identified] = matching.filter(
    ({ candidate }) => candidate === reserved || typeof candidate.action === "string",
  );
  if (identified !== undefined) {
    const { used, writers } = identified.candidate;
    return { ...gap, ...identified, why: used < writers.length ? "early" : "repeated" };
  }
  return { ...gap, changes: changesOf(pins), why: "unwritten" };
}
