/** What the importers make of other tools' histories: operations with real-time intervals and source locations. */
import type { SourceLine } from "../../model/verdict.ts";

export interface ImportedOperation<Action> {
  readonly action: Action;
  /** Call time. Times only order the operations of one history, and have no unit. */
  readonly start: number;
  /** Return time, or null if the outcome is unknown: the operation may take effect at any later time, or never. */
  readonly end: number | null;
  /** The line of the invocation. */
  readonly source: SourceLine;
  /** The line of the completion, in formats that record it separately. */
  readonly completionLine?: number;
}

/** An operation on a compare-and-set register. Values are canonical EDN. */
export type RegisterAction =
  | { readonly kind: "read" | "write"; readonly value: string }
  | { readonly kind: "cas"; readonly expected: string; readonly value: string };

/** An operation on a string in Porcupine's key-value model. */
export interface StringAction {
  readonly kind: "get" | "put" | "append";
  readonly value: string;
}

/** The operations of each independent key. Keys are canonical EDN, or `SINGLE_REGISTER`. */
export type KeyedOperations<Action> = ReadonlyMap<string, readonly ImportedOperation<Action>[]>;

/** The key of a history that has only one register. */
export const SINGLE_REGISTER = "";

export interface KeyRange {
  readonly key: string;
  /** As in etcd: "" for a single key, "\0" for no upper bound. */
  readonly end: string;
  /** 0 for no limit. */
  readonly limit: number;
  readonly keysOnly: boolean;
}

export type TxnOperation =
  | { readonly kind: "range"; readonly range: KeyRange }
  | { readonly kind: "put"; readonly key: string; readonly value: string; readonly lease: string | null }
  | { readonly kind: "delete"; readonly key: string };

export interface TxnRequest {
  readonly kind: "txn";
  readonly compares: readonly {
    readonly key: string;
    readonly target: "modRevision" | "version";
    readonly equals: number;
  }[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
}

export type StoreRequest =
  | TxnRequest
  /** `revision` is 0 for the current revision. */
  | { readonly kind: "range"; readonly range: KeyRange; readonly revision: number }
  | { readonly kind: "grant" | "revoke"; readonly lease: string }
  | { readonly kind: "compact"; readonly revision: number };

export interface StoredKey {
  readonly key: string;
  /** A quoted string, or the hash of a long value. */
  readonly value: string;
  readonly modRevision: number;
  /** 0 in reports that do not record versions. */
  readonly version: number;
}

/** The result of a range or of one operation of a transaction. Fields that do not apply are empty or 0. */
export interface OperationResult {
  readonly kvs: readonly StoredKey[];
  readonly count: number;
  readonly deleted: number;
}

export interface StoreResponse {
  /** A definite rejection, in which case the other fields are meaningless. */
  readonly error: "compacted" | "future revision" | null;
  /** The header's revision. Meaningless for a compaction. */
  readonly revision: number;
  readonly succeeded: boolean;
  readonly results: readonly OperationResult[];
}

/** A request to an etcd store. `response` is null if the outcome is unknown. */
export interface StoreAction {
  readonly request: StoreRequest;
  readonly response: StoreResponse | null;
}

export type ImportedHistory = {
  /** Reasons why the history cannot pass: parts that are missing, or that the importer does not read. */
  readonly doubts: readonly string[];
} & (
  | { readonly model: "register"; readonly keys: KeyedOperations<RegisterAction> }
  | { readonly model: "key-value"; readonly keys: KeyedOperations<StringAction> }
  | {
      readonly model: "etcd";
      readonly operations: readonly ImportedOperation<StoreAction>[];
      /** Whether the input is a report's folder. A single file may lack the operations of some clients. */
      readonly hasAllClients: boolean;
    }
);

/** Shortens a key or value from the input for a message. */
export function excerpt(text: string): string {
  return text.length <= 80 ? text : `${text.slice(0, 38)}…${text.slice(-38)}`;
}
