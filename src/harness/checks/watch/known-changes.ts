/** Reconstructs the store's change log from a history, as the reference for the watch rules. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Operations } from "../../history/operations.ts";
import type { WatchEvents } from "../../history/watch-events.ts";
import type { WatchEventRecord } from "../../model/history.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import { gatheredBy, type Positions, type Rows, rowsWhere, sortedBy } from "../index/rows.ts";
import { Changes } from "./changes.ts";
import { type Contradiction, Observations } from "./observations.ts";

/** A range of revisions, `first` to `last` inclusive, with no known change. */
export interface Gap {
  readonly first: number;
  readonly last: number;
}

/**
 * The changes that are known to have happened: every acknowledged write, every event that any watcher received, and
 * every put of unknown outcome that a read or a prev_kv observed. This replaces the WAL replay that a checker with
 * access to the members would use. `contradictions` lists events that were never written, or that differ between
 * watchers.
 */
export class KnownChanges {
  readonly initialRevision: number;
  readonly operations: Operations;
  readonly events: WatchEvents;
  readonly changes: Changes;
  readonly contradictions: readonly Contradiction[];
  /** The smallest and the largest key of any operation; null if there are no operations. */
  readonly keys: { readonly least: string; readonly greatest: string } | null;
  /** The changes sorted by revision. `#byKey` has them grouped by key, then by revision. */
  readonly byRevision: Rows;
  readonly #byKey: Rows;
  readonly #positions: ReadonlyMap<number, Positions>;
  /** Each change's position in `#byKey`. */
  readonly #positionOf: Int32Array;
  readonly #gaps: readonly Gap[];

  /**
   * `exclusive` means that no other client wrote to the store, so every revision is a change of one of the history's
   * keys.
   */
  constructor(index: WriteIndex, events: WatchEvents, exclusive: boolean) {
    const { initialRevision, operations } = index;
    this.initialRevision = initialRevision;
    this.operations = operations;
    this.events = events;
    this.keys = outermostKeys(operations);
    this.changes = new Changes(index, events);
    this.contradictions = new Observations(index, events, this.changes).contradictions;
    const { revision, key } = this.changes;
    const all = rowsWhere(this.changes.length, () => true);
    this.byRevision = sortedBy(all, (change) => revision.get(change));
    this.#gaps = exclusive ? gapsOf(this.byRevision, this.changes, initialRevision) : [];
    const { rows: byKey, positions } = gatheredBy(this.byRevision, (change) => key.get(change));
    this.#byKey = byKey;
    this.#positions = positions;
    this.#positionOf = new Int32Array(byKey.length);
    for (let position = 0; position < byKey.length; position++) this.#positionOf[byKey[position] as number] = position;
  }

  /** The key's last known change below `revision`, or -1. */
  before(revision: number, key: number): number {
    const { first, end } = this.#positions.get(key) ?? { first: 0, end: 0 };
    // Fast path: the revision is usually that of a known change of this key.
    const own = this.changes.find(revision, key);
    const next = own < 0 ? this.#from(revision, this.#byKey, first, end) : (this.#positionOf[own] as number);
    const position = next - 1;
    return position < first ? -1 : (this.#byKey[position] as number);
  }

  /** The changes in revisions `first` to `last`, inclusive. */
  between(first: number, last: number): Rows {
    const all = this.byRevision;
    return all.subarray(this.#from(first, all, 0, all.length), this.#from(last + 1, all, 0, all.length));
  }

  /**
   * The revisions in `first` to `last` whose change is unidentified: writes of unknown outcome that were never
   * observed.
   */
  gapsBetween(first: number, last: number): Gap[] {
    return this.#gaps
      .filter((gap) => gap.first <= last && gap.last >= first)
      .map((gap) => ({ first: Math.max(gap.first, first), last: Math.min(gap.last, last) }));
  }

  /** A change in the form of an event, for `eventName`. */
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

  /** The first position in [low, high) of `changes` whose revision is at least `revision`. */
  #from(revision: number, changes: Rows, low: number, high: number): number {
    const { revision: revisions } = this.changes;
    return low + partitionPoint(changes.subarray(low, high), (change) => revisions.get(change) < revision);
  }
}

function outermostKeys({ length, key, texts }: Operations): KnownChanges["keys"] {
  const codes = new Set<number>();
  for (let row = 0; row < length; row++) codes.add(key.get(row));
  const names = [...codes].map((code) => texts.keys.text(code)).sort();
  const [least, greatest] = [names[0], names.at(-1)];
  return least === undefined || greatest === undefined ? null : { least, greatest };
}

/** The ranges of revisions without a known change. The last range is unbounded. */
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
