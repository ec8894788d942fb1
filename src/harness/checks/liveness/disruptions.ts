/** Derives from a run's events who must serve, and when: what its faults explain, and the recovery time after them. */
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { DELAY, type ExplainableError, explainsNothing } from "../../model/consequence.ts";
import type { RunEvent } from "../../model/events.ts";
import type { PlannedFault } from "../../model/plan.ts";
import { Availability, excusesAnyError, slowsLinks } from "../../policy/availability.ts";
import type { Timing } from "../../policy/network.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { type FloorPeriods, FloorTimeline } from "./floor-periods.ts";
import { SpansByKey } from "./spans-by-key.ts";

const FOREVER = Number.POSITIVE_INFINITY;
/** An election can lose requests within this many election timeouts of the time at which its term was seen. */
export const ELECTION_REACH = 3;
/** A member is back a moment before the healing of its fault is recorded. */
const HEALING_NS = 1e9;

export interface Disruptions {
  /** All time in faults that can explain anything, and in the recovery from them. */
  readonly spans: SpanSet;
  /** The periods in which any single request may fail. */
  readonly exempt: SpanSet;
  /** For each member, when a fault had taken it or its clients out. */
  readonly excused: ReadonlyMap<string, SpanSet>;
  /** For each class of error, when any member may return it. */
  readonly explained: ReadonlyMap<ExplainableError, SpanSet>;
  /** For each member, when a delay explained errors on it but not on all others. */
  readonly delayed: ReadonlyMap<string, SpanSet>;
  /** When a maintenance call may have blocked requests. */
  readonly calls: SpanSet;
  /** The part of `calls` in which they may have queued up. */
  readonly queuedCalls: SpanSet;
  readonly floor: FloorPeriods;
  /** For each fault, when it excused timeouts. Empty if the faults only took out a minority. */
  readonly excusing: ReadonlyMap<string, SpanSet>;
  /** The periods in which a member was away that had led until then. */
  readonly failovers: SpanSet;
  /** When each member crashed or refused to start. Its clients' errors are ignored from then on. */
  readonly lostNs: ReadonlyMap<string, number>;
  /** Faults that were still active when the run ended. */
  readonly unhealed: readonly string[];
}

/** `events` must be sorted by time. `initial` are the members at the start. `timing` is as for `Availability`. */
export function disruptionsOf(
  events: readonly RunEvent[],
  initial: readonly string[],
  faults: readonly PlannedFault[],
  recoveryNs: number,
  timing: Timing | null = null,
): Disruptions {
  const timeline = new Timeline(new Availability(initial, timing), faults, recoveryNs);
  for (const event of events) timeline.advance(event);
  return timeline.disruptions();
}

/** Whether a fault had taken out the member or its clients at any instant of the span. */
export function isExcused({ excused }: Pick<Disruptions, "excused">, member: string, span: Span): boolean {
  return excused.get(member)?.touches(span.startNs, span.endNs) ?? false;
}

/** Whether a fault explains this class of error from the member at any instant of the span. */
export function explainsError(
  { explained, delayed }: Disruptions,
  error: ExplainableError,
  member: string,
  { startNs, endNs }: Span,
): boolean {
  if (explained.get(error)?.touches(startNs, endNs) === true) return true;
  return delayed.get(member)?.touches(startNs, endNs) === true && DELAY.errors?.includes(error) === true;
}

/** The members that were excused for a part of the span. */
export function excusedMembers(disruptions: Pick<Disruptions, "excused">, span: Span): readonly string[] {
  return [...disruptions.excused].flatMap(([member, spans]) => (spans.overlaps(span) ? member : []));
}

class Timeline {
  readonly #state: Availability;
  readonly #planned: readonly PlannedFault[];
  readonly #recoveryNs: number;
  readonly #electionNs: number;
  /** The recovery time while a member is away. */
  readonly #longRecoveryNs: number;
  readonly #floor: FloorTimeline;
  readonly #phaseStarts = new Map<string, number>();
  readonly #cluster = new SpansByKey<"exempt" | "fault">();
  readonly #excused = new SpansByKey<string>();
  readonly #explained = new SpansByKey<ExplainableError>();
  readonly #explainedByCalls = new SpansByKey<ExplainableError>();
  readonly #calls = new SpansByKey<"queued">();
  readonly #delayed = new SpansByKey<string>();
  readonly #excusing = new SpansByKey<string>();
  readonly #awayLeaders = new SpansByKey<string>();
  /** For each restarted member that has not caught up yet, the time that it may take. */
  readonly #restarts = new Map<string, Span>();
  /** The recovery after the latest change. The next change replaces what is left of it. */
  #recovery: Span | null = null;
  /**
   * When the changes so far were complete. A graceful stop hands over the leadership seconds after its signal, and
   * members whose packets were dropped meet again only when TCP retransmits.
   */
  #placedNs = Number.NEGATIVE_INFINITY;
  #hasExcusedQuorum = false;
  #leader: string | null = null;
  /** Until when a new term may be the result of a maintenance call. */
  #callsReachNs = Number.NEGATIVE_INFINITY;

