/**
 * The writes that rows prepare their keys with. They are the transactions that kube-apiserver sends, since those are
 * the only writes that every store of either profile accepts.
 */
import type { Bytes, Input } from "../../client/request.ts";
import { compare, op } from "../../client/txn.ts";
import type { ResponseHeader, TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { atLeast } from "./pattern.ts";
import type { Probe } from "./probe.ts";

/** A key as it was written. `version` and `lease` are left to their own rows, so that one defect fails one row. */
export interface Stored {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

export function revisionOf({ header }: { readonly header: ResponseHeader | null }): number {
  return header?.revision ?? 0;
}

export function createTxn(key: string, value: string, lease = 0n): Input<TxnRequest> {
  return { compare: [compare(key, { modRevision: 0 })], success: [op.put({ key, value, lease })] };
}

export function updateTxn(key: string, modRevision: number, value: Bytes, lease = 0n): Input<TxnRequest> {
  return {
    compare: [compare(key, { modRevision })],
    success: [op.put({ key, value, lease })],
    failure: [op.range({ key })],
  };
}

export function deleteTxn(key: Bytes, modRevision: number): Input<TxnRequest> {
  return { compare: [compare(key, { modRevision })], success: [op.deleteRange({ key })], failure: [op.range({ key })] };
}

/** The state of a key after a put at `revision`. `before` is null if the put created it. */
export function afterPut(key: string, value: string, revision: number, before: Stored | null): Stored {
  return { key, value, createRevision: before?.createRevision ?? revision, modRevision: revision };
}

/** Creates the row's key `name`. */
export async function create(probe: Probe, name: string, value: string = name, lease = 0n): Promise<Stored> {
  const key = probe.key(name);
  return afterPut(key, value, await prepare(probe, createTxn(key, value, lease), 0), null);
}

export async function update(probe: Probe, before: Stored, value: string, lease = 0n): Promise<Stored> {
  const { key, modRevision } = before;
  return afterPut(key, value, await prepare(probe, updateTxn(key, modRevision, value, lease), modRevision), before);
}

/** Deletes a key, and resolves with the revision of the deletion. */
export function remove(probe: Probe, { key, modRevision }: Stored): Promise<number> {
  return prepare(probe, deleteTxn(key, modRevision), modRevision);
}

/** Creates the keys a, b and c, in this order. */
export async function createThree(probe: Probe): Promise<readonly [Stored, Stored, Stored]> {
  return [await create(probe, "a"), await create(probe, "b"), await create(probe, "c")];
}

/** Creates a key for each name, in this order. */
export async function createEach(probe: Probe, names: readonly string[], lease = 0n): Promise<readonly Stored[]> {
  const kvs: Stored[] = [];
  for (const name of names) kvs.push(await create(probe, name, name, lease));
  return kvs;
}

/** The row's keys must be exactly these. */
export async function expectKeys(probe: Probe, kvs: readonly Stored[], via = 0): Promise<void> {
  await probe.call(KV.Range, probe.all, { kvs }, { via });
}

async function prepare(probe: Probe, txn: Input<TxnRequest>, after: number): Promise<number> {
  const expected = { header: { revision: atLeast(after + 1) }, succeeded: true };
  return revisionOf(await probe.given(probe.call(KV.Txn, txn, expected)));
}
