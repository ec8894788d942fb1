/** The server's side of the calls of one connection, whatever carries them: handlers, deadlines, metrics and statuses. */
import { CodecError, type Method, type Pieces } from "../base/codec.ts";
import type { Clock } from "../env/clock.ts";
import type { Trace } from "../env/trace.ts";
import type { Bugs } from "./bugs.ts";
import type { Deadlines } from "./deadlines.ts";
import { type AnswerTime, LateAnswers, type LateAnswersOwner } from "./deferred-responses.ts";
import type { RequestHead } from "./heads.ts";
import { MESSAGE_MAX_BYTES } from "./messages.ts";
import type { CallOwner, Route, ServerRpc } from "./server-call.ts";
import { GrpcError, StatusCode } from "./status.ts";

/** In place of a request that its handler has. */
const HANDED_OVER = new Uint8Array(0);

export interface SlowCalls {
  /** They took longer than that. */
  readonly overMs: number;
  told(call: SlowCall): void;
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
  readonly bugs: Bugs;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly answerTime: AnswerTime;
  readonly routes: ReadonlyMap<string, Route>;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  /**
   * Unsent responses over all streams, above which late answers wait and new calls are refused. Also the most for one
   * stream, and for incomplete requests.
   */
  readonly connectionQueueBytes: number;
  /** Null: call durations are not measured. */
  readonly callEnded: ((method: Method<unknown, unknown>, seconds: number) => void) | null;
  /** Null: slow calls are not reported. */
  readonly slowCalls: SlowCalls | null;
}

export abstract class CallRunner implements CallOwner, LateAnswersOwner {
  readonly remote: string;
  readonly commonName: string | null;
  protected readonly options: CallRunnerOptions;
  protected readonly late: LateAnswers;

  constructor(remote: string, commonName: string | null, options: CallRunnerOptions) {
    this.remote = remote;
    this.commonName = commonName;
    this.options = options;
    this.late = new LateAnswers(options.answerTime, this);
  }

  abstract get hasRoom(): boolean;
  abstract resumeCredit(call: ServerRpc): void;
  /** Sends or queues one response. False: the handler should wait for `drained`. */
  protected abstract transmit(call: ServerRpc, bytes: Uint8Array): boolean;
  protected abstract transmitPieces(call: ServerRpc, message: Pieces): boolean;
  /** Sends `call.error` after the queued responses. */
  protected abstract transmitStatus(call: ServerRpc): void;
  /** Tells the client that its stream ends because too much is queued. */
  protected abstract overflowed(call: ServerRpc): void;

