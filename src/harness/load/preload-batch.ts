/** Creates consecutive keys of a preload in one transaction, which the history records as a call. */
import { op } from "../../client/txn.ts";
import type { TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { OPERATION_IDS_MAX } from "../history/limits.ts";
import type { Recorder } from "../history/recorder.ts";
import type { TxnCall } from "../model/calls.ts";
import { type CallRecord, NOT_CONNECTED_REASON } from "../model/history.ts";
import { txnRequest, txnResult } from "./call-messages.ts";
import type { LoadClient } from "./clients.ts";
import type { Keys } from "./keys.ts";
import type { KvWorkload } from "./kv.ts";
import { outcomeOf, reasonOf } from "./outcomes.ts";
import type { Values } from "./values.ts";
import type { WriteBudget } from "./write-budget.ts";

/** etcd accepts 1.5 MiB in a request by default, but large Raft entries delay its heartbeats. */
export const BATCH_MAX_BYTES: number = 256 * 1024;

export interface BatchOptions {
  readonly keys: Keys;
  readonly values: Values;
  readonly workload: Pick<KvWorkload, "created">;
  readonly recorder: Recorder;
  readonly writeBudget?: WriteBudget | undefined;
  /** The first client of each member. A member's index is also that client's number. */
  readonly clients: readonly Pick<LoadClient, "member" | "link">[];
  readonly nowNs: () => number;
}

/** The keys from `first` up to `end`, as far as they fit in one request. It has at least the first. */
export function batchOf(
  { keys, values }: Pick<BatchOptions, "keys" | "values">,
  first: number,
  end: number,
): readonly number[] {
  const keyBytes = keys.bytes(first).length;
  const batch: number[] = [];
  let bytes = 0;
  for (let key = first; key < end; key++) {
    bytes += keyBytes + values.sizeOf(valueIdOf(key));
    if (key > first && bytes > BATCH_MAX_BYTES) break;
    batch.push(key);
  }
  return batch;
}

/**
 * Puts the keys on condition that none of them exists, so that a batch that arrives after its timeout overwrites
 * nothing. Resolves with whether it is known to have created them, and never rejects.
 */
export async function createBatch(
  options: BatchOptions,
  batch: readonly number[],
  client: number,
  timeoutMs: number,
): Promise<boolean> {
  const { keys, values, workload, recorder, writeBudget, nowNs } = options;
  const { member, link } = options.clients[client] as LoadClient;
  const range = { key: keys.text(batch[0] as number), rangeEnd: `${keys.text(batch.at(-1) as number)}\0` };
  const request: TxnCall = {
    kind: "txn",
    compare: [{ ...range, target: "mod", result: "=", operand: 0 }],
    success: batch.map((key) => ({ kind: "put", key: keys.text(key), value: String(valueIdOf(key)) })),
    failure: [],
  };
  // The history has the values without their padding.
  const message: TxnRequest = {
    ...txnRequest({ ...request, success: [] }),
    success: batch.map((key) => op.put({ key: keys.bytes(key), value: Buffer.from(values.write(valueIdOf(key))) })),
  };
  const endWrites = writeBudget?.sendRequest(KV.Txn.path, message);
  const startNs = nowNs();
  const record = recorder.reserve(startNs);
  const outcome = await new Promise<CallRecord["outcome"]>((resolve) => {
    if (link.connection === null) return resolve({ kind: "failed", reason: NOT_CONNECTED_REASON });
    link.connection.unary(KV.Txn, message, { timeoutMs }, (error, response) => {
      if (error !== null) return resolve({ kind: outcomeOf(error), reason: reasonOf(error) });
      if (response?.header == null) return resolve({ kind: "unknown", reason: "response without a header" });
      recorder.identity(member, response.header, startNs, nowNs());
      resolve({ kind: "ok", response: { ...txnResult(response), revision: response.header.revision } });
    });
  });
  record({ type: "call", client, member, request, startNs, endNs: nowNs(), outcome });
  if (outcome.kind !== "unknown") endWrites?.();
  if (outcome.kind !== "ok" || outcome.response.kind !== "txn" || !outcome.response.succeeded) return false;
  for (const key of batch) workload.created(key, outcome.response.revision);
  return true;
}

/** An operation's value is its id, so the values of batches are numbered after all operations. */
function valueIdOf(key: number): number {
  // The margin is for the operations that start while a run ends at that limit.
  return OPERATION_IDS_MAX + 100_000_000 + key;
}
