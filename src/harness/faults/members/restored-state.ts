/** Reads the state of a restored cluster, before any client can change it. */

import type { EtcdClient } from "../../../client/client.ts";
import type { KeyValue } from "../../../proto/gen/mvccpb.ts";
import { ETCD_MESSAGES } from "../../model/etcd-errors.ts";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** A restore happens once, so each of its requests gets the time that a large store may need. */
export const RESTORE_CALL: { readonly timeoutMs: number } = { timeoutMs: 60_000 };
/** A page aims at this size, from the values of the previous one. */
const PAGE_BYTES = 1024 * 1024;
const FIRST_PAGE_KEYS = 16;
const PAGE_KEYS_MAX = 2000;

type Reader = Pick<EtcdClient, "kv" | "lease">;

/** Yields all keys at `revision`, in pages. Rejects with the store's error. */
export async function* pagesAt({ kv }: Reader, revision: number): AsyncGenerator<readonly KeyValue[]> {
  let key: Uint8Array = ALL_KEYS.key;
  let limit = FIRST_PAGE_KEYS;
  for (;;) {
    const { kvs, more } = await kv.range({ ...ALL_KEYS, key, limit, revision, serializable: true }, RESTORE_CALL);
    yield kvs;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    key = Buffer.concat([last.key, Uint8Array.of(0)]);
    limit = Math.min(PAGE_KEYS_MAX, Math.ceil(PAGE_BYTES / Math.max(1, ...kvs.map(({ value }) => value.length))));
  }
}

interface RestoredRevisions {
  readonly current: number;
  /** The newest revision that the new cluster cannot have made itself. */
  readonly restored: number;
  /** Whether the revision before `restored` is compacted. */
  readonly isCompacted: boolean;
}

/**
 * A restored lease may expire before the first read, which makes a revision that the lost cluster never had. This
 * steps back over each revision that may be such an expiry: if it was the lost cluster's, the rest is a prefix too.
 * It stops at `shownRevision`, which the source had reported before the loss, plus any bump.
 */
export async function restoredRevisions(client: Reader, shownRevision: number): Promise<RestoredRevisions> {
  const { header } = await client.kv.range({ ...ALL_KEYS, countOnly: true }, RESTORE_CALL);
  const current = header?.revision ?? 0;
  for (let restored = current; ; restored--) {
    const before = restored > 1 ? await countAt(client, restored - 1) : 0;
    if (before === null) return { current, restored, isCompacted: true };
    if (restored <= shownRevision) return { current, restored, isCompacted: false };
    const hasShrunk = before > ((await countAt(client, restored)) ?? before);
    if (!hasShrunk || !(await hasEndedLease(client, restored))) return { current, restored, isCompacted: false };
  }
}

/**
 * By how much a bump of `requested` has raised the revision, if the new cluster began at `restored`. etcdutl adds it to
 * the newest stored change, so it counts from 0 in a store that was never written, although that is at revision 1.
 */
export function effectiveBump(requested: number, restored: number): number {
  return requested > 0 && restored === requested ? requested - 1 : requested;
}

/** The number of keys at `revision`, or null if that is compacted. */
async function countAt({ kv }: Reader, revision: number): Promise<number | null> {
  try {
    return (await kv.range({ ...ALL_KEYS, revision, countOnly: true }, RESTORE_CALL)).count;
  } catch (error) {
    if (error instanceof Error && error.message.endsWith(ETCD_MESSAGES.compacted)) return null;
    throw error;
  }
}

/** Whether `revision` removed the last keys of a lease that no longer exists. */
async function hasEndedLease(client: Reader, revision: number): Promise<boolean> {
  const emptied = new Set<bigint>();
  for await (const page of pagesAt(client, revision - 1)) for (const { lease } of page) emptied.add(lease);
  for await (const page of pagesAt(client, revision)) for (const { lease } of page) emptied.delete(lease);
  const id = [...emptied].find((lease) => lease !== 0n);
  return id !== undefined && (await client.lease.timeToLive({ id }, RESTORE_CALL)).ttl < 0;
}