  constructor(state: Availability, planned: readonly PlannedFault[], recoveryNs: number) {
    this.#state = state;
    this.#planned = planned;
    this.#recoveryNs = recoveryNs;
    this.#electionNs = recoveryNs / WAIVER_LIMITS.recovery.elections;
    const { seconds, elections } = WAIVER_LIMITS.recovery.whileAway;
    this.#longRecoveryNs = Math.max(recoveryNs, seconds * 1e9 + elections * this.#electionNs);
    this.#floor = new FloorTimeline(this.#longRecoveryNs);
  }

  advance(event: RunEvent): void {
    const state = this.#state;
    const healsLinks = event.kind === "fault-healed" && slowsLinks(state.faults.get(event.fault));
    const changesLinks = healsLinks || (event.kind === "fault-injected" && slowsLinks(event.consequence));
    if (event.kind === "fault-healed") this.#recordSilence(event);
    const isChange = state.advance(event);
    if (event.kind === "fault-injected") this.#placedNs = Math.max(this.#placedNs, event.placedNs ?? event.atNs);
    if (isChange) this.#recover(this.#startOfChange(event), event.atNs);
    else if (changesLinks) this.#floor.recordChange({ startNs: event.atNs, endNs: event.atNs });
    if (event.kind === "phase-started") this.#phaseStarts.set(event.phase, event.atNs);
    else if (event.kind === "leader" || event.kind === "election") this.#newTerm(event);
    else if (event.kind === "fault-unproven" && !state.faults.has(event.fault)) this.#failedInjection(event);
    this.#recordRestarts(event, isChange);
    this.#recordCalls(event);
    this.#recordState(event.atNs);
    this.#recordExcusing(event.atNs);
    this.#floor.recordState(state, event.atNs);
  }

