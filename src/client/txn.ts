/** `faultline/client/txn`: the parts of a transaction, each with only what differs from its message's defaults. */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from "../proto/gen/etcdserverpb.ts";
import { type Bytes, type Input, toBytes, toMessage } from "./request.ts";

/** What a key is compared by. An absent key has version 0 and revisions 0, and no value that could be equal to anything. */
export type Compared =
  | { readonly version: number }
  | { readonly createRevision: number }
  | { readonly modRevision: number }
  | { readonly value: Bytes }
  | { readonly lease: bigint };

export type Operator = "=" | "!=" | ">" | "<";

const NO_END = new Uint8Array();

const RESULTS: Readonly<Record<Operator, CompareResult>> = {
  "=": CompareResult.EQUAL,
  "!=": CompareResult.NOT_EQUAL,
  ">": CompareResult.GREATER,
  "<": CompareResult.LESS,
};

const TARGETS: Readonly<Record<string, CompareTarget>> = {
  version: CompareTarget.VERSION,
  createRevision: CompareTarget.CREATE,
  modRevision: CompareTarget.MOD,
  value: CompareTarget.VALUE,
  lease: CompareTarget.LEASE,
};

/** `compare(key, { version: 0 })`: the key is absent. With `rangeEnd` all keys from `key` up to there have to fit. Throws TypeError. */
export function compare(key: Bytes, compared: Compared, operator: Operator = "=", rangeEnd: Bytes = NO_END): Compare {
  const [[kind = "nothing", given] = [], ...others] = Object.entries(compared);
  const second = others.find(([, value]) => value !== undefined);
  if (second !== undefined) throw new TypeError(`a compare has one target, not ${kind} and ${second[0]}: use two`);
  const target = TARGETS[kind];
  const result = RESULTS[operator];
  if (target === undefined) throw new TypeError(`keys are compared by ${Object.keys(TARGETS).join(", ")}, not ${kind}`);
  if (result === undefined) throw new TypeError(`compared with ${Object.keys(RESULTS).join(" ")}, not ${operator}`);
  const value = kind === "value" ? toBytes(given, "compare", "value") : given;
  return {
    key: toBytes(key, "compare", "key"),
    rangeEnd: toBytes(rangeEnd, "compare", "rangeEnd"),
    target,
    result,
    targetUnion: { kind, value } as Compare["targetUnion"],
  };
}

interface Operations {
  range(request: Input<RangeRequest>): RequestOp;
  put(request: Input<PutRequest>): RequestOp;
  deleteRange(request: Input<DeleteRangeRequest>): RequestOp;
  txn(request: Input<TxnRequest>): RequestOp;
}

/** What a transaction does, in `success` and `failure`. Each throws TypeError for a value of the wrong type. */
export const op: Operations = {
  range: (request) => ({ request: { kind: "requestRange", value: toMessage(RangeRequest, request, "op.range") } }),
  put: (request) => ({ request: { kind: "requestPut", value: toMessage(PutRequest, request, "op.put") } }),
  deleteRange: (request) => ({
    request: { kind: "requestDeleteRange", value: toMessage(DeleteRangeRequest, request, "op.deleteRange") },
  }),
  txn: (request) => ({ request: { kind: "requestTxn", value: toMessage(TxnRequest, request, "op.txn") } }),
};
