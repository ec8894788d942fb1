/** Reads streaming and blocking calls into replies that do not depend on how a server batches its responses. */
import { createHash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { GrpcChannel } from "../../../grpc/channel.ts";
import type { ClientStream } from "../../../grpc/connection.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import {
  RangeResponse,
  type RangeStreamResponse,
  type SnapshotResponse,
  WatchResponse,
} from "../../../proto/gen/etcdserverpb.ts";
import { KV, Maintenance, Watch } from "../../../proto/gen/rpc.ts";
import type { Json } from "../result.ts";
import { requestOf } from "../store.ts";
import { NoResponse, type Reply, replyOf } from "./reply.ts";
import type { AnyMethod } from "./step.ts";

const RESPONSES_MAX = 50_000;
/** In all, several times the 100 ms after which etcd serves watchers that are behind. */
const POLL_DELAYS_MS = [1, 2, 4, 8, 15, 20, 25, 25, 25, 25, 50, 50, 50, 50];
/** How many such periods to wait for a progress response that is due. */
const SILENCES_MAX = 5;
const SHA256_BYTES = 32;

interface CallContext {
  readonly channel: GrpcChannel;
  readonly metadata: ReadonlyMap<string, string>;
  readonly timeoutMs: number;
  /** Makes a round trip to the same member, so that silence is not measured while that member has no CPU. */
  readonly ping: () => Promise<unknown>;
}

/** A call and what it has received so far. Closing the channel ends it. */
export class OpenCall<Response = unknown> {
  readonly method: AnyMethod;
  readonly stream: ClientStream<unknown>;
  readonly responses: Response[] = [];
  hasEnded = false;
  error: GrpcError | null = null;
  readonly #context: CallContext;

  constructor(method: AnyMethod, requests: readonly unknown[], context: CallContext) {
    this.method = method;
    this.#context = context;
    const message = (response: unknown): void => {
      if (this.responses.push(response as Response) >= RESPONSES_MAX) this.stream.cancel();
    };
    const closed = (error: GrpcError | null): void => {
      this.hasEnded = true;
      this.error = error;
    };
    this.stream = context.channel.stream(method, { metadata: context.metadata }, { message, closed });
    for (const request of requests) this.stream.send(request);
    if (!method.requestStream) this.stream.end();
  }

  /** Waits for something that must happen, unless the call ends. */
  async until(isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { timeoutMs } = this.#context;
    if (!(await poll(async () => this.hasEnded || (await isDone()), timeoutMs)))
      throw new NoResponse(`no response within ${timeoutMs} ms`);
  }

  /** Waits for something that may not happen, for as long as `amount` grows. */
  async untilQuiet(isDone: () => boolean, amount: () => number = () => this.responses.length): Promise<void> {
    const deadlineMs = performance.now() + this.#context.timeoutMs;
    for (let quiet = 0; quiet < POLL_DELAYS_MS.length && !this.hasEnded && !isDone();) {
      if (performance.now() > deadlineMs) throw new NoResponse("the stream does not stop sending");
      const before = amount();
      await this.#context.ping();
      await delay(POLL_DELAYS_MS[quiet]);
      quiet = amount() > before ? 0 : quiet + 1;
    }
  }

  /** Ends the call. Throws the error with which it has ended before, if any. */
  finish(): readonly Response[] {
    if (this.error !== null) throw this.error;
    this.stream.cancel();
    return this.responses;
  }
}

/** Resolves with false if the condition does not come true in time. */
export async function poll(isDone: () => Promise<boolean>, timeoutMs: number): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  for (let i = 0; !(await isDone()); i++) {
    if (performance.now() > deadlineMs) return false;
    await delay(POLL_DELAYS_MS[i] ?? POLL_DELAYS_MS.at(-1));
  }
  return true;
}

/** Reads a RangeStream or a Snapshot to its end, and any other stream to its first response. */
export async function readStream(open: OpenCall): Promise<Reply> {
  const { path, response } = open.method;
  const endsAlone = path === KV.RangeStream.path || path === Maintenance.Snapshot.path;
  await open.until(() => !endsAlone && open.responses.length > 0);
  const responses = open.finish();
  if (responses.length === 0) throw new GrpcError(StatusCode.UNKNOWN, "the stream ended without a response");
  if (!endsAlone) return replyOf(response, responses[0]);
  if (path === Maintenance.Snapshot.path) return snapshotReply(responses as readonly SnapshotResponse[]);
  const chunks = (responses as readonly RangeStreamResponse[]).flatMap(({ rangeResponse }) => rangeResponse ?? []);
  const whole = RangeResponse.create({ ...chunks.at(-1), kvs: chunks.flatMap(({ kvs }) => kvs) });
  return { ...replyOf(RangeResponse, whole), chunks: chunks.map(({ kvs }) => kvs.length) };
}

