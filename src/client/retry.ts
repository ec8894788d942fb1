/** Unary calls with retries across endpoints. */

import type { Method } from "../base/codec.ts";
import type { Prng } from "../base/prng.ts";
import type { Clock, Timer } from "../env/clock.ts";
import type { ClientCall } from "../grpc/connection.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import type { MessageCodec } from "../proto/wire.ts";
import type { Balancer } from "./balancer.ts";
import { onAbort, type Signal } from "./callbacks.ts";
import {
  cancelled,
  clientClosed,
  DROPPED_RETRIES_MAX,
  type Effect,
  hadNoEffect,
  isDropped,
  isFromEtcd,
  isRetriable,
} from "./errors.ts";
import { LOGIN_LATE, OLD_REVISION } from "./login.ts";
import { needsLeader } from "./needs-leader.ts";
import { Known } from "./options.ts";
import { type Input, isFieldOf, toMessage, toTimeoutMs } from "./request.ts";
import type { Route } from "./route.ts";
import type { RouteUser } from "./route-users.ts";

/** The first pause after trying every endpoint once. It doubles with each round, and has 10% jitter. */
export const ROUND_PAUSE_MS = 25;
const ROUND_PAUSE_MAX_MS = 200;
/** How often a call is repeated after "revision of auth store is old", which a member may return for good. */
const AUTH_RETRIES_MAX = 100;

/** @internal */
export interface CallerOptions {
  readonly balancer: Balancer;
  readonly clock: Clock;
  readonly prng: Prng;
  /** Default timeout for a call, including retries. */
  readonly timeoutMs: number;
  /** Make one attempt per call, and report its error unchanged. */
  readonly pinned: boolean;
}

export interface CallOptions {
  /** Timeout for this call, including retries, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the call. A write that has been sent may still be applied. */
  readonly signal?: Signal | undefined;
  /**
   * Called for each attempt that the server may still apply, although the call no longer waits for it.
   * @internal
   */
  readonly abandoned?: () => void;
}

/** @internal */
export const CALL_OPTIONS: Known<CallOptions> = new Known<CallOptions>({
  timeoutMs: true,
  signal: true,
  abandoned: "internal",
});

/** The options of a call that streams its response. */
export type StreamOptions = Pick<CallOptions, "timeoutMs">;

/** @internal */
export const STREAM_OPTIONS: Known<StreamOptions> = new Known<StreamOptions>({ timeoutMs: true });

/**
 * Takes the options of one call from those of a method that has more.
 * @internal
 */
export function callOptionsOf({ timeoutMs, signal }: CallOptions): CallOptions {
  return { timeoutMs, signal };
}

/**
 * Makes unary calls through a balancer and retries them where that is safe.
 * @internal
 */
export class Caller {
  readonly options: CallerOptions;
  /** The calls that are between two attempts. */
  readonly paused: Set<{ abort(error: GrpcError): void }> = new Set();

  constructor(options: CallerOptions) {
    this.options = options;
  }

  /**
   * Resolves with the response, or rejects with a GrpcError. If its `reached` is false, no attempt had an effect.
   * Rejects with TypeError if `input` has an unknown field or a value of the wrong type, and for an unknown option.
   */
  call<Q, S>(
    method: Method<Q, S>,
    input: Input<NoInfer<Q>>,
    effectOf: Effect | ((request: Q) => Effect),
    options: CallOptions = {},
  ): Promise<S> {
    return new Promise((resolve, reject) => {
      const request = toMessage(method.request as MessageCodec<Q>, input, method.path);
      CALL_OPTIONS.check(options, method.path, (name) =>
        isFieldOf(method.request as MessageCodec<unknown>, name) ? "it belongs in the request" : null,
      );
      const effect = typeof effectOf === "function" ? effectOf(request) : effectOf;
      new PendingCall(this, method, request, effect, options, resolve, reject).start();
    });
  }

  /** Fails the calls that wait to be retried. */
  close(): void {
    for (const call of [...this.paused]) call.abort(clientClosed());
  }
}

class Attempt implements RouteUser {
  readonly route: Route;
  readonly #owner: Pick<RouteUser, "failOver">;
  call: ClientCall | null = null;
  slot = -1;

  constructor(route: Route, owner: Pick<RouteUser, "failOver">) {
    this.route = route;
    this.#owner = owner;
  }

  failOver(): void {
    this.#owner.failOver();
  }
}

