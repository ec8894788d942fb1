/**
 * The live (synced) watchers, grouped by identical range and options. Each change is matched against groups, not
 * individual watchers. A group's events accumulate over several revisions, and then each watcher gets one response.
 */
import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { type KeyRange, keyName } from "../mvcc/key.ts";
import { RangeIndex } from "./range-index.ts";
import { EventList, type SharedChange } from "./responses.ts";
import type { LiveGroup, StreamWatcher } from "./stream.ts";
import { wants } from "./watcher.ts";

export class LiveWatchers {
  readonly #groups = new Map<string, LiveGroup>();
  readonly #index = new RangeIndex<LiveGroup>();
  #gathered: LiveGroup[] = [];
  #start = EventList.empty();

  /** Adds a watcher. No events may be pending, or it would receive events from before its start. */
  add(watcher: StreamWatcher, published: Revision): void {
    assert(this.#gathered.length === 0, "no events are pending when a watcher becomes live");
    const name = groupName(watcher, published);
    let group = this.#groups.get(name);
    if (group === undefined) {
      const { range, wantsPuts, wantsDeletes, prevKv, next } = watcher;
      const filter = { range, wantsPuts, wantsDeletes, prevKv, next };
      group = { name, filter, watchers: new Set(), pending: null };
      this.#groups.set(name, group);
      this.#index.add(range, group);
    }
    group.watchers.add(watcher);
    watcher.group = group;
  }

  remove(watcher: StreamWatcher): void {
    const { group } = watcher;
    assert(group?.watchers.delete(watcher) === true, "only a live watcher is in a group");
    watcher.group = null;
    if (group.watchers.size > 0) return;
    this.#groups.delete(group.name);
    this.#index.remove(group.filter.range, group);
  }

  gather(change: SharedChange): void {
    const { kv } = change;
    this.#index.each(keyName(kv.key), (group) => {
      const { filter, pending } = group;
      if (!wants(filter, kv)) return;
      if (pending === null) this.#gathered.push(group);
      group.pending = (pending ?? this.#start).with(change.event(filter.prevKv));
    });
  }

  /** Returns the watchers that may want a change to one of `keys` at `revision`. */
  overlapping(keys: KeyRange, revision: Revision): readonly StreamWatcher[] {
    const found: StreamWatcher[] = [];
    for (const { filter, watchers } of this.#groups.values()) {
      const { from, to } = filter.range;
      const overlaps = (to === null || keys.from < to) && (keys.to === null || from < keys.to);
      if (overlaps && filter.next <= revision) for (const watcher of watchers) found.push(watcher);
    }
    return found;
  }

  /** Returns the groups that have pending events. The caller must send and clear each group's `pending`. */
  take(): readonly LiveGroup[] {
    const gathered = this.#gathered;
    if (gathered.length > 0) {
      this.#gathered = [];
      this.#start = EventList.empty();
    }
    return gathered;
  }
}

/** The key under which watchers are grouped. The start revision is part of it only while it is in the future. */
export function groupName(
  { range, wantsPuts, wantsDeletes, prevKv, next }: StreamWatcher,
  published: Revision,
): string {
  const { from, to } = range;
  const kinds = `${wantsPuts ? "p" : ""}${wantsDeletes ? "d" : ""}${prevKv ? "v" : ""}`;
  return `${kinds}${next > published + 1 ? next : 0}/${from.length}:${from}${to === null ? "" : `-${to}`}`;
}