function snapshotReply(responses: readonly SnapshotResponse[]): Reply {
  const bytes = Buffer.concat(responses.map(({ blob }) => blob));
  const digest = createHash("sha256").update(bytes.subarray(0, -SHA256_BYTES)).digest();
  let remaining = bytes.length - SHA256_BYTES;
  const countsDown = responses.every(({ blob, remainingBytes }) => {
    remaining -= blob.length;
    return remainingBytes === Math.max(0, remaining);
  });
  return {
    blob: digest.equals(bytes.subarray(-SHA256_BYTES)) ? "(ends with its SHA-256)" : "(has no valid SHA-256)",
    remaining_bytes: countsDown ? "(exact)" : "(not exact)",
  };
}

/**
 * Reads until a progress response, which a server sends only when all watchers of the stream have caught up. Silence
 * has to do if a watcher starts in the future (`isAhead`), or if the server sends that response too early (`isEager`).
 */
export async function readWatch(open: OpenCall<WatchResponse>, isEager: boolean, isAhead: boolean): Promise<Reply> {
  const { responses, stream } = open;
  const creations = () => responses.filter(({ created }) => created);
  const watchers = creations();
  const released = new Set<bigint>();
  const hasCaughtUp = (): boolean => {
    const cancelled = new Set(responses.filter((one) => one.canceled && !one.created).map(({ watchId }) => watchId));
    if (watchers.every(({ canceled, watchId }) => canceled || cancelled.has(watchId))) return true;
    if (isEager) return false;
    // etcd reports no progress until the client has cancelled a compacted watcher too.
    for (const { watchId, compactRevision } of responses) {
      if (compactRevision === 0 || released.has(watchId)) continue;
      released.add(watchId);
      stream.send({ requestUnion: { kind: "cancelRequest", value: { watchId } } });
    }
    stream.send({ requestUnion: { kind: "progressRequest", value: {} } });
    return responses.some(isProgress);
  };
  const batches = (): number => responses.filter(({ events }) => events.length > 0).length;
  for (let silences = 0; silences < (isEager || isAhead ? 1 : SILENCES_MAX);) {
    await open.untilQuiet(hasCaughtUp, batches);
    if (open.hasEnded || hasCaughtUp()) break;
    // The server may be preparing a large batch. It confirms another watcher only after it has sent that.
    const [batchesBefore, createdBefore] = [batches(), creations().length];
    stream.send(requestOf(Watch.Watch, { requestUnion: { kind: "createRequest", value: { key: "ping" } } }));
    await open.until(() => creations().length > createdBefore);
    if (batches() === batchesBefore) silences++;
  }
  return watchReply(open.finish().filter((response) => !response.created || watchers.includes(response)));
}

function isProgress({ watchId, created, canceled, events }: WatchResponse): boolean {
  return BigInt.asIntN(64, watchId) === -1n && !created && !canceled && events.length === 0;
}

type WatcherReply = {
  events: Json[];
  canceled?: Json;
  /** It has had a periodic progress notification. */
  notified?: true;
  fragment?: true;
  header?: string;
};

function watchReply(responses: readonly WatchResponse[]): Reply {
  const created: Json[] = [];
  const watchers = new Map<bigint, WatcherReply>();
  for (const response of responses) {
    const { events = [], header = null, ...rest } = replyOf(WatchResponse, response);
    if (response.created) created.push({ header, ...rest });
    if (response.created || isProgress(response)) continue;
    const watcher = getOrAdd(watchers, response.watchId, (): WatcherReply => ({ events: [] }));
    watcher.events = watcher.events.concat(events);
    if (response.canceled) watcher.canceled ??= rest;
    else if (response.events.length === 0) watcher.notified = true;
    if (response.fragment) watcher.fragment = true;
    if ((response.header?.revision ?? 0) < (response.events.at(-1)?.kv?.modRevision ?? 0))
      watcher.header = "(older than its events)";
  }
  const inOrder = [...watchers].sort(([a], [b]) => Number(a - b));
  return { created, watchers: inOrder.map(([id, watcher]) => ({ watch_id: String(id), ...watcher })) };
}
