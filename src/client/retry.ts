/** Unary calls with retries across endpoints. */
import type { Method } from "../base/codec.ts";
import type { Prng } from "../base/prng.ts";
import type { Clock } from "../env/clock.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import type { MessageCodec } from "../proto/wire.ts";
import type { Balancer } from "./balancer.ts";
import { OLD_REVISION } from "./login.ts";
import { type Input, toMessage, toTimeoutMs } from "./request.ts";

/** A read is always safe to retry; a write only if it definitely was not applied. */
export type Effect = "read" | "write";

/**
 * etcd's retry policy: only UNAVAILABLE is retried, for reads always, and for writes only if the request never reached
 * a member.
 */
export function isRetriable(error: GrpcError, effect: Effect): boolean {
  return error.code === StatusCode.UNAVAILABLE && (effect === "read" || !error.reached);
}

/** The pause after trying every endpoint once. As in etcd's client, 10% jitter is applied to it. */
export const ROUND_PAUSE_MS = 25;
/** Maximum number of attempts per call, including the first. */
export const ATTEMPTS_MAX = 100;

/** @internal */
export interface CallerOptions {
  readonly balancer: Balancer;
  readonly clock: Clock;
  readonly prng: Prng;
  /** Default timeout for a call, including retries. */
  readonly timeoutMs: number;
  /** Maximum number of attempts per call; 1 disables retries. */
  readonly attemptsMax: number;
}

export interface CallOptions {
  /** Timeout for this call, including retries, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number;
}

/**
 * Makes unary calls through a balancer and retries them where that is safe.
 * @internal
 */
export class Caller {
  readonly #options: CallerOptions;

  constructor(options: CallerOptions) {
    this.#options = options;
  }

  /**
   * Resolves with the response, or rejects with the last attempt's GrpcError. If its `reached` is false, no attempt had
   * an effect, because only writes without effect are retried. Rejects with TypeError if `input` has a value of the
   * wrong type.
   */
  async call<Q, S>(
    method: Method<Q, S>,
    input: Input<NoInfer<Q>>,
    effectOf: Effect | ((request: Q) => Effect),
    options: CallOptions = {},
  ): Promise<S> {
    const request = toMessage(method.request as MessageCodec<Q>, input, method.path);
    const effect = typeof effectOf === "function" ? effectOf(request) : effectOf;
    const { balancer, clock, attemptsMax } = this.#options;
    const totalMs = toTimeoutMs(options.timeoutMs ?? this.#options.timeoutMs);
    const deadlineMs = clock.monotonicMs() + totalMs;
    for (let attempt = 1; ; attempt++) {
      const route = balancer.pick();
      // A constant timeout on the first attempt lets the channel reuse its encoded header block.
      const timeoutMs = attempt === 1 ? totalMs : Math.max(1, Math.ceil(deadlineMs - clock.monotonicMs()));
      const result = await new Promise<S | GrpcError>((settle) => {
        route.channel.unary(method, request, { timeoutMs }, (error, response) => settle(error ?? (response as S)));
      });
      if (!(result instanceof GrpcError)) return result;
      if (result.code === StatusCode.UNAVAILABLE) balancer.failed(route);
      const pauseMs = attempt % balancer.size === 0 ? ROUND_PAUSE_MS * (0.9 + 0.2 * this.#options.prng.float()) : 0;
      const late = clock.monotonicMs() + pauseMs >= deadlineMs;
      // Retry "revision of auth store is old" here only without credentials: with them, `LoggedInChannel` logs in
      // again.
      const isAuthRevisionOld = !balancer.hasCredentials && result.message === OLD_REVISION;
      // A channel that is waiting to reconnect fails calls without I/O. A pinned client has no retry pause, so a caller
      // that loops on it would block the event loop.
      if (attemptsMax === 1 && !result.reached && !balancer.closed)
        await new Promise<void>((resume) => clock.after(0, resume));
      if (attempt >= attemptsMax || late || balancer.closed || !(isAuthRevisionOld || isRetriable(result, effect)))
        throw result;
      if (pauseMs > 0) await new Promise<void>((resume) => clock.after(pauseMs, resume));
    }
  }
}
