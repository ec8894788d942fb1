/** The requests and checks that filling the store and the cases share. */
import { prefixEnd } from "../../../base/bytes.ts";
import type { Input } from "../../../client/request.ts";
import { compare, op } from "../../../client/txn.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import type {
  ResponseHeader,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from "../../../proto/gen/etcdserverpb.ts";
import { Lease } from "../../../proto/gen/rpc.ts";
import { allEnded } from "../../run/launch/with-cluster.ts";
import type { Connection, Stream } from "./connection.ts";

/** Longer than any comparison, so that no lease expires. */
export const TTL_SECONDS = 100_000;
/** The number of clients that send at once in a concurrent case, and in the jobs that write. */
export const CONCURRENT_CLIENTS = 64;
/** If many more writes are in flight for a long time, some wait for a store on SQLite until they time out. */
const IN_FLIGHT = 8;

export type WatchStream = Stream<WatchRequest, WatchResponse>;

export interface KeyRange {
  readonly key: string;
  readonly rangeEnd: Uint8Array | string;
}

/** A build must not look cheaper because it does less than it was asked to. */
export class WrongResponse extends Error {
  override readonly name = "WrongResponse";
}

/** Throws `WrongResponse` unless a field of a response has the expected value. */
export function check<Value>(field: string, actual: Value, expected: NoInfer<Value>): void {
  if (actual !== expected) throw new WrongResponse(`${field} was ${actual} instead of ${expected}`);
}

export function revisionOf({ header }: { readonly header: ResponseHeader | null }): number {
  if (header === null) throw new WrongResponse("the header was missing");
  return header.revision;
}

export function prefixRange(prefix: string): KeyRange {
  return { key: prefix, rangeEnd: prefixEnd(Buffer.from(prefix)) };
}

/** Keys with one prefix sort by their index. */
export function keyAt(prefix: string, index: number): string {
  return prefix + String(index).padStart(7, "0");
}

export function keysUnder(prefix: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => keyAt(prefix, index));
}

/** Calls `send` for each index below `count`. Each of the `clients` waits for its response before it sends again. */
export async function sendAll<Result>(
  count: number,
  send: (index: number, client: number) => Promise<Result>,
  clients: number = IN_FLIGHT,
): Promise<Result[]> {
  const results: Result[] = [];
  let next = 0;
  const sendRest = async (client: number): Promise<void> => {
    for (let index = next++; index < count; index = next++) results[index] = await send(index, client);
  };
  await allEnded(Array.from({ length: clients }, (_, client) => sendRest(client)));
  return results;
}

/** A write as kube-apiserver sends it. With the revision 0, it creates the key. */
export function conditionalPut(key: string, value: Uint8Array, modRevision: number): Input<TxnRequest> {
  return {
    compare: [compare(key, { modRevision })],
    success: [op.put({ key, value })],
    failure: modRevision === 0 ? [] : [op.range({ key })],
  };
}

export async function grantLease(connection: Connection): Promise<bigint> {
  const { id, ttl } = await connection.call(Lease.LeaseGrant, { ttl: TTL_SECONDS });
  check("TTL", ttl, TTL_SECONDS);
  return id;
}

/** Resolves with the watches' IDs. No watch of the stream may get an event before the last of them is confirmed. */
export async function createWatches(
  stream: WatchStream,
  requests: readonly Input<WatchCreateRequest>[],
): Promise<readonly bigint[]> {
  for (const value of requests) stream.send({ requestUnion: { kind: "createRequest", value } });
  const ids: bigint[] = [];
  while (ids.length < requests.length) {
    const { created, watchId } = await nextOfWatch(stream);
    check("created", created, true);
    ids.push(watchId);
  }
  return ids;
}

/** Waits for exactly `count` events, and resolves with the response that has the last one. */
export async function receiveEvents(stream: WatchStream, count: number): Promise<WatchResponse> {
  let received = 0;
  let response: WatchResponse;
  do {
    response = await nextOfWatch(stream);
    received += response.events.length;
  } while (received < count);
  check("the number of events", received, count);
  return response;
}

/** A store refuses a watch by cancelling it. */
export async function nextOfWatch(stream: WatchStream): Promise<WatchResponse> {
  const response = await stream.next();
  if (response.canceled) throw new GrpcError(StatusCode.ABORTED, response.cancelReason || "the watch was cancelled");
  return response;
}
