/** The gRPC server: method registry, connection limits and timeouts, and protocol detection on accepted streams. */
import { assert } from "../base/assert.ts";
import type { Method } from "../base/codec.ts";
import type { Clock } from "../env/clock.ts";
import type { ByteStream, StreamHandler } from "../env/streams.ts";
import type { Trace } from "../env/trace.ts";
import { BudgetedStream } from "./budgeted-stream.ts";
import { Deadlines, Expiring } from "./deadlines.ts";
import { ResponseBudget } from "./deferred-responses.ts";
import { ErrorReporter } from "./error-reporter.ts";
import { PREFACE } from "./frames.ts";
import { Http1Connection, type Http1Handler, type RequestFilter } from "./http1.ts";
import { type Interceptor, InterceptorChain } from "./interceptors.ts";
import { LocalConnection } from "./local-connection.ts";
import type { MemoryBudget } from "./memory-budget.ts";
import { STREAM_WINDOW_BYTES } from "./receive-windows.ts";
import type { Route, ServerStream, UnaryHandler } from "./server-call.ts";
import { type Gunzip, ServerConnection, type ServerConnectionOptions } from "./server-connection.ts";
import { turnsOf } from "./turns.ts";

export type { ServerCall, ServerStream, ServerStreamHandler, UnaryHandler } from "./server-call.ts";

export interface GrpcServerOptions {
  readonly trace: Trace;
  readonly clock: Clock;
  /** Maximum size of a request message, before and after decompression. Default: 4 MiB, as in grpc-go. */
  readonly maxRequestBytes?: number;
  /** Maximum body size of a plain HTTP request. Default: `maxRequestBytes`. */
  readonly maxBodyBytes?: number;
  /** Decompresses requests with `grpc-encoding: gzip`. Default: they are refused. Responses are never compressed. */
  readonly gunzip?: Gunzip;
  /**
   * If true, a failed assertion fails only its call or connection, like any other exception. Safe only if handlers
   * merely read state or enqueue work, and so cannot leave state half updated. Default: the process crashes.
   */
  readonly survivesAssertions?: boolean;
  /** Maximum number of concurrent calls per connection. Default: 4,096. */
  readonly maxConcurrentStreams?: number;
  /** Unsent bytes above which a stream's `send` returns false. Default: 1 MiB. */
  readonly streamQueueBytes?: number;
  /**
   * The flow-control window of each stream. Default: 1 MiB. Below 64 KiB it suits only clients that wait for SETTINGS
   * before they send, as ours does.
   */
  readonly streamWindowBytes?: number | undefined;
  /**
   * Unsent response bytes per connection above which deferred responses wait and new calls are refused. A stream is
   * reset if its handler queues this much after `send` has returned false. Default: 64 MiB.
   */
  readonly connectionQueueBytes?: number;
  /** Limits what is queued for all clients together. Servers may share one. Default: no limit. */
  readonly memory?: MemoryBudget;
  /** Maximum number of connections. Further ones are closed. Default: 10,000. */
  readonly maxConnections?: number;
  /**
   * Recognizes the HTTP/1.1 requests that are served even beyond `maxConnections`, one per connection, so that a full
   * server is not taken for a dead one. Default: none.
   */
  readonly isProbe?: RequestFilter;
  /** Minimum interval between a client's keepalive PINGs. Default: only the control-frame rate limit applies. */
  readonly minPingIntervalMs?: number;
  /**
   * While a client's bytes keep arriving, send it a PING at this interval. This shows that the connection is alive when
   * the client's own PINGs are stuck behind a large upload. Default: off.
   */
  readonly pingWhileReceivingMs?: number;
  /** Applied to the calls of every registered method, in this order. Default: none. */
  readonly interceptors?: readonly Interceptor[];
}

/** Timeout for a new connection's first complete request (HTTP/1.1) or SETTINGS frame (HTTP/2). */
const HANDSHAKE_TIMEOUT_MS = 10_000;
/** Timeout from one HTTP/1.1 response to the next complete request. Partial input does not extend it. */
const HTTP1_IDLE_TIMEOUT_MS = 60_000;
/**
 * Timeout for the first call on an HTTP/2 connection. Later there is no idle timeout, because clients keep idle
 * channels open for hours.
 */
const FIRST_CALL_TIMEOUT_MS = 60_000;
/** Connections beyond the limit that may turn out to be probes. The oldest makes room, so silent ones block none. */
export const EXCESS_CONNECTIONS_MAX = 256;
const REFUSAL_WARNING_EVERY_MS = 60_000;

