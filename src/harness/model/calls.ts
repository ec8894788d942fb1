/**
 * Requests and responses of etcd's KV service as the history records them in full. Names follow etcd's API. Keys and
 * values are text, lease ids are hex, and an absent field has protobuf's default value.
 */

/** One key, or with `rangeEnd` the keys from `key` up to `rangeEnd`. A `rangeEnd` of "\0" means no upper bound. */
export interface KeyRange {
  readonly key: string;
  readonly rangeEnd?: string;
}

/** In a request, stands for 2^63 - 1, which a JSON number cannot hold. */
export const INT64_MAX: number = Number.MAX_SAFE_INTEGER;

type SortTarget = "key" | "version" | "create" | "mod" | "value";

export interface RangeCall extends KeyRange {
  readonly kind: "range";
  readonly limit?: number;
  readonly revision?: number;
  readonly sortOrder?: "ascend" | "descend";
  /** Default: "key". */
  readonly sortTarget?: SortTarget;
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export interface PutCall {
  readonly kind: "put";
  readonly key: string;
  /** Empty with `ignoreValue`. */
  readonly value: string;
  readonly lease?: string;
  readonly prevKv?: boolean;
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
}

export interface DeleteCall extends KeyRange {
  readonly kind: "delete";
  readonly prevKv?: boolean;
}

/** A transaction's comparison. To compare with "no lease", the operand is empty. */
export type TxnCompare = KeyRange & { readonly result: "=" | "!=" | "<" | ">" } & (
    | { readonly target: "version" | "create" | "mod"; readonly operand: number }
    | { readonly target: "value" | "lease"; readonly operand: string }
  );

export interface TxnCall {
  readonly kind: "txn";
  readonly compare: readonly TxnCompare[];
  readonly success: readonly Call[];
  readonly failure: readonly Call[];
}

export type Call = RangeCall | PutCall | DeleteCall | TxnCall;

/** Stand for a number and a lease that another tool's history does not record. They match anything. */
export const UNRECORDED = -0x3fffffff;
export const UNRECORDED_LEASE = "?";

export interface RecordedKeyValue {
  readonly key: string;
  /** Empty in a `keysOnly` response. */
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
}

/** A response. `revision` is that of its own header; inside a transaction it is absent if the header had none. */
export type CallResult = { readonly revision?: number } & (
  | {
      readonly kind: "range";
      readonly kvs: readonly RecordedKeyValue[];
      readonly count: number;
      readonly more: boolean;
    }
  | { readonly kind: "put"; readonly prevKv?: RecordedKeyValue }
  | { readonly kind: "delete"; readonly deleted: number; readonly prevKvs?: readonly RecordedKeyValue[] }
  | { readonly kind: "txn"; readonly succeeded: boolean; readonly responses: readonly CallResult[] }
);

/**
 * Adds one key-value pair to the digest of a range response, which starts at 0. The history stores this 32-bit digest
 * in place of a response that is too large to record. `value` is the value's number.
 */
export function addToDigest(digest: number, value: number, create: number, mod: number, version: number): number {
  return mix(mix(mix(mix(digest, value), create), mod), version);
}

/** What a digest covers of a key-value pair. */
export type DigestFields = readonly [value: number, create: number, mod: number, version: number];

/** The inverse of `addToDigest`: the digest before its last pair. */
export function removeFromDigest(digest: number, fields: DigestFields): number {
  return fields.reduceRight(unmix, digest);
}

const MULTIPLIER = 0x9e3779b1;
/** Its inverse modulo 2^32. */
const INVERSE = 0x0e8b2f51;

function mix(digest: number, field: number): number {
  const mixed = Math.imul(digest ^ field, MULTIPLIER) + 1;
  return mixed ^ (mixed >>> 15);
}

function unmix(digest: number, field: number): number {
  const mixed = digest ^ (digest >>> 15) ^ (digest >>> 30);
  return Math.imul(mixed - 1, INVERSE) ^ field;
}