const NO_ATTEMPTS: readonly Attempt[] = [];

/**
 * One call, from its first attempt to its result. A write has at most one attempt in flight. A read whose member stops
 * responding is hedged: it is also sent to a better one, and the first attempt goes on, since it may just be slow.
 */
class PendingCall<Q, S> {
  readonly #caller: Caller;
  readonly #method: Method<Q, S>;
  readonly #request: Q;
  readonly #effect: Effect;
  readonly #needsLeader: boolean;
  readonly #options: CallOptions;
  readonly #resolve: (response: S) => void;
  readonly #reject: (error: GrpcError) => void;
  readonly #timeoutMs: number;
  #deadlineMs = 0;
  #attempts = NO_ATTEMPTS;
  #failures = 0;
  #drops = 0;
  #lastError: GrpcError | null = null;
  /** Whether an earlier attempt may have had an effect. */
  #hasReached = false;
  #timers: readonly Timer[] | null = null;
  #unlisten: (() => void) | null = null;
  #isOver = false;

  constructor(
    caller: Caller,
    method: Method<Q, S>,
    request: Q,
    effect: Effect,
    options: CallOptions,
    resolve: (response: S) => void,
    reject: (error: GrpcError) => void,
  ) {
    this.#caller = caller;
    this.#method = method;
    this.#request = request;
    this.#effect = effect;
    this.#needsLeader = needsLeader(method.path, request);
    this.#options = options;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#timeoutMs = toTimeoutMs(options.timeoutMs ?? caller.options.timeoutMs);
  }

  start(): void {
    const { signal } = this.#options;
    if (signal?.aborted) {
      this.#reject(cancelled(false));
      return;
    }
    if (signal !== undefined) this.#unlisten = onAbort(signal, () => this.abort(cancelled()));
    const nowMs = this.#caller.options.clock.monotonicMs();
    this.#deadlineMs = nowMs + this.#timeoutMs;
    // A constant timeout on the first attempt lets the channel reuse its encoded header block.
    this.#attempt(nowMs, this.#timeoutMs);
  }

