/**
 * Decodes one operation of a report of etcd's robustness tests. The schemas are strict: an unknown field could change
 * what a request means, so it is refused.
 */
import { z } from "zod";
import type { SourceLine } from "../../model/verdict.ts";
import {
  excerpt,
  type ImportedOperation,
  type KeyRange,
  type OperationResult,
  type StoreAction,
  type StoreRequest,
  type StoreResponse,
  type TxnOperation,
} from "./imported.ts";
import { ImportError } from "./input.ts";

/** The length in bytes from which a report may store a value's hash instead of the value. */
const HASHED_FROM_BYTES = 20;

const list = <Item extends z.ZodType>(item: Item) =>
  z
    .array(item)
    .nullish()
    .transform((items) => items ?? []);
const natural = z.int().nonnegative().default(0);
/** Go writes U+FFFD for invalid UTF-8, and from U+D800 on JavaScript's string order differs from etcd's byte order. */
const key = z
  .string()
  .regex(/^[^\ud800-\uffff]*$/, "binary keys and characters above U+D7FF are not supported")
  .default("");
const value = z.strictObject({ Value: z.string().default(""), Hash: natural }).prefault({});
const leaseId = z.string().default("0");
const lease = z.strictObject({ LeaseID: leaseId });
const empty = z.strictObject({});
const rangeFields = { Start: key, End: key, Limit: natural, KeysOnly: z.boolean().default(false) };
const range = z.strictObject(rangeFields);
const txnOperation = z.strictObject({
  Type: z.enum(["range-operation", "put-operation", "delete-operation"]),
  Range: range.prefault({}),
  Put: z.strictObject({ Key: key, Value: value, LeaseID: leaseId }).prefault({}),
  Delete: z.strictObject({ Key: key }).prefault({}),
});
const input = z.strictObject({
  Type: z.enum(["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"]),
  Range: z.strictObject({ ...rangeFields, Revision: natural }).nullish(),
  Txn: z
    .strictObject({
      Conditions: list(z.strictObject({ Key: key, ExpectedRevision: natural, ExpectedVersion: natural })),
      OperationsOnSuccess: list(txnOperation),
      OperationsOnFailure: list(txnOperation),
    })
    .nullish(),
  LeaseGrant: lease.nullish(),
  LeaseRevoke: lease.nullish(),
  Defragment: empty.nullish(),
  Compact: z.strictObject({ Revision: z.int() }).nullish(),
});
const result = z.strictObject({
  KVs: list(z.strictObject({ Key: key, Value: value, ModRevision: natural, Version: natural })),
  Count: natural,
  Deleted: natural,
});
const output = z.strictObject({
  Range: result.nullish(),
  Txn: z.strictObject({ Failure: z.boolean().default(false), Results: list(result) }).nullish(),
  LeaseGrant: lease.nullish(),
  LeaseRevoke: empty.nullish(),
  Defragment: empty.nullish(),
  Compact: empty.nullish(),
  ClientError: z.string().default(""),
  Revision: z.int().default(0),
  "member-id": z.string().optional(),
  // etcd's validator sets these two on its own copy of an operation, after the report is recorded.
  Persisted: z.literal(false).optional(),
  PersistedRevision: z.literal(0).optional(),
  Error: z.string().default(""),
});
const operation = z.object({ Input: input, Call: z.int(), Output: output, Return: z.number() });

/** Returns null for an operation that can neither change nor observe the store. Throws `ImportError`. */
export function decodeOperation(json: string, source: SourceLine): ImportedOperation<StoreAction> | null {
  try {
    // Lease ids are 64-bit and consecutive, so as doubles they would collide.
    const parsed = operation.safeParse(JSON.parse(json.replace(/("LeaseID"\s*:\s*)(-?\d+)/g, '$1"$2"')));
    if (!parsed.success) {
      const { path, message } = parsed.error.issues[0] as z.core.$ZodIssue;
      throw new ImportError(`unsupported operation: ${path.join(".")}: ${message.slice(0, 200)}`);
    }
    const { Input, Call, Output, Return } = parsed.data;
    if (Input.Type === "defragment") return null;
    const request = requestOf(Input);
    if (Output.Error !== "") {
      // The id of a lease whose grant failed is unknown to every client.
      const isInert = request.kind === "range" || (request.kind === "grant" && request.lease === "0");
      return isInert ? null : { action: { request, response: null }, start: Call, end: null, source };
    }
    if (Return < Call) throw new ImportError(`Return ${Return} is before Call ${Call}`);
    return { action: { request, response: responseOf(request, Output) }, start: Call, end: Return, source };
  } catch (error) {
    if (error instanceof ImportError) throw new ImportError(error.message.replace(/\s+/g, " "), source.line);
    if (error instanceof SyntaxError) throw new ImportError("the object that starts here is not JSON", source.line);
    throw error;
  }
}

