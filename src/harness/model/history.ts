/**
 * The records of a run's history (history.jsonl.gz): the requests that clients sent and the responses they received.
 */

import type { Call, CallResult, DigestFields } from "./calls.ts";
import type { GetForm, PutForm } from "./operations.ts";
import type { HasTraits, Implementation } from "./store-traits.ts";

export interface HistoryHeader extends HasTraits {
  readonly type: "history";
  /**
   * Version 2 has the same records as 1, but only those of one epoch, so it cannot be checked without its carry.
   * Version 3 may have compact records too, and is written only for a plan that needs them.
   */
  readonly version: 1 | 2 | 3;
  /** Set in version 3 if the file has only one epoch. */
  readonly isEpoch?: true;
  readonly run: string;
  readonly members: readonly string[];
  /** The store's revision before any of the run's keys was written: 1 for an empty store. */
  readonly initialRevision: number;
  /** Number of watchers. Their ids start at 0, and each must appear in the history. */
  readonly watchers: number;
  /** Watch events that an earlier release dropped at its limit. The watch check cannot pass if there are any. */
  readonly watchEventsLost: number;
  /** False if other clients may write other keys, which advances the revision outside the history. Default: true. */
  readonly exclusive?: boolean;
  /** Absent if the store was not identified, as in imported histories and those of earlier releases. */
  readonly implementation?: Implementation | undefined;
}

/** A client's request. Keys and values are text; a value is recorded as its unique prefix, without the padding. */
export type OperationRequest =
  | {
      readonly kind: "get";
      readonly key: string;
      readonly serializable: boolean;
      readonly condition?: Condition;
      /** The variant of the get (see GET_FORMS). Absent for a plain single-key get. */
      readonly form?: GetForm;
    }
  | {
      readonly kind: "put";
      readonly key: string;
      readonly value: string;
      /** The lease that the put attaches, in hex. */
      readonly lease?: string;
      readonly condition?: Condition;
      /** The variant of the put (see PUT_FORMS). Absent for a plain put. */
      readonly form?: PutForm;
      /**
       * For a `look-back` (a put with a historical read in one transaction): the revision that it read. The result of
       * that read is a separate `ListRecord`.
       */
      readonly at?: number;
    }
  | { readonly kind: "delete"; readonly key: string; readonly condition?: Condition };

/**
 * The comparison of a conditional transaction. If it failed, the transaction is recorded as the get of its else branch,
 * so every check of gets, puts and deletes applies to transactions too.
 */
export interface Condition {
  readonly target: "mod-revision" | "version";
  /** The expected value of `target`; 0 means that the key must not exist. */
  readonly equals: number;
  readonly wanted: "put" | "delete";
}

export interface ObservedKeyValue {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The key's lease in hex; absent if it has none. */
  readonly lease?: string;
}

/** The store's response. `revision` comes from the response header. */
export type OperationResponse = ResponseDetails &
  (
    | { readonly kind: "get"; readonly revision: number; readonly kv: ObservedKeyValue | null }
    | { readonly kind: "put"; readonly revision: number }
    | { readonly kind: "delete"; readonly revision: number; readonly deleted: number }
  );

/** The parts of a response that most operations do not need. */
export interface ResponseDetails {
  /**
   * The fields that differ from what the request and the rest of the record imply, such as `succeeded` beside the
   * result of the other branch, `count`, `more`, extra keys, or a `prev_kv` that was not requested. A correct store
   * never causes any.
   */
  readonly unexpected?: readonly UnexpectedField[];
  /** For the form `range`, whose `kv` is one sample: the whole response. `digest` is from `addToDigest`. */
  readonly range?: {
    readonly from: string;
    readonly to: string;
    readonly count: number;
    readonly digest: number;
    /** The sums of what the digest covers, modulo 2^32. Absent if all are 0, and up to 0.4.0. */
    readonly sums?: DigestFields;
  };
  /** For the form `rewrite`: the number of keys that its delete removed. Absent in older histories. */
  readonly replaced?: number;
}

