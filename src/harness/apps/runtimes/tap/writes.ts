/** What a transaction attempts, and what its response says that it did. A put or a delete is read as one, too. */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  type PutRequest,
  type TxnRequest,
  type TxnResponse,
} from "../../../../proto/gen/etcdserverpb.ts";
import type { ConfirmedPut, KeyRange, TrafficEvent } from "../../model/traffic-events.ts";

export function keyText(key: Uint8Array): string {
  return Buffer.from(key).toString("latin1");
}

export function rangeOf({ key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }): KeyRange {
  return { key: keyText(key), rangeEnd: keyText(rangeEnd) };
}

/** The locks that either branch asks for, and the keys that it may delete. */
export function* attemptsOf(txn: TxnRequest): Generator<TrafficEvent> {
  for (const succeeded of [true, false])
    for (const { request } of succeeded ? txn.success : txn.failure) {
      if (request?.kind === "requestTxn") yield* attemptsOf(request.value);
      else if (request?.kind === "requestDeleteRange") yield { kind: "deleting", ...rangeOf(request.value) };
      else if (request?.kind === "requestPut" && putOf(request.value, txn, succeeded).asked)
        yield { kind: "asked", key: keyText(request.value.key) };
    }
}

/** The puts and deletions of the branch that was taken. */
export function* effectsOf(txn: TxnRequest, result: TxnResponse, revision: number | null): Generator<TrafficEvent> {
  for (const [index, { request }] of (result.succeeded ? txn.success : txn.failure).entries()) {
    const response = result.responses[index]?.response;
    if (request?.kind === "requestTxn" && response?.kind === "responseTxn")
      yield* effectsOf(request.value, response.value, revision);
    else if (request?.kind === "requestPut" && !request.value.ignoreLease)
      yield { kind: "put", ...putOf(request.value, txn, result.succeeded), revision };
    else if (
      request?.kind === "requestDeleteRange" &&
      response?.kind === "responseDeleteRange" &&
      response.value.deleted > 0
    )
      yield { kind: "deleted", ...rangeOf(request.value), revision };
  }
}

export function hasWritten({ responses }: TxnResponse): boolean {
  return responses.some(({ response }) => {
    if (response?.kind === "responseTxn") return hasWritten(response.value);
    return response?.kind === "responsePut" || (response?.kind === "responseDeleteRange" && response.value.deleted > 0);
  });
}

function putOf(
  { key, lease }: PutRequest,
  { compare }: TxnRequest,
  succeeded: boolean,
): Omit<ConfirmedPut, "revision"> {
  const onKey = compare.filter((condition) => Buffer.compare(condition.key, key) === 0);
  // A failure does not tell which of several conditions was false.
  const wasAbsent =
    (succeeded || compare.length === 1) && onKey.some((condition) => provesAbsence(condition, succeeded));
  return { key: keyText(key), lease, wasAbsent, asked: wasAbsent || (lease !== 0n && onKey.length > 0) };
}

/** The version and both revisions of a key are 0 exactly if it is absent. */
function provesAbsence({ target, result, targetUnion }: Compare, isTrue: boolean): boolean {
  if (target === CompareTarget.VALUE || target === CompareTarget.LEASE) return false;
  const operand = targetUnion?.value ?? 0;
  if (result === CompareResult.LESS) return isTrue && operand === 1;
  return operand === 0 && isTrue === (result === CompareResult.EQUAL);
}
