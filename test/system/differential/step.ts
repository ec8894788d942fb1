/**
 * A step is one request of a sequence that all servers receive in the same order. Sequences are plain data, so they can
 * be shrunk, printed and replayed.
 *
 * Revisions are relative to the current one (`near(-3)` is three before it), because that is not known until the step
 * runs.
 */
import type { Method } from "../../../src/base/codec.ts";
import type {
  AlarmRequest,
  CompactionRequest,
  DeleteRangeRequest,
  HashKVRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseLeasesRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  MoveLeaderRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  StatusRequest,
  TxnRequest,
  WatchCreateRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Lease, Maintenance } from "../../../src/proto/gen/rpc.ts";

interface UnaryRequests {
  readonly range: RangeRequest;
  readonly put: PutRequest;
  readonly deleteRange: DeleteRangeRequest;
  readonly txn: TxnRequest;
  readonly compact: CompactionRequest;
  readonly leaseGrant: LeaseGrantRequest;
  readonly leaseRevoke: LeaseRevokeRequest;
  readonly leaseTimeToLive: LeaseTimeToLiveRequest;
  readonly leaseLeases: LeaseLeasesRequest;
  readonly hashKv: HashKVRequest;
  readonly alarm: AlarmRequest;
  readonly status: StatusRequest;
  readonly moveLeader: MoveLeaderRequest;
}
export type UnaryKind = keyof UnaryRequests;

export const UNARY: { readonly [Kind in UnaryKind]: Method<UnaryRequests[Kind], object> } = {
  range: KV.Range,
  put: KV.Put,
  deleteRange: KV.DeleteRange,
  txn: KV.Txn,
  compact: KV.Compact,
  leaseGrant: Lease.LeaseGrant,
  leaseRevoke: Lease.LeaseRevoke,
  leaseTimeToLive: Lease.LeaseTimeToLive,
  leaseLeases: Lease.LeaseLeases,
  hashKv: Maintenance.HashKV,
  alarm: Maintenance.Alarm,
  status: Maintenance.Status,
  moveLeader: Maintenance.MoveLeader,
};

export type UnaryStep = {
  readonly [Kind in UnaryKind]: {
    readonly kind: Kind;
    readonly request: UnaryRequests[Kind];
    /**
     * Wire-format fields appended to the request, for values that our encoder cannot write. In protobuf, the last
     * occurrence of a field wins.
     */
    readonly extra?: Uint8Array;
  };
}[UnaryKind];

export type Step =
  | UnaryStep
  | { readonly kind: "rangeStream"; readonly request: RangeRequest }
  /** A LeaseKeepAlive stream with a single request. */
  | { readonly kind: "keepAlive"; readonly request: LeaseKeepAliveRequest }
  /** Grants a lease and immediately revokes it by the returned id. This covers ids and TTLs that the server chooses. */
  | { readonly kind: "briefLease"; readonly request: LeaseGrantRequest }
  /** Creates all these watchers on one stream and reads until each has received its historical events. */
  | { readonly kind: "watch"; readonly request: { readonly creates: readonly WatchCreateRequest[] } };

const NEAR = 2 ** 50;
const NEAR_MAX = 2 ** 20;

/** Returns a placeholder for the revision at `distance` from the current one. Negative distances are in the past. */
export function near(distance: number): number {
  return NEAR + distance;
}

/** Replaces every `near` placeholder in the message with an absolute revision, given the current revision `newest`. */
export function resolve<Message>(message: Message, newest: number): Message {
  if (typeof message === "number")
    return (Math.abs(message - NEAR) < NEAR_MAX ? newest + (message - NEAR) : message) as Message;
  if (typeof message !== "object" || message === null || message instanceof Uint8Array) return message;
  if (Array.isArray(message)) return message.map((each: unknown) => resolve(each, newest)) as Message;
  return Object.fromEntries(Object.entries(message).map(([name, value]) => [name, resolve(value, newest)])) as Message;
}

/**
 * Whether a transaction may both delete and put a key. Only an open-ended deletion allows that, because etcd's
 * duplicate-key check misses it.
 */
export function mayReplace(request: TxnRequest): boolean {
  const operations = [...operationsOf(request)];
  const isFromKey = ({ rangeEnd }: DeleteRangeRequest): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;
  return (
    operations.some((operation) => operation?.kind === "requestPut") &&
    operations.some((operation) => operation?.kind === "requestDeleteRange" && isFromKey(operation.value))
  );
}

/** Yields the operations of both branches, including those of nested transactions. */
function* operationsOf({ success, failure }: TxnRequest): Generator<RequestOp["request"]> {
  for (const { request } of [...success, ...failure]) {
    yield request;
    if (request?.kind === "requestTxn") yield* operationsOf(request.value);
  }
}

/** Encodes a varint field in wire format, for numbers outside the safe integer range. */
export function rawField(number: number, value: bigint): Uint8Array {
  return Uint8Array.from([...varint(BigInt(number << 3)), ...varint(BigInt.asUintN(64, value))]);
}

function varint(value: bigint): readonly number[] {
  const byte = Number(value & 0x7fn);
  return value < 0x80n ? [byte] : [byte | 0x80, ...varint(value >> 7n)];
}

/** Formats a step as one line, omitting fields that have their default value. */
export function formatStep(step: Step): string {
  const extra = "extra" in step && step.extra !== undefined ? ` + ${Buffer.from(step.extra).toString("hex")}` : "";
  return `${step.kind} ${formatValue(step.request)}${extra}`;
}

export function formatValue(value: unknown): string {
  if (value instanceof Uint8Array) {
    const text = JSON.stringify(Buffer.from(value).toString("latin1"));
    return text.length > 60 ? `${text.slice(0, 40)}..." (${value.length} bytes)` : text;
  }
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "number" && Math.abs(value - NEAR) < NEAR_MAX) return `newest${value - NEAR || ""}`;
  if (Array.isArray(value)) return `[${value.map(formatValue).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).filter(([, field]) => !isDefault(field));
  return `{${fields.map(([name, field]) => `${name}: ${formatValue(field)}`).join(", ")}}`;
}

function isDefault(value: unknown): boolean {
  if (value instanceof Uint8Array || Array.isArray(value)) return value.length === 0;
  return value === 0 || value === 0n || value === false || value === null || value === "";
}
