/** The transport-independent part of serving one connection's calls: interceptors, handlers, deadlines and statuses. */

import { CodecError, type Pieces } from "../base/codec.ts";
import { owned } from "../base/owned-bytes.ts";
import type { Clock } from "../env/clock.ts";
import type { Trace } from "../env/trace.ts";
import type { Deadlines } from "./deadlines.ts";
import { DeferredResponses, type DeferredResponsesOwner, type ResponseBudget } from "./deferred-responses.ts";
import type { ErrorReporter } from "./error-reporter.ts";
import type { RequestHead } from "./heads.ts";
import type { Refusal } from "./interceptors.ts";
import type { MemoryAccount } from "./memory-account.ts";
import type { MemoryBudget } from "./memory-budget.ts";
import { MESSAGE_MAX_BYTES } from "./messages.ts";
import type { CallOwner, Route, ServerRpc } from "./server-call.ts";
import { GrpcError, StatusCode } from "./status.ts";

/** Placeholder for a request that was already passed to its stream handler. */
const HANDED_OVER = new Uint8Array(0);
/** Stands for the client's half-close in a stream's backlog. */
const HALF_CLOSE = new Uint8Array(0);
/** Approximate heap overhead of a message in a backlog. */
const BACKLOG_ENTRY_BYTES = 128;

type UnaryRoute = Route & { kind: "unary" };
type StreamRoute = Route & { kind: "stream" };

export interface CallRunnerOptions {
  readonly trace: Trace;
  readonly reporter: ErrorReporter;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly responseBudget: ResponseBudget;
  readonly memory: MemoryBudget | null;
  readonly routes: ReadonlyMap<string, Route>;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  /**
   * Limit on unsent response bytes over all streams. Above it, deferred responses wait and new calls are refused. The
   * same limit applies to what a stream sends despite backpressure, to the total of incomplete requests, and to that
   * of the backlogs.
   */
  readonly connectionQueueBytes: number;
}

/** A callback that waits among the deferred responses. */
class WhenWritable {
  readonly action: () => void;

  constructor(action: () => void) {
    this.action = action;
  }
}

export abstract class CallRunner implements CallOwner, DeferredResponsesOwner {
  readonly remote: string;
  readonly commonName: string | null;
  protected readonly options: CallRunnerOptions;
  protected readonly deferred: DeferredResponses;
  readonly #resumeDeferred = (): void => this.deferred.resume();
  #backlogBytes = 0;

  constructor(remote: string, commonName: string | null, options: CallRunnerOptions) {
    this.remote = remote;
    this.commonName = commonName;
    this.options = options;
    this.deferred = new DeferredResponses(options.responseBudget, this);
  }

  /** Unsent response bytes over all calls. */
  protected abstract get queuedBytes(): number;
  abstract resumeCredit(call: ServerRpc): void;
  /** Sends or queues one response. Returns false if the handler should wait for `drained`. */
  protected abstract transmit(call: ServerRpc, bytes: Uint8Array): boolean;
  protected abstract transmitPieces(call: ServerRpc, message: Pieces): boolean;
  /** Sends `call.error` after the queued responses. */
  protected abstract transmitStatus(call: ServerRpc): void;
  /** Tells the client that its stream was terminated because its send queue overflowed. */
  protected abstract overflowed(call: ServerRpc): void;
  /** Returns a number that changes whenever the client reads the call's responses. */
  protected abstract progressOf(call: ServerRpc): number;
  /** Ends the call without a status, which could only follow its queued responses, and drops those. */
  protected abstract evict(call: ServerRpc): void;

  protected get hasCapacity(): boolean {
    return this.queuedBytes <= this.options.connectionQueueBytes;
  }

