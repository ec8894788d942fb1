/** Reads a range of any size in pages, all at one revision. */
import { bytesAfter } from "../../base/bytes.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { KvClient } from "../kv.ts";
import { type CallOptions, callOptionsOf } from "../retry.ts";
import { isCompacted, type KeyRange } from "./scope.ts";

/** Pages start small, in case the values are large, and then grow towards `PAGE_BYTES`. */
const FIRST_PAGE_KEYS = 32;
const PAGE_KEYS_MAX = 10_000;
const PAGE_BYTES = 4 * 1024 * 1024;
/** How often a listing starts again because a compaction has overtaken it. */
const RESTARTS_MAX = 3;

/** @internal */
export interface PageOptions extends CallOptions {
  readonly revision?: number | undefined;
  readonly serializable?: boolean | undefined;
  readonly limit?: number | undefined;
}

/**
 * Resolves with the converted keys in order, and the revision at which they were read. The timeout applies to each
 * page. Rejects with GrpcError.
 * @internal
 */
export async function readAll<Item>(
  kv: KvClient,
  range: KeyRange,
  options: PageOptions,
  convert: (kv: KeyValue) => Item,
): Promise<{ readonly items: Item[]; readonly revision: number }> {
  for (let restarts = 0; ; restarts++) {
    try {
      return await readOnce(kv, range, options, convert);
    } catch (error) {
      if (!isCompacted(error) || options.revision || restarts === RESTARTS_MAX) throw error;
    }
  }
}

async function readOnce<Item>(
  kv: KvClient,
  { key, rangeEnd }: KeyRange,
  options: PageOptions,
  convert: (kv: KeyValue) => Item,
): Promise<{ readonly items: Item[]; readonly revision: number }> {
  const { limit: wanted = Number.POSITIVE_INFINITY } = options;
  let { revision = 0, serializable = false } = options;
  const items: Item[] = [];
  for (let pageKeys = FIRST_PAGE_KEYS; ;) {
    const limit = Math.min(pageKeys, wanted - items.length);
    const page = await kv
      .range({ key, rangeEnd, limit, revision, serializable }, callOptionsOf(options))
      .catch((error) => {
        if (!serializable || items.length === 0 || !String(error?.message).endsWith("future revision")) throw error;
        return null;
      });
    if (page === null) {
      // This page went to a member that lags behind the one that served the first. A linearizable read waits for it.
      serializable = false;
      continue;
    }
    revision ||= page.header?.revision ?? 0;
    let bytes = 0;
    for (const each of page.kvs) {
      items.push(convert(each));
      bytes += each.key.length + each.value.length;
    }
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined || items.length >= wanted) return { items, revision };
    key = bytesAfter(last.key);
    pageKeys = Math.min(PAGE_KEYS_MAX, 8 * pageKeys, Math.ceil((PAGE_BYTES * page.kvs.length) / bytes));
  }
}