function requestOf(request: z.infer<typeof input>): StoreRequest {
  if (request.Type === "range") {
    const options = required(request.Range, "Input.Range");
    return { kind: "range", range: rangeOf(options), revision: options.Revision };
  }
  if (request.Type === "leaseGrant")
    return { kind: "grant", lease: required(request.LeaseGrant, "Input.LeaseGrant").LeaseID };
  if (request.Type === "leaseRevoke")
    return { kind: "revoke", lease: required(request.LeaseRevoke, "Input.LeaseRevoke").LeaseID };
  if (request.Type === "compact")
    return { kind: "compact", revision: required(request.Compact, "Input.Compact").Revision };
  const txn = required(request.Txn, "Input.Txn");
  return {
    kind: "txn",
    compares: txn.Conditions.map(({ Key, ExpectedRevision, ExpectedVersion }) =>
      ExpectedVersion > 0
        ? { key: Key, target: "version", equals: ExpectedVersion }
        : { key: Key, target: "modRevision", equals: ExpectedRevision },
    ),
    success: txn.OperationsOnSuccess.map(txnOperationOf),
    failure: txn.OperationsOnFailure.map(txnOperationOf),
  };
}

function txnOperationOf({ Type, Range, Put, Delete }: z.infer<typeof txnOperation>): TxnOperation {
  if (Type === "range-operation") return { kind: "range", range: rangeOf(Range) };
  if (Type === "delete-operation") return { kind: "delete", key: Delete.Key };
  return { kind: "put", key: Put.Key, value: valueText(Put.Value), lease: Put.LeaseID === "0" ? null : Put.LeaseID };
}

function rangeOf({ Start, End, Limit, KeysOnly }: z.infer<typeof range>): KeyRange {
  return { key: Start, end: End, limit: Limit, keysOnly: KeysOnly };
}

function responseOf({ kind }: StoreRequest, response: z.infer<typeof output>): StoreResponse {
  const plain = { error: null, revision: response.Revision, succeeded: true, results: [] };
  if (response.ClientError !== "") {
    const canBeRejected = kind === "range" || kind === "compact";
    if (canBeRejected && response.ClientError.endsWith("has been compacted")) return { ...plain, error: "compacted" };
    if (canBeRejected && response.ClientError.endsWith("future revision"))
      return { ...plain, error: "future revision" };
    throw new ImportError(`unsupported Output.ClientError for a ${kind}: ${excerpt(response.ClientError)}`);
  }
  if (kind === "range") return { ...plain, results: [resultOf(required(response.Range, "Output.Range"))] };
  if (kind === "txn") {
    const { Failure, Results } = required(response.Txn, "Output.Txn");
    return { ...plain, succeeded: !Failure, results: Results.map(resultOf) };
  }
  const field = ({ grant: "LeaseGrant", revoke: "LeaseRevoke", compact: "Compact" } as const)[kind];
  required(response[field], `Output.${field}`);
  return plain;
}

function resultOf({ KVs, Count, Deleted }: z.infer<typeof result>): OperationResult {
  const kvs = KVs.map((kv) => ({
    key: kv.Key,
    value: valueText(kv.Value),
    modRevision: kv.ModRevision,
    version: kv.Version,
  }));
  return { kvs, count: Count, deleted: Deleted };
}

/** Reads record a long value as its 32-bit FNV-1a hash, but transactions record it whole, so it is hashed here. */
function valueText({ Value, Hash }: z.infer<typeof value>): string {
  if (Hash !== 0) return `hash ${Hash}`;
  if (Buffer.byteLength(Value) < HASHED_FROM_BYTES) return JSON.stringify(Value);
  return `hash ${Buffer.from(Value).reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5) >>> 0}`;
}

function required<Value>(field: Value | null | undefined, name: string): Value {
  if (field === null || field === undefined) throw new ImportError(`${name}: required`);
  return field;
}