  failOver(): void {
    const last = this.#attempts.at(-1)?.route;
    if (this.#effect === "write" || last === undefined || !last.isFaulty) return;
    const { balancer, clock } = this.#caller.options;
    const better = balancer.pickBetter(last, this.#needsLeader);
    if (better !== null && !this.#attempts.some(({ route }) => route === better))
      this.#send(better, this.#leftMs(clock.monotonicMs()));
  }

  abort({ code, message }: GrpcError): void {
    this.#end();
    this.#reject(new GrpcError(code, message, this.#hasReached));
  }

  #leftMs(nowMs: number): number {
    return Math.max(1, Math.ceil(this.#deadlineMs - nowMs));
  }

  #attempt(nowMs: number, timeoutMs: number): void {
    const { balancer, clock } = this.#caller.options;
    const route = this.#needsLeader ? balancer.pickHealthy(nowMs) : balancer.pickAny(nowMs);
    if (route !== null) this.#send(route, timeoutMs);
    else this.#pause([balancer.hold(() => this.#resume()), clock.after(timeoutMs, () => this.#resume())]);
  }

  #pause(timers: readonly Timer[]): void {
    this.#timers = timers;
    this.#caller.paused.add(this);
  }

  #unpause(): void {
    if (this.#timers === null) return;
    for (const timer of this.#timers) timer.cancel();
    this.#timers = null;
    this.#caller.paused.delete(this);
  }

  #resume(): void {
    this.#unpause();
    const nowMs = this.#caller.options.clock.monotonicMs();
    if (nowMs < this.#deadlineMs) this.#attempt(nowMs, this.#leftMs(nowMs));
    else this.#timeOut();
  }

  #send(route: Route, timeoutMs: number): void {
    const attempt = new Attempt(route, this);
    this.#attempts = this.#attempts.length === 0 ? [attempt] : [...this.#attempts, attempt];
    this.#caller.options.balancer.use(route, attempt);
    attempt.call = route.channel.unary(this.#method, this.#request, { timeoutMs }, (error, response) => {
      if (this.#isOver) {
        // `#end` has cancelled the attempt, and assumes the worst unless it is told otherwise.
        if (error?.reached === false) this.#forget(attempt);
        return;
      }
      this.#forget(attempt);
      if (error !== null) {
        this.#failed(route, error);
        return;
      }
      if (this.#needsLeader) route.confirm(this.#caller.options.clock.monotonicMs());
      this.#end();
      this.#resolve(response as S);
    });
  }

  #forget(attempt: Attempt): void {
    attempt.route.users.delete(attempt);
    const isOnly = this.#attempts.length === 1 && this.#attempts[0] === attempt;
    this.#attempts = isOnly ? NO_ATTEMPTS : this.#attempts.filter((each) => each !== attempt);
  }

  #failed(route: Route, error: GrpcError): void {
    const { balancer, clock, prng, pinned } = this.#caller.options;
    balancer.report(route, error);
    if (!hadNoEffect(error)) this.#abandon();
    if (pinned || balancer.closed) {
      this.#end();
      // A channel that is waiting to reconnect fails calls without I/O. A pinned client has no retry pause, so a caller
      // that loops on it would block the event loop.
      if (error.reached || balancer.closed) this.#reject(this.#hasReached ? asReached(error) : error);
      else clock.after(0, () => this.#reject(error));
      return;
    }
    if (isDropped(error)) this.#drops++;
    if (!this.#mayRetry(error)) {
      this.#end();
      this.#reject(located(this.#hasReached ? asReached(error) : error, route));
      return;
    }
    // `#timeOut` has a better text for an attempt that never got a connection.
    this.#lastError = error.reached || error.message === LOGIN_LATE ? located(error, route) : null;
    if (this.#attempts.length > 0) return;
    const rounds = ++this.#failures / balancer.routes.length;
    if (!Number.isInteger(rounds)) {
      this.#resume();
      return;
    }
    const pauseMs = Math.min(ROUND_PAUSE_MAX_MS, ROUND_PAUSE_MS * 2 ** (rounds - 1)) * (0.9 + 0.2 * prng.float());
    const leftMs = Math.max(0, this.#deadlineMs - clock.monotonicMs());
    this.#pause([clock.after(Math.min(pauseMs, leftMs), () => this.#resume())]);
  }

  #mayRetry(error: GrpcError): boolean {
    const { balancer } = this.#caller.options;
    if (isRetriable(error, this.#effect) || balancer.canAvoid(error)) return true;
    if (isDropped(error)) return this.#effect === "read" && this.#drops <= DROPPED_RETRIES_MAX;
    // The time ran out while connecting or logging in. If the call's own has too, `#timeOut` names the cause.
    if (error.code === StatusCode.DEADLINE_EXCEEDED) return !error.reached;
    // With credentials, `LoggedInChannel` has already logged in again.
    return !balancer.hasCredentials && error.message === OLD_REVISION && this.#failures < AUTH_RETRIES_MAX;
  }

  /** Fails a call whose time ran out between attempts: with the last member's error, or with each endpoint's fault. */
  #timeOut(): void {
    const { routes } = this.#caller.options.balancer;
    const code = routes.some(({ hasFailed }) => hasFailed) ? StatusCode.UNAVAILABLE : StatusCode.DEADLINE_EXCEEDED;
    const causes = routes.map(({ endpoint, reason }) => `${endpoint.text}: ${reason || "no response"}`).join("; ");
    const text = `no endpoint was available within ${this.#timeoutMs} ms: ${causes}`;
    this.#end();
    this.#reject(this.#lastError ?? new GrpcError(code, text, this.#hasReached));
  }

  #abandon(): void {
    this.#hasReached = true;
    this.#options.abandoned?.();
  }

  #end(): void {
    this.#isOver = true;
    this.#unpause();
    this.#unlisten?.();
    if (this.#attempts.length === 0) return;
    for (const attempt of this.#attempts) {
      attempt.route.users.delete(attempt);
      attempt.call?.cancel();
    }
    if (this.#attempts.length > 0) this.#abandon();
  }
}

function asReached(error: GrpcError): GrpcError {
  return error.reached ? error : new GrpcError(error.code, error.message, true);
}

/** Adds the endpoint to a transport error. etcd's own messages stay as they are, because programs match on them. */
function located(error: GrpcError, { endpoint }: Route): GrpcError {
  const isTransport = error.code === StatusCode.UNAVAILABLE || error.code === StatusCode.DEADLINE_EXCEEDED;
  if (!isTransport || isFromEtcd(error)) return error;
  return new GrpcError(error.code, `${error.message} (${endpoint.text})`, error.reached);
}
