/** A gRPC client channel: a lazily dialled connection to one address, with reconnect backoff. */
import type { Method } from "../base/codec.ts";
import type { Prng } from "../base/prng.ts";
import type { Clock, Timer } from "../env/clock.ts";
import type { AddressChoice, StreamAddress, StreamNetwork } from "../env/streams.ts";
import {
  type CallOptions,
  type ClientCall,
  type ClientStream,
  type ClientStreamHandler,
  GrpcConnection,
  type UnaryDone,
} from "./connection.ts";
import type { MessageLimits } from "./messages.ts";
import { GrpcError, StatusCode } from "./status.ts";

export interface ChannelOptions {
  readonly network: StreamNetwork;
  readonly address: StreamAddress;
  /** Chooses among the IP addresses of a name, in each dial. Default: the order of the resolver. */
  readonly choice?: AddressChoice | undefined;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly authority?: string;
  readonly messageLimits?: MessageLimits | undefined;
  /** See `ConnectionOptions`. */
  readonly keepsResponses?: boolean | undefined;
  /** The `:scheme` of every request. Default: "http". */
  readonly scheme?: "http" | "https";
  /** Timeout for connecting and receiving the server's SETTINGS. Default: 5 s. */
  readonly dialTimeoutMs?: number;
  /** See `ConnectionOptions`. */
  readonly lingerMs?: number;
}

const BACKOFF_FIRST_MS = 50;
const BACKOFF_MAX_MS = 3_000;

/**
 * Sends calls to one address over one connection at a time. The first call dials, and so does the first call after a
 * disconnect. During backoff, calls fail fast with UNAVAILABLE and `reached` false; the caller decides whether to
 * retry.
 */
export class GrpcChannel {
  readonly #options: ChannelOptions;
  #connection: GrpcConnection | null = null;
  #dialTimer: Timer | null = null;
  #backoffMs = BACKOFF_FIRST_MS;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  /**
   * Why the last connection failed, such as a rejected certificate. Repeated in backoff errors, because a caller that
   * retries reports only its last error.
   */
  #cause: Error | null = null;
  #hasDialTimedOut = false;
  #closed = false;

  constructor(options: ChannelOptions) {
    this.#options = options;
  }

  /** Starts a unary call. `done` is called exactly once, and never synchronously. */
  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
    done: UnaryDone<Response>,
  ): ClientCall {
    const connection = this.#usableConnection();
    if (connection !== null) return connection.unary(method, request, options, done);
    queueMicrotask(() => done(this.#unavailableError(), null));
    return NOTHING_TO_CANCEL;
  }

  /** Starts a streaming call. `handler.closed` is called exactly once. */
  stream<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    handler: ClientStreamHandler<Response>,
  ): ClientStream<Request> {
    const connection = this.#usableConnection();
    if (connection !== null) return connection.stream(method, options, handler);
    queueMicrotask(() => handler.closed(this.#unavailableError()));
    return {
      ...NOTHING_TO_CANCEL,
      send: () => true,
      sendEncoded: () => true,
      end() {},
      queuedBytes: 0,
      pause() {},
      resume() {},
    };
  }

  /** A unary call as a promise; rejects with `GrpcError`. */
  callUnary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.unary(method, request, options, (error, response) => {
        if (error === null) resolve(response as Response);
        else reject(error);
      });
    });
  }

  /** The current connection, or null before the first call, during backoff and after `close`. */
  get connection(): GrpcConnection | null {
    return this.#connection;
  }

  /** Whether the last dial got no response within `dialTimeoutMs`. */
  get hasDialTimedOut(): boolean {
    return this.#hasDialTimedOut;
  }

  close(): void {
    this.#closed = true;
    this.#dialTimer?.cancel();
    this.#connection?.close();
    this.#connection = null;
  }

  #usableConnection(): GrpcConnection | null {
    if (this.#closed) return null;
    const connection = this.#connection;
    if (connection !== null && connection.state !== "closed" && !connection.draining) return connection;
    if (this.#options.clock.monotonicMs() < this.#retryAtMs) return null;
    return this.#dial();
  }

  #unavailableError(): GrpcError {
    const cause = this.#cause === null ? "" : ` (${this.#cause.message})`;
    const text = this.#closed ? "the channel is closed" : `cannot connect${cause}; backing off`;
    return new GrpcError(StatusCode.UNAVAILABLE, text, false);
  }

  #dial(): GrpcConnection {
    const { network, address, choice, clock, prng, authority, scheme, lingerMs } = this.#options;
    const connection = new GrpcConnection(network.connect(address, choice), {
      clock,
      lingerMs,
      messageLimits: this.#options.messageLimits,
      keepsResponses: this.#options.keepsResponses,
      ...(authority === undefined ? {} : { authority }),
      ...(scheme === undefined ? {} : { scheme }),
    });
    this.#connection = connection;
    this.#hasDialTimedOut = false;
    this.#dialTimer?.cancel();
    const timer = clock.after(this.#options.dialTimeoutMs ?? 5_000, () => {
      this.#hasDialTimedOut = true;
      connection.close();
    });
    this.#dialTimer = timer;
    connection.onReady(() => {
      timer.cancel();
      this.#backoffMs = BACKOFF_FIRST_MS;
    });
    connection.onClosed((error) => {
      timer.cancel();
      if (this.#connection !== connection) return;
      this.#connection = null;
      this.#cause = error;
      this.#retryAtMs = clock.monotonicMs() + this.#backoffMs * (0.5 + prng.float() / 2);
      this.#backoffMs = Math.min(BACKOFF_MAX_MS, this.#backoffMs * 2);
    });
    return connection;
  }
}

const NOTHING_TO_CANCEL: ClientCall = { cancel() {} };
