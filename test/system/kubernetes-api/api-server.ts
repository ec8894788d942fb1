/**
 * Sends the requests that Kubernetes' API server sends to its store. Every write is a transaction that compares
 * MOD_REVISION, lists are paginated at one revision, watches use prev_kv and progress notifications, and only one of
 * several API servers compacts.
 */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { type ClientStream, GrpcConnection } from "../../../src/grpc/connection.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import {
  CompactionRequest,
  type Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  RequestOp,
  TxnRequest,
  type TxnResponse,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { KV, Watch } from "../../../src/proto/gen/rpc.ts";
import { eventually } from "../../support/etcd-server.ts";

const TIMEOUT_MS = 20_000;
export const COMPACT_REV_KEY = "compact_rev_key";

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value);

/** One page of a list, reduced to the fields that the tests compare. */
export interface ListPage {
  readonly keys: readonly string[];
  readonly revision: number;
  readonly count: number;
  readonly more: boolean;
}

/**
 * The result of a conditional write. If it failed, `current` is the existing key-value, or null if the key does not
 * exist.
 */
export interface WriteResult {
  readonly written: boolean;
  readonly revision: number;
  readonly current: KeyValue | null;
}

export class ApiServer {
  readonly #connection: GrpcConnection;

  constructor(context: TestContext, port: number) {
    this.#connection = new GrpcConnection(nodeStreams.connect({ host: "127.0.0.1", port }), { clock: nodeClock });
    context.after(() => this.#connection.close());
  }

  call<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#connection.unary(method, request, { timeoutMs: TIMEOUT_MS }, (error, response) =>
        error === null ? resolve(response as Response) : reject(error),
      );
    });
  }

  /** Writes the key if its mod revision is `expectedRevision`. 0 means that the key must not exist. */
  async put(key: string, value: string, expectedRevision: number, lease: bigint = 0n): Promise<WriteResult> {
    const put = PutRequest.create({ key: bytes(key), value: bytes(value), lease });
    return await this.#write(key, expectedRevision, { kind: "requestPut", value: put });
  }

  async delete(key: string, expectedRevision: number): Promise<WriteResult> {
    const request = DeleteRangeRequest.create({ key: bytes(key) });
    return await this.#write(key, expectedRevision, { kind: "requestDeleteRange", value: request });
  }

  /**
   * Writes the key regardless of its value by reading its mod revision first, as an update does. Returns the new
   * revision.
   */
  async overwrite(key: string, value: string): Promise<number> {
    const seen = await this.range({ key: bytes(key) });
    const { written, revision } = await this.put(key, value, seen.kvs[0]?.modRevision ?? 0);
    assert.ok(written, `no concurrent write to ${key}`);
    return revision;
  }

  range(request: Partial<RangeRequest>): Promise<RangeResponse> {
    return this.call(KV.Range, RangeRequest.create(request));
  }

  /** Reads one page. Pass revision 0 for the first page, and that page's revision for the following ones. */
  async page(prefix: string, from: string, limit: number, revision: number): Promise<ListPage> {
    const request = { key: bytes(from), rangeEnd: endOf(prefix), limit, revision };
    const response = await this.range(request);
    return {
      keys: response.kvs.map(({ key }) => text(key)),
      revision: response.header?.revision ?? 0,
      count: response.count,
      more: response.more,
    };
  }

  /** Returns all responses of a RangeStream call, in order. Rejects with GrpcError. */
  rangeStream(request: Partial<RangeRequest>): Promise<readonly RangeResponse[]> {
    return new Promise((resolve, reject) => {
      const parts: RangeResponse[] = [];
      const stream = this.#connection.stream(
        KV.RangeStream,
        { timeoutMs: TIMEOUT_MS },
        {
          message: ({ rangeResponse }) => {
            if (rangeResponse !== null) parts.push(rangeResponse);
          },
          closed: (error) => (error === null ? resolve(parts) : reject(error)),
        },
      );
      stream.send(RangeRequest.create(request));
      stream.end();
    });
  }

  /**
   * Lists a prefix as the API server does: with RangeStream, falling back to Range if the store does not implement it.
   */
  async list(
    prefix: string,
  ): Promise<{ readonly kvs: readonly KeyValue[]; readonly count: number; readonly revision: number }> {
    const request = { key: bytes(prefix), rangeEnd: endOf(prefix) };
    try {
      const parts = await this.rangeStream(request);
      const last = parts.at(-1);
      return {
        kvs: parts.flatMap(({ kvs }) => kvs),
        count: last?.count ?? 0,
        revision: last?.header?.revision ?? 0,
      };
    } catch (error) {
      if (!(error instanceof GrpcError) || error.code !== StatusCode.UNIMPLEMENTED) throw error;
      const { kvs, count, header } = await this.range(request);
      return { kvs, count, revision: header?.revision ?? 0 };
    }
  }

  watch(create: Partial<WatchCreateRequest>): Watching {
    return new Watching(this.#connection, create);
  }

  /**
   * One round of the compactor that each API server runs every few minutes. If `compact_rev_key` still has
   * `seenVersion`, this server wins and compacts to `revision`, which it remembered from the last round. Returns the
   * state for the next round.
   */
  async compactOnce(seenVersion: number, revision: number): Promise<CompactState> {
    const key = bytes(COMPACT_REV_KEY);
    const value = bytes(String(revision));
    const response = await this.call(
      KV.Txn,
      TxnRequest.create({
        compare: [compare(key, CompareTarget.VERSION, { kind: "version", value: seenVersion })],
        success: [operation({ kind: "requestPut", value: PutRequest.create({ key, value }) })],
        failure: [operation({ kind: "requestRange", value: RangeRequest.create({ key }) })],
      }),
    );
    const current = response.header?.revision ?? 0;
    if (!response.succeeded) {
      const kv = rangedOf(response);
      return { compacted: false, version: kv?.version ?? 0, current };
    }
    if (revision > 0) await this.call(KV.Compact, CompactionRequest.create({ revision }));
    return { compacted: revision > 0, version: seenVersion + 1, current };
  }

  async #write(
    key: string,
    expectedRevision: number,
    request: NonNullable<RequestOp["request"]>,
  ): Promise<WriteResult> {
    const response = await this.call(
      KV.Txn,
      TxnRequest.create({
        compare: [compare(bytes(key), CompareTarget.MOD, { kind: "modRevision", value: expectedRevision })],
        success: [operation(request)],
        failure: [operation({ kind: "requestRange", value: RangeRequest.create({ key: bytes(key) }) })],
      }),
    );
    const revision = response.header?.revision ?? 0;
    return { written: response.succeeded, revision, current: response.succeeded ? null : rangedOf(response) };
  }
}

