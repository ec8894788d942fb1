/** Groups the deliveries of each event, so that the metrics look up its put and its interval once for all watchers. */
import type { WatchEvents } from "../history/watch-events.ts";

/** Deliveries of one event from one member. */
interface FanOut {
  /** The row of the first one. */
  readonly row: number;
  readonly content: number;
  /** When they arrived, in ascending order. */
  readonly timesNs: number[];
  /** How many went to the watchers below `firstWatchers`. */
  toFirstWatchers: number;
}

/** All groups end after this many rows, which bounds their memory. */
const BLOCK_ROWS = 2 ** 16;
/** Each member has this many open groups, addressed by the low bits of their content's row. */
const SLOTS = 2 ** 10;

/** Visits every delivery once. Those of an event need not be adjacent, since a response may have several events. */
export function forEachFanOut(events: WatchEvents, firstWatchers: number, visit: (fanOut: FanOut) => void): void {
  for (let first = 0; first < events.length; first += BLOCK_ROWS) {
    const byMember: (FanOut | undefined)[][] = [];
    const end = Math.min(events.length, first + BLOCK_ROWS);
    for (let row = first; row < end; row++) {
      const member = events.member.get(row);
      const content = events.content.get(row);
      const atNs = events.atNs.get(row);
      byMember[member] ??= new Array(SLOTS);
      const slots = byMember[member] as (FanOut | undefined)[];
      let group = slots[content % SLOTS];
      if (group?.content === content && atNs >= (group.timesNs[group.timesNs.length - 1] as number))
        group.timesNs.push(atNs);
      else {
        if (group !== undefined) visit(group);
        group = { row, content, timesNs: [atNs], toFirstWatchers: 0 };
        slots[content % SLOTS] = group;
      }
      if (events.watcher.get(row) < firstWatchers) group.toFirstWatchers++;
    }
    const open = byMember.flat().filter((group) => group !== undefined);
    for (const group of open.sort((a, b) => a.row - b.row)) visit(group);
  }
}
