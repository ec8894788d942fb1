/** Describes a gap: the consecutive changes that a watch has skipped. */
import { formatCount } from "../../model/format.ts";
import type { Proven } from "../gaps/proven.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { KeyChange } from "../model/store.ts";
import { stateText } from "../steps.ts";
import type { AnomalySource, Explanation } from "./anomaly.ts";

export interface SkippedChange {
  readonly change: KeyChange;
  /** The event or the progress notification that has passed over it. */
  readonly source: AnomalySource;
  /** The revision of that response. */
  readonly passedTo: number;
  readonly isProven: Proven;
}

export interface WatchGap {
  /** The revision that the watch had reached before the gap, or with `isAtStart` the one that it asked to start at. */
  readonly from: number;
  readonly isAtStart: boolean;
  /** The latest first. */
  readonly skipped: SkippedChange[];
  firstProven?: SkippedChange;
  /** Whether the watch got a wrong event for one of the revisions in between. */
  hasWrongEvent?: boolean;
}

/** For example "k12 = 9 (mod revision 812, version 3)". */
export function changeText(change: KeyChange): string {
  const { key, version, modRevision } = change;
  return version === 0 ? `the delete of ${key.name} (revision ${modRevision})` : stateText(key.name, change);
}

/**
 * Explains the whole gap of `own`. Its example is an acknowledged write if the gap has one, since a write that timed
 * out looks like a false alarm. It counts only the proven changes, as the finding does.
 */
export function explainGap(
  history: IndexedHistory,
  gap: WatchGap,
  own: SkippedChange,
): Pick<Explanation, "reason" | "against" | "key"> {
  const proven = own.isProven ? gap.skipped.filter(({ isProven }) => isProven) : [own];
  const { change } = proven.find((one) => !history.isUnacknowledged(one.change.modRevision)) ?? own;
  const events = `${proven.length < gap.skipped.length ? "at least " : ""}${formatCount(proven.length)} events`;
  const loss =
    proven.length === 1 ? `never received ${changeText(change)}` : `missed ${events}, such as ${changeText(change)}`;
  const start = gap.isAtStart ? "its start at " : "";
  const jump = hasJumped(gap, own.passedTo) ? `jumped from ${start}revision ${gap.from} to ${own.passedTo}, and ` : "";
  return { reason: `it ${jump}${loss}`, against: change.writer, key: change.key };
}

/** False if the watch lacks only parts of the revisions at the two ends of the gap, or got an event in between. */
function hasJumped({ from, isAtStart, skipped, hasWrongEvent = false }: WatchGap, to: number): boolean {
  const isInside = ({ change: { modRevision } }: SkippedChange): boolean =>
    (isAtStart || modRevision > from) && modRevision < to;
  return !hasWrongEvent && skipped.some(isInside);
}
