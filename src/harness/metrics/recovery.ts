/** Measures the time to recover: from the last heal until each shape of request succeeds again through each member. */
import type { Operations } from "../history/operations.ts";
import { type AccountEntry, MIX, RECOVERY_STREAK } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import { FINAL_PHASE, isCompacted } from "../model/history.ts";
import { classesOf } from "./tally.ts";

/**
 * The time to recover in nanoseconds. Null if no fault was healed, or if the recovery probe did not run or failed. The
 * operations and the account must be sorted by start time.
 */
export function recoveryNsOf(
  events: readonly RunEvent[],
  operations: Operations,
  account: readonly AccountEntry[],
): number | null {
  const healedNs = events.findLast(({ kind }) => kind === "fault-healed")?.atNs;
  const probe = events.find((event) => event.kind === "recovery-probed");
  if (healedNs === undefined || probe === undefined || probe.failures.length > 0 || probe.members.length === 0)
    return null;
  const streaks = new Map<string, Streak>();
  const streakOf = (workload: string, shape: string, member: string): Streak | null => {
    if (!probe.members.includes(member)) return null;
    const key = `${workload} ${shape} ${member}`;
    const streak = streaks.get(key) ?? new Streak(healedNs, workload === MIX);
    streaks.set(key, streak);
    return streak;
  };
  const { texts, phase, member, startNs, endNs } = operations;
  const classOf = classesOf(operations);
  for (let row = 0; row < operations.length; row++) {
    if (endNs.get(row) < healedNs || texts.phases.text(phase.get(row)) === FINAL_PHASE) continue;
    const isOk = operations.isOk(row) || (classOf(row) === "look-back" && isCompacted(operations.reason(row)));
    streakOf(MIX, classOf(row), texts.members.text(member.get(row)))?.add(isOk, 1, startNs.get(row), endNs.get(row));
  }
  for (const entry of account) {
    const isOk = entry.outcome === "ok";
    // The wait for a lock says nothing about recovery.
    const isSkipped = entry.outcome === "expected" || entry.endNs < healedNs || entry.startNs >= probe.startNs;
    if (!isSkipped && !(isOk && WAITS.includes(entry.shape)))
      streakOf(entry.workload, entry.shape, entry.member)?.add(isOk, entry.count, entry.startNs, entry.endNs);
  }
  const all = [...streaks.values()];
  const mix = all.filter(({ isOfMix }) => isOfMix);
  const loadNs = Math.max(healedNs, ...all.map(({ recoveredNs }) => recoveredNs));
  // If the load ended too early to see the recovery, the wait for the members to converge saw the rest of it.
  const isSeen = mix.length > 0 && mix.every(({ hasSuccess }) => hasSuccess);
  const waitedNs = isSeen ? 0 : (events.find((event) => event.kind === "converged")?.waitedNs ?? 0);
  // An error of the probe is a new one if the load had shown the recovery already.
  const isShown = mix.length > 0 && mix.every(({ isComplete }) => isComplete);
  return Math.max(loadNs + waitedNs, isShown ? 0 : (probe.lastErrorNs ?? 0)) - healedNs;
}

/** A rare shape has recovered once it has gone this long without an error, however short its streak. */
const STABLE_NS = 10e9;
const WAITS: readonly string[] = ["lock", "campaign", "observe"];

/** Follows one shape on one member from the heal until its first streak of successes. */
class Streak {
  readonly isOfMix: boolean;
  /** The end of the last error, or of the wait of the first success after it. */
  recoveredNs: number;
  /** Whether the shape has recovered for good, so that later errors are new ones. */
  isComplete = false;
  #successes = 0;

  constructor(healedNs: number, isOfMix: boolean) {
    this.recoveredNs = healedNs;
    this.isOfMix = isOfMix;
  }

  get hasSuccess(): boolean {
    return this.#successes > 0;
  }

  add(isOk: boolean, count: number, startNs: number, endNs: number): void {
    this.isComplete ||= this.hasSuccess && startNs - this.recoveredNs > STABLE_NS;
    if (this.isComplete) return;
    if (!isOk) this.recoveredNs = Math.max(this.recoveredNs, endNs);
    // The time in which no request was waiting does not count, or a rare shape would seem slow to recover.
    else if (this.#successes === 0) this.recoveredNs = Math.min(endNs, this.recoveredNs + endNs - startNs);
    this.#successes = isOk ? this.#successes + count : 0;
    this.isComplete = this.#successes >= RECOVERY_STREAK;
  }
}
