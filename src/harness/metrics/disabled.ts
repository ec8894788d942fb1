/** Finds when the faults disabled each member, so that its errors are no news, and when they left no quorum. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { CLIENTS } from "../model/consequence.ts";
import type { RunEvent } from "../model/events.ts";
import { Availability } from "../policy/availability.ts";
import { Network } from "../policy/network.ts";
import { overlapNs, type Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

type Injection = Extract<RunEvent, { kind: "fault-injected" }>;

export class DisabledMembers {
  readonly #times: ReadonlyMap<string, SpanSet>;

  /** `members` are those at the start of the run. `events` must be sorted by time. */
  constructor(members: readonly string[], events: readonly RunEvent[], electionTimeoutNs = 0) {
    const spans = new Map(
      members.map((member) => [member, [...absencesOf(member, events), ...stepsOf(member, events)]]),
    );
    const active = new Map<string, Injection>();
    const changes = events.filter((event) => event.kind === "fault-injected" || event.kind === "fault-healed");
    for (const [i, event] of changes.entries()) {
      if (event.kind === "fault-injected") active.set(event.fault, event);
      else active.delete(event.fault);
      const span = { startNs: event.atNs, endNs: changes[i + 1]?.atNs ?? Infinity };
      for (const member of disabledBy([...active.values()], members, electionTimeoutNs))
        getOrAdd(spans, member, () => []).push(span);
    }
    this.#times = new Map([...spans].map(([member, own]) => [member, new SpanSet(own)]));
  }

  timeOf(member: string): SpanSet {
    return this.#times.get(member) ?? new SpanSet([]);
  }

  /** The members that were disabled for any part of the spans. */
  in(spans: readonly Span[]): readonly string[] {
    return [...this.#times].flatMap(([member, time]) => (spans.some((span) => time.overlaps(span)) ? member : []));
  }
}

/**
 * A fault disables the members that it takes out or singles out. One on links does that only to a member that is left
 * without links to its clients or to a majority: both ends of one cut link could still serve. A link that loses packets
 * or is slow still delivers everything, so it counts until its delay makes a round trip take an election timeout.
 */
function disabledBy(
  faults: readonly Injection[],
  members: readonly string[],
  electionTimeoutNs: number,
): readonly string[] {
  const named = faults.flatMap(({ members: selected, consequence = {} }) => {
    const { members: takenOut = [], clients = [], impaired = [], links } = consequence;
    const singlesOut = links === undefined && !members.every((member) => selected.includes(member));
    return [...takenOut, ...clients, ...impaired, ...(singlesOut ? selected : [])];
  });
  const linkFaults = faults.flatMap(({ consequence: { links } = {}, onlyDelays }) =>
    links === undefined || (onlyDelays && links.effect === "unreliable") ? [] : links,
  );
  const timing = { deadlineMs: Infinity, electionTimeoutMs: electionTimeoutNs / 1e6, topologyRttMs: 0 };
  const network = new Network(linkFaults, timing);
  const isLinked = (one: string, other: string): boolean => ["sound", "slow"].includes(network.stateOf(one, other));
  const able = members.filter((member) => !named.includes(member));
  const isCutOff = (member: string): boolean =>
    !isLinked(CLIENTS, member) || able.filter((peer) => isLinked(member, peer)).length <= members.length / 2;
  return members.filter((member) => named.includes(member) || isCutOff(member));
}

/** When a fault that works in steps was stopping, starting or removing the member, or had made it a learner. */
function stepsOf(member: string, events: readonly RunEvent[]): Span[] {
  const spans: Span[] = [];
  let step: Extract<RunEvent, { kind: "fault-stepped" }> | undefined;
  for (const event of events) {
    const isOwnStep = event.kind === "fault-stepped" && event.member === member;
    if (isOwnStep && event.standing !== "voting") step ??= event;
    else if (step !== undefined && (isOwnStep || (event.kind === "fault-healed" && event.fault === step.fault))) {
      spans.push({ startNs: step.atNs, endNs: event.atNs });
      step = undefined;
    }
  }
  return step === undefined ? spans : [...spans, { startNs: step.atNs, endNs: Infinity }];
}

/** When the member had no process, or had left the cluster. A fault on all members may restart them one by one. */
export function absencesOf(member: string, events: readonly RunEvent[]): Span[] {
  const absences: Span[] = [];
  let sinceNs: number | undefined;
  for (const event of events) {
    if (!("member" in event) || event.member !== member) continue;
    if (event.kind === "member-exited" || event.kind === "member-removed") sinceNs ??= event.atNs;
    if (event.kind !== "member-started") continue;
    const startNs = sinceNs ?? event.downSinceNs;
    if (startNs !== undefined) absences.push({ startNs, endNs: event.atNs });
    sinceNs = undefined;
  }
  return sinceNs === undefined ? absences : [...absences, { startNs: sinceNs, endNs: Infinity }];
}

/** How much of the span the faults kept the cluster from having a quorum. */
export function withoutQuorumNs(span: Span, members: readonly string[], events: readonly RunEvent[]): number {
  const availability = new Availability(members);
  let totalNs = 0;
  for (const [i, event] of events.entries()) {
    availability.advance(event);
    const sharedNs = overlapNs(span, { startNs: event.atNs, endNs: events[i + 1]?.atNs ?? Infinity });
    if (sharedNs > 0 && availability.lacksQuorum) totalNs += sharedNs;
  }
  return totalNs;
}