export interface UnexpectedField {
  /** The field's name in etcd's API. */
  readonly field: string;
  readonly got: string;
  readonly expected: string;
  /** The field is the revision in the header of a read inside a transaction, and too high. Absent up to 0.5.0. */
  readonly isLaterRead?: boolean;
}

/**
 * An operation that did not succeed. `failed` definitely had no effect; `unknown` may take effect at any later time.
 */
type Unsuccessful =
  { readonly kind: "failed"; readonly reason: string } | { readonly kind: "unknown"; readonly reason: string };

export type OperationOutcome = { readonly kind: "ok"; readonly response: OperationResponse } | Unsuccessful;

/** The reason recorded for a request that timed out in the client. Stored histories contain this text. */
export const DEADLINE_REASON = "no answer by the deadline";

/** The reason recorded for a request that was due while there was no connection to its member. */
export const NOT_CONNECTED_REASON = "not connected";

/** The reason recorded for a request that `clients.cancel` cancelled. It counts as neither a success nor an error. */
export const CANCELLED_REASON = "cancelled in flight by the client";
/** The reason of a keepalive that was in flight when its stream was closed. */
export const LOAD_ENDED_REASON = "the load ended";

/** The extra phase before the load of a plan with `keys.preload`. Other plans may have a phase of this name. */
export const PRELOAD_PHASE = "preload";

/** The extra phase after the load, in which lagging watchers are sent a marker write and every key is read. */
export const FINAL_PHASE = "final";

export interface OperationRecord {
  readonly type: "operation";
  /** Sequence number, in order of start time. */
  readonly id: number;
  readonly client: number;
  readonly member: string;
  /** The name of a phase of the plan, PRELOAD_PHASE or FINAL_PHASE. */
  readonly phase: string;
  readonly request: OperationRequest;
  /** The scheduled start time; equals `startNs` in a closed loop. */
  readonly intendedNs: number;
  readonly startNs: number;
  /** Time of the response, error or timeout. An operation with an unknown outcome may still take effect later. */
  readonly endNs: number;
  readonly outcome: OperationOutcome;
}

/** One request to the KV service with its whole response, for requests that an `OperationRecord` cannot express. */
export interface CallRecord {
  readonly type: "call";
  readonly client: number;
  readonly member: string;
  readonly request: Call;
  readonly startNs: number;
  readonly endNs: number;
  readonly outcome:
    | { readonly kind: "ok"; readonly response: CallResult & { readonly revision: number } }
    | Unsuccessful;
}

/**
 * The ids and the term in a response header. Recorded for a member's first response, and whenever they differ from
 * those of its previous one.
 */
export interface IdentityRecord {
  readonly type: "identity";
  readonly member: string;
  /** In hex, like `memberId`. */
  readonly clusterId: string;
  readonly memberId: string;
  readonly term: number;
  /** The times of the request. */
  readonly startNs: number;
  readonly endNs: number;
}

/** One change delivered to one watcher. */
export interface WatchEventRecord {
  readonly type: "event";
  readonly watcher: number;
  readonly member: string;
  readonly atNs: number;
  readonly kind: "put" | "delete";
  readonly key: string;
  /** The value that was written. Empty for a delete. */
  readonly value: string;
  readonly revision: number;
  readonly version: number;
  /** The key's create revision. Absent if it was not recorded. */
  readonly createRevision?: number;
  /** The key's lease in hex; absent if it has none. */
  readonly lease?: string;
  /** The event's prev_kv: null if it had none, absent if the watch did not request it. */
  readonly previous?: ObservedKeyValue | null;
  /** Set on a put if the same revision deleted the key first and the watcher received that delete too. */
  readonly anew?: true;
  /**
   * Sequence number of the watch response that carried the event; the fragments of a response count as one. Absent if
   * it was not recorded.
   */
  readonly response?: number;
}

/** The fields of an event that are the same for every watcher. */
export type EventContent = Omit<WatchEventRecord, "type" | "watcher" | "member" | "atNs" | "response">;

/**
 * Format 3's compact form of consecutive `event` records, with each distinct content once. The last five lists are
 * columns, with one item for each delivery.
 */
