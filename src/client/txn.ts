/** `faultline/client/txn`: builders for the comparisons and operations of a transaction. */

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
import type { MessageCodec } from "../proto/wire.ts";
import { refuseOptions } from "./options.ts";
import { type Bytes, type Input, toBytes, toMessage } from "./request.ts";

/**
 * The attribute of a key to compare, and its expected value. A missing key has version and revisions 0, and fails every
 * comparison of `value`.
 */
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

/**
 * Builds a comparison. For example, `compare(key, { version: 0 })` holds if the key does not exist. With `rangeEnd`, it
 * must hold for every key in [`key`, `rangeEnd`). Throws TypeError.
 */
export function compare(
  key: Bytes,
  compared: Compared,
  operator: Operator = "=",
  rangeEnd: Bytes = NO_END,
  ...none: []
): Compare {
  refuseOptions([operator, rangeEnd, ...none], "compare");
  const [[kind = "nothing", given] = [], ...others] = Object.entries(compared);
  const second = others.find(([, value]) => value !== undefined);
  if (second !== undefined)
    throw new TypeError(`a compare has one target, not ${kind} and ${second[0]}: use two compares`);
  const target = TARGETS[kind];
  const result = RESULTS[operator];
  if (target === undefined)
    throw new TypeError(`compare: the target must be one of ${Object.keys(TARGETS).join(", ")}, not ${kind}`);
  if (result === undefined)
    throw new TypeError(`compare: the operator must be one of ${Object.keys(RESULTS).join(" ")}, not ${operator}`);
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

/** Builds the operations for `success` and `failure`. Each throws TypeError for an unknown field or a wrong type. */
export const op: Operations = {
  range: builder("requestRange", RangeRequest, "op.range"),
  put: builder("requestPut", PutRequest, "op.put"),
  deleteRange: builder("requestDeleteRange", DeleteRangeRequest, "op.deleteRange"),
  txn: builder("requestTxn", TxnRequest, "op.txn"),
};

type Operation = NonNullable<RequestOp["request"]>;

function builder<Kind extends Operation["kind"]>(
  kind: Kind,
  codec: MessageCodec<Extract<Operation, { kind: Kind }>["value"]>,
  label: string,
): (request: unknown, ...none: []) => RequestOp {
  return (request, ...none) => {
    refuseOptions(none, label);
    return { request: { kind, value: toMessage(codec, request, label) } as Operation };
  };
}
