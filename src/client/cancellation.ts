/** Ends a long wait early, on a deadline or an abort signal. */
import type { Clock, Timer } from "../env/clock.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import { TIMEOUT_MAX_MS, toTimeoutMs } from "./request.ts";

export interface WaitOptions {
  /** How long to wait, in milliseconds. Default: no limit. */
  readonly timeoutMs?: number;
  /** An `AbortSignal`, typed so that it needs neither Node's nor the DOM's declarations. */
  readonly signal?: {
    readonly aborted: boolean;
    addEventListener(type: "abort", listener: () => void): void;
    removeEventListener(type: "abort", listener: () => void): void;
  };
}

/**
 * Cancels a wait on a timeout or an abort signal. Call `dispose` to release its timer and signal listener.
 * @internal
 */
export class Cancellation {
  readonly #timer: Timer | null;
  readonly #signal: WaitOptions["signal"];
  readonly #racing = new Set<(reason: GrpcError) => void>();
  #reason: GrpcError | null = null;

  constructor(clock: Clock, { timeoutMs: given, signal }: WaitOptions = {}) {
    const timeoutMs = toTimeoutMs(given ?? TIMEOUT_MAX_MS);
    const expire = (): void => this.#end(new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded"));
    this.#timer = timeoutMs < TIMEOUT_MAX_MS ? clock.after(Math.max(0, timeoutMs), expire) : null;
    this.#signal = signal;
    if (signal?.aborted) this.cancel();
    else signal?.addEventListener("abort", this.cancel);
  }

  get isCancelled(): boolean {
    return this.#reason !== null;
  }

  readonly cancel = (): void => this.#end(new GrpcError(StatusCode.CANCELLED, "cancelled by the caller"));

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

  dispose(): void {
    this.#timer?.cancel();
    this.#signal?.removeEventListener("abort", this.cancel);
  }

  #end(reason: GrpcError): void {
    this.#reason ??= reason;
    for (const reject of this.#racing) reject(this.#reason);
  }
}