export interface DeliveriesRecord {
  readonly type: "deliveries";
  /** When the first and the last delivery arrived. */
  readonly startNs: number;
  readonly endNs: number;
  readonly events: readonly EventContent[];
  readonly members: readonly string[];
  /** A position in `events`. */
  readonly event: readonly number[];
  readonly watcher: readonly number[];
  /** A position in `members`. */
  readonly member: readonly number[];
  readonly response: readonly (number | null)[];
  /** The time since the previous delivery, or for the first since `startNs`. */
  readonly afterNs: readonly number[];
}

/**
 * Up to this many watchers, each delivery is decoded on its own, and stored as an `event` record, which users' scripts
 * read. With more, that would keep a core busy at 60 writes a second, and fill a history in seven minutes.
 */
const FEW_WATCHERS_MAX = 1000;

/** Whether a run with this many watchers decodes and records each event once, and stores `deliveries` records. */
export function sharesEvents(watchers: number): boolean {
  return watchers > FEW_WATCHERS_MAX;
}

/** Whether the history of a run has its watch events as `deliveries` records. */
export function packsEvents({ version, watchers }: HistoryHeader): boolean {
  return version === 3 && sharesEvents(watchers);
}

/** The key range and event filter of a watch. */
export interface WatchSelection {
  /** Start of the range, inclusive. */
  readonly from: string;
  /** End of the range, exclusive; null if unbounded. */
  readonly to: string | null;
  readonly kinds: "all" | "puts" | "deletes";
}

export const WATCHER_EVENTS = [
  "opened",
  "refused",
  "progress-requested",
  "progress",
  "unexpected",
  "cancel-requested",
  "closed",
] as const;

/** How the `reason` of a watcher's record starts if the member cancelled the watch, other than for a stale token. */
export const CANCELED_PREFIX = "canceled: ";

/** A lifecycle event of one watcher. */
export interface WatcherRecord {
  readonly type: "watcher";
  readonly watcher: number;
  readonly member: string;
  readonly atNs: number;
  /**
   * Determines the meaning of `revision`.
   *
   * - `opened`: the first revision to deliver.
   * - `refused`: the requested start of a watch that ended without having been confirmed.
   * - `progress`: all events up to it have been delivered.
   * - `progress-requested`, `cancel-requested` and `closed`: the last revision delivered.
   * - `unexpected`: the header revision of a response that no correct store sends, which `reason` describes: a wrong
   *   watch id, a header revision below its events', an event without a key, a `prev_kv` that was not requested, events
   *   after the cancellation.
   */
  readonly what: (typeof WATCHER_EVENTS)[number];
  readonly revision: number;
  readonly reason: string;
  /** Sequence number of the watch response behind this record; absent if it does not come from a response. */
  readonly response?: number;
  /** The keys and event types that the watch selects. Set on `opened` records. Default: every key in the history. */
  readonly selects?: WatchSelection;
  /** Set on `opened` records: the id that the member assigned, and a number that watches on one stream share. */
  readonly watchId?: number;
  readonly stream?: number;
  /** Set on `opened` records if the watch named no start revision; `revision` is then the header revision plus one. */
  readonly fromNow?: true;
  /** Set on `closed` and `refused` records if the member cancelled the watch as compacted. */
  readonly compactRevision?: number;
}

/**
 * One lease request. `time-to-live` does not renew the lease, and returns 0 when under a second is left. A keepalive
 * that returns 0 or less, or a time-to-live that returns -1, means that the lease was not found.
 */
export interface LeaseRecord {
  readonly type: "lease";
  /** The lease ID in hex, as etcdctl prints it. */
  readonly lease: string;
  readonly action: "grant" | "keepalive" | "time-to-live" | "revoke";
  readonly member: string;
  readonly startNs: number;
  readonly endNs: number;
  /** Set on a request that tests a permission, and that the store may therefore have to deny. */
  readonly isProbe?: true;
  /**
   * A `revoke` has a `ttlSeconds` of 0, and the header's `revision`: that in which its keys were deleted, if any. An
   * imported `grant` has its header's too. A `time-to-live` that asked for the lease's keys and found the lease has
   * `keys`.
   */
  readonly outcome:
    | {
        readonly kind: "ok";
        readonly ttlSeconds: number;
        readonly revision?: number;
        readonly keys?: readonly string[];
      }
    | Unsuccessful;
}