/** Serves byte streams that the caller accepts. The first bytes of each stream select HTTP/2 or HTTP/1.1. */
export class GrpcServer {
  readonly memory: MemoryBudget | null;
  readonly #options: GrpcServerOptions;
  readonly #routes = new Map<string, Route>();
  readonly #accepted = new Set<AcceptedConnection>();
  /** The connections beyond the limit, oldest first. They are not in `#accepted`. */
  readonly #excess = new Set<AcceptedConnection>();
  readonly #reporter: ErrorReporter;
  readonly #deadlines: Deadlines;
  readonly #responseBudget: ResponseBudget;
  #http1: Http1Handler | null = null;
  #closing = false;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #whenEmpty: (() => void) | null = null;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.memory = options.memory ?? null;
    this.#reporter = new ErrorReporter(options.trace, options.survivesAssertions ?? false);
    this.#deadlines = new Deadlines(options.clock);
    this.#responseBudget = new ResponseBudget(options.clock);
  }

  /**
   * Registers a unary method. A synchronous response takes the fast path. The handler throws `GrpcError` to fail the
   * call.
   */
  unary<Request, Response>(method: Method<Request, Response>, handler: UnaryHandler<Request, Response>): void {
    assert(!method.requestStream && !method.responseStream, "a unary method", { path: method.path });
    this.#register({
      kind: "unary",
      ...this.#routeTo(method),
      handler: handler as UnaryHandler<unknown, unknown>,
    });
  }

  /** Registers a server-streaming, client-streaming or bidirectional method. */
  streaming<Request, Response>(
    method: Method<Request, Response>,
    handler: (stream: ServerStream<Request, Response>) => void,
  ): void {
    assert(method.requestStream || method.responseStream, "a streaming method", { path: method.path });
    this.#register({
      kind: "stream",
      ...this.#routeTo(method),
      handler: handler as (stream: ServerStream<unknown, unknown>) => void,
    });
  }

  #register(route: Route): void {
    assert(!this.#routes.has(route.method.path), "one handler for each method", { path: route.method.path });
    this.#routes.set(route.method.path, route);
  }

  #routeTo<Request, Response>(method: Method<Request, Response>): Pick<Route, "method" | "chain"> {
    const served = method as Method<unknown, unknown>;
    return { method: served, chain: new InterceptorChain(served, this.#options.interceptors ?? [], this.#reporter) };
  }

  /** Registers the handler for non-gRPC requests. Without one, they get 404 (HTTP/1.1) or 415 (HTTP/2). */
  http1(handler: Http1Handler): void {
    this.#http1 = handler;
  }

  /** Takes ownership of a newly accepted stream. */
  accept(stream: ByteStream): void {
    const limit = this.#options.maxConnections ?? 10_000;
    if (this.#closing) stream.destroy();
    else if (this.#accepted.size < limit) this.#serve(stream, this.#accepted);
    else {
      this.#warnOfRefusal(stream.remote, limit);
      this.#acceptExcess(stream);
    }
  }

  #acceptExcess(stream: ByteStream): void {
    const { isProbe } = this.#options;
    if (isProbe === undefined) {
      stream.destroy();
      return;
    }
    const [oldest] = this.#excess;
    if (oldest !== undefined && this.#excess.size >= EXCESS_CONNECTIONS_MAX) {
      this.#excess.delete(oldest);
      oldest.destroy();
    }
    this.#serve(stream, this.#excess, isProbe);
  }

  #serve(stream: ByteStream, connections: Set<AcceptedConnection>, servesOnly?: RequestFilter): void {
    const hasOwnStallTimeout = (): boolean => accepted.hasOwnStallTimeout;
    const budgeted = this.memory === null ? stream : new BudgetedStream(stream, this.memory, hasOwnStallTimeout);
    const options = this.#connectionOptions();
    const accepted = new AcceptedConnection(budgeted, options, (closed) => this.#onClosed(closed), servesOnly);
    connections.add(accepted);
    this.#deadlines.add(accepted, HANDSHAKE_TIMEOUT_MS);
    budgeted.handle(accepted);
  }

  #warnOfRefusal(remote: string, limit: number): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#warnedAtMs < REFUSAL_WARNING_EVERY_MS) return;
    this.#warnedAtMs = nowMs;
    this.#options.trace.warn("too many connections; refusing new ones", { remote, limit });
  }

  /** Returns a connection for in-process calls on behalf of the client at `remote`. Only its calls need closing. */
  connectLocally(remote: string): LocalConnection {
    return new LocalConnection(remote, this.#connectionOptions());
  }

  #connectionOptions(): ServerConnectionOptions {
    const options = this.#options;
    const maxRequestBytes = options.maxRequestBytes ?? 4 * 1024 * 1024;
    return {
      trace: options.trace,
      reporter: this.#reporter,
      clock: options.clock,
      deadlines: this.#deadlines,
      responseBudget: this.#responseBudget,
      memory: this.memory,
      routes: this.#routes,
      http1: this.#http1,
      maxRequestBytes,
      maxBodyBytes: options.maxBodyBytes ?? maxRequestBytes,
      gunzip: options.gunzip ?? null,
      maxConcurrentStreams: options.maxConcurrentStreams ?? 4_096,
      streamQueueBytes: options.streamQueueBytes ?? 1024 * 1024,
      streamWindowBytes: options.streamWindowBytes ?? STREAM_WINDOW_BYTES,
      connectionQueueBytes: options.connectionQueueBytes ?? 64 * 1024 * 1024,
      minPingIntervalMs: options.minPingIntervalMs,
      pingWhileReceivingMs: options.pingWhileReceivingMs,
    };
  }

  #onClosed(accepted: AcceptedConnection): void {
    this.#deadlines.remove(accepted);
    this.#accepted.delete(accepted);
    this.#excess.delete(accepted);
    if (this.#accepted.size === 0) this.#whenEmpty?.();
  }

  /**
   * Refuses new calls, gives running calls `graceMs` to finish, then destroys the remaining connections. Resolves when
   * all are closed.
   */
  async close(graceMs: number): Promise<void> {
    this.#closing = true;
    for (const excess of this.#excess) excess.destroy();
    for (const accepted of this.#accepted) accepted.drain();
    if (this.#accepted.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = this.#options.clock.after(graceMs, () => {
          for (const accepted of this.#accepted) accepted.destroy();
        });
        this.#whenEmpty = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.#deadlines.close();
  }
}

/**
 * An accepted connection. Its protocol is unknown until its first bytes complete HTTP/2's preface or differ from it.
 */
class AcceptedConnection extends Expiring implements StreamHandler {
  readonly #stream: ByteStream;
  readonly #options: ServerConnectionOptions;
  readonly #onClosed: (accepted: AcceptedConnection) => void;
  readonly #servesOnly: RequestFilter | undefined;
  #http2: ServerConnection | null = null;
  #http1: Http1Connection | null = null;
  #first: Buffer = Buffer.alloc(0);
  /** True once SETTINGS arrived in time and the deadline was extended for the first call. */
  #awaitsFirstCall = false;
  /** True after an exception left the connection in an unknown state, while it is being destroyed. */
  #isBroken = false;

  constructor(
    stream: ByteStream,
    options: ServerConnectionOptions,
    onClosed: (accepted: AcceptedConnection) => void,
    servesOnly: RequestFilter | undefined,
  ) {
    super();
    this.#servesOnly = servesOnly;
    this.#stream = stream;
    this.#options = options;
    this.#onClosed = onClosed;
  }

  /** Whether the socket carries a call with a stall timeout of its own, which evicting the socket would cut short. */
  get hasOwnStallTimeout(): boolean {
    return [...(this.#http2?.http2.streams.values() ?? [])].some((call) => call.hasOwnStallTimeout);
  }

  data(bytes: Uint8Array): void {
    if (this.#isBroken) return;
    const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    try {
      if (this.#http2 !== null) this.#http2.http2.data(buffer);
      else if (this.#http1 !== null) this.#http1.data(buffer);
      else this.#detectProtocol(buffer);
    } catch (error) {
      this.#failed(error);
    }
  }

  #guarded(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    this.#options.reporter.report("connection handler failed", error, { remote: this.#stream.remote });
    this.#isBroken = true;
    this.#stream.destroy();
  }

  #detectProtocol(bytes: Buffer): void {
    const first = this.#first.length === 0 ? bytes : Buffer.concat([this.#first, bytes]);
    const length = Math.min(first.length, PREFACE.length);
    if (first.compare(PREFACE, 0, length, 0, length) !== 0) {
      this.#first = Buffer.alloc(0);
      this.#http1 = this.#makeHttp1();
      this.#http1.data(first);
    } else if (this.#servesOnly !== undefined) {
      this.#stream.destroy();
    } else if (length === PREFACE.length) {
      this.#first = Buffer.alloc(0);
      this.#http2 = new ServerConnection(this.#stream, this.#options, (step) =>
        turnsOf(this.#options.clock).next(() => this.#guarded(step)),
      );
      this.#http2.http2.data(first.subarray(PREFACE.length));
    } else {
      this.#first = first;
    }
  }

  #makeHttp1(): Http1Connection {
    const { reporter, http1, maxBodyBytes, deadlines } = this.#options;
    return new Http1Connection(this.#stream, {
      reporter,
      handler: http1,
      maxBodyBytes,
      servesOnly: this.#servesOnly,
      received: () => deadlines.remove(this),
      responded: () => deadlines.add(this, HTTP1_IDLE_TIMEOUT_MS),
    });
  }

  drained(): void {
    this.#guarded(() => {
      this.#http2?.http2.drained();
      this.#http1?.drained();
    });
  }

  closed(error: Error | null): void {
    this.#guarded(() => {
      this.#http2?.http2.disconnected(error);
      this.#http1?.closed();
    });
    this.#onClosed(this);
  }

  drain(): void {
    if (this.#http2 !== null) this.#http2.drain();
    else if (this.#http1 !== null) this.#http1.drain();
    else this.#stream.end();
  }

  destroy(): void {
    this.#stream.destroy();
  }

  expired(): void {
    const http2 = this.#http2;
    if (http2?.hadCalls) return;
    if (http2?.http2.hasPeerSettings && !this.#awaitsFirstCall) {
      this.#awaitsFirstCall = true;
      this.#options.deadlines.add(this, FIRST_CALL_TIMEOUT_MS - HANDSHAKE_TIMEOUT_MS);
      return;
    }
    this.#options.trace.debug("closing idle connection", { remote: this.#stream.remote });
    if (http2?.http2.hasPeerSettings) http2.drain();
    else this.#stream.destroy();
  }
}
