/**
 * Server interceptors, which observe and may refuse every call: unary or streaming, over HTTP/2 or in-process. They are
 * hooks rather than wrappers around the handler, so that a synchronous call allocates nothing for them.
 */
import type { Method } from "../base/codec.ts";
import type { ErrorReporter } from "./error-reporter.ts";
import { GrpcError, StatusCode } from "./status.ts";

/** Called once for each method when it is registered. Returns the hooks for that method's calls, or null for none. */
export type Interceptor = (method: Method<unknown, unknown>) => CallHooks | null;

/** The same object is passed to every hook of one call, so it can be a key for per-call state. */
export interface InterceptedCall {
  /** Request metadata by lower-case name. */
  readonly metadata: ReadonlyMap<string, string>;
  /** "host:port" of the client, or "@" on a Unix socket. */
  readonly remote: string;
  /** Common name of the client's certificate, if the listener requires one. */
  readonly commonName: string | null;
  /** The caller's name, set by the interceptor that authenticates. "" before that, and for an anonymous caller. */
  user: string;
  /** Total bytes of the client's messages so far, including their prefixes. */
  readonly receivedBytes: number;
  /** True once either side has ended the call. No further `admit` runs then. */
  readonly finished: boolean;
  /** Ends a call that is already running, and cancels its handler. */
  abort(error: GrpcError): void;
}

/** The status with which a call is refused, or null to let it pass. */
export type Refusal = GrpcError | null;

/**
 * Hooks run in the order of their interceptors, except `ended`, which runs in reverse. If one throws, the error is
 * logged and the call fails with INTERNAL.
 */
export interface CallHooks {
  /** Called when the headers have arrived. Exactly one `ended` follows, even if the call never reaches `admit`. */
  readonly started?: (call: InterceptedCall) => void;
  /** Called with the size in bytes of each request message. */
  readonly received?: (call: InterceptedCall, bytes: number) => void;
  /**
   * Decides whether the call goes on to the next interceptor, and finally its handler. `request` is a unary call's
   * decoded message, and null for a stream. A thrown `GrpcError` is a refusal too. The only hook that is awaited.
   */
  readonly admit?: (call: InterceptedCall, request: unknown) => Refusal | Promise<Refusal>;
  /** Called before each response message is sent. `response` is null if the handler encoded it itself. */
  readonly sent?: (call: InterceptedCall, bytes: number, response: unknown) => void;
  /** Called with the status code. The duration counts from the first `admit`, and is 0 if the call ended earlier. */
  readonly ended?: (call: InterceptedCall, code: number, durationMs: number) => void;
  /**
   * Set if `ended` can do without the synchronous part of the duration. If all interceptors of a method can, its calls
   * are timed only once they wait, because two clock readings cost the fastest calls several percent.
   */
  readonly ignoresSyncTime?: boolean;
}

type Hooks<Name extends keyof CallHooks> = readonly NonNullable<CallHooks[Name]>[];

const FAILED = new GrpcError(StatusCode.INTERNAL, "internal error");

/**
 * The hooks of all interceptors for one method. Each function returns the status that ends the call, if any. Each kind
 * of hook has its own loop, because V8 cannot inline the hooks at a shared call site.
 */
export class InterceptorChain {
  /** Whether a hook needs the duration of calls that never wait. */
  readonly needsSyncTime: boolean;
  readonly #path: string;
  readonly #reporter: ErrorReporter;
  readonly #started: Hooks<"started">;
  readonly #received: Hooks<"received">;
  readonly #admit: Hooks<"admit">;
  readonly #sent: Hooks<"sent">;
  readonly #ended: Hooks<"ended">;

  constructor(method: Method<unknown, unknown>, interceptors: readonly Interceptor[], reporter: ErrorReporter) {
    const all = interceptors.flatMap((interceptor) => interceptor(method) ?? []);
    this.needsSyncTime = all.some(({ ended, ignoresSyncTime }) => ended !== undefined && ignoresSyncTime !== true);
    this.#path = method.path;
    this.#reporter = reporter;
    this.#started = all.flatMap(({ started }) => started ?? []);
    this.#received = all.flatMap(({ received }) => received ?? []);
    this.#admit = all.flatMap(({ admit }) => admit ?? []);
    this.#sent = all.flatMap(({ sent }) => sent ?? []);
    this.#ended = all.flatMap(({ ended }) => ended ?? []).reverse();
  }

  started(call: InterceptedCall): Refusal {
    let failure: Refusal = null;
    for (const hook of this.#started) {
      try {
        this.#watch(hook(call));
      } catch (error) {
        failure = this.#failed(error);
      }
    }
    return failure;
  }

  received(call: InterceptedCall, bytes: number): Refusal {
    let failure: Refusal = null;
    for (const hook of this.#received) {
      try {
        this.#watch(hook(call, bytes));
      } catch (error) {
        failure = this.#failed(error);
      }
    }
    return failure;
  }

  /** Runs the `admit` hooks from position `from` on. Synchronous unless one of them is not. Never rejects. */
  admit(call: InterceptedCall, request: unknown, from = 0): Refusal | Promise<Refusal> {
    try {
      for (let at = from; at < this.#admit.length && !call.finished; at++) {
        const result = this.#admit[at]?.(call, request);
        if (result === null) continue;
        if (!(result instanceof Promise)) return this.#refusalOf(result);
        return result.then(
          (refusal) => (refusal === null ? this.admit(call, request, at + 1) : this.#refusalOf(refusal)),
          (error: unknown) => this.#refusalOf(error),
        );
      }
      return null;
    } catch (error) {
      return this.#refusalOf(error);
    }
  }

  sent(call: InterceptedCall, bytes: number, response: unknown): Refusal {
    let failure: Refusal = null;
    for (const hook of this.#sent) {
      try {
        this.#watch(hook(call, bytes, response));
      } catch (error) {
        failure = this.#failed(error);
      }
    }
    return failure;
  }

  /** A hook that throws turns OK into INTERNAL, also for the remaining hooks. Any other status stays. */
  ended(call: InterceptedCall, code: number, durationMs: number): Refusal {
    let failure: Refusal = null;
    for (const hook of this.#ended) {
      try {
        this.#watch(hook(call, failure?.code ?? code, durationMs));
      } catch (error) {
        const failed = this.#failed(error);
        if (code === StatusCode.OK) failure = failed;
      }
    }
    return failure;
  }

  /** TypeScript accepts an async function as any hook, and an unhandled rejection would end the process. */
  #watch(result: unknown): void {
    if (result !== undefined && result instanceof Promise) result.catch((error: unknown) => this.#failed(error));
  }

  /** Only null admits a call, so a hook that forgets to return fails closed. */
  #refusalOf(result: unknown): GrpcError {
    return result instanceof GrpcError ? result : this.#failed(result);
  }

  #failed(error: unknown): GrpcError {
    this.#reporter.report("gRPC interceptor failed", error, { method: this.#path });
    return FAILED;
  }
}
