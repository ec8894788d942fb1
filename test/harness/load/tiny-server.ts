/** A minimal in-memory etcd for testing the load driver, with switches that inject bugs. */

import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import type { ByteStream, StreamAddress, StreamListener } from "../../../src/env/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { GrpcServer, type ServerStream } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import {
  CompactionResponse,
  DeleteRangeResponse,
  LeaseGrantResponse,
  PutResponse,
  type RangeRequest,
  RangeResponse,
  type RequestOp,
  ResponseHeader,
  ResponseOp,
  TxnResponse,
  type WatchRequest,
  WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { Event, EventType, KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { KV, Lease, Watch } from "../../../src/proto/gen/rpc.ts";

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** A watch's key range and start revision, and whether it requested `prev_kv`. */
interface Watched {
  readonly key: string;
  readonly rangeEnd: string;
  readonly from: number;
  readonly prevKv: boolean;
}

const byKey = (a: KeyValue, b: KeyValue): number => Buffer.compare(a.key, b.key);

/** One correct in-memory store. Each listener plays one member. */
export class TinyServer {
  revision = 1;
  /** While set, puts wait for this promise. */
  gate: Promise<void> | null = null;
  /** Events for watches whose range starts at `from` are delayed until `until` resolves. */
  late: { readonly from: string; readonly until: Promise<void> } | null = null;
  /** Injected bug: no watch events are sent. */
  dropsEvents = false;
  /** The number of new watches that are still to be refused. */
  refusals = 0;
  /** The number of new watches whose streams are still to be ended, before any is refused. */
  brokenWatches = 0;
  /** Injected bug: range responses omit this key. */
  omitted: string | null = null;
  /** Sees each range request and its response, and may change that or throw. */
  onRange: (request: RangeRequest, response: RangeResponse) => RangeResponse = (_, response) => response;
  /** The most puts in one transaction. */
  maxTxnOps = 128;
  /** Every watch stream that is open. */
  readonly streams: Set<ServerStream<WatchRequest, WatchResponse>> = new Set();
  /** The compaction revision. Watches from an earlier revision are cancelled. */
  compacted = 0;
  readonly #watched = new WeakMap<ServerStream<WatchRequest, WatchResponse>, Watched>();
  readonly #store = new Map<string, KeyValue>();
  readonly #log: Event[] = [];
  readonly #grpc: GrpcServer;
  readonly #sockets = new Set<ByteStream>();
  readonly #listeners: StreamListener[] = [];

  constructor() {
    this.#grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
    this.#grpc.unary(KV.Range, (request) => {
      const key = text(request.key);
      const end = text(request.rangeEnd);
      const kvs =
        end === ""
          ? [this.#store.get(key)]
          : [...this.#store.values()].filter((kv) => this.#within(kv, key, end)).sort(byKey);
      const shown = kvs.filter((kv) => kv !== undefined);
      const found = shown.filter((kv) => end === "" || text(kv.key) !== this.omitted);
      const page = request.countOnly ? [] : found.slice(0, request.limit || found.length);
      const more = !request.countOnly && page.length < found.length;
      return this.onRange(
        request,
        RangeResponse.create({ header: this.#header(), kvs: page, count: found.length, more }),
      );
    });
    this.#grpc.unary(KV.Put, (request) => {
      if (this.gate === null) return this.#put(request.key, request.value);
      return this.gate.then(() => this.#put(request.key, request.value));
    });
    this.#grpc.unary(KV.DeleteRange, (request) => this.#delete(request.key));
    this.#grpc.unary(KV.Txn, ({ success }) => this.#transact(success));
    this.#grpc.unary(KV.Compact, ({ revision }) => {
      this.compacted = revision;
      return CompactionResponse.create({ header: this.#header() });
    });
    this.#grpc.streaming(Watch.Watch, (stream) => this.#watch(stream));
  }

  /** Acknowledges grants from now on. The leases have no effect. */
  grantLeases(): void {
    this.#grpc.unary(Lease.LeaseGrant, ({ ttl }) => LeaseGrantResponse.create({ header: this.#header(), id: 1n, ttl }));
  }

  /** Adds a member: another address for the same store. */
  async listen(): Promise<StreamAddress> {
    const listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => {
      this.#sockets.add(stream);
      this.#grpc.accept(stream);
    });
    this.#listeners.push(listener);
    return listener.address;
  }

  /** The open watch streams whose range starts at `key`, in the order in which they get an event. */
  streamsFrom(key: string): ServerStream<WatchRequest, WatchResponse>[] {
    return [...this.streams].filter((stream) => this.#watched.get(stream)?.key === key);
  }

  /** Closes every connection; clients may reconnect. */
  breakConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  async close(): Promise<void> {
    await Promise.all(this.#listeners.map((listener) => listener.close()));
    await this.#grpc.close(0);
    this.breakConnections();
  }

  #header(): ResponseHeader {
    return ResponseHeader.create({ revision: this.revision });
  }

  #within(kv: KeyValue, from: string, end: string): boolean {
    return text(kv.key) >= from && text(kv.key) < end;
  }

  /** Supports only a put, a `rewrite` (delete, then put) and a `look-back` (put, then range). Compares nothing. */
  #transact(operations: readonly RequestOp[]): TxnResponse {
    const [first, second] = operations.map(({ request }) => request);
    if (first?.kind === "requestPut" && second?.kind === "requestPut") return this.#putAll(operations);
    const put = second?.kind === "requestPut" ? second.value : first?.kind === "requestPut" ? first.value : null;
    if (put === null) throw new Error("a transaction that no test needs");
    const isRewrite = first?.kind === "requestDeleteRange";
    const prevKv = this.#store.get(text(put.key)) ?? null;
    const deleted = isRewrite && this.#store.delete(text(put.key));
    const kv = KeyValue.create({ key: put.key.slice(), modRevision: this.revision + 1 });
    this.#put(put.key, put.value, deleted ? [Event.create({ type: EventType.DELETE, kv, prevKv })] : []);
    const header = this.#header();
    const answers: ResponseOp["response"][] = [{ kind: "responsePut", value: PutResponse.create({ header }) }];
    const deletion = deleted ? { header, deleted: 1 } : { header: { ...header, revision: this.revision - 1 } };
    if (isRewrite) answers.unshift({ kind: "responseDeleteRange", value: DeleteRangeResponse.create(deletion) });
    if (second?.kind === "requestRange") answers.push({ kind: "responseRange", value: this.#at(second.value) });
    const responses = answers.map((response) => ResponseOp.create({ response }));
    return TxnResponse.create({ header: this.#header(), succeeded: true, responses });
  }

  #putAll(operations: readonly RequestOp[]): TxnResponse {
    if (operations.length > this.maxTxnOps)
      throw new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: too many operations in txn request");
    const { revision } = this;
    const responses = operations.map(({ request }) => {
      if (request?.kind !== "requestPut") throw new Error("a transaction that no test needs");
      // All puts get the same revision.
      this.revision = revision;
      const value = this.#put(request.value.key, request.value.value);
      return ResponseOp.create({ response: { kind: "responsePut", value } });
    });
    return TxnResponse.create({ header: this.#header(), succeeded: true, responses });
  }

  #at({ key, revision }: RangeRequest): RangeResponse {
    const last = this.#log.findLast(({ kv }) => {
      return kv !== null && text(kv.key) === text(key) && (revision === 0 || kv.modRevision <= revision);
    });
    const kvs = last?.type === EventType.PUT && last.kv !== null ? [last.kv] : [];
    return RangeResponse.create({ header: this.#header(), kvs, count: kvs.length });
  }

  /** `before` holds earlier events of the same revision. */
  #put(key: Uint8Array, value: Uint8Array, before: readonly Event[] = []): PutResponse {
    this.revision++;
    const old = this.#store.get(text(key));
    const kv = KeyValue.create({
      key: key.slice(),
      value: value.slice(),
      createRevision: old?.createRevision ?? this.revision,
      modRevision: this.revision,
      version: (old?.version ?? 0) + 1,
    });
    this.#store.set(text(key), kv);
    this.#publish(...before, Event.create({ type: EventType.PUT, kv, prevKv: old ?? null }));
    return PutResponse.create({ header: this.#header() });
  }

  #delete(key: Uint8Array): DeleteRangeResponse {
    const prevKv = this.#store.get(text(key)) ?? null;
    if (!this.#store.delete(text(key))) return DeleteRangeResponse.create({ header: this.#header() });
    this.revision++;
    const kv = KeyValue.create({ key: key.slice(), modRevision: this.revision });
    this.#publish(Event.create({ type: EventType.DELETE, kv, prevKv }));
    return DeleteRangeResponse.create({ header: this.#header(), deleted: 1 });
  }

  #publish(...events: readonly Event[]): void {
    this.#log.push(...events);
    for (const stream of this.streams) {
      const watched = this.#watched.get(stream) as Watched;
      if (this.dropsEvents || !events.every((event) => this.#selects(watched, event))) continue;
      const response = this.#response(watched, events);
      if (this.late === null || watched.key !== this.late.from) stream.send(response);
      else void this.late.until.then(() => stream.send(response));
    }
  }

  #response({ prevKv }: Watched, events: readonly Event[]): WatchResponse {
    const sent = events.map((event) => (prevKv ? event : { ...event, prevKv: null }));
    return WatchResponse.create({ header: this.#header(), events: sent });
  }

  #selects({ key, rangeEnd, from }: Watched, { kv }: Event): boolean {
    return kv !== null && kv.modRevision >= from && this.#within(kv, key, rangeEnd);
  }

  #watch(stream: ServerStream<WatchRequest, WatchResponse>): void {
    stream.receive({
      message: ({ requestUnion }) => {
        if (requestUnion?.kind !== "createRequest") return;
        const { key, rangeEnd, startRevision: from, prevKv } = requestUnion.value;
        if (this.brokenWatches > 0) {
          this.brokenWatches--;
          stream.end();
          return;
        }
        if (this.refusals > 0) {
          this.refusals--;
          stream.send(
            WatchResponse.create({ header: this.#header(), created: true, canceled: true, cancelReason: "full" }),
          );
          return;
        }
        stream.send(WatchResponse.create({ header: this.#header(), created: true }));
        if (from < this.compacted) {
          stream.send(
            WatchResponse.create({ header: this.#header(), canceled: true, compactRevision: this.compacted }),
          );
          return;
        }
        const watched = { key: text(key), rangeEnd: text(rangeEnd), from, prevKv };
        const events = this.#log.filter((event) => this.#selects(watched, event));
        if (events.length > 0) stream.send(this.#response(watched, events));
        this.#watched.set(stream, watched);
        this.streams.add(stream);
      },
      ended: () => stream.end(),
      cancelled: () => this.streams.delete(stream),
    });
  }
}
