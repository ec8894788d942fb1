/** A row's gRPC stream, whose responses are awaited one at a time. */
import type { Method } from "../../base/codec.ts";
import type { Input } from "../../client/request.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { type EtcdError, endingOf, exchangeOf, methodName } from "./exchange.ts";
import type { Pattern } from "./pattern.ts";
import type { Probe } from "./probe.ts";
import { RowEnded } from "./result.ts";
import { type OpenStream, requestOf, type SendOptions } from "./store.ts";

/** Far more than any row provokes, so that only a store that never stops sending reaches it. */
const RESPONSES_MAX = 100_000;

/** A stream that is cancelled when its row ends. Methods reject with `RowEnded`. */
export class Stream<Request, Response> {
  readonly #probe: Probe;
  readonly #method: Method<Request, Response>;
  readonly #open: OpenStream<Request>;
  readonly #queue: Response[] = [];
  #request: Request;
  #received = 0;
  #end: GrpcError | "ok" | null = null;
  #wake: () => void = () => undefined;

  /** Opens the stream and sends its first request. */
  constructor(probe: Probe, method: Method<Request, Response>, first: Input<Request>, options: SendOptions = {}) {
    this.#probe = probe;
    this.#method = method;
    const message = (response: Response): void => {
      if (++this.#received > RESPONSES_MAX) this.#open.cancel();
      else this.#queue.push(response);
      this.#wake();
    };
    const closed = (error: GrpcError | null): void => {
      this.#end = error ?? "ok";
      this.#wake();
    };
    this.#open = probe.store.stream(method, { message, closed }, options);
    probe.defer(() => this.cancel());
    this.#request = requestOf(method, first);
    this.#open.send(this.#request);
  }

  send(input: Input<Request>): void {
    this.#request = requestOf(this.#method, input);
    this.#open.send(this.#request);
  }

  cancel(): void {
    this.#open.cancel();
  }

  /** The error with which the stream has ended, or null. */
  get error(): GrpcError | null {
    return this.#end instanceof GrpcError ? this.#end : null;
  }

  /**
   * The next response for which `isWanted` holds, or null if none arrives within `waitMs`. The end of the stream ends
   * the row.
   */
  async within(waitMs: number, isWanted: (response: Response) => boolean = () => true): Promise<Response | null> {
    const deadlineMs = performance.now() + waitMs;
    for (;;) {
      const response = await this.#take(deadlineMs - performance.now());
      if (response === "ok") throw this.#failure(new GrpcError(StatusCode.UNAVAILABLE, "the store ended the stream"));
      if (response === null || isWanted(response)) return response;
    }
  }

  /** Like `within`, but without a response in time, the row is not tested. */
  async next(isWanted?: (response: Response) => boolean): Promise<Response> {
    const response = await this.within(this.#probe.store.timeoutMs, isWanted);
    if (response === null) throw this.timeout();
    return response;
  }

  /** Passes each response to `take`, until the store ends the stream successfully. */
  async drain(take: (response: Response) => void): Promise<void> {
    for (;;) {
      const response = await this.#take(this.#probe.store.timeoutMs);
      if (response === "ok") return;
      if (response === null) throw this.timeout();
      take(response);
    }
  }

  /** Discards the responses until the stream ends, and resolves with how it did. Null if it is open after `waitMs`. */
  async ending(waitMs: number): Promise<GrpcError | "ok" | null> {
    const deadlineMs = performance.now() + waitMs;
    while (this.#end === null && performance.now() < deadlineMs) {
      this.#queue.length = 0;
      await this.#arrival(deadlineMs - performance.now());
    }
    return this.#end;
  }

  /** Compares a response, and records it with the last request. */
  check(expected: Pattern<Response> | EtcdError, actual: Response): void {
    this.#probe.check(this.#method, this.#request as Input<Request>, expected, actual);
  }

  /** Like `check`, for what kube-apiserver cannot see: the row goes on after a difference. */
  checkUnread(expected: Pattern<Response>, actual: Response): void {
    const difference = endingOf({ method: this.#method, request: this.#request, expected }, actual);
    if (difference === null) this.check(expected, actual);
    else this.#probe.noteUnread(difference);
  }

  /** The row's ending for a store that demonstrably serves the stream, but did not respond to the last request. */
  ignored(expected: Pattern<Response> | EtcdError, detail: string): RowEnded {
    const expectation = { method: this.#method, request: this.#request, expected };
    const exchange = { ...exchangeOf(expectation, new GrpcError(StatusCode.OK, "")), actual: "no response" };
    return new RowEnded("wrong", `${methodName(this.#method)}: ${detail}`, exchange);
  }

  timeout(): RowEnded {
    const seconds = this.#probe.store.timeoutMs / 1000;
    return this.#failure(new GrpcError(StatusCode.DEADLINE_EXCEEDED, `no response within ${seconds} s`));
  }

  async #take(waitMs: number): Promise<Response | "ok" | null> {
    await this.#arrival(waitMs);
    if (this.#queue.length > 0) return this.#queue.shift() as Response;
    if (this.#end instanceof GrpcError) throw this.#failure(this.#end);
    return this.#end;
  }

  async #arrival(waitMs: number): Promise<void> {
    this.#probe.throwIfStopped();
    if (this.#queue.length > 0 || this.#end !== null || waitMs <= 0) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, waitMs);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #failure(error: GrpcError): RowEnded {
    return endingOf({ method: this.#method, request: this.#request, expected: null }, error) as RowEnded;
  }
}
