/** Measures the time to recover: from the last heal until each shape of request succeeds again through each member. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { type AccountEntry, MIX, RECOVERY_STREAK, shapeLabel, WATCH_STREAM } from "../model/account.ts";
import { isCompacted } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { FINAL_PHASE } from "../model/history.ts";
import type { MeasuredRequest } from "./tally.ts";

/** Follows the requests since the latest heal. Operations and entries must each be added in order of start time. */
export class Recovery {
  #healedNs = Infinity;
  #probe: Extract<RunEvent, { kind: "recovery-probed" }> | undefined;
  #convergenceWaitNs = 0;
  #isStillFaulty = false;
  /** By member, and then by workload and shape. */
  readonly #streaks = new Map<string, Map<string, Streak>>();

  /** Sets the events so far. A new heal starts the measurement again. */
  cover(events: readonly RunEvent[]): void {
    const healedNs = events.findLast(({ kind }) => kind === "fault-healed")?.atNs ?? Infinity;
    if (healedNs !== this.#healedNs) this.#streaks.clear();
    this.#healedNs = healedNs;
    this.#probe = events.find((event) => event.kind === "recovery-probed");
    this.#convergenceWaitNs = events.find((event) => event.kind === "converged")?.waitedNs ?? 0;
    this.#isStillFaulty = events.some(showsLastingFault);
  }

  add({ name, member, phase, outcome, reason, startNs, endNs }: MeasuredRequest): void {
    if (endNs < this.#healedNs || phase === FINAL_PHASE) return;
    const isOk = outcome === "ok" || (name === "look-back" && isCompacted(reason));
    this.#streakOf(MIX, name, member).add(isOk, 1, startNs, endNs);
  }

  addEntry({ workload, shape, member, outcome, count, startNs, endNs }: AccountEntry): void {
    if (outcome === "expected" || endNs < this.#healedNs || startNs >= (this.#probe?.startNs ?? Infinity)) return;
    // The request that opens a broken stream again shows its recovery.
    if (shape === WATCH_STREAM) return;
    // The wait for a lock says nothing about recovery.
    if (outcome === "ok" && WAITS.includes(shape)) return;
    this.#streakOf(workload, shape, member).add(outcome === "ok", count, startNs, endNs);
  }

  /**
   * The time to recover. Null if no fault was healed, if one could not be healed, if the store still refuses writes, or
   * if the recovery probe did not run or failed.
   */
  get durationNs(): number | null {
    if (this.#isStillFaulty) return null;
    const healedNs = this.#healedNs;
    const probe = this.#probe;
    if (healedNs === Infinity || probe === undefined || probe.failures.length > 0 || probe.members.length === 0)
      return null;
    const all = probe.members.flatMap((member) => [...(this.#streaks.get(member)?.values() ?? [])]);
    const mix = all.filter(({ isOfMix }) => isOfMix);
    const loadNs = Math.max(healedNs, ...all.map(({ recoveredNs }) => recoveredNs));
    // If the load ended too early to see the recovery, the wait for the members to converge saw the rest of it.
    const isSeen = mix.length > 0 && mix.every(({ hasSuccess }) => hasSuccess);
    const waitedNs = isSeen ? 0 : this.#convergenceWaitNs;
    // An error of the probe is a new one if the load had shown the recovery already.
    const isShown = mix.length > 0 && mix.every(({ isComplete }) => isComplete);
    return Math.max(loadNs + waitedNs, isShown ? 0 : (probe.lastErrorNs ?? 0)) - healedNs;
  }

  #streakOf(workload: string, shape: string, member: string): Streak {
    const ofMember = getOrAdd(this.#streaks, member, () => new Map());
    return getOrAdd(ofMember, shapeLabel({ workload, shape }), () => new Streak(this.#healedNs, workload === MIX));
  }
}

function showsLastingFault(event: RunEvent): boolean {
  if (event.kind === "recovery-probed") return event.noSpaceErrors !== undefined;
  return event.kind === "fault-unhealed" || (event.kind === "alarm-disarmed" && event.isKept === true);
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
