/** One watch on a stream: its filter and its progress. */
import type { Revision } from "../../base/ids.ts";
import { FilterType, type WatchCreateRequest } from "../../proto/gen/etcdserverpb.ts";
import type { StoredKeyValue } from "../model.ts";
import type { KeyRange } from "../mvcc/key.ts";
import { keyRange } from "../mvcc/key.ts";
import { type EventList, WatchId } from "./responses.ts";

/**
 * - live: has everything up to the current revision, or starts later, and gets each revision as it is published.
 * - lagging: reads history from `next` on.
 * - collecting: waits for the large revision `next`, which is being read in slices.
 * - waiting: gets nothing more until its blocked stream has drained.
 * - gone: was cancelled.
 */
export type WatcherState = "live" | "lagging" | "collecting" | "waiting" | "gone";

/** Selects the events that a watcher or a group of watchers receives. */
export interface WatchFilter {
  readonly range: KeyRange;
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  readonly prevKv: boolean;
  /** The next revision to send. Lower revisions were sent already, or precede the watch. */
  readonly next: Revision;
}

export interface Watcher<Stream, Group = unknown> extends WatchFilter {
  readonly stream: Stream;
  readonly id: WatchId;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
  /** The requested start revision; 0 means after the current revision. */
  readonly start: number;
  next: Revision;
  state: WatcherState;
  /** Whether no events were sent since the last progress interval. */
  quiet: boolean;
  /** The watcher's group while it is live. */
  group: Group | null;
  /** The events collected for a lagging watcher during one catch-up slice; null between slices. */
  pending: EventList | null;
}

/** Returns the key range of a watch. As in etcd, an empty key means "\0", and the range end still applies. */
export function watchRange({ key, rangeEnd }: WatchCreateRequest): KeyRange {
  return keyRange(key.length === 0 ? new Uint8Array(1) : key, rangeEnd);
}

export function makeWatcher<Stream, Group>(
  stream: Stream,
  id: bigint,
  request: WatchCreateRequest,
  current: Revision,
): Watcher<Stream, Group> {
  const next = request.startRevision === 0 ? current + 1 : request.startRevision;
  return {
    stream,
    id: new WatchId(id),
    range: watchRange(request),
    wantsPuts: !request.filters.includes(FilterType.NOPUT),
    wantsDeletes: !request.filters.includes(FilterType.NODELETE),
    prevKv: request.prevKv,
    progressNotify: request.progressNotify,
    fragment: request.fragment,
    start: request.startRevision,
    next: next as Revision,
    state: next > current ? "live" : "lagging",
    quiet: true,
    group: null,
    pending: null,
  };
}

/** Whether the watcher has started and has all events up to `revision`, so that a progress notification is correct. */
export function isCurrent(watcher: Watcher<unknown>, revision: Revision): boolean {
  return watcher.state === "live" && watcher.start <= revision;
}

/** Whether the change passes the put and delete filters and is not below `next`. The key range is not checked. */
export function wants(filter: WatchFilter, change: StoredKeyValue): boolean {
  if (change.modRevision < filter.next) return false;
  return change.version === 0 ? filter.wantsDeletes : filter.wantsPuts;
}
