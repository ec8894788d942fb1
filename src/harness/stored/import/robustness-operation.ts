/** Decodes one operation of a report of etcd's robustness tests into a history record. */
import { z } from "zod";
import { excerpt, type StoreRecord } from "../../history/imported.ts";
import { type Call, type CallResult, type RangeCall, type TxnCompare, UNRECORDED } from "../../model/calls.ts";
import { ImportError } from "./input.ts";
import { ANY_MEMBER, flag, key, list, natural, observed, parse, state, value } from "./robustness-fields.ts";

/** Reports have no TTLs. Their tests grant leases for two hours, and end long before that. */
const LEASE_SECONDS = 7200;

const leaseId = z
  .string()
  .regex(/^-?\d{1,20}$/)
  .default("0")
  .transform((id) => BigInt.asUintN(64, BigInt(id)).toString(16));
const lease = z.strictObject({ LeaseID: leaseId });
const empty = z.strictObject({});
const rangeFields = { Start: key, End: key, Limit: natural, KeysOnly: flag };
const range = z.strictObject(rangeFields);
const txnOperation = z.strictObject({
  Type: z.enum(["range-operation", "put-operation", "delete-operation"]),
  Range: range.prefault({}),
  Put: z.strictObject({ Key: key, Value: value, LeaseID: leaseId }).prefault({}),
  Delete: z.strictObject({ Key: key }).prefault({}),
});
const condition = z.strictObject({
  Key: key,
  ExpectedRevision: natural,
  ExpectedVersion: natural,
  // Only reports from before May 2023 compare values. The empty value stands for a missing key.
  ExpectedValue: value,
});
const input = z.strictObject({
  Type: z.enum(["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"]),
  Range: z.strictObject({ ...rangeFields, Revision: z.int().default(0) }).nullish(),
  Txn: z
    .strictObject({
      Conditions: list(condition),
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
  KVs: list(state.extend({ Key: key, ModRevision: natural.or(z.literal(UNRECORDED)) })),
  Count: natural,
  Deleted: natural,
});
const output = z.strictObject({
  Range: result.nullish(),
  Txn: z.strictObject({ Failure: flag, Results: list(result) }).nullish(),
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
const operation = z.object({ ClientId: natural, Input: input, Call: z.int(), Output: output, Return: z.number() });

type Input = z.infer<typeof input>;
type Output = z.infer<typeof output>;

/** Returns nothing for an operation that can neither change nor observe the store. Throws `ImportError`. */
export function decodeOperation(data: unknown): StoreRecord[] {
  const { ClientId, Input, Call, Output, Return } = parse(operation, data, "operation");
  if (Input.Type === "defragment" || (Input.Type === "range" && Output.Error !== "")) return [];
  const failure = failureOf(Input, Output);
  // The return time of a failed operation may be a placeholder.
  const endNs = failure?.kind === "unknown" ? Call : Return;
  if (endNs < Call) throw new ImportError(`Return ${Return} is before Call ${Call}`);
  const common = { member: Output["member-id"] ?? ANY_MEMBER, startNs: Call, endNs };
  if (Input.Type === "range" || Input.Type === "txn") {
    const request = requestOf(Input);
    const outcome = failure ?? { kind: "ok", response: { ...responseOf(request, Output), revision: Output.Revision } };
    return [{ type: "call", client: ClientId, ...common, request, outcome }];
  }
  const field = ({ leaseGrant: "LeaseGrant", leaseRevoke: "LeaseRevoke", compact: "Compact" } as const)[Input.Type];
  const request = required(Input[field], `Input.${field}`);
  if (failure === null) required(Output[field], `Output.${field}`);
  if ("Revision" in request)
    return [{ type: "compaction", ...common, revision: request.Revision, outcome: failure ?? { kind: "ok" } }];
  const [action, ttlSeconds] = field === "LeaseGrant" ? (["grant", LEASE_SECONDS] as const) : (["revoke", 0] as const);
  const outcome = failure ?? { kind: "ok", ttlSeconds, revision: Output.Revision };
  // No client knows the id of a lease whose grant failed.
  return request.LeaseID === "0" ? [] : [{ type: "lease", lease: request.LeaseID, action, ...common, outcome }];
}

function failureOf({ Type }: Input, response: Output): { kind: "unknown" | "failed"; reason: string } | null {
  if (response.Error !== "") return { kind: "unknown", reason: response.Error };
  if (response.ClientError === "") return null;
  const [error] = /mvcc: required revision (has been compacted|is a future revision)$/.exec(response.ClientError) ?? [];
  if (error !== undefined && (Type === "range" || Type === "compact"))
    return { kind: "failed", reason: `etcdserver: ${error}` };
  throw new ImportError(`unsupported Output.ClientError for a ${Type}: ${excerpt(response.ClientError)}`);
}

function requestOf(request: Input): Call {
  if (request.Type === "range") {
    const options = required(request.Range, "Input.Range");
    return { ...rangeOf(options), revision: Math.max(options.Revision, 0) };
  }
  const txn = required(request.Txn, "Input.Txn");
  return {
    kind: "txn",
    compare: txn.Conditions.map(compareOf),
    success: txn.OperationsOnSuccess.map(stepOf),
    failure: txn.OperationsOnFailure.map(stepOf),
  };
}

function compareOf({ Key, ExpectedRevision, ExpectedVersion, ExpectedValue }: z.infer<typeof condition>): TxnCompare {
  if (ExpectedValue !== "") return { key: Key, target: "value", result: "=", operand: ExpectedValue };
  const target = ExpectedVersion > 0 ? "version" : "mod";
  return { key: Key, target, result: "=", operand: ExpectedVersion || ExpectedRevision };
}

function stepOf({ Type, Range, Put, Delete }: z.infer<typeof txnOperation>): Call {
  if (Type === "range-operation") return rangeOf(Range);
  if (Type === "delete-operation") return { kind: "delete", key: Delete.Key };
  return { kind: "put", key: Put.Key, value: Put.Value, ...(Put.LeaseID === "0" ? {} : { lease: Put.LeaseID }) };
}

function rangeOf({ Start, End, Limit, KeysOnly }: z.infer<typeof range>): RangeCall {
  return { kind: "range", key: Start, rangeEnd: End, limit: Limit, keysOnly: KeysOnly };
}

function responseOf(request: Call, response: Output): CallResult {
  if (request.kind !== "txn") return resultOf("range", required(response.Range, "Output.Range"));
  const { Failure, Results } = required(response.Txn, "Output.Txn");
  const branch = Failure ? request.failure : request.success;
  return { kind: "txn", succeeded: !Failure, responses: Results.map((one, i) => resultOf(branch[i]?.kind, one)) };
}

/** A result with the fields of another kind of request gets that kind, which the checks then report. */
function resultOf(requested: Call["kind"] | undefined, { KVs, Count, Deleted }: z.infer<typeof result>): CallResult {
  const isRange = KVs.length > 0 || Count > 0;
  const kind = Deleted > 0 && !(requested === "delete" && isRange) ? "delete" : isRange ? "range" : requested;
  if (kind === "put") return { kind };
  if (kind === "delete") return { kind, deleted: Deleted };
  const kvs = KVs.map((kv) => ({ key: kv.Key, ...observed(kv) }));
  return { kind: "range", kvs, count: Count, more: Count > kvs.length };
}

function required<Value>(field: Value | null | undefined, name: string): Value {
  if (field === null || field === undefined) throw new ImportError(`${name}: required`);
  return field;
}