  disruptions(): Disruptions {
    const unfinished = [...this.#restarts.values(), ...(this.#recovery ? [this.#recovery] : [])];
    const exempt = new SpanSet([...this.#cluster.spansOf("exempt"), ...unfinished]);
    const explained = SpansByKey.union(this.#explained, this.#explainedByCalls);
    const delayed = SpansByKey.union(this.#delayed);
    const slow = [...explained.values(), ...delayed.values()].flatMap(({ spans }) => spans);
    const disrupted = new SpanSet([...exempt.spans, ...this.#cluster.spansOf("fault"), ...slow]);
    return {
      spans: disrupted,
      exempt,
      excused: SpansByKey.union(this.#excused),
      explained,
      delayed,
      calls: new SpanSet(this.#explainedByCalls.spansOf("timeout")),
      queuedCalls: new SpanSet(this.#calls.spansOf("queued")),
      floor: this.#floor.periods(disrupted),
      excusing: this.#hasExcusedQuorum ? SpansByKey.union(this.#excusing) : new Map(),
      failovers: new SpanSet([...SpansByKey.union(this.#awayLeaders).values()].flatMap(({ spans }) => spans)),
      lostNs: this.#state.lostNs,
      unhealed: [...this.#state.faults.keys()],
    };
  }

  /** Call while the fault is still active. The silence of one member's clients excuses no other member. */
  #recordSilence({ fault, atNs, silenceNs }: Extract<RunEvent, { kind: "fault-healed" }>): void {
    const consequence = this.#state.faults.get(fault);
    if (silenceNs === undefined || (consequence !== undefined && explainsNothing(consequence))) return;
    if (consequence?.clients === undefined) {
      this.#placedNs = Math.max(this.#placedNs, atNs + silenceNs);
      return;
    }
    const recovery = { startNs: atNs, endNs: atNs + silenceNs + this.#recoveryNs };
    for (const member of consequence.clients) this.#excused.add(member, recovery);
    this.#cluster.add("fault", recovery);
    this.#floor.recordChange({ startNs: atNs, endNs: atNs + silenceNs });
  }

  #recordState(atNs: number): void {
    const { isExempt, hasFault, excused, explained, delayed, takenOut } = this.#state;
    this.#cluster.set("exempt", isExempt, atNs);
    this.#cluster.set("fault", hasFault, atNs);
    this.#excused.setAll(excused, atNs);
    this.#explained.setAll(explained.errors, atNs, this.#recoveryNs);
    this.#delayed.setAll(delayed === "all" ? [] : delayed, atNs, this.#recoveryNs);
    const leaders = takenOut.filter((member) => member === this.#leader || this.#awayLeaders.isOpen(member));
    // In a role without a leader, the others take over from whichever process is lost.
    this.#awayLeaders.setAll([...leaders, ...this.#state.lostWithoutLeader], atNs);
  }

  #recordExcusing(atNs: number): void {
    const { faults, isExempt, delayed, explained } = this.#state;
    const hasDelays = delayed === "all" || delayed.length > 0 || explained.errors.includes("timeout");
    const hasCalls = explained.errorsDuringCalls.length > 0;
    this.#hasExcusedQuorum ||= isExempt || hasDelays || hasCalls;
    const excusing = [...faults].filter(([, consequence]) => {
      if (consequence === undefined || excusesAnyError(consequence)) return true;
      if (consequence.members !== undefined || consequence.clients !== undefined) return true;
      if (consequence.errorsDuringCalls !== undefined) return hasCalls;
      return hasDelays && consequence.errors?.includes("timeout") === true;
    });
    const names = excusing.map(([name]) => name);
    this.#excusing.setAll(names, atNs);
  }

  /** With a short election timeout, a restart can outlast the recovery time. */
  #recordRestarts(event: RunEvent, isChange: boolean): void {
    const { seconds, redialSeconds } = WAIVER_LIMITS.restart;
    if (event.kind === "member-started" && isChange) {
      this.#endRestart(event.member, event.atNs);
      this.#restarts.set(event.member, { startNs: event.atNs, endNs: event.atNs + seconds * 1e9 });
    } else if (event.kind === "caught-up") {
      for (const member of event.members) this.#endRestart(member, event.atNs + redialSeconds * 1e9);
    }
  }

  #endRestart(member: string, endNs: number): void {
    const allowed = this.#restarts.get(member);
    if (allowed === undefined) return;
    this.#restarts.delete(member);
    this.#cluster.add("exempt", { ...allowed, endNs: Math.min(allowed.endNs, endNs) });
  }

  #recordCalls(event: RunEvent): void {
    const { errorsDuringCalls } = this.#state.explained;
    const unfinishedNs = event.kind === "calls-ended" && event.mayContinue === true ? this.#recoveryNs : 0;
    this.#explainedByCalls.setAll(errorsDuringCalls, event.atNs, unfinishedNs);
    this.#calls.setAll(this.#state.hasQueuedCalls ? ["queued"] : [], event.atNs, unfinishedNs);
    if (errorsDuringCalls.length > 0) this.#callsReachNs = FOREVER;
    else if (this.#callsReachNs === FOREVER)
      this.#callsReachNs = event.atNs + unfinishedNs + ELECTION_REACH * this.#electionNs;
  }

  #startOfChange({ kind, atNs }: RunEvent): number {
    return kind === "fault-healed" ? Math.max(atNs - HEALING_NS, this.#recovery?.startNs ?? 0) : atNs;
  }

  /** Suspends all rules during a change from `startNs` to `endNs`, and for the recovery time after it. */
  #recover(startNs: number, endNs: number): void {
    this.#exempt(startNs, endNs);
    this.#floor.recordChange({ startNs, endNs: Math.max(endNs, this.#placedNs) });
  }

  /** Like `#recover`, but leaves the floor. */
  #exempt(startNs: number, endNs: number): void {
    const earlier = this.#recovery;
    if (earlier !== null) this.#cluster.add("exempt", { ...earlier, endNs: Math.min(earlier.endNs, endNs) });
    const changedNs = Math.max(endNs, this.#placedNs);
    const recoveryNs = this.#state.excused.length > 0 ? this.#longRecoveryNs : this.#recoveryNs;
    this.#recovery = { startNs, endNs: changedNs + recoveryNs };
  }

  #newTerm({ kind, member, atNs }: Extract<RunEvent, { kind: "leader" | "election" }>): void {
    // A call may cost a leader its office. The floor stays, or a store that elects forever would excuse itself.
    if (this.#leader !== null && atNs <= this.#callsReachNs)
      this.#exempt(atNs - ELECTION_REACH * this.#electionNs, atNs);
    // The start of a delay leaves a hole in the heartbeats, so a delayed member may depose the leader of all.
    if (this.#delayed.isAnyOpen) {
      const election = { startNs: atNs - ELECTION_REACH * this.#electionNs, endNs: atNs + this.#recoveryNs };
      for (const error of DELAY.errors ?? []) this.#explained.add(error, election);
    }
    if (kind === "leader") this.#leader = member;
  }

  /** An injection that failed halfway has no `fault-injected` event, but may have disrupted the cluster until then. */
  #failedInjection({ fault, atNs, sinceNs }: Extract<RunEvent, { kind: "fault-unproven" }>): void {
    const startNs = sinceNs ?? this.#dueNs(fault, atNs);
    if (startNs !== undefined) this.#recover(Math.min(startNs, atNs), atNs);
  }

  /** When a planned fault was last due before `atNs`. */
  #dueNs(fault: string, atNs: number): number | undefined {
    const planned = this.#planned.find(({ name }) => name === fault);
    if (planned === undefined) return undefined;
    const firstNs = (this.#phaseStarts.get(planned.phase) ?? atNs) + planned.atMs * 1e6;
    return planned.everyMs === undefined ? firstNs : atNs - ((atNs - firstNs) % (planned.everyMs * 1e6));
  }
}
