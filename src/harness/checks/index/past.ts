/** What a window of a long history knows of the records that earlier epochs released. `Past` survives JSON. */
import { BEFORE_HISTORY, type KeyChange, type ModelStore, type Value } from "../model/store.ts";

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

export interface Past {
  /** The oldest revision whose state is known, and the newest. All of these are settled. */
  readonly floor: number;
  readonly cut: number;
  /** The keys that exist at `floor`, and then the log up to `cut`. `keys` has the names that they refer to. */
  readonly changes: readonly PackedChange[];
  readonly keys: readonly string[];
  /** The revisions of that log that no acknowledged write claims. */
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

type PackedChange = readonly [key: number, Value, create: number, mod: number, version: number, lease: string | null];

/** The part of the store's log that a past from `floor` to `cut` has. */
export function packLog(store: ModelStore, floor: number, cut: number): Pick<Past, "keys" | "changes"> {
  const codes = new Map<string, number>();
  const pack = ({ key, value, createRevision, modRevision, version, lease }: KeyChange): PackedChange => {
    const code = codes.get(key.name) ?? codes.size;
    codes.set(key.name, code);
    return [code, value, createRevision, modRevision, version, lease];
  };
  const changes = store.keys
    .flatMap((key) => key.at(floor) ?? [])
    .concat(store.log.filter(({ modRevision }) => floor < modRevision && modRevision <= cut))
    .map(pack);
  return { keys: [...codes.keys()], changes };
}

/** Starts an empty store with the log of the past. */
export function restoreLog(store: ModelStore, { floor, keys, changes }: Past): void {
  for (const [code, value, createRevision, modRevision, version, lease] of changes) {
    const key = store.key(keys[code] as string);
    const change = { key, value, createRevision, modRevision, version, lease, writer: BEFORE_HISTORY, index: -1 };
    if (modRevision > floor) store.append(change);
    else key.changes.push(change);
  }
}
