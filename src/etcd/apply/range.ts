/**
 * Serves a validated RangeRequest from the current store. Both read modes end here: a serializable read immediately, a
 * linearizable one after the member has applied up to its read index.
 */
import type { Revision } from "../../base/ids.ts";
import { type RangeRequest, type RangeResponse, SortOrder, SortTarget } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { StoredKeyValue } from "../model.ts";
import { keyRange } from "../mvcc/key.ts";
import type { StoreView } from "../mvcc/view.ts";
import type { MakeHeader } from "./header.ts";

const NO_BYTES = new Uint8Array(0);
const NO_KEY_VALUES: readonly StoredKeyValue[] = [];

/** The subset of the store that a range reads. */
export type RangeSource = Pick<StoreView, "get" | "count" | "range" | "writeRevision" | "compactedRevision">;

export function serveRange(
  view: RangeSource,
  request: RangeRequest,
  makeHeader: MakeHeader,
): RangeResponse | EtcdError {
  const error = checkRevision(view, request.revision, view.writeRevision);
  if (error !== null) return error;
  const at = request.revision <= 0 ? view.writeRevision : (request.revision as Revision);
  const header = makeHeader(view.writeRevision);
  if (request.countOnly) {
    return { header, kvs: NO_KEY_VALUES, more: false, count: view.count(keyRange(request.key, request.rangeEnd), at) };
  }
  if (request.rangeEnd.length === 0 && !request.keysOnly && !isFiltered(request)) {
    const kv = view.get(request.key, at);
    return kv === null
      ? { header, kvs: NO_KEY_VALUES, more: false, count: 0 }
      : { header, kvs: [kv], more: false, count: 1 };
  }
  // Sorting by value needs the values, even for a keys-only response.
  const keysOnly = request.keysOnly && request.sortTarget !== SortTarget.VALUE;
  const range = keyRange(request.key, request.rangeEnd);
  const found = view.range(range, { at, limit: readLimit(request), keysOnly });
  return { header, ...applyLimit(request, { kvs: arrange(found.kvs, request), count: found.count }) };
}

export interface RangeFound {
  readonly kvs: readonly StoredKeyValue[];
  readonly more: boolean;
  readonly count: number;
}

/** The last step, after filtering and sorting: applies the limit, and strips values that were read only for sorting. */
export function applyLimit(request: RangeRequest, found: Omit<RangeFound, "more">): RangeFound {
  let { kvs } = found;
  const more = request.limit > 0 && kvs.length > request.limit;
  if (more) kvs = kvs.slice(0, request.limit);
  if (request.keysOnly && request.sortTarget === SortTarget.VALUE) kvs = kvs.map((kv) => ({ ...kv, value: NO_BYTES }));
  return { kvs, more, count: found.count };
}

/** Returns an error if `revision` is compacted or above `current`, else null. A revision <= 0 means the newest. */
export function checkRevision(view: RangeSource, revision: number, current: Revision): EtcdError | null {
  if (revision > current) return ETCD_ERRORS.futureRevision;
  if (revision > 0 && revision < view.compactedRevision) return ETCD_ERRORS.compacted;
  return null;
}

/**
 * Returns how many key-values to read: one past the limit, to compute `more`, or 0 (all) for a sorted or filtered
 * range. A sort target without a sort order is limited by key first and sorted afterwards, an etcd quirk that clients
 * can see.
 */
export function readLimit(request: RangeRequest): number {
  const { sortOrder, sortTarget, limit } = request;
  const isCutByKey = sortOrder === SortOrder.NONE || (sortOrder === SortOrder.ASCEND && sortTarget === SortTarget.KEY);
  return isCutByKey && limit > 0 && !isFiltered(request) ? limit + 1 : 0;
}

/** Whether the request filters by create or mod revision. */
export function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

/** The value by which a key-value is sorted. */
export type SortKey = number | Uint8Array;

export interface RangeOrder {
  readonly sortKey: (kv: StoredKeyValue) => SortKey;
  readonly compare: (a: SortKey, b: SortKey) => number;
}

/** Returns the request's sort order, or null if it sorts by key (in either direction). */
export function orderOf({ sortTarget, sortOrder }: RangeRequest): RangeOrder | null {
  if (sortTarget === SortTarget.KEY) return null;
  const direction = sortOrder === SortOrder.DESCEND ? -1 : 1;
  return { sortKey: sortKeyOf(sortTarget), compare: (a, b) => direction * compareSortKeys(a, b) };
}

function compareSortKeys(a: SortKey, b: SortKey): number {
  return typeof a === "number" || typeof b === "number" ? (a as number) - (b as number) : Buffer.compare(a, b);
}

function arrange(kvs: readonly StoredKeyValue[], request: RangeRequest): readonly StoredKeyValue[] {
  const kept = isFiltered(request) ? kvs.filter((kv) => passesFilters(kv, request)) : kvs;
  const order = orderOf(request);
  if (order === null) return request.sortOrder === SortOrder.DESCEND ? kept.toReversed() : kept;
  return kept.toSorted((a, b) => order.compare(order.sortKey(a), order.sortKey(b)));
}

function sortKeyOf(target: RangeRequest["sortTarget"]): RangeOrder["sortKey"] {
  switch (target) {
    case SortTarget.VERSION:
      return (kv) => kv.version;
    case SortTarget.CREATE:
      return (kv) => kv.createRevision;
    case SortTarget.MOD:
      return (kv) => kv.modRevision;
    default:
      return (kv) => kv.value;
  }
}

export function passesFilters(kv: StoredKeyValue, request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return (
    (minModRevision === 0 || kv.modRevision >= minModRevision) &&
    (maxModRevision === 0 || kv.modRevision <= maxModRevision) &&
    (minCreateRevision === 0 || kv.createRevision >= minCreateRevision) &&
    (maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision)
  );
}

/** Copies a key-value from `scan`, whose bytes are otherwise valid only during the visit. */
export function copyOf(kv: StoredKeyValue): StoredKeyValue {
  return { ...kv, key: kv.key.slice(), value: kv.value.slice() };
}
