/**
 * Finds the times in which the steady calls of an instance thinned out or stopped while one of its connections was
 * refused or hung. Its client may then have failed calls or held them back, which the gateway cannot see.
 *
 * The calls in the times without such a disruption set a pace. During a disruption, a cumulative sum (CUSUM) adds up
 * how far the calls fall behind it. A silence lasts from where that sum leaves zero until its peak, if the peak is well
 * above the instance's own noise. So a random or bursty client must miss more calls than a regular one. Of an
 * instance on a strict schedule, even single skipped calls are silences.
 */
import { sum } from "../../../base/sum.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type Pace, paceOf, type SlotOfCalls } from "./pace.ts";
import { SkipFinder } from "./skipped-calls.ts";

const SLOT_NS = 250e6;
/** A slot is evaluated this much later. By then, each of its calls has ended or counts as hanging. */
const SLOTS_PENDING = 2;
/** The pace is that of the last minute without a disruption. */
const HISTORY_SLOTS = 240;
/** A shorter silence is the time that a client needs to turn to another member. */
const DISRUPTED_SLOTS_MIN = 3;
/**
 * A silence begins within this time of a sign of a disruption. It may outlast the disruption by as much, as a backoff
 * does.
 */
const AFTERMATH_NS = 10e9;
/** A pause after a failed call is the backoff before its retry, if that is up to a second. */
const BACKOFF_NS = 1.25e9;
/** The calls have resumed when they have kept their pace for this long. */
const RESUMED_NS = 2e9;
/** Calls that come at most this late, but do come, were held up by a busy host or by a change of member. */
const DELAY_NS = 2e9;
/** A client that keeps its pace for this many slots and calls, while earlier calls wait, is not blocked by them. */
const UNBLOCKED_MIN = 8;
/** Beyond this number, the last silence is prolonged. */
const SILENCES_MAX = 10_000;

export interface Silence extends Span {
  /** How many calls fewer began than before. */
  readonly missingCalls: number;
  /** If the instance could not run for this much of the time, that explains the silence. */
  readonly marginNs: number;
  /** The most time for which it may not have run. In the rest, its calls kept coming. */
  readonly pausedNs: number;
}

/** A call, or a request for a lock, which is `isQueued` because it waits by design. */
export interface OpenRequest {
  readonly member: string;
  readonly startNs: number;
  readonly isQueued: boolean;
}

interface Slot {
  readonly endNs: number;
  calls: number;
  openNs: number;
  /** The state at its end. `disruptionNs` is the latest sign of a disruption at a member that has not served since. */
  disruptionNs: number | null;
  isBackingOff: boolean;
  isFrozen: boolean;
}

/** A time in which the calls are behind their pace. */
interface Deficit {
  readonly pace: Pace;
  readonly startNs: number;
  lastDisruptionNs: number;
  now: DeficitSoFar;
  peak: DeficitSoFar;
}

interface DeficitSoFar {
  readonly endNs: number;
  readonly missingCalls: number;
  /** The missing calls beyond the tolerance of the pace. */
  readonly excess: number;
  readonly disruptedSlots: number;
  readonly emptySlots: number;
}

/** Takes the events of one instance in order of time. */
export class SilenceFinder {
  readonly #deficits: Silence[] = [];
  readonly #skips = new SkipFinder();
  /** For each disrupted member, the time of the latest sign. */
  readonly #disruption = new Map<string, number>();
  /** Oldest first. */
  readonly #open = new Set<OpenRequest>();
  /** The slots that are yet to be evaluated. The last is the current one. */
  #slots: Slot[] = [];
  #history: SlotOfCalls[] = [];
  /** Undefined if the history has changed since it was computed. */
  #knownPace: Pace | null | undefined;
  #deficit: Deficit | null = null;
  #blocking = new Blocking();
  #nowNs = 0;
  #lastStartNs = Number.NEGATIVE_INFINITY;
  #lastFailureNs = Number.NEGATIVE_INFINITY;
  #isFrozen = false;

