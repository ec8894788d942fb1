/** What a window of a long history knows of the records that earlier epochs released. */
import { assert } from "../../../base/assert.ts";
import { type KeyChange, ModelStore } from "../model/store.ts";
import { Base, withLayer } from "./base.ts";
import { Layer, type NamedChange } from "./layer.ts";

/** Places a history within a longer one. */
export interface Continuation {
  /** Null until the first cut. */
  readonly past: Past | null;
  readonly isLast: boolean;
  /** Set if `past` is the state of a restored cluster, whose older revisions belong to another history. */
  readonly isRestored?: true;
  /** What an earlier epoch has counted: the first rows of the two tables, and these other records. */
  readonly counted: { readonly operations: number; readonly events: number; readonly records: ReadonlySet<object> };
}

interface PastKeys {
  /** The base: the keys that exist at the floor, and the log from there up to the cut. */
  readonly layers: readonly Layer[];
  /** The number of keys that exist at the cut. */
  readonly keyCount: number;
}

/** It survives JSON, except for `layers`. */
export interface Past extends PastKeys {
  /** The oldest revision whose state is known, and the newest. All of these are settled. */
  readonly floor: number;
  readonly cut: number;
  /** The revisions above `floor` that no acknowledged write claims. */
  readonly gaps: readonly number[];
  readonly known: KnownRevisions;
  /** A compaction to this revision had been applied by `cut`. */
  readonly compacted: number;
  /** For each compacting fault that has healed: when, and the highest revision that the store can have had then. */
  readonly healed: readonly { readonly atNs: number; readonly revision: number }[];
  /** The response with the highest revision for each client and member. */
  readonly clients: readonly (PastResponse & { readonly client: number; readonly hasReadLocally: boolean })[];
  /** Each member's last response to a call or a list. */
  readonly members: readonly PastResponse[];
  readonly watches: readonly PastWatch[];
  readonly leases: readonly PastLease[];
}

/** Each rise of the highest known revision, and its time. */
export interface KnownRevisions {
  readonly revisions: readonly number[];
  readonly timesNs: readonly number[];
}

export interface PastResponse {
  readonly member: string;
  readonly revision: number;
  readonly startNs: number;
  readonly endNs: number;
}

/** The released part of a watcher's first session in the window. */
export interface PastWatch {
  readonly watcher: number;
  /** The session's start revision, if a released event decided it. */
  readonly start: number | null;
  /** The highest revision of a released event or progress notification, or 0. */
  readonly delivered: number;
  /** The revision of the last released event. Absent if there is none, and up to 0.5.0. */
  readonly lastEvent?: number;
  /** The session owes no change below this revision. */
  readonly next: number;
  /** How many of its first notices have been checked, and remain only to tell how it ended. */
  readonly notices: number;
  /** Whether any event of the watcher was released. */
  readonly hasEvents: boolean;
}

/** A lease that a put has named. */
export interface PastLease {
  readonly id: string;
  /** The revisions at which the released log ends it, each with the time by which that revision existed. */
  readonly ends: readonly { readonly revision: number; readonly byNs: number; readonly isGuess: boolean }[];
  /** A released response shows that it had ended by this revision and time. */
  readonly gone: { readonly revision: number; readonly byNs: number } | null;
}

/** The keys of a past that has exactly these changes, which are in the order of the log. */
export function pastKeysOf(changes: readonly NamedChange[]): PastKeys {
  const versions = new Map(changes.map(({ key, version }) => [key.name, version]));
  return { layers: [Layer.of(changes)], keyCount: [...versions.values()].filter((version) => version !== 0).length };
}

/** The keys of the past that follows `earlier`. `released` has the changes between the two cuts. */
export function advanceKeys(earlier: Past | null, released: readonly KeyChange[], floor: number): PastKeys {
  let keyCount = earlier?.keyCount ?? 0;
  const first = released[0]?.modRevision ?? Infinity;
  const last = released.at(-1)?.modRevision ?? 0;
  assert(first > (earlier?.cut ?? 0), "a change is released once");
  for (const key of new Set(released.map((change) => change.key)))
    keyCount += Number(key.at(last) !== null) - Number(key.at(first - 1) !== null);
  return { layers: withLayer(earlier?.layers ?? [], Layer.of(released), floor), keyCount };
}

/** A store that continues the past. Its log begins above `loggedAbove`, which must not be above the cut. */
export function storeAfter({ layers, floor }: Past, loggedAbove: number): ModelStore {
  const base = new Base(layers, floor);
  const store = new ModelStore(base);
  store.restoreLog(loggedAbove);
  // A lease may end in any gap, and so delete keys that no request names.
  for (const name of base.leasedNames()) store.key(name);
  return store;
}