export interface CompactState {
  readonly compacted: boolean;
  readonly version: number;
  readonly current: number;
}

/** One watcher on a dedicated stream. */
export class Watching {
  readonly responses: WatchResponse[] = [];
  readonly #stream: ClientStream<WatchRequest>;
  #error: GrpcError | null = null;

  constructor(connection: GrpcConnection, create: Partial<WatchCreateRequest>) {
    const metadata = new Map([["hasleader", "true"]]);
    this.#stream = connection.stream(
      Watch.Watch,
      { metadata },
      {
        message: (response) => this.responses.push(response),
        closed: (error) => {
          this.#error = error;
        },
      },
    );
    const value = WatchCreateRequest.create(create);
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
  }

  get events(): readonly NonNullable<WatchResponse["events"]>[number][] {
    return this.responses.flatMap(({ events }) => events);
  }

  requestProgress(): void {
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
  }

  /** Waits for the first response that satisfies `wanted`, and returns it. */
  async until(wanted: (response: WatchResponse) => boolean, what: string): Promise<WatchResponse> {
    await eventually(() => {
      assert.equal(this.#error, null, `the watch stream failed while waiting for ${what}`);
      return this.responses.some(wanted);
    }, what);
    return this.responses.find(wanted) as WatchResponse;
  }

  close(): void {
    this.#stream.cancel();
  }
}

export function endOf(prefix: string): Uint8Array {
  const end = bytes(prefix);
  end[end.length - 1] = (end.at(-1) as number) + 1;
  return end;
}

export function operation(request: NonNullable<RequestOp["request"]>): RequestOp {
  return RequestOp.create({ request });
}

function compare(key: Uint8Array, target: Compare["target"], targetUnion: Compare["targetUnion"]): Compare {
  return { result: CompareResult.EQUAL, target, key, targetUnion, rangeEnd: new Uint8Array(0) };
}

function rangedOf({ responses }: TxnResponse): KeyValue | null {
  const [first] = responses;
  assert.equal(first?.response?.kind, "responseRange", "the failure branch holds one range");
  return first.response.value.kvs[0] ?? null;
}