/**
 * A linearizable multi-key read: a Range, a RangeStream, one page of a paginated list, or the read of a `look-back`.
 */
export interface ListRecord {
  readonly type: "list";
  readonly member: string;
  readonly request: {
    readonly from: string;
    /** End of the range, exclusive. */
    readonly to: string;
    /** Maximum number of keys; 0 for no limit. */
    readonly limit: number;
    /** The revision to read at; 0 for the current one. */
    readonly revision: number;
    readonly countOnly: boolean;
    readonly stream: boolean;
  };
  readonly startNs: number;
  readonly endNs: number;
  readonly outcome:
    | {
        readonly kind: "ok";
        /**
         * The header revision, which is the store's current one even for a historical read. For a stream, the revision
         * that was read.
         */
        readonly revision: number;
        readonly count: number;
        readonly more: boolean;
        readonly kvs: readonly (ObservedKeyValue & { readonly key: string })[];
      }
    | Unsuccessful;
}

/** One request to compact the history before `revision`. */
export interface CompactionRecord {
  readonly type: "compaction";
  readonly member: string;
  readonly revision: number;
  readonly startNs: number;
  readonly endNs: number;
  readonly outcome: { readonly kind: "ok" } | Unsuccessful;
}

/** The first key of a wait queue: a lock's holder, or an election's leader. */
export interface QueueHead {
  readonly lease: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

export const LOCK_ACTIONS = ["lock", "unlock", "campaign", "proclaim", "resign", "observe", "leader", "line"] as const;

/**
 * One request of one attempt to take a lock or to lead an election. Each attempt has its own lease. `line` reads the
 * wait queue at the revision of the `lock` or `proclaim` response, and `leader` reads its current first key. `observe`
 * is one response of an Observe stream: its `startNs` is when the stream was opened, and its `lease` is empty.
 */
export interface LockRecord {
  readonly type: "lock";
  readonly name: string;
  /** The lease id in hex, as in `LeaseRecord`. */
  readonly lease: string;
  readonly action: (typeof LOCK_ACTIONS)[number];
  /** The value of a `campaign` or `proclaim`, which is unique in the history. */
  readonly value?: string;
  readonly member: string;
  readonly startNs: number;
  readonly endNs: number;
  readonly outcome:
    | {
        readonly kind: "ok";
        /** The header revision. For `line`, the revision that was read; for `campaign`, the key's create revision. */
        readonly revision: number;
        /**
         * For a read of the wait queue (action `line`): its leases in order of arrival, up to and including this
         * acquisition's.
         */
        readonly line?: readonly string[];
        /**
         * For a `line` that has this acquisition's key: the create revision of the key behind it, or `revision` plus
         * one if there is none. Absent in older histories.
         */
        readonly nextWaiter?: number;
        /** For `leader` and `observe`. Absent if the wait queue was empty. */
        readonly leader?: QueueHead;
      }
    | Unsuccessful;
}

/** An entry that a workload or fault recorded for a check of its own: a plugin's, or `recipes`. */
export interface CustomRecord {
  readonly type: "custom";
  /** The entry's type, a name that the plugin chooses. */
  readonly name: string;
  readonly startNs: number;
  /** When the entry was recorded. */
  readonly endNs: number;
  /** Any JSON value. */
  readonly data: unknown;
}

/**
 * Adds a `CustomRecord` to the history that ends now and starts at `startNs` (default: now). `data` is copied as JSON.
 * Throws if it is not JSON or larger than 64 KiB. It counts towards the run's limit on custom entries.
 */
export type RecordCustom = (name: string, data: unknown, startNs?: number) => void;

export type HistoryRecord =
  | OperationRecord
  | CallRecord
  | IdentityRecord
  | WatchEventRecord
  | WatcherRecord
  | LeaseRecord
  | ListRecord
  | CompactionRecord
  | LockRecord
  | CustomRecord;
