import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { WatchEvents } from "../../history/watch-events.ts";
import type { WatchEventRecord } from "../../model/history.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import { gatheredBy, type Places, type Rows, rowsWhere, sortedBy } from "../index/rows.ts";
import { Changes } from "./changes.ts";
import { type Contradiction, Sights } from "./observations.ts";

/** Revisions that no known change is of, `first` to `last`, both included. */
export interface Gap {
  readonly first: number;
  readonly last: number;
}

/**
 * What is known of the store's history, in place of the replay of its log that a checker inside the cluster would make: every
 * acknowledged write, every change that any watcher was sent, and every put of unknown outcome that a read, or what an event says
 * was before it, shows to have happened. What contradicts itself while it is put together was not really written, or was sent
 * differently to different watchers.
 */
export class Truth {
  readonly initialRevision: number;
  readonly operations: Operations;
  readonly events: WatchEvents;
  readonly changes: Changes;
  readonly contradictions: readonly Contradiction[];
  /** The least and the greatest key that was asked for; null when there was none. */
  readonly keys: { readonly least: string; readonly greatest: string } | null;
  /** Changes by revision; and by key, those of a key by revision. */
  readonly byRevision: Rows;
  readonly #byKey: Rows;
  readonly #places: ReadonlyMap<number, Places>;
  /** Of each change its place among those by key. */
  readonly #placeOf: Int32Array;
  readonly #gaps: readonly Gap[];

  /** `exclusive`: nobody but this history writes to the store, so each of its revisions is a change of one of its keys. */
  constructor(facts: StoreFacts, events: WatchEvents, exclusive: boolean) {
    const { initialRevision, operations } = facts;
    this.initialRevision = initialRevision;
    this.operations = operations;
    this.events = events;
    this.keys = outermostKeys(operations);
    this.changes = new Changes(facts, events);
    this.contradictions = new Sights(facts, events, this.changes).contradictions;
    const { revision, key } = this.changes;
    const all = rowsWhere(this.changes.length, () => true);
    this.byRevision = sortedBy(all, (change) => revision.get(change));
    this.#gaps = exclusive ? gapsOf(this.byRevision, this.changes, initialRevision) : [];
    const { rows: byKey, places } = gatheredBy(this.byRevision, (change) => key.get(change));
    this.#byKey = byKey;
    this.#places = places;
    this.#placeOf = new Int32Array(byKey.length);
    for (let place = 0; place < byKey.length; place++) this.#placeOf[byKey[place] as number] = place;
  }

  /** The last known change of the key below a revision; -1: there is none. */
  before(revision: number, key: number): number {
    const { first, end } = this.#places.get(key) ?? { first: 0, end: 0 };
    // Mostly somebody asks what came before a change that is known.
    const own = this.changes.find(revision, key);
    const next = own < 0 ? this.#from(revision, this.#byKey, first, end) : (this.#placeOf[own] as number);
    const place = next - 1;
    return place < first ? -1 : (this.#byKey[place] as number);
  }

  /** Changes of the revisions `first` to `last`, both included. */
  between(first: number, last: number): Rows {
    const all = this.byRevision;
    return all.subarray(this.#from(first, all, 0, all.length), this.#from(last + 1, all, 0, all.length));
  }

  /** What of the revisions `first` to `last` is known to be a change, but not which: writes of unknown outcome that nothing shows. */
  gapsBetween(first: number, last: number): Gap[] {
    return this.#gaps
      .filter((gap) => gap.first <= last && gap.last >= first)
      .map((gap) => ({ first: Math.max(gap.first, first), last: Math.min(gap.last, last) }));
  }

  /** A change in the words of an event: that of the first watcher who was sent it, if anybody was. */
  nameOf(change: number): Pick<WatchEventRecord, "kind" | "key" | "value" | "revision"> {
    const { changes } = this;
    const { keys, values } = this.operations.texts;
    const kind = changes.isDelete(change) ? "delete" : "put";
    return {
      kind,
      key: keys.text(changes.key.get(change)),
      value: kind === "delete" ? "" : values.text(changes.value(change)),
      revision: changes.revision.get(change),
    };
  }

  /** Where of the places `low` to below `high` the changes from this revision on begin. */
  #from(revision: number, changes: Rows, low: number, high: number): number {
    const { revision: revisions } = this.changes;
    return low + partitionPoint(changes.subarray(low, high), (change) => revisions.get(change) < revision);
  }
}

function outermostKeys({ length, key, texts }: Operations): Truth["keys"] {
  const codes = new Set<number>();
  for (let row = 0; row < length; row++) codes.add(key.get(row));
  const names = [...codes].map((code) => texts.keys.text(code)).sort();
  const [least, greatest] = [names[0], names.at(-1)];
  return least === undefined || greatest === undefined ? null : { least, greatest };
}

/** The last one has no end. */
function gapsOf(byRevision: Rows, { revision: revisions }: Changes, initialRevision: number): Gap[] {
  const gaps: Gap[] = [];
  let next = initialRevision + 1;
  for (const change of byRevision) {
    const revision = revisions.get(change);
    if (revision > next) gaps.push({ first: next, last: revision - 1 });
    next = Math.max(next, revision + 1);
  }
  gaps.push({ first: next, last: Number.MAX_SAFE_INTEGER });
  return gaps;
}
