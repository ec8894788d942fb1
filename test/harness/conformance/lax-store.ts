/**
 * A front for a real server that differs from etcd in everything that kube-apiserver does not read, as other stores do.
 * It may also have one bug that does harm Kubernetes.
 */
import type { Method } from "../../../src/base/codec.ts";
import { Prng } from "../../../src/base/prng.ts";
import { op } from "../../../src/client/txn.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import type { StreamAddress } from "../../../src/env/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { type Connection, Link } from "../../../src/harness/load/link.ts";
import {
  type RangeRequest,
  type RangeResponse,
  ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
  WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { type Event, EventType, KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { KV, Lease, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";

export type LaxBug =
  | "none"
  | "lost-event"
  | "one-batch"
  | "short-history"
  | "page-count"
  | "high-count"
  | "kept-key"
  | "write-header"
  | "wrong-previous"
  | "always-created"
  | "silent-refusal"
  | "progress-to-first";

/** The bug `lost-event` affects one revision in this many. */
const EVERY = 40;
/** The bugs `one-batch` and `short-history` affect a watcher that is more than this many revisions behind. */
const BATCH = 150;

export async function laxStore(
  listen: StreamAddress,
  backend: StreamAddress,
  bug: LaxBug,
): Promise<{ readonly address: StreamAddress; close(): Promise<unknown> }> {
  let link: Link | undefined;
  const connection = await new Promise<Connection>((opened) => {
    link = new Link({ network: nodeStreams, address: backend, clock: nodeClock, prng: new Prng(1), opened });
  });
  const grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
  const forward = <Request, Response>(
    method: Method<Request, Response>,
    change: (response: Response, request: Request) => Response = (response) => response,
    prepare: (request: Request) => Request = (request) => request,
  ): void =>
    grpc.unary(
      method,
      (request) =>
        new Promise<Response>((resolve, reject) => {
          connection.unary(method, prepare(request), {}, (error, response) =>
            error === null ? resolve(change(response as Response, request)) : reject(error),
          );
        }),
    );
  forward(KV.Range, (response, request) => laxRange(response, request, bug));
  let newest = 0;
  forward(
    KV.Txn,
    (response, request) => {
      newest = Math.max(newest, response.header?.revision ?? 0);
      return laxTxn(response, request, bug);
    },
    (request) => (bug === "kept-key" ? withoutDelete(request) : request),
  );
  let compacted = 0;
  forward(KV.Compact, (response, { revision }) => {
    compacted = revision;
    return response;
  });
  forward(Lease.LeaseGrant, (response) => ({ ...response, ttl: 0 }));
  forward(Maintenance.Status);
  grpc.streaming(Watch.Watch, (near) => {
    const ids = new Set<bigint>();
    let isSkipped = (_: Event): boolean => false;
    const message = (whole: WatchResponse): void => {
      const response = { ...whole, events: whole.events.filter((event) => !isSkipped(event)) };
      if (response.events.length === 0 && whole.events.length > 0) return;
      if (response.created) ids.add(response.watchId);
      if (response.canceled) ids.delete(response.watchId);
      for (const one of laxWatch(response, [...ids], bug)) void near.send(one);
    };
    const far = connection.stream(Watch.Watch, {}, { message, closed: () => near.end() });
    near.receive({
      message(request) {
        const { requestUnion: union } = request;
        const start = union?.kind === "createRequest" ? union.value.startRevision : 0;
        // The last two writes mark the end of a load, so the watcher still ends.
        const resumesAt = newest - 1;
        if (start > 0 && bug === "one-batch")
          isSkipped = ({ kv }) => kv !== null && kv.modRevision >= start + BATCH && kv.modRevision < resumesAt;
        const oldest = bug === "short-history" ? newest - BATCH : compacted;
        if (start > 0 && start < oldest) void near.send(refusal(oldest, bug));
        else far.send(request);
      },
      ended: () => far.cancel(),
      cancelled: () => far.cancel(),
    });
  });
  const listener = await nodeStreams.listen(listen, (stream) => grpc.accept(stream));
  const close = (): Promise<unknown> => {
    link?.close();
    return Promise.all([listener.close(), grpc.close(0)]);
  };
  return { address: listener.address, close };
}

/** The ids and the term vary with the revision. */
function headerAt(revision: number): ResponseHeader {
  const noise = 1 + (revision % 3);
  return ResponseHeader.create({ revision, clusterId: BigInt(noise), memberId: BigInt(noise), raftTerm: noise });
}

function laxPair(kv: KeyValue): KeyValue {
  const isCompactKey = Buffer.from(kv.key).toString() === "compact_rev_key";
  return isCompactKey ? kv : { ...kv, createRevision: 0, version: 1, lease: 0n };
}

function laxRange(response: RangeResponse, request: RangeRequest, bug: LaxBug): RangeResponse {
  const header = headerAt(request.revision || (response.header?.revision ?? 0));
  const lax = { ...response, header, kvs: response.kvs.map(laxPair) };
  if (request.countOnly) return lax;
  if (response.more) return bug === "page-count" ? { ...lax, count: lax.kvs.length } : lax;
  return { ...lax, count: bug === "high-count" ? lax.count + 1 : 0 };
}

function laxTxn(response: TxnResponse, { compare, success }: TxnRequest, bug: LaxBug): TxnResponse {
  const revision = response.header?.revision ?? 0;
  const header = headerAt(bug === "write-header" ? revision - 1 : revision);
  const prevKv = KeyValue.create({ key: compare[0]?.key ?? new Uint8Array() });
  const responses = response.responses.map(({ response: result }): ResponseOp => {
    if (result?.kind === "responseRange") {
      const value = { header: headerAt(revision + 1), kvs: result.value.kvs.map(laxPair), count: 0, more: false };
      return { response: { kind: "responseRange", value } };
    }
    return success[0]?.request?.kind === "requestPut"
      ? { response: { kind: "responsePut", value: { header, prevKv } } }
      : { response: { kind: "responseDeleteRange", value: { header, deleted: 0, prevKvs: [prevKv] } } };
  });
  return { ...response, header: headerAt(revision), responses };
}

/** Replaces a delete by a put that changes nothing but the revision. */
function withoutDelete(request: TxnRequest): TxnRequest {
  const write = request.success[0]?.request;
  if (write?.kind !== "requestDeleteRange") return request;
  return { ...request, success: [op.put({ key: write.value.key, ignoreValue: true })] };
}

function laxWatch(response: WatchResponse, ids: readonly bigint[], bug: LaxBug): readonly WatchResponse[] {
  const { created, canceled, events, watchId } = response;
  if (events.length > 0) {
    const kept = events.filter(({ kv }) => bug !== "lost-event" || (kv?.modRevision ?? 0) % EVERY !== 0);
    const lax = { ...response, header: headerAt(0), events: kept.map((event) => laxEvent(event, bug)) };
    return kept.length === 0 ? [] : [lax];
  }
  if (created || canceled || watchId !== -1n) return [response];
  return (bug === "progress-to-first" ? ids.slice(0, 1) : ids).map((id) => ({ ...response, watchId: id }));
}

function laxEvent({ type, kv: given, prevKv }: Event, bug: LaxBug): Event {
  const kv = given as KeyValue;
  const isCreation = type === EventType.PUT && (kv.createRevision === kv.modRevision || bug === "always-created");
  const previous = bug === "wrong-previous" ? kv : prevKv;
  return {
    type,
    kv: { ...laxPair(kv), createRevision: isCreation ? kv.modRevision : 0 },
    prevKv: KeyValue.create(previous === null ? {} : { value: previous.value }),
  };
}

/** One response that confirms a watch and cancels it. */
function refusal(compactRevision: number, bug: LaxBug): WatchResponse {
  const cancelReason = bug === "silent-refusal" ? "" : "etcdserver: mvcc: required revision has been compacted";
  const header = headerAt(compactRevision);
  return WatchResponse.create({ header, created: true, canceled: true, compactRevision, cancelReason });
}
