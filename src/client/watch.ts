/** `client.watch`: watches that resume transparently after a lost connection. */

import { messageOf } from "../base/error-message.ts";
import { owned } from "../base/owned-bytes.ts";
import type { Prng } from "../base/prng.ts";
import type { Clock, Timer } from "../env/clock.ts";
import type { ClientStream } from "../grpc/connection.ts";
import { type GrpcError, StatusCode } from "../grpc/status.ts";
import { WatchCreateRequest, WatchRequest, type WatchResponse } from "../proto/gen/etcdserverpb.ts";
import type { Event } from "../proto/gen/mvccpb.ts";
import { Watch } from "../proto/gen/rpc.ts";
import type { Balancer } from "./balancer.ts";
import { isolated, rethrowLater } from "./callbacks.ts";
import { isOverflow, isTransient, WatchError } from "./errors.ts";
import type { Login } from "./login.ts";
import { Known, refuseOptions } from "./options.ts";
import { type Input, toMessage } from "./request.ts";
import { RestoreCheck, type RestoreCheckOptions } from "./restore-check.ts";
import type { Route } from "./route.ts";
import { WatchProgress } from "./watch-progress.ts";

/** If `created`, `events` or `progress` throws, this watch ends with a WatchError whose `cause` is the exception. */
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
  progress?(revision: number, response: WatchResponse): void;
  /**
   * The watch will resume after `revision`. Unlike `progress`, this includes the client's own progress requests.
   * @internal
   */
  advanced?(revision: number): void;
  /**
   * A revision that the store is known to have had, such as that of the listing which the watch continues.
   * @internal
   */
  readonly seenRevision?: number;
  /**
   * The member is behind a revision that the watch has seen, and the read that was to rule out a restore has failed.
   * @internal
   */
  mayBeRestored?(): void;
  /** The last callback, called exactly once. `error` is null after `cancel` or `close`. */
  closed(error: WatchError | null): void;
}

const WATCH_HANDLER = new Known<WatchHandler>(
  {
    created: true,
    events: true,
    progress: true,
    closed: true,
    advanced: "internal",
    seenRevision: "internal",
    mayBeRestored: "internal",
  },
  "callback",
);

export interface Watching {
  cancel(): void;
}

interface Watcher {
  /** The ID that the client proposes. */
  readonly proposedId: bigint;
  readonly request: WatchCreateRequest;
  readonly handler: WatchHandler;
  readonly overlaps: boolean;
  /** The revision to resume from; 0 until the server has reported the current revision. */
  nextRevision: number;
  /** The highest revision that the store is known to have had. */
  seenRevision: number;
  /** The revision in the watch's last response. */
  memberRevision: number;
  /** The watch's ID on the current stream; null until the server has confirmed it. */
  id: bigint | null;
  /** The store's revision when the watch was created on the current stream. */
  createdRevision: number;
  /** How many progress requests preceded the create request on the current stream. */
  earlierProgressRequests: number;
  /** The events received so far of a fragmented response. */
  fragments: Event[];
}

/**
 * etcd's error text for a compacted watch. The client supplies it, since the server sends only the compact revision.
 */
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";
/** kine's reason for refusing a watch with a proposed ID. */
const UNSUPPORTED = "unsupported options in watch request";
/** Far above the IDs that servers assign, so that an assigned ID is never mistaken for an accepted one. */
const FIRST_ID = 2n ** 40n;
/** A stream without watches is closed after this long, because its member would be probed for as long as it is open. */
const IDLE_MS = 5000;
const RESUME_PAUSE_MS = 25;
const RESUME_PAUSE_MAX_MS = 1000;
/**
 * A stream that overflows is resumed, unless this many in a row did, each within `OVERFLOW_FORGOTTEN_MS` of the last.
 * Then one response is too large to ever arrive, and resuming would request it again without end.
 */
const OVERFLOWS_MAX = 3;
const OVERFLOW_FORGOTTEN_MS = 60_000;

/**
 * Watches keys. All watches share one stream; when it breaks, each resumes on a new one after the last revision it saw,
 * so no event is lost or repeated. A watch ends if the store turns out to have been restored to an earlier revision.
 *
 * The client proposes the watch IDs, which lets it create many watches in one round trip. If the server refuses them
 * (kine) or ignores them (etcd's gRPC proxy), it creates one watch at a time, since only the order of the responses
 * then tells which watch an ID belongs to.
 */
