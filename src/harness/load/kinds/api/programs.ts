/** The steps of the `api` workload that read and then write: Jepsen's list-append and bank workloads. */
import type { Prng } from "../../../../base/prng.ts";
import type { Call, CallResult, RecordedKeyValue, TxnCompare } from "../../../model/calls.ts";
import type { ApiSpace } from "./space.ts";

/** Sends one request. Resolves with null if it did not succeed. */
export type Send = (call: Call) => Promise<CallResult | null>;

/** A list that has this many elements starts again. */
export const LIST_MAX = 8;
export const OPENING_BALANCE = 100;
const AMOUNT_MAX = 20;

/** Reads a list, and appends a unique element if it is unchanged. A list is its elements, separated by spaces. */
export async function append(send: Send, space: ApiSpace, prng: Prng): Promise<void> {
  const key = prng.pick(space.lists);
  const read = { kind: "range", key } as const;
  const result = await send(read);
  if (result?.kind !== "range") return;
  const [kv] = result.kvs;
  const before = kv === undefined || kv.value.split(" ").length >= LIST_MAX ? "" : `${kv.value} `;
  const byValue = kv !== undefined && prng.below(2) === 0;
  await send({
    kind: "txn",
    compare: [byValue ? { key, result: "=", target: "value", operand: kv.value } : unchanged(key, kv)],
    success: [{ kind: "put", key, value: space.newValue(before) }],
    failure: [read],
  });
}

/**
 * Reads the whole bank, and moves money between two accounts if both are unchanged. The first step opens the accounts.
 * A value is the balance, a space, and a unique suffix.
 */
export async function transfer(send: Send, space: ApiSpace, prng: Prng): Promise<void> {
  const read = { kind: "range", ...space.bank } as const;
  const result = await send(read);
  if (result?.kind !== "range") return;
  const put = (key: string, balance: number): Call => ({ kind: "put", key, value: space.newValue(`${balance} `) });
  const { kvs } = result;
  if (kvs.length < 2) {
    const compare = [{ ...space.bank, result: "=", target: "create", operand: 0 }] as const;
    await send({
      kind: "txn",
      compare,
      success: space.accounts.map((key) => put(key, OPENING_BALANCE)),
      failure: [read],
    });
    return;
  }
  const from = prng.pick(kvs);
  const to = prng.pick(kvs.filter((kv) => kv !== from));
  // A faulty store may return any key, and the workload must write only its own.
  if (from.key === to.key || ![from, to].every(({ key }) => space.accounts.includes(key))) return;
  const amount = Math.min(balanceOf(from), 1 + prng.below(AMOUNT_MAX));
  await send({
    kind: "txn",
    compare: [unchanged(from.key, from), unchanged(to.key, to)],
    success: [put(from.key, balanceOf(from) - amount), put(to.key, balanceOf(to) + amount)],
    failure: [read],
  });
}

function unchanged(key: string, kv: RecordedKeyValue | undefined): TxnCompare {
  return { key, result: "=", target: "mod", operand: kv?.modRevision ?? 0 };
}

function balanceOf({ value }: RecordedKeyValue): number {
  return Number.parseInt(value, 10) || 0;
}
