/** The transport-independent part of serving one connection's calls: handlers, deadlines, metrics and statuses. */
import { CodecError, type Method, type Pieces } from "../base/codec.ts";
import type { Clock } from "../env/clock.ts";
import type { Trace } from "../env/trace.ts";
import type { Deadlines } from "./deadlines.ts";
import { DeferredResponses, type DeferredResponsesOwner, type ResponseBudget } from "./deferred-responses.ts";
import type { ErrorReporter } from "./error-reporter.ts";
import type { RequestHead } from "./heads.ts";
import { MESSAGE_MAX_BYTES } from "./messages.ts";
import type { CallOwner, Route, ServerRpc } from "./server-call.ts";
import { GrpcError, StatusCode } from "./status.ts";

/** Placeholder for a request that was already passed to its stream handler. */
const HANDED_OVER = new Uint8Array(0);

export interface SlowCalls {
  /** Calls that take longer than this are reported. */
  readonly thresholdMs: number;
  report(call: SlowCall): void;
}

export interface SlowCall {
  readonly path: string;
  /** "host:port" of the client. */
  readonly remote: string;
  readonly tookMs: number;
  readonly requestBytes: number;
}

export interface CallRunnerOptions {
  readonly trace: Trace;
  readonly reporter: ErrorReporter;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly responseBudget: ResponseBudget;
  readonly routes: ReadonlyMap<string, Route>;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  /**
   * Limit on unsent response bytes over all streams. Above it, deferred responses wait and new calls are refused. The
   * same limit applies to a single stream's queue and to the total of incomplete requests.
   */
  readonly connectionQueueBytes: number;
  /** Receives each call's duration. If null, durations are not measured. */
  readonly callEnded: ((method: Method<unknown, unknown>, seconds: number) => void) | null;
  /** If null, slow calls are not reported. */
  readonly slowCalls: SlowCalls | null;
}

export abstract class CallRunner implements CallOwner, DeferredResponsesOwner {
  readonly remote: string;
  readonly commonName: string | null;
  protected readonly options: CallRunnerOptions;
  protected readonly deferred: DeferredResponses;

  constructor(remote: string, commonName: string | null, options: CallRunnerOptions) {
    this.remote = remote;
    this.commonName = commonName;
    this.options = options;
    this.deferred = new DeferredResponses(options.responseBudget, this);
  }

  abstract get hasCapacity(): boolean;
  abstract resumeCredit(call: ServerRpc): void;
  /** Sends or queues one response. Returns false if the handler should wait for `drained`. */
  protected abstract transmit(call: ServerRpc, bytes: Uint8Array): boolean;
  protected abstract transmitPieces(call: ServerRpc, message: Pieces): boolean;
  /** Sends `call.error` after the queued responses. */
  protected abstract transmitStatus(call: ServerRpc): void;
  /** Tells the client that its stream was terminated because its send queue overflowed. */
  protected abstract overflowed(call: ServerRpc): void;

  protected start(call: ServerRpc, head: RequestHead): void {
    const route = this.options.routes.get(head.path);
    if (route === undefined) {
      this.finish(call, new GrpcError(StatusCode.UNIMPLEMENTED, `unknown method ${head.path}`));
      return;
    }
    if (head.timeoutMalformed) {
      this.finish(call, new GrpcError(StatusCode.INTERNAL, "malformed grpc-timeout"));
      return;
    }
    call.route = route;
    route.counts.started++;
    if (this.options.callEnded !== null) call.startedMs = this.options.clock.monotonicMs();
    // The deadline also covers the time the request body takes to arrive.
    if (head.timeoutMs !== null) this.options.deadlines.add(call, head.timeoutMs);
    if (route.kind === "stream") this.run(call, () => route.handler(call));
  }

  /** Handles one complete request message. Not used for a unary request that arrived in a single frame. */
  received(call: ServerRpc, bytes: Uint8Array): void {
    const { route } = call;
    if (call.finished || route === null) return;
    if (!route.method.requestStream) {
      if (call.request !== null) throw new GrpcError(StatusCode.INTERNAL, "more than one request message");
      call.request = route.kind === "unary" ? bytes : HANDED_OVER;
    }
    if (route.kind === "stream") call.handler?.message(this.#decode(route, bytes));
  }

  #decode(route: Route, bytes: Uint8Array): unknown {
    route.counts.receivedMessages++;
    route.counts.receivedBytes += bytes.length;
    try {
      return route.method.request.decode(bytes);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new GrpcError(StatusCode.INTERNAL, `malformed request: ${error.message}`);
    }
  }

  /** Called when the client has half-closed the call. */
  requestsEnded(call: ServerRpc): void {
    const { route, handler } = call;
    if (call.finished || route === null) return;
    if (!route.method.requestStream && call.request === null)
      this.abort(call, new GrpcError(StatusCode.INTERNAL, "the request message is missing"));
    else if (route.kind === "unary") this.#runUnary(call, route);
    else if (handler !== null) this.run(call, () => handler.ended());
  }

