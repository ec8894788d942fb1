/** Measures the time to recover: from a heal until each shape of request succeeds again through each member. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { type AccountEntry, MIX, RECOVERY_STREAK, shapeLabel, WATCH_STREAM } from "../model/account.ts";
import { isCompacted } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { FINAL_PHASE } from "../model/history.ts";
import type { Samples } from "../model/samples.ts";
import type { Span } from "./intervals.ts";
import type { Obstacles } from "./obstacles.ts";
import type { MeasuredRequest } from "./tally.ts";

/** The time that a shape has taken to recover from the heal of `fault`. */
interface Elapsed {
  readonly fault: string;
  readonly ns: number;
}

/** Follows the requests after every heal. Operations and entries must each be added in order of start time. */
export class Recovery {
  #events: readonly RunEvent[] = [];
  #parts: readonly Obstacles[] = [];
  #probe: Extract<RunEvent, { kind: "recovery-probed" }> | undefined;
  /** By member, and then by workload and shape. */
  readonly #shapes = new Map<string, Map<string, ShapeRecovery>>();

  /** Sets the events so far, and the parts into which their faults divide the run. */
  cover(events: readonly RunEvent[], parts: readonly Obstacles[]): void {
    this.#events = events;
    this.#parts = parts;
    this.#probe = events.find((event) => event.kind === "recovery-probed");
  }

