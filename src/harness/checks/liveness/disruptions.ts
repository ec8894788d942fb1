/** Derives from a run's events who must serve, and when: what its faults explain, and the recovery time after them. */
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { ExplainableError } from "../../model/consequence.ts";
import type { RunEvent } from "../../model/events.ts";
import type { PlannedFault } from "../../model/plan.ts";
import { Availability } from "../../policy/availability.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { SpansByKey } from "./spans-by-key.ts";

const FOREVER = Number.POSITIVE_INFINITY;
/** An election can lose requests within this many election timeouts of the time at which its term was seen. */
export const ELECTION_REACH = 3;
/** A member is back a moment before the healing of its fault is recorded. */
const HEALING_NS = 1e9;

export interface Disruptions {
  /** All time in faults that can explain anything, and in the recovery from them. */
  readonly spans: SpanSet;
  /** The periods in which no member has to serve. */
  readonly exempt: SpanSet;
  /** For each member, when a fault had taken it or its clients out. */
  readonly excused: ReadonlyMap<string, SpanSet>;
  /** For each class of error, when any member may return it. */
  readonly explained: ReadonlyMap<ExplainableError, SpanSet>;
  /** The periods in which a member was away that had led until then. */
  readonly failovers: SpanSet;
  /** When each member crashed or refused to start. Its clients' errors are ignored from then on. */
  readonly lostNs: ReadonlyMap<string, number>;
  /** Faults that were still active when the run ended. */
  readonly unhealed: readonly string[];
}

/** `events` must be sorted by time. `initial` are the members at the start. */
export function disruptionsOf(
  events: readonly RunEvent[],
  initial: readonly string[],
  faults: readonly PlannedFault[],
  recoveryNs: number,
): Disruptions {
  const timeline = new Timeline(initial, faults, recoveryNs);
  for (const event of events) timeline.advance(event);
  return timeline.disruptions();
}

/** Whether a fault had taken out the member or its clients at any instant of the span. */
export function isExcused({ excused }: Pick<Disruptions, "excused">, member: string, span: Span): boolean {
  return excused.get(member)?.touches(span.startNs, span.endNs) ?? false;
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
  readonly #phaseStarts = new Map<string, number>();
  readonly #cluster = new SpansByKey<"exempt" | "fault">();
  readonly #excused = new SpansByKey<string>();
  readonly #explained = new SpansByKey<ExplainableError>();
  readonly #explainedByCalls = new SpansByKey<ExplainableError>();
  readonly #awayLeaders = new SpansByKey<string>();
  /** The recovery after the latest change. The next change replaces what is left of it. */
  #recovery: Span | null = null;
  /** When the faults so far were in place. A graceful stop hands over the leadership seconds after its signal. */
  #placedNs = Number.NEGATIVE_INFINITY;
  #leader: string | null = null;
  /** Until when a new term may be the result of a maintenance call. */
  #callsReachNs = Number.NEGATIVE_INFINITY;

  constructor(initial: readonly string[], planned: readonly PlannedFault[], recoveryNs: number) {
    this.#state = new Availability(initial);
    this.#planned = planned;
    this.#recoveryNs = recoveryNs;
    this.#electionNs = recoveryNs / WAIVER_LIMITS.recovery.elections;
  }

  advance(event: RunEvent): void {
    const state = this.#state;
    const isChange = state.advance(event);
    if (event.kind === "fault-injected") this.#placedNs = Math.max(this.#placedNs, event.placedNs ?? event.atNs);
    if (isChange) this.#recover(this.#startOfChange(event), event.atNs);
    if (event.kind === "phase-started") this.#phaseStarts.set(event.phase, event.atNs);
    else if (event.kind === "leader" || event.kind === "election") this.#newTerm(event);
    else if (event.kind === "fault-unproven" && !state.faults.has(event.fault)) this.#failedInjection(event);
    this.#recordCalls(event);
    this.#recordState(event.atNs);
  }

  disruptions(): Disruptions {
    const exempt = new SpanSet([...this.#cluster.spansOf("exempt"), ...(this.#recovery ? [this.#recovery] : [])]);
    const explained = SpansByKey.union(this.#explained, this.#explainedByCalls);
    const slow = [...explained.values()].flatMap(({ spans }) => spans);
    return {
      spans: new SpanSet([...exempt.spans, ...this.#cluster.spansOf("fault"), ...slow]),
      exempt,
      excused: SpansByKey.union(this.#excused),
      explained,
      failovers: new SpanSet([...SpansByKey.union(this.#awayLeaders).values()].flatMap(({ spans }) => spans)),
      lostNs: this.#state.lostNs,
      unhealed: [...this.#state.faults.keys()],
    };
  }

  #recordState(atNs: number): void {
    const { isExempt, hasFault, excused, explained, takenOut } = this.#state;
    this.#cluster.set("exempt", isExempt, atNs);
    this.#cluster.set("fault", hasFault, atNs);
    this.#excused.setAll(excused, atNs);
    this.#explained.setAll(explained.errors, atNs, this.#recoveryNs);
    const leaders = takenOut.filter((member) => member === this.#leader || this.#awayLeaders.isOpen(member));
    this.#awayLeaders.setAll(leaders, atNs);
  }

  #recordCalls(event: RunEvent): void {
    const { errorsDuringCalls } = this.#state.explained;
    const unfinishedNs = event.kind === "calls-ended" && event.mayContinue === true ? this.#recoveryNs : 0;
    this.#explainedByCalls.setAll(errorsDuringCalls, event.atNs, unfinishedNs);
    if (errorsDuringCalls.length > 0) this.#callsReachNs = FOREVER;
    else if (this.#callsReachNs === FOREVER)
      this.#callsReachNs = event.atNs + unfinishedNs + ELECTION_REACH * this.#electionNs;
  }

  #startOfChange({ kind, atNs }: RunEvent): number {
    return kind === "fault-healed" ? Math.max(atNs - HEALING_NS, this.#recovery?.startNs ?? 0) : atNs;
  }

  /** Exempts the cluster during a change from `startNs` to `endNs`, and for the recovery time after it. */
  #recover(startNs: number, endNs: number): void {
    const earlier = this.#recovery;
    if (earlier !== null) this.#cluster.add("exempt", { ...earlier, endNs: Math.min(earlier.endNs, endNs) });
    const { seconds, elections } = WAIVER_LIMITS.recovery.whileAway;
    const leastNs = this.#state.excused.length > 0 ? seconds * 1e9 + elections * this.#electionNs : 0;
    this.#recovery = { startNs, endNs: Math.max(endNs, this.#placedNs) + Math.max(this.#recoveryNs, leastNs) };
  }

  #newTerm({ kind, member, atNs }: Extract<RunEvent, { kind: "leader" | "election" }>): void {
    if (this.#leader !== null && atNs <= this.#callsReachNs)
      this.#recover(atNs - ELECTION_REACH * this.#electionNs, atNs);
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
