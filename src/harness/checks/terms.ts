/** What a run shows of Raft terms. etcd serves leases from the leader's memory, so their checks depend on the term. */
import { partitionPoint } from "../../base/partition-point.ts";
import type { RunRecords } from "../history/run-history.ts";
import { clusterLostNs } from "../model/events.ts";
import type { LeaseRecord } from "../model/history.ts";

/** How long after an election its term may first show in the run. */
export const DETECTION_NS = 5e9;

type Seen = { readonly term: number; readonly atNs: number };

export class Terms {
  /** When each term was first seen, in order. Empty if the run does not show its terms. */
  readonly firstSeen: readonly Seen[];
  /** The same for each member's response headers. */
  readonly #members = new Map<string, Seen[]>();
  /** The members that were seen to lead. Null if the leader of some term is unknown. */
  readonly #leaders: ReadonlySet<string> | null;

  constructor({ identities = [], events = [] }: Partial<Pick<RunRecords, "identities" | "events">> = {}) {
    const headers = identities.map(({ member, term, endNs }) => ({ member, term, atNs: endNs, kind: "header" }));
    const all: Seen[] = [];
    const lostNs = clusterLostNs(events);
    const elected = events.filter((one) => one.kind === "leader").filter(({ isProbed }) => isProbed !== true);
    for (const seen of [...headers, ...elected].sort((a, b) => a.atNs - b.atNs)) {
      const startsAnew = seen.atNs >= lostNs && (all.at(-1)?.atNs ?? 0) < lostNs;
      if (startsAnew || seen.term > (all.at(-1)?.term ?? -1)) all.push(seen);
      if (seen.kind !== "header") continue;
      const own = this.#members.get(seen.member) ?? [];
      this.#members.set(seen.member, own);
      if (seen.term > (own.at(-1)?.term ?? 0)) own.push(seen);
    }
    this.firstSeen = all;
    const leaders = new Map(elected.map(({ term, member }) => [term, member]));
    const terms = (all.at(-1)?.term ?? 0) - (all[0]?.term ?? 0) + 1;
    this.#leaders = leaders.size === terms ? new Set(leaders.values()) : null;
  }

  mayHaveLed(member: string): boolean {
    return this.#leaders?.has(member) ?? true;
  }

  /** Whether one leader is known to have led from `startNs` to `endNs`. */
  isStable(startNs: number, endNs: number): boolean {
    const { firstSeen } = this;
    return firstSeen.length > 0 && this.#at(firstSeen, startNs) === this.#at(firstSeen, endNs + DETECTION_NS);
  }

  /**
   * Whether a request may have been served by a deposed leader, or by one that had yet to commit an entry: its member
   * had not yet responded in the term that was the newest at `asOfNs`. False if no headers were recorded.
   */
  mayBeStale({ member, startNs, endNs }: LeaseRecord, asOfNs: number = endNs + DETECTION_NS): boolean {
    const own = this.#members.get(member) ?? [];
    return this.#members.size > 0 && this.#at(own, startNs) < this.#at(this.firstSeen, asOfNs);
  }

  #at(seen: readonly Seen[], atNs: number): number {
    return (seen[partitionPoint(seen, (one) => one.atNs <= atNs) - 1] ?? this.firstSeen[0])?.term ?? 0;
  }
}