  add({ name, member, phase, outcome, reason, startNs, endNs }: MeasuredRequest): void {
    if (!this.#followsFault(endNs) || phase === FINAL_PHASE) return;
    const isOk = outcome === "ok" || (name === "look-back" && isCompacted(reason));
    this.#shapeOf(MIX, name, member).add(this.#parts, isOk, 1, startNs, endNs);
  }

  addEntry({ workload, shape, member, outcome, count, startNs, endNs }: AccountEntry): void {
    if (outcome === "expected" || !this.#followsFault(endNs) || startNs >= (this.#probe?.startNs ?? Infinity)) return;
    // The request that opens a broken stream again shows its recovery.
    if (shape === WATCH_STREAM) return;
    // The wait for a lock says nothing about recovery.
    if (outcome === "ok" && WAITS.includes(shape)) return;
    this.#shapeOf(workload, shape, member).add(this.#parts, outcome === "ok", count, startNs, endNs);
  }

  /**
   * The slowest recovery. Empty if no fault was healed, if one could not be healed, if the store still refuses writes,
   * or if the recovery probe did not run or failed.
   */
  get summary(): Pick<Samples, "recoveryNs" | "recoveryFrom" | "unrecovered"> {
    const events = this.#events;
    const probe = this.#probe;
    const last = this.#parts.at(-1);
    if (last?.heal === undefined || events.some(showsLastingFault)) return {};
    if (probe === undefined || probe.failures.length > 0 || probe.members.length === 0) return {};
    const shapes = probe.members.flatMap((member) => [...(this.#shapes.get(member)?.values() ?? [])]);
    const ends = shapes.map((shape) => shape.atEnd(this.#parts));
    const mix = ends.flatMap(({ isOfMix, streak }) => (isOfMix && streak !== undefined ? streak : []));
    // If the load ended too early to see the recovery, the wait for the members to converge saw the rest of it.
    const isSeen = mix.length > 0 && mix.every(({ hasSuccess }) => hasSuccess);
    const waitedNs = isSeen ? 0 : (events.find((event) => event.kind === "converged")?.waitedNs ?? 0);
    // An error of the probe is a new one if the load had shown the recovery already.
    const isShown = mix.length > 0 && mix.every(({ isComplete }) => isComplete);
    const probedNs = isShown || probe.lastErrorNs === undefined ? 0 : probe.lastErrorNs - last.startNs;
    const { fault, ns } = [
      ...ends.flatMap(({ slowest }) => slowest ?? []),
      ...ends.flatMap(({ open }) => (open === undefined ? [] : { ...open, ns: open.ns + waitedNs })),
    ].reduce(slower, { fault: last.heal.fault, ns: Math.max(waitedNs, probedNs) });
    const unrecovered = events.filter(isLoss).find(({ member }) => this.#isMissing(member, probe.members))?.member;
    return {
      recoveryNs: ns,
      recoveryFrom: fault,
      ...(unrecovered !== undefined && { unrecovered }),
    };
  }

  /** The probe leaves out a member that is down for good. Without a fault, the majority is all voters. */
  #isMissing(member: string, probed: readonly string[]): boolean {
    return this.#parts.at(-1)?.majority.includes(member) === true && !probed.includes(member);
  }

  #followsFault(atNs: number): boolean {
    return atNs >= (this.#parts[0]?.startNs ?? Infinity);
  }

  #shapeOf(workload: string, shape: string, member: string): ShapeRecovery {
    const ofMember = getOrAdd(this.#shapes, member, () => new Map());
    return getOrAdd(ofMember, shapeLabel({ workload, shape }), () => new ShapeRecovery(member, workload === MIX));
  }
}

function isLoss(event: RunEvent): event is Extract<RunEvent, { kind: "member-exited" | "member-refused" }> {
  return event.kind === "member-exited" || event.kind === "member-refused";
}

function showsLastingFault(event: RunEvent): boolean {
  if (event.kind === "recovery-probed") return event.noSpaceErrors !== undefined;
  return event.kind === "fault-unhealed" || (event.kind === "alarm-disarmed" && event.isKept === true);
}

function slower(one: Elapsed | undefined, other: Elapsed): Elapsed {
  return one !== undefined && one.ns >= other.ns ? one : other;
}

/** The recoveries of one shape on one member over the parts of a run that are over. */
interface Progress {
  readonly slowest?: Elapsed | undefined;
  /** A recovery that has not ended. */
  readonly open?: Elapsed | undefined;
}

/** Follows one shape on one member from heal to heal. It keeps only the parts in which requests are in flight. */
class ShapeRecovery {
  readonly #member: string;
  readonly #isOfMix: boolean;
  /** By the start of their part, which stays the same while the run goes on. */
  readonly #streaks = new Map<number, Streak>();
  #progress: Progress = {};
  /** The parts that end by this time are in `#progress`. */
  #closedNs = -Infinity;

  constructor(member: string, isOfMix: boolean) {
    this.#member = member;
    this.#isOfMix = isOfMix;
  }

  /** A request counts in every part in which it was in flight. */
  add(parts: readonly Obstacles[], isOk: boolean, count: number, startNs: number, endNs: number): void {
    for (let i = this.#firstOpen(parts); i < parts.length; i++) {
      const part = parts[i] as Obstacles;
      if (part.startNs > endNs) break;
      if (part.endNs <= startNs - LATE_NS) {
        this.#progress = this.#after(part, this.#progress);
        this.#streaks.delete(part.startNs);
        this.#closedNs = part.endNs;
      } else if (part.endNs > startNs) {
        const streak = getOrAdd(this.#streaks, part.startNs, () => new Streak(part.startNs));
        if (endNs < part.endNs) streak.add(isOk, count, startNs, endNs);
        else streak.addWait({ startNs, endNs: part.endNs });
      }
    }
  }

  /** The recoveries that have ended, and the one that includes the time after the last heal, with its `streak`. */
  atEnd(parts: readonly Obstacles[]): Progress & { readonly isOfMix: boolean; readonly streak: Streak | undefined } {
    const last = parts.at(-1) as Obstacles;
    const earlier = parts.slice(this.#firstOpen(parts), -1);
    const { slowest, open } = earlier.reduce((progress, part) => this.#after(part, progress), this.#progress);
    const streak = this.#streaks.get(last.startNs);
    const begun = begunIn(last, open);
    const ns = (begun?.ns ?? 0) + (streak?.elapsedNs ?? 0);
    return { slowest, open: begun && { ...begun, ns }, isOfMix: this.#isOfMix, streak };
  }

  #firstOpen(parts: readonly Obstacles[]): number {
    return partitionPoint(parts, ({ endNs }) => endNs <= this.#closedNs);
  }

  /**
   * A recovery ends with its part if the shape succeeded by then, because later errors are those of the next change.
   * Otherwise it goes on, without the time in which a fault keeps the member from serving.
   */
  #after(part: Obstacles, { slowest, open: before }: Progress): Progress {
    const open = begunIn(part, before);
    const streak = this.#streaks.get(part.startNs);
    const isHeld = part.held.includes(this.#member) || part.unreachable.includes(this.#member);
    if (open === undefined || streak === undefined || isHeld) return { slowest, open };
    // A fault that may hold the member up has not done so if the member served in spite of it.
    if (!streak.hasSuccess && part.isUncertain) return { slowest, open };
    const elapsed = { ...open, ns: open.ns + streak.elapsedNs };
    return streak.hasSuccess ? { slowest: slower(slowest, elapsed) } : { slowest, open: elapsed };
  }
}

/** The recovery that is under way at the start of a part. An earlier heal's is longer than that of the part's own. */
function begunIn({ heal }: Obstacles, open: Elapsed | undefined): Elapsed | undefined {
  return heal === undefined || (open !== undefined && open.ns > 0) ? open : { fault: heal.fault, ns: 0 };
}

/** A request that was in flight at the end of an epoch is added with the next, after some that started later. */
const LATE_NS = 15e9;
/** A rare shape has recovered once it has gone this long without an error, however short its streak. */
const STABLE_NS = 10e9;
const WAITS: readonly string[] = ["lock", "campaign", "observe"];

/** Follows one shape on one member from the start of a part until its first streak of successes. */
class Streak {
  /** Whether the shape has recovered for good, so that later errors are new ones. */
  isComplete = false;
  readonly #sinceNs: number;
  /** The end of the last error, or of the wait of the first success after it. */
  #recoveredNs: number;
  #successes = 0;
  /** The first of those successes. */
  #first: Span | undefined;
  /** The longest wait of a request that outlasted the part. */
  #wait: Span | undefined;

  constructor(sinceNs: number) {
    this.#sinceNs = sinceNs;
    this.#recoveredNs = sinceNs;
  }

  get hasSuccess(): boolean {
    return this.#successes > 0;
  }

  get elapsedNs(): number {
    const wait = this.hasSuccess ? undefined : this.#wait;
    return (wait === undefined ? this.#recoveredNs : this.#afterWait(wait.startNs, wait.endNs)) - this.#sinceNs;
  }

  add(isOk: boolean, count: number, startNs: number, endNs: number): void {
    const first = this.hasSuccess ? this.#first : undefined;
    if (!isOk && first !== undefined && startNs < first.startNs) {
      // This error came with a later epoch, but preceded the streak.
      this.#recoveredNs = Math.min(first.endNs, Math.max(this.#recoveredNs, endNs + first.endNs - first.startNs));
      return;
    }
    this.isComplete ||= this.hasSuccess && startNs - this.#recoveredNs > STABLE_NS;
    if (this.isComplete) return;
    if (!isOk) this.#recoveredNs = Math.max(this.#recoveredNs, endNs);
    else if (this.#successes === 0) {
      this.#recoveredNs = this.#afterWait(startNs, endNs);
      this.#first = { startNs, endNs };
    }
    this.#successes = isOk ? this.#successes + count : 0;
    this.isComplete = this.#successes >= RECOVERY_STREAK;
  }

  /** Notes a request that outlasted the part. Its outcome may be due to the next change, so only its wait counts. */
  addWait(wait: Span): void {
    if (wait.startNs < (this.#wait?.startNs ?? Infinity)) this.#wait = wait;
  }

  /** The time in which no request was waiting does not count, or a rare shape would seem slow to recover. */
  #afterWait(startNs: number, endNs: number): number {
    return Math.min(endNs, this.#recoveredNs + endNs - startNs);
  }
}
