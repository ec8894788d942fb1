/**
 * Keeps leases alive over one shared stream: renews each after a third of its TTL, and switches to another member when
 * one stops responding. A TTL counts from when the acknowledged keepalive was sent, so the client never relies on a
 * lease that the server may already have expired.
 *
 * If the user may not write one of a lease's keys, the server ends the whole stream, and does not name the lease. The
 * keeper finds it by bisection: it halves the number of keepalives in flight until a single one is denied. Then the
 * number grows again with each response, so that the other leases are not renewed one round trip after another.
 */

import type { Clock, Timer } from "../env/clock.ts";
import { type GrpcError, StatusCode } from "../grpc/status.ts";
import { LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from "../proto/gen/etcdserverpb.ts";
import { isolated } from "./callbacks.ts";
import { LeaseLost } from "./errors.ts";

/** A LeaseKeepAlive stream to one member. */
export interface KeepAliveStream {
  /** Returns false if the caller should wait for `drained`. */
  send(request: LeaseKeepAliveRequest): boolean;
  /** Closes the stream. `isFault` marks the member as failed in the balancer. */
  close(isFault: boolean): void;
}

export interface KeepAliveStreamHandler {
  message(response: LeaseKeepAliveResponse): void;
  drained(): void;
  /** The stream has ended. Ignored after `close`. */
  closed(error: GrpcError | null): void;
}

export interface LeaseHandler {
  /** Called for each acknowledged keepalive. The server cannot expire the lease within `validForMs` from now. */
  renewed?(response: LeaseKeepAliveResponse, validForMs: number): void;
  /** Called at most once, and not after `stop`. From then on, assume that the lease has expired. */
  lost(reason: LeaseLost): void;
}

export interface Keeping {
  /** Stops sending keepalives. The lease is not revoked; it expires after its TTL. */
  stop(): void;
}

interface KeptLease {
  readonly id: bigint;
  readonly handlers: Set<LeaseHandler>;
  ttlMs: number;
  /** When the next keepalive is due. */
  dueMs: number;
  /** When the lease counts as lost. */
  deadlineMs: number;
  /** When the keepalive in flight was sent; null if there is none. */
  sentMs: number | null;
}

const TICK_MS = 50;
/** The TTL to assume until the first response, if the caller gave none. */
const ASSUMED_TTL_MS = 5_000;
/** A stream is abandoned when a keepalive has had no response for a third of the TTL, but at least this long. */
const STALL_TIMEOUT_MIN_MS = 1_000;
const REOPEN_MS = 100;
const PERMANENT_ERRORS: ReadonlySet<number> = new Set([
  StatusCode.UNIMPLEMENTED,
  StatusCode.PERMISSION_DENIED,
  StatusCode.UNAUTHENTICATED,
  StatusCode.INVALID_ARGUMENT,
]);
/** etcd's error text for a lease that expired, was revoked or never existed. */
const NOT_FOUND = "etcdserver: requested lease not found";

export interface LeaseKeeperOptions {
  readonly clock: Clock;
  /** Opens a stream to the next member. */
  readonly open: (handler: KeepAliveStreamHandler) => KeepAliveStream;
}

export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #kept = new Map<bigint, KeptLease>();
  #stream: KeepAliveStream | null = null;
  /** The leases whose keepalive on this stream has had no response, including leases that are no longer kept. */
  readonly #unanswered = new Set<bigint>();
  /** Finite from a denial until no keepalive is due or unanswered. */
  #unansweredMax = Number.POSITIVE_INFINITY;
  /** Whether the last denial was that of a single keepalive, which ends a bisection. */
  #hasFoundDenied = false;
  #isBlocked = false;
  #reopenAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;
  #isClosed = false;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
  }

  /**
   * Starts keeping a lease alive. `ttlSeconds`, if known, is the time from now until the lease expires without renewal.
   */
  keep(id: bigint, handler: LeaseHandler, ttlSeconds?: number): Keeping {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#isClosed) {
      this.#options.clock.after(0, () => handler.lost(new LeaseLost("closed", "the client is closed")));
      return { stop() {} };
    }
    let kept = this.#kept.get(id);
    if (kept === undefined) {
      const ttlMs = ttlSeconds === undefined ? ASSUMED_TTL_MS : ttlSeconds * 1_000;
      kept = { id, handlers: new Set(), ttlMs, dueMs: nowMs, deadlineMs: nowMs + ttlMs, sentMs: null };
      this.#kept.set(id, kept);
    }
    const { handlers } = kept;
    handlers.add(handler);
    this.#timer ??= this.#options.clock.after(0, this.#tick);
    return {
      stop: () => {
        if (handlers.delete(handler) && handlers.size === 0 && this.#kept.get(id)?.handlers === handlers)
          this.#kept.delete(id);
      },
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = null;
    this.#drop(false);
    for (const kept of [...this.#kept.values()]) this.#lose(kept, new LeaseLost("closed", "the client is closed"));
  }

  /** Runs every `TICK_MS` while there are leases to keep alive. */
  readonly #tick = (): void => {
    const nowMs = this.#options.clock.monotonicMs();
    // The next tick would be too late for a lease that expires before it.
    for (const kept of [...this.#kept.values()])
      if (kept.deadlineMs < nowMs + TICK_MS)
        this.#lose(kept, new LeaseLost("late", "no keepalive was acknowledged in time"));
    this.#timer = null;
    if (this.#isClosed) return;
    if (this.#kept.size === 0) {
      this.#drop(false);
      return;
    }
    if (this.#isStuck(nowMs)) this.#broken(true);
    if (this.#stream === null && nowMs >= this.#reopenAtMs) this.#open();
    this.#send(nowMs);
    this.#timer = this.#options.clock.after(TICK_MS, this.#tick);
  };

  #isStuck(nowMs: number): boolean {
    for (const { sentMs, ttlMs } of this.#kept.values())
      if (sentMs !== null && nowMs - sentMs >= Math.max(STALL_TIMEOUT_MIN_MS, ttlMs / 3)) return true;
    return false;
  }

  #send(nowMs: number): void {
    for (const kept of this.#kept.values()) {
      if (this.#stream === null || this.#isBlocked || this.#unanswered.size >= this.#unansweredMax) return;
      if (kept.sentMs !== null || kept.dueMs > nowMs) continue;
      kept.sentMs = nowMs;
      this.#unanswered.add(kept.id);
      this.#isBlocked = !this.#stream.send(LeaseKeepAliveRequest.create({ id: kept.id }));
    }
    if (this.#stream !== null && this.#unanswered.size === 0) this.#unansweredMax = Number.POSITIVE_INFINITY;
  }

  #open(): void {
    this.#isBlocked = false;
    const stream = this.#options.open({
      message: (response) => {
        if (this.#stream !== stream) return;
        this.#unanswered.delete(response.id);
        if (this.#hasFoundDenied) this.#unansweredMax++;
        this.#onResponse(response);
        if (Number.isFinite(this.#unansweredMax)) this.#send(this.#options.clock.monotonicMs());
      },
      drained: () => {
        if (this.#stream === stream) this.#isBlocked = false;
      },
      closed: (error) => {
        if (this.#stream !== stream) return;
        if (error?.code === StatusCode.PERMISSION_DENIED && this.#unanswered.size > 0) this.#denied(error);
        else if (error !== null && PERMANENT_ERRORS.has(error.code)) this.#refused(error);
        else this.#broken(true);
      },
    });
    this.#stream = stream;
  }

  #onResponse(response: LeaseKeepAliveResponse): void {
    const kept = this.#kept.get(response.id);
    if (kept === undefined || kept.sentMs === null) return;
    if (response.ttl <= 0) {
      this.#lose(kept, new LeaseLost("gone", NOT_FOUND));
      return;
    }
    kept.ttlMs = response.ttl * 1_000;
    kept.deadlineMs = kept.sentMs + kept.ttlMs;
    kept.dueMs = kept.sentMs + kept.ttlMs / 3;
    kept.sentMs = null;
    const validForMs = kept.deadlineMs - this.#options.clock.monotonicMs();
    for (const handler of [...kept.handlers]) isolated(() => handler.renewed?.(response, validForMs));
  }

  /** Drops the stream and schedules the keepalives in flight to be resent. A duplicate keepalive is harmless. */
  #broken(isFault: boolean): void {
    this.#drop(isFault);
    const nowMs = this.#options.clock.monotonicMs();
    this.#reopenAtMs = nowMs + REOPEN_MS;
    for (const kept of this.#kept.values()) {
      if (kept.sentMs !== null) kept.dueMs = nowMs;
      kept.sentMs = null;
    }
  }

  #denied(error: GrpcError): void {
    const [id, ...others] = this.#unanswered;
    this.#unansweredMax = Math.ceil(this.#unanswered.size / 2);
    this.#broken(false);
    this.#hasFoundDenied = others.length === 0;
    const kept = this.#hasFoundDenied ? this.#kept.get(id as bigint) : undefined;
    if (kept !== undefined) this.#lose(kept, new LeaseLost("refused", error.message));
    // Each denial narrows the search or ends a lease, so the next step needs no pause.
    this.#reopenAtMs = Number.NEGATIVE_INFINITY;
    if (this.#isClosed) return;
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(0, this.#tick);
  }

  #refused(error: GrpcError): void {
    this.#drop(false);
    for (const kept of [...this.#kept.values()]) this.#lose(kept, new LeaseLost("refused", error.message));
  }

  #drop(isFault: boolean): void {
    const stream = this.#stream;
    this.#stream = null; // Clear the field first: `close` may call the handler synchronously.
    this.#unanswered.clear();
    stream?.close(isFault);
  }

  #lose(kept: KeptLease, reason: LeaseLost): void {
    this.#kept.delete(kept.id);
    const handlers = [...kept.handlers];
    kept.handlers.clear();
    for (const handler of handlers) isolated(() => handler.lost(reason));
  }
}
