/**
 * Counts the linearizable reads that were faster than a round trip to another member. To confirm a read with a quorum,
 * a member must send a message after the read has arrived, and then receive one. That holds for a leader and for a
 * follower, and also if many reads share one ReadIndex.
 */
import { partitionPoint } from "../../base/partition-point.ts";
import { CLIENTS, type LinkFault } from "../model/consequence.ts";
import type { RunEvent } from "../model/events.ts";
import type { QuorumlessReads, Samples } from "../model/samples.ts";
import type { MeasuredRequest } from "./tally.ts";

/** A read counts if it took less than this share of the round trip, because a proxy's timers are not exact. */
const TIMER_MARGIN = 0.9;
/** A proxy may release a chunk early when its toxics change, so a few fast reads say nothing about the store. */
const FEWEST = { reads: 5, share: 0.001 } as const;

type RttMsBetween = (one: string, other: string) => number;

/** From `fromNs` until the next period: the least time of a confirmed read, by member. Empty if there is none. */
interface Period {
  readonly fromNs: number;
  readonly roundTripsNs: ReadonlyMap<string, number>;
}

export class QuorumlessReadTally {
  #periods: readonly Period[] = [];
  #reads = 0;
  #count = 0;
  #fastest: QuorumlessReads["fastest"] | null = null;

  /** `events` must be sorted by time, and cover the reads that are added next. */
  cover(members: readonly string[], rttMsBetween: RttMsBetween, events: readonly RunEvent[]): void {
    this.#periods = periodsOf(members, rttMsBetween, events);
  }

  /** Takes a successful linearizable read. One that spans two periods is left out. */
  add({ member, startNs, endNs }: MeasuredRequest): void {
    const period = this.#periods[partitionPoint(this.#periods, ({ fromNs }) => fromNs <= endNs) - 1];
    const roundTripNs = period?.roundTripsNs.get(member);
    if (period === undefined || roundTripNs === undefined || startNs < period.fromNs) return;
    this.#reads++;
    const latencyNs = endNs - startNs;
    if (latencyNs >= TIMER_MARGIN * roundTripNs) return;
    this.#count++;
    if (this.#fastest === null || latencyNs < this.#fastest.latencyNs)
      this.#fastest = { member, latencyNs, roundTripNs };
  }

  summary(): Pick<Samples, "quorumlessReads"> {
    const [count, reads, fastest] = [this.#count, this.#reads, this.#fastest];
    if (fastest === null || count < Math.max(FEWEST.reads, FEWEST.share * reads)) return {};
    return { quorumlessReads: { count, reads, fastest } };
  }
}

/** What is known of the cluster and its links at one time. */
interface State {
  /** Every member that has been in the cluster. A removed one still counts for those that have not heard of that. */
  readonly known: Set<string>;
  /** The members that are certain to have a vote. */
  readonly voters: Set<string>;
  /** The delays that are in place, by fault. */
  readonly delays: Map<string, LinkFault>;
  /** The faults that may be changing toxics. The change can flush a fault's delay, but not that of a topology. */
  readonly changing: Set<string>;
  /** The faults that do not say what they do. */
  readonly opaque: Set<string>;
}

interface Change {
  readonly atNs: number;
  apply(state: State): void;
}

function periodsOf(members: readonly string[], rttMsBetween: RttMsBetween, events: readonly RunEvent[]): Period[] {
  const state: State = {
    known: new Set(members),
    voters: new Set(members),
    delays: new Map(),
    changing: new Set(),
    opaque: new Set(),
  };
  const periods: Period[] = [{ fromNs: -Infinity, roundTripsNs: roundTripsNs(state, rttMsBetween) }];
  for (const { atNs, apply } of events.flatMap(changesOf).sort((a, b) => a.atNs - b.atNs)) {
    apply(state);
    const [last, next] = [(periods.at(-1) as Period).roundTripsNs, roundTripsNs(state, rttMsBetween)];
    const isSame = last.size === next.size && [...next].every(([member, ns]) => last.get(member) === ns);
    if (!isSame) periods.push({ fromNs: atNs, roundTripsNs: next });
  }
  return periods;
}

function changesOf(event: RunEvent): readonly Change[] {
  const at = (atNs: number, apply: Change["apply"]): Change => ({ atNs, apply });
  const { atNs } = event;
  switch (event.kind) {
    case "fault-injected": {
      const { fault, consequence, placedNs = atNs } = event;
      if (consequence === undefined) return [at(atNs, ({ opaque }) => opaque.add(fault))];
      const { links } = consequence;
      const placed = at(placedNs, ({ changing, delays }) => {
        // An unreliable link may be one that flaps.
        if (links?.effect !== "unreliable") changing.delete(fault);
        if (links?.effect === "delay") delays.set(fault, links);
      });
      return [at(atNs, ({ changing }) => changing.add(fault)), placed];
    }
    case "fault-healed": {
      const { fault, sinceNs = atNs } = event;
      const healed = at(atNs, ({ changing, delays, opaque }) => {
        for (const faults of [changing, delays, opaque]) faults.delete(fault);
      });
      return [at(sinceNs, ({ changing }) => changing.add(fault)), healed];
    }
    case "fault-unproven":
      return [at(atNs, ({ delays }) => delays.delete(event.fault))];
    case "fault-stepped": {
      const stepped = at(atNs, ({ known, voters }) => {
        known.add(event.member);
        if (event.standing === "voting") voters.add(event.member);
        else voters.delete(event.member);
      });
      return [stepped];
    }
    case "member-added":
      return [at(atNs, ({ known }) => known.add(event.member))];
    case "member-removed":
      return [at(atNs, ({ voters }) => voters.delete(event.member))];
    // A restore may begin the new cluster with one member.
    case "cluster-lost":
      return [at(event.sinceNs ?? atNs, ({ voters }) => voters.clear())];
    default:
      return [];
  }
}

/** Empty if one member may be a quorum, or if a link is not delayed, so that a quorum may be near. */
function roundTripsNs(state: State, rttMsBetween: RttMsBetween): ReadonlyMap<string, number> {
  if (state.voters.size < 2 || state.opaque.size > 0) return new Map();
  const delays = state.changing.size > 0 ? [] : [...state.delays.values()];
  // Several delays on one link need not add up: Shopify's proxy credits the time in one toxic's queue to the next.
  const oneWayMs = (from: string, to: string): number => {
    const ofFaults = delays.map(({ receivers, minDelayMs = 0 }) => (receivers[from]?.includes(to) ? minDelayMs : 0));
    const all = [rttMsBetween(from, to) / 2, ...ofFaults].filter((ms) => ms > 0);
    return all.length === 0 ? 0 : Math.min(...all);
  };
  const roundTrips = new Map<string, number>();
  for (const member of state.known) {
    const peers = [...state.known].filter((peer) => peer !== member);
    // The response may come from another peer than the one that the member asked.
    const peersMs =
      Math.min(...peers.map((peer) => oneWayMs(member, peer))) +
      Math.min(...peers.map((peer) => oneWayMs(peer, member)));
    if (peersMs === 0) return new Map();
    roundTrips.set(member, Math.round((oneWayMs(CLIENTS, member) + peersMs + oneWayMs(member, CLIENTS)) * 1e6));
  }
  return roundTrips;
}
