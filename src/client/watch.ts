/** `client.watch`: watches that resume transparently after a lost connection. */
import type { Prng } from "../base/prng.ts";
import type { Clock, Timer } from "../env/clock.ts";
import type { ClientStream } from "../grpc/connection.ts";
import { type GrpcError, StatusCode } from "../grpc/status.ts";
import { WatchCreateRequest, WatchRequest, type WatchResponse } from "../proto/gen/etcdserverpb.ts";
import type { Event } from "../proto/gen/mvccpb.ts";
import { Watch } from "../proto/gen/rpc.ts";
import type { Balancer, Route } from "./balancer.ts";
import type { Login } from "./login.ts";
import { type Input, toMessage } from "./request.ts";

export interface WatchHandler {
  /**
   * Called when the server has created the watch, with the store's current revision, and again after each reconnect.
   */
  created?(revision: number): void;
  /**
   * Events in revision order; one revision is never split across calls. Byte fields are views into the received
   * message.
   */
  events(events: readonly Event[], response: WatchResponse): void;
  /** A progress notification: every matching event up to `revision` has been delivered. */
  progress?(revision: number): void;
  /** The last callback, called exactly once. `error` is null after `cancel` or `close`. */
  closed(error: WatchError | null): void;
}

export class WatchError extends Error {
  override readonly name = "WatchError";
  /** Nonzero if the watch fell behind a compaction: the oldest revision that can still be watched. */
  readonly compactRevision: number;
  /** The server's cancel response, if the server ended the watch. */
  readonly response: WatchResponse | null;

  constructor(message: string, response: WatchResponse | null = null) {
    super(message);
    this.response = response;
    this.compactRevision = response?.compactRevision ?? 0;
  }
}

export interface Watching {
  cancel(): void;
}

interface Watcher {
  readonly id: bigint;
  readonly request: WatchCreateRequest;
  readonly handler: WatchHandler;
  /** The revision to resume from; 0 until the server has reported the current revision. */
  nextRevision: number;
  /** Whether the server has confirmed the watch on the current stream. */
  live: boolean;
  /** The events received so far of a fragmented response. */
  fragments: Event[];
}

/**
 * etcd's error text for a compacted watch. The client supplies it, since the server sends only the compact revision.
 */
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";
const RESUME_PAUSE_MS = 25;
const RESUME_PAUSE_MAX_MS = 1000;

/**
 * Watches keys. All watches share one stream; when it breaks, each resumes on a new one after the last revision it saw,
 * so no event is lost or repeated. The client assigns the watch IDs, which needs etcd 3.4 or later.
 */
export class WatchClient {
  readonly #balancer: Balancer;
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #login: Login | null;
  readonly #watchers = new Map<bigint, Watcher>();
  /** IDs of the pending create requests, in order, because a rejection may arrive without an ID. */
  #pendingCreates: bigint[] = [];
  #stream: ClientStream<WatchRequest> | null = null;
  #resumption: Timer | null = null;
  #failures = 0;
  #nextId = 1n;
  #closed = false;

  /** @internal */
  constructor(options: {
    readonly balancer: Balancer;
    readonly clock: Clock;
    readonly prng: Prng;
    readonly login: Login | null;
  }) {
    this.#login = options.login;
    this.#balancer = options.balancer;
    this.#clock = options.clock;
    this.#prng = options.prng;
  }