  /** In order of time. */
  get found(): readonly Silence[] {
    // The count of a deficit includes the slots at its edges.
    const counted = new SpanSet(
      this.#deficits.map(({ startNs, endNs }) => ({ startNs: startNs - SLOT_NS, endNs: endNs + SLOT_NS })),
    );
    const skips = this.#skips.found
      .filter((skip) => counted.sharedNs(skip) === 0)
      .map(({ periodNs, ...skip }) => ({ ...skip, marginNs: periodNs / 2, pausedNs: skip.endNs - skip.startNs }));
    return [...this.#deficits, ...skips].sort((a, b) => a.startNs - b.startNs);
  }

  began(request: OpenRequest): void {
    this.#advance(request.startNs).calls++;
    const recent = [...this.#disruption].flatMap(([member, ns]) =>
      request.startNs - ns <= AFTERMATH_NS ? member : [],
    );
    this.#skips.began(request.member, request.startNs, recent);
    this.#open.add(request);
    this.#lastStartNs = request.startNs;
  }

  /**
   * A call that is `withdrawn` was neither served nor counted as an error, so it does not make up for a missing one.
   */
  ended(request: OpenRequest, atNs: number, result: "ok" | "failed" | "withdrawn"): void {
    this.#advance(atNs);
    if (!this.#open.delete(request)) return;
    if (result === "ok") this.#skips.succeeded(request.startNs, atNs);
    if (result === "failed") this.#lastFailureNs = atNs;
    if (result !== "withdrawn") return;
    for (const slot of this.#slots) {
      const startNs = slot.endNs - SLOT_NS;
      if (request.startNs >= startNs && request.startNs < slot.endNs) slot.calls--;
      slot.openNs -= Math.max(0, Math.min(atNs, slot.endNs) - Math.max(request.startNs, startNs));
    }
  }

  /** The member has refused or lost a connection, has failed a call, or has yet to respond. */
  disrupted(member: string, atNs: number): void {
    this.#advance(atNs);
    this.#disruption.set(member, atNs);
    this.#skips.disrupted(member);
  }

  served(member: string, atNs: number): void {
    this.#advance(atNs);
    this.#disruption.delete(member);
  }

  /** The time in which a fault has frozen the instance is no silence, and does not set its pace. */
  frozen(isFrozen: boolean, atNs: number): void {
    this.#advance(atNs).isFrozen = true;
    this.#isFrozen = isFrozen;
    this.#skips.forgetSchedule();
  }

  /** Whether the instance calls steadily, and its next call is not yet overdue. */
  isBetweenCalls(atNs: number): boolean {
    this.#advance(atNs);
    const pace = this.#pace();
    return pace !== null && atNs - this.#lastStartNs <= (1.25 * SLOT_NS) / pace.callsPerSlot;
  }

  /** The instance's process or the observation ends. A new process has a pace of its own. */
  stop(atNs: number): void {
    this.#advance(atNs);
    for (const slot of this.#slots.slice(0, -1)) this.#evaluate(slot);
    this.#closeDeficit();
    this.#slots = [];
    this.#history = [];
    this.#knownPace = undefined;
    this.#open.clear();
    this.#disruption.clear();
    this.#skips.forgetSchedule();
    this.#isFrozen = false;
  }

  /** Returns the slot that contains `atNs`. */
  #advance(atNs: number): Slot {
    let slot = this.#slots.at(-1) ?? this.#beginSlot(atNs);
    while (slot.endNs <= atNs) {
      slot.openNs += this.#open.size * (slot.endNs - this.#nowNs);
      slot.disruptionNs = this.#disruption.size > 0 ? Math.max(...this.#disruption.values()) : null;
      slot.isBackingOff = this.#lastFailureNs >= this.#lastStartNs && slot.endNs - this.#lastFailureNs <= BACKOFF_NS;
      if (this.#slots.length > SLOTS_PENDING) this.#evaluate(this.#slots.shift() as Slot);
      slot = this.#beginSlot(slot.endNs);
    }
    slot.openNs += this.#open.size * (atNs - this.#nowNs);
    this.#nowNs = atNs;
    return slot;
  }

  #beginSlot(startNs: number): Slot {
    const state = { disruptionNs: null, isBackingOff: false, isFrozen: this.#isFrozen };
    const slot = { endNs: startNs + SLOT_NS, calls: 0, openNs: 0, ...state };
    this.#slots.push(slot);
    this.#nowNs = startNs;
    return slot;
  }

  #evaluate(slot: Slot): void {
    const { endNs } = slot;
    const disruptionNs = this.#hasCallOpenSince(endNs) ? endNs : slot.disruptionNs;
    if (slot.isFrozen) this.#closeDeficit();
    else if (this.#deficit !== null) this.#extend(this.#deficit, slot, disruptionNs !== null);
    else if (disruptionNs === null || endNs - disruptionNs > AFTERMATH_NS) {
      if (this.#history.push(slot) > HISTORY_SLOTS) this.#history.shift();
      this.#knownPace = undefined;
      this.#blocking = new Blocking();
    } else {
      const pace = this.#pace();
      if (pace === null) return;
      // The disruption may have begun at any time in this slot, and the interval before a fault must not get a part of
      // it.
      const none = { endNs, missingCalls: 0, excess: 0, disruptedSlots: 0, emptySlots: 0 };
      this.#deficit = { pace, startNs: endNs, lastDisruptionNs: endNs, now: none, peak: none };
      this.#extend(this.#deficit, slot, true);
    }
  }

  #hasCallOpenSince(atNs: number): boolean {
    for (const { startNs, isQueued } of this.#open) if (!isQueued) return startNs < atNs;
    return false;
  }

  #pace(): Pace | null {
    if (this.#knownPace === undefined) this.#knownPace = paceOf(this.#history);
    return this.#knownPace;
  }

  #extend(deficit: Deficit, slot: Slot, isDisrupted: boolean): void {
    const { pace, now } = deficit;
    const { endNs } = slot;
    const missing = missingIn(slot, pace, this.#blocking);
    deficit.now = {
      endNs,
      missingCalls: now.missingCalls + missing,
      excess: now.excess + missing - pace.tolerance * pace.callsPerSlot,
      disruptedSlots: now.disruptedSlots + Number(isDisrupted),
      emptySlots: now.emptySlots + Number(slot.calls === 0),
    };
    if (deficit.now.excess > deficit.peak.excess) deficit.peak = deficit.now;
    if (isDisrupted) deficit.lastDisruptionNs = endNs;
    const hasResumed = endNs - deficit.peak.endNs >= Math.max(RESUMED_NS, durationOf(callsNeeded(pace), pace));
    if (deficit.now.excess <= 0 || hasResumed || endNs - deficit.lastDisruptionNs >= AFTERMATH_NS) this.#closeDeficit();
  }

  #closeDeficit(): void {
    if (this.#deficit === null) return;
    const { pace, startNs, now, peak } = this.#deficit;
    this.#deficit = null;
    if (peak.endNs - startNs <= DELAY_NS && now.missingCalls < peak.missingCalls / 2) return;
    const margin = Math.min(peak.missingCalls - callsNeeded(pace), peak.excess - pace.noise);
    if (margin < 0 || peak.disruptedSlots < DISRUPTED_SLOTS_MIN) return;
    const last = this.#deficits.length < SILENCES_MAX ? undefined : this.#deficits.pop();
    this.#deficits.push({
      startNs: last?.startNs ?? startNs,
      // The calls may have resumed at any time in the last slot.
      endNs: peak.endNs - SLOT_NS,
      missingCalls: (last?.missingCalls ?? 0) + peak.missingCalls,
      marginNs: (last?.marginNs ?? 0) + durationOf(margin, pace),
      // A pause also takes a part of the slot on each side.
      pausedNs: (last?.pausedNs ?? 0) + (peak.emptySlots + 2) * SLOT_NS,
    });
  }
}

/**
 * Tells how far waiting calls hold an instance up. A client that sends its next call only after a response sends fewer
 * while calls take longer than usual, and the gateway measures that wait. So one waiting call explains any silence,
 * unless the instance has just shown that it keeps its pace with more of them.
 */
class Blocking {
  /** The latest slots in a row in which calls waited. */
  readonly #calls: number[] = [];
  /** The most calls that have waited at a time while the instance kept its pace. */
  #tolerated = 0;

  /**
   * The share of the slot for which the instance was held up. Takes the slots of a time of a disruption in their order.
   */
  shareOf({ calls, openNs }: Slot, { callsPerSlot, latencyNs, tolerance }: Pace): number {
    const waiting = Math.max(0, openNs - calls * latencyNs) / SLOT_NS;
    const slots = Math.ceil(UNBLOCKED_MIN / Math.min(1, callsPerSlot));
    if (waiting < 1) this.#calls.length = 0;
    else if (this.#calls.push(calls) > slots) this.#calls.shift();
    if (this.#calls.length === slots && sum(this.#calls) >= slots * callsPerSlot * (1 - tolerance))
      this.#tolerated = Math.max(this.#tolerated, waiting);
    // A client with many workers is blocked once about all of them wait.
    return waiting >= 0.8 * this.#tolerated ? Math.min(1, waiting) : 0;
  }
}

/** The calls that the slot lacks without a visible cause, which is negative if it has more than usual. */
function missingIn(slot: Slot, pace: Pace, blocking: Blocking): number {
  const blockedShare = blocking.shareOf(slot, pace);
  const missing = pace.callsPerSlot - slot.calls;
  // An instance that goes on calling between its failures is not backing off.
  const explained = pace.callsPerSlot * (slot.isBackingOff && slot.calls <= 1 ? 1 : blockedShare);
  return missing <= 0 ? missing : Math.max(0, missing - explained);
}

/** The fewest missing calls that are no chance. */
function callsNeeded({ noise }: Pace): number {
  return 2 * noise + 1;
}

function durationOf(calls: number, { callsPerSlot }: Pace): number {
  return (calls / callsPerSlot) * SLOT_NS;
}