  // ------------------------------------------------------------------------------------------------- requests come in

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
    // The time runs while the request is still on its way, too.
    if (head.timeoutMs !== null) this.options.deadlines.add(call, head.timeoutMs);
    if (route.kind === "stream") this.run(call, () => route.handler(call));
  }

  /** One whole message of a call whose request did not come in one piece. */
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

  /** The client has sent its last message. */
  requestsEnded(call: ServerRpc): void {
    const { route, handler } = call;
    if (call.finished || route === null) return;
    if (!route.method.requestStream && call.request === null)
      this.abort(call, new GrpcError(StatusCode.INTERNAL, "the request message is missing"));
    else if (route.kind === "unary") this.#runUnary(call, route);
    else if (handler !== null) this.run(call, () => handler.ended());
  }

  // -------------------------------------------------------------------------------------------------- handlers run

  #runUnary(call: ServerRpc, route: Route & { kind: "unary" }): void {
    let response: unknown;
    try {
      response = route.handler(this.#decode(route, call.request as Uint8Array), call);
      call.request = null;
      if (!(response instanceof Promise)) {
        this.#answer(call, route, response);
        return;
      }
    } catch (error) {
      this.fail(call, error);
      return;
    }
    // Nothing is slow that was answered at once, and those are to cost nothing.
    if (this.options.slowCalls !== null) call.waitsSinceMs = this.options.clock.monotonicMs();
    response.then(
      (answer) => this.late.add(call, answer),
      (error) => this.fail(call, error),
    );
  }

  whenRoom(call: ServerRpc, action: () => void): void {
    this.late.add(call, action);
  }

  answerLate(call: ServerRpc, answer: unknown): void {
    const route = call.route as Route;
    if (route.kind === "stream") this.run(call, answer as () => void);
    else this.run(call, () => this.#answer(call, route, typeof answer === "function" ? answer() : answer));
  }

  #answer(call: ServerRpc, route: Route, response: unknown): void {
    if (call.finished) return;
    const { response: codec } = route.method;
    const message = codec.pieces?.(response) ?? null;
    if (message === null) this.sendResponse(call, codec.encode(response));
    else this.sendPieces(call, checked(message));
    this.finish(call, null);
  }

  protected run(call: ServerRpc, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(call, error);
    }
  }

  /** A handler or a codec threw. */
  fail(call: ServerRpc, error: unknown): void {
    if (error instanceof GrpcError) {
      this.finish(call, error);
    } else {
      this.options.bugs.report("a handler failed", error, { method: call.head?.path ?? "" });
      this.finish(call, new GrpcError(StatusCode.INTERNAL, "internal error"));
    }
    if (call.handler !== null && !call.cancelled) this.cancel(call);
  }

  // ------------------------------------------------------------------------------------------------ responses go out

  sendResponse(call: ServerRpc, bytes: Uint8Array): boolean {
    if (call.detached) return true;
    countSent(call, bytes.length);
    return this.#sentOne(call, this.transmit(call, bytes));
  }

  sendPieces(call: ServerRpc, message: Pieces): boolean {
    if (call.detached) return true;
    countSent(call, message.length);
    return this.#sentOne(call, this.transmitPieces(call, message));
  }

  #sentOne(call: ServerRpc, more: boolean): boolean {
    if (!more && call.route?.kind === "stream" && call.queuedBytes > this.options.connectionQueueBytes) {
      // A handler that does not wait for `drained` must not fill the memory.
      this.options.trace.warn("a stream's queue overflowed", { method: call.head?.path ?? "", remote: this.remote });
      this.overflowed(call);
      this.cancel(call);
    }
    return more;
  }

  /** Ends a call with a status; the first end counts. */
  finish(call: ServerRpc, error: GrpcError | null): void {
    if (call.finished) return;
    this.#count(call, error?.code ?? StatusCode.OK);
    call.finished = true;
    call.error = error;
    this.options.deadlines.remove(call);
    if (!call.detached) this.transmitStatus(call);
  }

  #count({ route, startedMs, waitsSinceMs, bodyBytes: requestBytes }: ServerRpc, code: number): void {
    if (route === null) return;
    route.counts.ended[code] = (route.counts.ended[code] ?? 0) + 1;
    const { callEnded, slowCalls, clock } = this.options;
    callEnded?.(route.method, (clock.monotonicMs() - startedMs) / 1000);
    if (slowCalls === null || waitsSinceMs === 0) return;
    const tookMs = clock.monotonicMs() - waitsSinceMs;
    const { path } = route.method;
    if (tookMs > slowCalls.overMs) slowCalls.told({ path, remote: this.remote, tookMs, requestBytes });
  }

  drained(call: ServerRpc): void {
    const handler = call.handler;
    if (handler?.drained !== undefined) this.run(call, () => handler.drained?.());
  }

  relieved(): void {
    this.late.relieved();
  }

  // ------------------------------------------------------------------------------------------------------- endings

  abort(call: ServerRpc, error: GrpcError): void {
    if (call.finished) return;
    this.finish(call, error);
    this.cancel(call);
  }

  /** The client no longer waits for the call: tells its handler, once. */
  cancel(call: ServerRpc): void {
    if (call.cancelled) return;
    if (!call.finished) this.#count(call, StatusCode.CANCELLED);
    call.cancelled = true;
    call.finished = true;
    this.options.deadlines.remove(call);
    const handler = call.handler;
    call.handler = null;
    if (handler !== null) this.run(call, () => handler.cancelled());
    for (const waiter of call.waiters ?? []) this.run(call, waiter);
  }
}

function countSent({ route }: ServerRpc, bytes: number): void {
  if (route === null) return;
  route.counts.sentMessages++;
  route.counts.sentBytes += bytes;
}

/** Refused as etcd refuses it, where it is longer than one message may be. */
function checked(message: Pieces): Pieces {
  const { length } = message;
  if (length <= MESSAGE_MAX_BYTES) return message;
  const text = `grpc: trying to send message larger than max (${length} vs. ${MESSAGE_MAX_BYTES})`;
  throw new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text);
}