export class WatchClient {
  readonly #balancer: Balancer;
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #login: Login | null;
  readonly #requestsProgress: boolean;
  readonly #restoreCheck: RestoreCheck<Watcher>;
  readonly #watchers = new Set<Watcher>();
  /** The watchers whose create request has not been sent on the current stream. */
  #unsent = new Set<Watcher>();
  /** The watchers whose create request has had no response, in order, because a rejection arrives without an ID. */
  readonly #creating = new Set<Watcher>();
  /** The watchers that the server has confirmed on the current stream, by ID. */
  readonly #live = new Map<bigint, Watcher>();
  #proposesIds = true;
  #wantsProgress = false;
  #stream: ClientStream<WatchRequest> | null = null;
  #progress: WatchProgress | null = null;
  #resumption: Timer | null = null;
  #idle: Timer | null = null;
  #failures = 0;
  #overflows = { count: 0, lastMs: Number.NEGATIVE_INFINITY };
  #nextId = FIRST_ID;
  #closed = false;

  /** @internal */
  constructor(options: {
    readonly balancer: Balancer;
    readonly clock: Clock;
    readonly prng: Prng;
    readonly login: Login | null;
    readonly requestsProgress: boolean;
    readonly kv: RestoreCheckOptions<Watcher>["kv"];
  }) {
    this.#requestsProgress = options.requestsProgress;
    this.#login = options.login;
    this.#balancer = options.balancer;
    this.#clock = options.clock;
    this.#prng = options.prng;
    this.#restoreCheck = new RestoreCheck<Watcher>({
      kv: options.kv,
      clock: options.clock,
      restored: (watcher, revision, seen) => this.#cancel(watcher, restoredTo(revision, seen)),
      failed: (watcher) => watcher.handler.mayBeRestored?.(),
    });
  }

  /**
   * Starts a watch. The request's `watchId` is ignored. The handler is never called synchronously. Throws TypeError.
   */
  watch(request: Input<WatchCreateRequest>, handler: WatchHandler, ...none: []): Watching {
    WATCH_HANDLER.checkHandler(handler, "watch");
    refuseOptions(none, "watch");
    return this.#add(request, handler, false);
  }

  /**
   * Like `watch`, but asks for one revision more than it delivers. etcd before 3.5.16 silently skips a deletion at the
   * compact revision; this watch ends as compacted instead.
   * @internal
   */
  watchOverlapping(request: Input<WatchCreateRequest>, handler: WatchHandler): Watching {
    return this.#add(request, handler, true);
  }

  /** Requests a progress notification for every watch. Needs etcd 3.4 or later. */
  requestProgress(...none: []): void {
    refuseOptions(none, "requestProgress");
    this.#wantsProgress = this.#stream !== null || this.#watchers.size > 0;
    this.#flush();
  }

  /** Ends all watches. `EtcdClient.close` calls this. */
  close(...none: []): void {
    refuseOptions(none, "close");
    this.#closed = true;
    this.#resumption?.cancel();
    this.#resumption = null;
    this.#drop();
    for (const watcher of [...this.#watchers]) this.#end(watcher, null);
  }

  #add(input: Input<WatchCreateRequest>, handler: WatchHandler, overlaps: boolean): Watching {
    const given = toMessage(WatchCreateRequest, input, "watch");
    const request = { ...given, key: owned(given.key), rangeEnd: owned(given.rangeEnd) };
    if (this.#closed) {
      this.#clock.after(0, () => handler.closed(new WatchError("the client is closed")));
      return { cancel() {} };
    }
    const watcher: Watcher = {
      proposedId: this.#nextId++,
      request,
      handler,
      overlaps,
      nextRevision: request.startRevision,
      seenRevision: handler.seenRevision ?? 0,
      memberRevision: 0,
      id: null,
      createdRevision: 0,
      earlierProgressRequests: 0,
      fragments: [],
    };
    this.#idle?.cancel();
    this.#watchers.add(watcher);
    this.#unsent.add(watcher);
    if (this.#stream !== null) this.#flush();
    else if (this.#resumption === null) this.#open();
    return { cancel: () => this.#cancel(watcher, null) };
  }

  readonly #open = (): void => {
    this.#resumption = null;
    if (this.#watchers.size === 0) return;
    const route = this.#balancer.pickHealthy(this.#clock.monotonicMs());
    if (route === null) {
      this.#resumption = this.#balancer.wait(this.#open);
      return;
    }
    const token = this.#login?.token;
    const stream: ClientStream<WatchRequest> = this.#balancer.stream(route, Watch.Watch, {
      message: (response) => {
        if (this.#stream !== stream) return;
        if (response.created && response.canceled && this.#login?.isStale(response.cancelReason, token)) {
          // A stream keeps the token it was opened with, so a new login needs a new stream.
          this.#login.forget(token ?? this.#login.token);
          this.#resume();
        } else this.#receive(response, progress);
      },
      closed: (error) => {
        if (this.#stream === stream) this.#broken(route, error);
      },
    });
    const progress = new WatchProgress(stream, route, this.#clock);
    this.#stream = stream;
    this.#progress = progress;
    this.#flush();
  };

  /** Sends the create requests that may be sent, and after them a progress request if one is due. */
  #flush(): void {
    if (this.#progress === null) return;
    for (const watcher of this.#unsent) {
      if (!this.#proposesIds && this.#creating.size > 0) return;
      this.#unsent.delete(watcher);
      this.#creating.add(watcher);
      watcher.earlierProgressRequests = this.#progress.requests;
      const { request, proposedId, nextRevision, overlaps } = watcher;
      const startRevision = overlaps && nextRevision > 1 ? nextRevision - 1 : nextRevision;
      const value = { ...request, startRevision, watchId: this.#proposesIds ? proposedId : 0n };
      this.#send({ kind: "createRequest", value });
    }
    if (this.#wantsProgress) this.#progress.request();
    this.#wantsProgress = false;
  }

  #send(requestUnion: WatchRequest["requestUnion"]): void {
    this.#stream?.send(WatchRequest.create({ requestUnion }));
  }

  #cancel(watcher: Watcher, error: WatchError | null): void {
    if (!this.#watchers.has(watcher)) return;
    // A watch whose ID the server has yet to assign is cancelled when its confirmation arrives.
    const watchId = watcher.id ?? (this.#proposesIds && this.#creating.has(watcher) ? watcher.proposedId : null);
    if (watchId !== null) this.#send({ kind: "cancelRequest", value: { watchId } });
    this.#end(watcher, error);
  }

  #end(watcher: Watcher, error: WatchError | null): void {
    if (!this.#watchers.delete(watcher)) return;
    this.#unsent.delete(watcher);
    this.#restoreCheck.delete(watcher);
    if (watcher.id !== null) this.#live.delete(watcher.id);
    if (this.#watchers.size === 0 && this.#stream !== null) this.#idle = this.#clock.after(IDLE_MS, () => this.#drop());
    isolated(() => watcher.handler.closed(error));
  }

  /** Gives up the stream. All watches will have to be created again. */
  #drop(): void {
    this.#idle?.cancel();
    const stream = this.#stream;
    this.#stream = null; // Clear the field first: `cancel` may call the handler synchronously.
    this.#progress?.close();
    this.#progress = null;
    stream?.cancel();
    this.#creating.clear();
    this.#live.clear();
    this.#unsent = new Set(this.#watchers);
    for (const watcher of this.#watchers) {
      watcher.id = null;
      watcher.fragments = [];
    }
  }

  #broken(route: Route, error: GrpcError | null): void {
    // CANCELLED is not this client's doing here, but that of a member or proxy that shuts down.
    if (error === null || isTransient(error) || error.code === StatusCode.CANCELLED || this.#balancer.canAvoid(error)) {
      if (!route.isFaulty) route.suspect();
      this.#resume();
      return;
    }
    if (isOverflow(error) && this.#countOverflow() < OVERFLOWS_MAX) {
      this.#resume();
      return;
    }
    this.#overflows.count = 0;
    this.#drop();
    for (const watcher of [...this.#watchers]) this.#cancel(watcher, causedBy(error.message, error));
  }

  #countOverflow(): number {
    const { count, lastMs } = this.#overflows;
    const nowMs = this.#clock.monotonicMs();
    this.#overflows = { count: nowMs - lastMs < OVERFLOW_FORGOTTEN_MS ? count + 1 : 1, lastMs: nowMs };
    return this.#overflows.count;
  }

  #resume(): void {
    this.#drop();
    const pauseMs = Math.min(RESUME_PAUSE_MAX_MS, RESUME_PAUSE_MS * 2 ** Math.min(this.#failures++, 10));
    this.#resumption = this.#clock.after(pauseMs * (0.5 + 0.5 * this.#prng.float()), this.#open);
  }

  #receive(response: WatchResponse, progress: WatchProgress): void {
    this.#failures = 0;
    if (response.created) {
      this.#created(response);
      this.#flush();
    } else if (response.watchId === -1n) {
      this.#progressed(response, progress);
    } else {
      const watcher = this.#live.get(response.watchId);
      // The watch was cancelled locally, and the server has not seen the cancellation yet.
      if (watcher === undefined) return;
      noteRevision(watcher, Math.max(response.header?.revision ?? 0, response.events.at(-1)?.kv?.modRevision ?? 0));
      if (!response.canceled) this.#deliver(watcher, response);
      // Go etcd keeps a compacted watch until it is cancelled, and ignores the stream's progress requests meanwhile.
      else if (this.#mayRequestProgress) this.#cancel(watcher, refusal(response));
      else this.#end(watcher, refusal(response));
    }
  }

  /** A server that does not accept the proposed IDs is not etcd itself, whatever version it reports or passes on. */
  get #mayRequestProgress(): boolean {
    return this.#requestsProgress && this.#proposesIds;
  }

  /** Handles a stream-wide progress response. It says nothing about watches that the server has not confirmed yet. */
  #progressed(response: WatchResponse, progress: WatchProgress): void {
    const recipient = progress.received(response.header);
    if (recipient === null) return;
    const revision = response.header?.revision ?? 0;
    for (const watcher of [...this.#live.values()]) {
      if (progress.hasRequested && !isCovered(watcher, revision, progress.responses)) continue;
      noteRevision(watcher, revision);
      if (recipient === "application") this.#deliver(watcher, response);
      else advance(watcher, Math.min(revision, progress.revisionLimit));
    }
  }

  #created(response: WatchResponse): void {
    const [watcher] = this.#creating;
    if (watcher === undefined) return;
    this.#creating.delete(watcher);
    const { canceled, cancelReason, watchId } = response;
    if (this.#proposesIds && (canceled ? cancelReason.includes(UNSUPPORTED) : watchId !== watcher.proposedId)) {
      this.#proposesIds = false;
      this.#resume();
    } else if (canceled) {
      this.#end(watcher, refusal(response));
    } else if (this.#watchers.has(watcher)) {
      watcher.id = watchId;
      watcher.createdRevision = response.header?.revision ?? Number.POSITIVE_INFINITY;
      this.#live.set(watchId, watcher);
      const revision = response.header?.revision ?? 0;
      // etcd's gRPC proxy may confirm a watch with its start revision, which the store need not have reached.
      noteRevision(watcher, !this.#proposesIds && revision === watcher.nextRevision ? 0 : revision);
      this.#restoreCheck.check(watcher);
      if (this.#mayRequestProgress) this.#progress?.start(response.header);
      this.#deliver(watcher, response);
    } else if (!this.#proposesIds) {
      this.#send({ kind: "cancelRequest", value: { watchId } });
    }
  }

  #deliver(watcher: Watcher, response: WatchResponse): void {
    // Another watcher's handler may have cancelled this one.
    if (!this.#watchers.has(watcher)) return;
    try {
      deliver(watcher, response);
    } catch (error) {
      const failure = causedBy(`the watch's handler threw: ${messageOf(error)}`, error);
      // A handler that has cancelled its watch has no `closed` left through which to learn of the exception.
      if (this.#watchers.has(watcher)) this.#cancel(watcher, failure);
      else rethrowLater(error);
    }
  }
}

/** Passes a response to the handler, and notes where to resume. */
function deliver(watcher: Watcher, response: WatchResponse): void {
  const revision = response.header?.revision ?? 0;
  if (response.created) {
    if (watcher.nextRevision === 0) watcher.nextRevision = revision + 1;
    watcher.handler.created?.(revision);
    return;
  }
  if (response.events.length === 0) {
    if (advance(watcher, revision)) watcher.handler.progress?.(revision, response);
    return;
  }
  const all = watcher.fragments.length === 0 ? response.events : [...watcher.fragments, ...response.events];
  if (response.fragment) {
    watcher.fragments = [...all];
    return;
  }
  watcher.fragments = [];
  const events = watcher.overlaps ? all.filter(({ kv }) => (kv?.modRevision ?? 0) >= watcher.nextRevision) : all;
  if (events.length === 0) return;
  watcher.nextRevision = Math.max(watcher.nextRevision, (events.at(-1)?.kv?.modRevision ?? 0) + 1);
  watcher.handler.events(events, response);
}

function noteRevision(watcher: Watcher, revision: number): void {
  watcher.memberRevision = revision;
  watcher.seenRevision = Math.max(watcher.seenRevision, revision);
}

/** Makes the watch resume after `revision`. Returns false, and does not, in the middle of a fragmented response. */
function advance(watcher: Watcher, revision: number): boolean {
  if (watcher.fragments.length > 0) return false;
  watcher.nextRevision = Math.max(watcher.nextRevision, revision + 1);
  watcher.handler.advanced?.(revision);
  return true;
}

/**
 * Whether the stream's `nth` progress response holds for this watch. In Go etcd, a watch's confirmation can overtake
 * the response to an earlier request, which then arrives while the watch is still replaying.
 */
function isCovered(watcher: Watcher, revision: number, nth: number): boolean {
  const wasRequestedLater = nth > watcher.earlierProgressRequests || revision > watcher.createdRevision;
  return wasRequestedLater || revision < watcher.nextRevision;
}

function refusal(response: WatchResponse): WatchError {
  const reason = response.compactRevision !== 0 ? COMPACTED : response.cancelReason || "watch cancelled by the server";
  return new WatchError(reason, response);
}

function restoredTo(revision: number, seen: number): WatchError {
  const message = `the store is at revision ${revision}, but had reached ${seen}: it was restored or has lost writes`;
  return new WatchError(message, null, true);
}

function causedBy(message: string, cause: unknown): WatchError {
  const error = new WatchError(message);
  error.cause = cause;
  return error;
}
