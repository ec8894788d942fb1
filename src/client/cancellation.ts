/** Ends a long wait early, on a deadline or an abort signal. */

import type { Clock, Timer } from "../env/clock.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import { onAbort, type Signal } from "./callbacks.ts";
import { cancelled } from "./errors.ts";
import { Known } from "./options.ts";
import { TIMEOUT_MAX_MS, toTimeoutMs } from "./request.ts";

export interface WaitOptions {
  /** How long to wait, in milliseconds. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. */
  readonly signal?: Signal | undefined;
}

/** @internal */
export const WAIT_OPTIONS: Known<WaitOptions> = new Known<WaitOptions>({ timeoutMs: true, signal: true });

/**
 * Cancels a wait on a timeout or an abort signal. Call `dispose` to release its timer and signal listener.
 * @internal
 */
export class Cancellation {
  readonly #timer: Timer | null;
  readonly #clock: Clock;
  readonly #unlisten: (() => void) | null;
  readonly #racing = new Set<(reason: GrpcError) => void>();
  #reason: GrpcError | null = null;

  constructor(clock: Clock, { timeoutMs: given, signal }: WaitOptions = {}) {
    const timeoutMs = toTimeoutMs(given ?? TIMEOUT_MAX_MS);
    const expire = (): void => this.#end(new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded"));
    this.#timer = timeoutMs < TIMEOUT_MAX_MS ? clock.after(Math.max(0, timeoutMs), expire) : null;
    this.#clock = clock;
    this.#unlisten = signal === undefined ? null : onAbort(signal, this.cancel);
    if (signal?.aborted) this.cancel();
  }

  get isCancelled(): boolean {
    return this.#reason !== null;
  }

  readonly cancel = (): void => this.#end(cancelled());

  throwIfCancelled(): void {
    if (this.#reason !== null) throw this.#reason;
  }

  /**
   * Settles as `work` does, or rejects on cancellation. Unlike `Promise.race`, it does not leak a reaction per call.
   */
  race<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#reason !== null) reject(this.#reason);
      this.#racing.add(reject);
      void work.then(resolve, reject).finally(() => this.#racing.delete(reject));
    });
  }

  /** Resolves after `ms`, or rejects on cancellation. */
  async pause(ms: number): Promise<void> {
    let timer: Timer | undefined;
    try {
      await this.race(
        new Promise<void>((resume) => {
          timer = this.#clock.after(ms, resume);
        }),
      );
    } finally {
      timer?.cancel();
    }
  }

  dispose(): void {
    this.#timer?.cancel();
    this.#unlisten?.();
  }

  #end(reason: GrpcError): void {
    this.#reason ??= reason;
    for (const reject of this.#racing) reject(this.#reason);
  }
}