  requestCapacity(): boolean {
    if (!this.hasCapacity) return false;
    const { memory } = this.options;
    if (memory === null || !memory.isTight || memory.isSmall(this.queuedBytes)) return true;
    memory.whenRoom(this.#resumeDeferred);
    return false;
  }

  openAccount(call: ServerRpc): MemoryAccount | null {
    const { memory } = this.options;
    if (memory === null) return null;
    return memory.open({
      remote: this.remote,
      progress: () => this.progressOf(call),
      evict: () => this.evict(call),
      hasOwnStallTimeout: () => call.hasOwnStallTimeout,
    });
  }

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
    // The deadline also covers the time the request body takes to arrive.
    if (head.timeoutMs !== null) this.options.deadlines.add(call, head.timeoutMs);
    const failure = route.chain.started(call);
    if (failure !== null) this.finish(call, failure);
    else if (route.kind === "stream") this.#admitStream(call, route);
  }

  #admit(call: ServerRpc, route: Route, request: unknown): Refusal | Promise<Refusal> {
    if (route.chain.needsSyncTime || route.kind === "stream") call.timedFromMs = this.options.clock.monotonicMs();
    return route.chain.admit(call, request);
  }

  #admitStream(call: ServerRpc, route: StreamRoute): void {
    const refusal = this.#admit(call, route, null);
    if (!(refusal instanceof Promise)) {
      this.#runStream(call, route, refusal);
      return;
    }
    call.backlog = [];
    call.pause();
    call.guard(refusal.then((decided) => this.#runStream(call, route, decided)));
  }

  #runStream(call: ServerRpc, route: StreamRoute, refusal: Refusal): void {
    if (refusal !== null) this.finish(call, refusal);
    if (call.finished) return;
    if (call.backlog !== null) call.resume();
    const backlog = this.#takeBacklog(call);
    this.run(call, () => {
      route.handler(call);
      for (const bytes of backlog) {
        if (call.finished) break;
        if (bytes === HALF_CLOSE) call.handler?.ended();
        else call.handler?.message(this.#decode(call, route, bytes));
      }
    });
  }

  /** Flow control does not bound the backlogs, because a client can open many streams and compress its messages. */
  #addToBacklog(backlog: Uint8Array[], bytes: Uint8Array): void {
    backlog.push(owned(bytes));
    this.#backlogBytes += bytes.length + BACKLOG_ENTRY_BYTES;
    if (this.#backlogBytes > this.options.connectionQueueBytes)
      throw new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "too many waiting requests");
  }

  #takeBacklog(call: ServerRpc): readonly Uint8Array[] {
    const backlog = call.backlog ?? [];
    call.backlog = null;
    for (const bytes of backlog) this.#backlogBytes -= bytes.length + BACKLOG_ENTRY_BYTES;
    return backlog;
  }

  /** Handles one complete request message. Not used for a unary request that arrived in a single frame. */
  received(call: ServerRpc, bytes: Uint8Array): void {
    const { route } = call;
    if (call.finished || route === null) return;
    if (!route.method.requestStream) {
      if (call.request !== null) throw new GrpcError(StatusCode.INTERNAL, "more than one request message");
      call.request = route.kind === "unary" ? bytes : HANDED_OVER;
      // A stream's handler may keep its only request for as long as the stream lasts.
      if (route.kind === "stream") bytes = owned(bytes);
    }
    if (call.backlog !== null) this.#addToBacklog(call.backlog, bytes);
    else if (route.kind === "stream") call.handler?.message(this.#decode(call, route, bytes));
  }

  #decode(call: ServerRpc, route: Route, bytes: Uint8Array): unknown {
    const failure = route.chain.received(call, bytes.length);
    if (failure !== null) throw failure;
    try {
      return route.method.request.decode(bytes);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new GrpcError(StatusCode.INTERNAL, `malformed request: ${error.message}`);
    }
  }

  /** Called when the client has half-closed the call. */
  requestsEnded(call: ServerRpc): void {
    const { route, handler, backlog } = call;
    if (call.finished || route === null) return;
    if (!route.method.requestStream && call.request === null)
      this.abort(call, new GrpcError(StatusCode.INTERNAL, "the request message is missing"));
    else if (route.kind === "unary") this.#runUnary(call, route);
    else if (backlog !== null) this.run(call, () => this.#addToBacklog(backlog, HALF_CLOSE));
    else if (handler !== null) this.run(call, () => handler.ended());
  }

  #runUnary(call: ServerRpc, route: UnaryRoute): void {
    let response: unknown;
    try {
      const request = this.#decode(call, route, call.request as Uint8Array);
      call.request = null;
      const refusal = this.#admit(call, route, request);
      response =
        refusal instanceof Promise
          ? refusal.then((decided) => this.#handleUnary(call, route, request, decided))
          : this.#handleUnary(call, route, request, refusal);
      if (!(response instanceof Promise)) {
        this.#respond(call, route, response);
        return;
      }
    } catch (error) {
      this.fail(call, error);
      return;
    }
    call.timedFromMs ??= this.options.clock.monotonicMs();
    response.then(
      (result) =>
        typeof result === "function" ? this.deferred.add(call, result) : this.deferred.addBuilt(call, result),
      (error) => this.fail(call, error),
    );
  }

  /** Returns the handler's result, or null if the call has ended instead. */
  #handleUnary(call: ServerRpc, route: UnaryRoute, request: unknown, refusal: Refusal): unknown {
    if (refusal !== null) this.finish(call, refusal);
    return call.finished ? null : route.handler(request, call);
  }

  whenWritable(call: ServerRpc, action: () => void): void {
    this.deferred.add(call, new WhenWritable(action));
  }

  sendDeferred(call: ServerRpc, result: unknown): void {
    const route = call.route as Route;
    if (result instanceof WhenWritable) this.run(call, result.action);
    else this.run(call, () => this.#respond(call, route, typeof result === "function" ? result() : result));
  }

  #respond(call: ServerRpc, route: Route, response: unknown): void {
    if (call.finished) return;
    const { response: codec } = route.method;
    const message = codec.pieces?.(response) ?? null;
    if (message === null) this.sendResponse(call, codec.encode(response), response);
    else this.sendPieces(call, message, response);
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

  sendResponse(call: ServerRpc, bytes: Uint8Array, response: unknown): boolean {
    return !this.#maySend(call, bytes.length, response) || this.#checkOverflow(call, this.transmit(call, bytes));
  }

  sendPieces(call: ServerRpc, message: Pieces, response: unknown): boolean {
    if (!this.#maySend(call, message.length, response)) return true;
    return this.#checkOverflow(call, this.transmitPieces(call, message));
  }

  #maySend(call: ServerRpc, bytes: number, response: unknown): boolean {
    if (call.detached) return false;
    const failure = whyTooLarge(bytes) ?? call.route?.chain.sent(call, bytes, response) ?? null;
    if (failure !== null) this.abort(call, failure);
    call.excessBytes = call.blocked ? call.excessBytes + bytes : 0;
    return !call.finished;
  }

  /** The message that fills a stream's queue may have any size: its handler cannot send less than one message. */
  #checkOverflow(call: ServerRpc, more: boolean): boolean {
    if (more || call.route?.kind !== "stream") return more;
    if (Math.min(call.excessBytes, call.queuedBytes) > this.options.connectionQueueBytes) {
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
    call.error = this.#end(call, error?.code ?? StatusCode.OK) ?? error;
    if (!call.detached) this.transmitStatus(call);
  }

  /** Marks the call as finished and tells the interceptors. Returns the status that replaces `code`, if one failed. */
  #end(call: ServerRpc, code: number): Refusal {
    call.finished = true;
    this.options.deadlines.remove(call);
    if (call.backlog !== null) this.#takeBacklog(call);
    const durationMs = call.timedFromMs === null ? 0 : this.options.clock.monotonicMs() - call.timedFromMs;
    return call.route?.chain.ended(call, code, durationMs) ?? null;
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
    call.cancelled = true;
    if (!call.finished) this.#end(call, StatusCode.CANCELLED);
    const handler = call.handler;
    call.handler = null;
    if (handler !== null) this.run(call, () => handler.cancelled());
    for (const waiter of call.cancelListeners ?? []) this.run(call, waiter);
  }
}

/** Returns RESOURCE_EXHAUSTED with etcd's error text if a message of this length exceeds the maximum size. */
function whyTooLarge(length: number): GrpcError | null {
  if (length <= MESSAGE_MAX_BYTES) return null;
  const text = `grpc: trying to send message larger than max (${length} vs. ${MESSAGE_MAX_BYTES})`;
  return new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text);
}