  #runUnary(call: ServerRpc, route: Route & { kind: "unary" }): void {
    let response: unknown;
    try {
      response = route.handler(this.#decode(route, call.request as Uint8Array), call);
      call.request = null;
      if (!(response instanceof Promise)) {
        this.#respond(call, route, response);
        return;
      }
    } catch (error) {
      this.fail(call, error);
      return;
    }
    // Only asynchronous responses can be slow, so the synchronous fast path does not read the clock.
    if (this.options.slowCalls !== null) call.deferredAtMs = this.options.clock.monotonicMs();
    response.then(
      (result) => this.deferred.add(call, result),
      (error) => this.fail(call, error),
    );
  }

  whenWritable(call: ServerRpc, action: () => void): void {
    this.deferred.add(call, action);
  }

  sendDeferred(call: ServerRpc, result: unknown): void {
    const route = call.route as Route;
    if (route.kind === "stream") this.run(call, result as () => void);
    else this.run(call, () => this.#respond(call, route, typeof result === "function" ? result() : result));
  }

  #respond(call: ServerRpc, route: Route, response: unknown): void {
    if (call.finished) return;
    const { response: codec } = route.method;
    const message = codec.pieces?.(response) ?? null;
    if (message === null) this.sendResponse(call, codec.encode(response));
    else this.sendPieces(call, checkSize(message));
    this.finish(call, null);
  }

  protected run(call: ServerRpc, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(call, error);
    }
  }

  /** Ends the call after a handler or codec threw. Anything but a `GrpcError` is logged and sent as INTERNAL. */
  fail(call: ServerRpc, error: unknown): void {
    if (error instanceof GrpcError) {
      this.finish(call, error);
    } else {
      this.options.reporter.report("gRPC handler failed", error, { method: call.head?.path ?? "" });
      this.finish(call, new GrpcError(StatusCode.INTERNAL, "internal error"));
    }
    if (call.handler !== null && !call.cancelled) this.cancel(call);
  }

  sendResponse(call: ServerRpc, bytes: Uint8Array): boolean {
    if (call.detached) return true;
    countSent(call, bytes.length);
    return this.#checkOverflow(call, this.transmit(call, bytes));
  }

  sendPieces(call: ServerRpc, message: Pieces): boolean {
    if (call.detached) return true;
    countSent(call, message.length);
    return this.#checkOverflow(call, this.transmitPieces(call, message));
  }

  #checkOverflow(call: ServerRpc, more: boolean): boolean {
    if (!more && call.route?.kind === "stream" && call.queuedBytes > this.options.connectionQueueBytes) {
      // Bounds the memory used by a handler that ignores backpressure.
      this.options.trace.warn("stream send queue overflowed", { method: call.head?.path ?? "", remote: this.remote });
      this.overflowed(call);
      this.cancel(call);
    }
    return more;
  }

  /** Ends a call with a status. Does nothing if the call has already ended. */
  finish(call: ServerRpc, error: GrpcError | null): void {
    if (call.finished) return;
    this.#count(call, error?.code ?? StatusCode.OK);
    call.finished = true;
    call.error = error;
    this.options.deadlines.remove(call);
    if (!call.detached) this.transmitStatus(call);
  }

  #count({ route, startedMs, deferredAtMs, bodyBytes: requestBytes }: ServerRpc, code: number): void {
    if (route === null) return;
    route.counts.ended[code] = (route.counts.ended[code] ?? 0) + 1;
    const { callEnded, slowCalls, clock } = this.options;
    callEnded?.(route.method, (clock.monotonicMs() - startedMs) / 1000);
    if (slowCalls === null || deferredAtMs === 0) return;
    const tookMs = clock.monotonicMs() - deferredAtMs;
    const { path } = route.method;
    if (tookMs > slowCalls.thresholdMs) slowCalls.report({ path, remote: this.remote, tookMs, requestBytes });
  }

  drained(call: ServerRpc): void {
    const handler = call.handler;
    if (handler?.drained !== undefined) this.run(call, () => handler.drained?.());
  }

  queueShrank(): void {
    this.deferred.resume();
  }

  abort(call: ServerRpc, error: GrpcError): void {
    if (call.finished) return;
    this.finish(call, error);
    this.cancel(call);
  }

  /** Marks the call as cancelled and notifies its handler and listeners, once. */
  cancel(call: ServerRpc): void {
    if (call.cancelled) return;
    if (!call.finished) this.#count(call, StatusCode.CANCELLED);
    call.cancelled = true;
    call.finished = true;
    this.options.deadlines.remove(call);
    const handler = call.handler;
    call.handler = null;
    if (handler !== null) this.run(call, () => handler.cancelled());
    for (const waiter of call.cancelListeners ?? []) this.run(call, waiter);
  }
}

function countSent({ route }: ServerRpc, bytes: number): void {
  if (route === null) return;
  route.counts.sentMessages++;
  route.counts.sentBytes += bytes;
}

/** Throws RESOURCE_EXHAUSTED with etcd's error text if the message exceeds the maximum size. */
function checkSize(message: Pieces): Pieces {
  const { length } = message;
  if (length <= MESSAGE_MAX_BYTES) return message;
  const text = `grpc: trying to send message larger than max (${length} vs. ${MESSAGE_MAX_BYTES})`;
  throw new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text);
}
