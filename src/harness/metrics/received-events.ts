/** Finds the watch events that never reached one side of a fault, which its latencies cannot show. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { sum } from "../../base/sum.ts";
import type { Plan } from "../model/plan.ts";
import type { Side } from "../model/sides.ts";
import type { Interval } from "./intervals.ts";
import { timedWatchers } from "./latest-latencies.ts";

/** Whether the first watcher of each member is owed every event, so that they can be held against each other. */
export function hasCompleteWatchers(plan: Pick<Plan, "members" | "clients">): boolean {
  const { plainWatcher = false, watchedKeys = null } = plan.clients;
  return timedWatchers(plan) > 0 && (plainWatcher || watchedKeys === null);
}

/** Counts the events of each interval's puts at one watcher of each member. */
export class ReceivedEvents {
  readonly #watched: readonly string[];
  /** By the start of the interval, and then by member. */
  readonly #counts = new Map<number, Map<string, number>>();

  /** `watched` are the members that have a watcher which is owed every event. */
  constructor(watched: readonly string[]) {
    this.#watched = watched;
  }

  add({ startNs }: Interval, member: string): void {
    const counts = getOrAdd(this.#counts, startNs, () => new Map<string, number>());
    counts.set(member, (counts.get(member) ?? 0) + 1);
  }

  /** How many events the side's watchers lack, of those that the best-served watcher got. */
  missingOn(side: Side, { startNs, split }: Interval): number {
    const counts = this.#counts.get(startNs);
    if (counts === undefined || split === undefined) return 0;
    const owed = Math.max(...counts.values());
    const members = split[side].filter((member) => this.#watched.includes(member));
    return sum(members.map((member) => owed - (counts.get(member) ?? 0)));
  }
}