  /**
   * Starts a watch. The request's `watchId` is ignored. The handler is never called synchronously. Throws TypeError.
   */
  watch(request: Input<WatchCreateRequest>, handler: WatchHandler): Watching {
    const id = this.#nextId++;
    const full = { ...toMessage(WatchCreateRequest, request, "watch"), watchId: id };
    const watcher: Watcher = {
      id,
      request: full,
      handler,
      nextRevision: full.startRevision,
      live: false,
      fragments: [],
    };
    if (this.#closed) {
      this.#clock.after(0, () => handler.closed(new WatchError("the client is closed")));
      return { cancel() {} };
    }
    this.#watchers.set(id, watcher);
    if (this.#stream !== null) this.#create(this.#stream, watcher);
    else if (this.#resumption === null) this.#open();
    return { cancel: () => this.#cancel(watcher) };
  }

  /** Requests a progress notification for every watch. Needs etcd 3.4 or later. */
  requestProgress(): void {
    this.#stream?.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
  }

  /** Ends all watches. `EtcdClient.close` calls this. */
  close(): void {
    this.#closed = true;
    this.#resumption?.cancel();
    this.#resumption = null;
    const stream = this.#stream;
    this.#stream = null; // Clear the field first: `cancel` may call the handler synchronously.
    stream?.cancel();
    this.#endAll(null);
  }

  #open(): void {
    const route = this.#balancer.pick();
    const stream: ClientStream<WatchRequest> = route.channel.stream(
      Watch.Watch,
      {},
      {
        message: (response) => {
          if (this.#stream !== stream) return;
          if (response.created && response.canceled && this.#login?.isStale(response.cancelReason))
            this.#logInAgain(stream, this.#login);
          else this.#receive(response);
        },
        closed: (error) => {
          if (this.#stream === stream) this.#broken(route, error);
        },
      },
    );
    this.#stream = stream;
    this.#pendingCreates = [];
    for (const watcher of this.#watchers.values()) this.#create(stream, watcher);
  }

  #create(stream: ClientStream<WatchRequest>, watcher: Watcher): void {
    watcher.live = false;
    watcher.fragments = [];
    this.#pendingCreates.push(watcher.id);
    const value: WatchCreateRequest = { ...watcher.request, startRevision: watcher.nextRevision };
    stream.send(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
  }

  #cancel(watcher: Watcher): void {
    if (!this.#watchers.delete(watcher.id)) return;
    const value = { watchId: watcher.id };
    this.#stream?.send(WatchRequest.create({ requestUnion: { kind: "cancelRequest", value } }));
    watcher.handler.closed(null);
  }

  /** A stream keeps the token it was opened with, so a new login needs a new stream. */
  #logInAgain(stream: ClientStream<WatchRequest>, login: Login): void {
    login.forget(login.token);
    this.#stream = null;
    stream.cancel();
    this.#resume();
  }

  #broken(route: Route, error: GrpcError | null): void {
    this.#stream = null;
    const transient = error === null || error.code === StatusCode.UNAVAILABLE || error.code === StatusCode.INTERNAL;
    if (!transient) {
      this.#endAll(new WatchError(error.message));
      return;
    }
    this.#balancer.failed(route);
    this.#resume();
  }

  #resume(): void {
    const pauseMs = Math.min(RESUME_PAUSE_MAX_MS, RESUME_PAUSE_MS * 2 ** Math.min(this.#failures++, 10));
    this.#resumption = this.#clock.after(pauseMs * (0.5 + 0.5 * this.#prng.float()), () => {
      this.#resumption = null;
      if (this.#watchers.size > 0) this.#open();
    });
  }

  #receive(response: WatchResponse): void {
    this.#failures = 0;
    if (response.created) {
      const id = this.#pendingCreates.shift();
      if (response.canceled) {
        this.#refused(this.#watchers.get(id ?? response.watchId), response);
        return;
      }
    }
    if (response.watchId === -1n) {
      // A stream-wide progress notification says nothing about watches that the server has not confirmed yet.
      for (const watcher of [...this.#watchers.values()]) if (watcher.live) this.#deliver(watcher, response);
      return;
    }
    const watcher = this.#watchers.get(response.watchId);
    // The watch was cancelled locally, and the server has not seen the cancellation yet.
    if (watcher === undefined) return;
    if (response.canceled) this.#refused(watcher, response);
    else this.#deliver(watcher, response);
  }

  #deliver(watcher: Watcher, response: WatchResponse): void {
    const revision = response.header?.revision ?? 0;
    if (response.created) {
      watcher.live = true;
      if (watcher.nextRevision === 0) watcher.nextRevision = revision + 1;
      watcher.handler.created?.(revision);
      return;
    }
    if (response.events.length === 0) {
      // Ignore a progress notification in the middle of a fragmented response, whose events must be delivered first.
      if (watcher.fragments.length > 0) return;
      watcher.nextRevision = Math.max(watcher.nextRevision, revision + 1);
      watcher.handler.progress?.(revision);
      return;
    }
    const events = watcher.fragments.length === 0 ? response.events : [...watcher.fragments, ...response.events];
    if (response.fragment) {
      watcher.fragments = [...events];
      return;
    }
    watcher.fragments = [];
    const last = events.at(-1)?.kv?.modRevision ?? 0;
    watcher.nextRevision = Math.max(watcher.nextRevision, last + 1);
    watcher.handler.events(events, response);
  }

  #refused(watcher: Watcher | undefined, response: WatchResponse): void {
    if (watcher === undefined || !this.#watchers.delete(watcher.id)) return;
    const reason =
      response.compactRevision !== 0 ? COMPACTED : response.cancelReason || "watch cancelled by the server";
    watcher.handler.closed(new WatchError(reason, response));
  }

  #endAll(error: WatchError | null): void {
    const watchers = [...this.#watchers.values()];
    this.#watchers.clear();
    for (const watcher of watchers) watcher.handler.closed(error);
  }
}
