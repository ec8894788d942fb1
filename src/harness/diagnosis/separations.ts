/** Finds the faults of a run that cut members off or killed them, after which Raft may have to repair a log. */
import type { RunEvent } from "../model/events.ts";
import { type TimedInjection, timedInjections } from "../model/fault-spans.ts";

export interface Separation {
  readonly fault: string;
  readonly durationNs: number;
  /** The members that got no message at all. Empty for a partial, one-way or flapping partition. */
  readonly absent: readonly string[];
  /** The leader, if it kept running but could not send to a majority. It then appends entries that may be lost. */
  readonly cutOffLeader: string | null;
  readonly hadElection: boolean;
}

/** `events` must be sorted by time, and `voters` is the size of the cluster. */
export function separationsOf(events: readonly RunEvent[], voters: number): readonly Separation[] {
  const leaders = events.filter((event) => event.kind === "leader");
  const starts = events.filter((event) => event.kind === "member-started");
  const lastNs = events.at(-1)?.atNs ?? 0;
  return timedInjections(events)
    .filter(separates)
    .map(({ injection: { fault, consequence = {} }, startNs, endNs }) => {
      const isDuring = ({ atNs }: RunEvent): boolean => startNs < atNs && atNs <= endNs;
      const leader = leaders.findLast(({ atNs }) => atNs <= startNs)?.member ?? null;
      const absent = consequence.members ?? [];
      const unreached = leader === null ? [] : (consequence.links?.receivers[leader] ?? []);
      const lacksMajority = absent.some((member) => member === leader) || voters - unreached.length <= voters / 2;
      const wasRestarted = starts.some((start) => start.member === leader && isDuring(start));
      return {
        fault,
        durationNs: Math.min(endNs, lastNs) - startNs,
        absent,
        cutOffLeader: lacksMajority && !wasRestarted ? leader : null,
        hadElection: leaders.some((event) => event.member !== leader && isDuring(event)),
      };
    });
}

/** A fault that takes members out as one of its steps has `demands`, and a link that is only slow has `errors`. */
function separates({ injection: { consequence, pauses } }: TimedInjection): boolean {
  if (consequence === undefined || pauses === true) return false;
  const { members, demands, links, errors } = consequence;
  return links === undefined ? members !== undefined && demands === undefined : errors === undefined;
}
