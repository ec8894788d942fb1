/** Logs slow requests with etcd's "request stats" message. */
import type { Clock } from "../../env/clock.ts";
import { rateLimited } from "../../env/rate-limited-trace.ts";
import type { Trace } from "../../env/trace.ts";
import type { SlowCall, SlowCalls } from "../../grpc/server.ts";

/**
 * Maximum log lines per second. After a stall all waiting requests are slow at once, and the excess is only counted.
 */
const LINES_MAX = 10;
const SECOND_MS = 1_000;

/** Logs unary requests that took longer than `thresholdMs`. */
export class SlowRequests implements SlowCalls {
  readonly thresholdMs: number;
  readonly #trace: Pick<Trace, "warn">;
  readonly #clock: Clock;

  constructor(trace: Trace, clock: Clock, thresholdMs: number) {
    this.#trace = rateLimited(trace, clock, LINES_MAX, SECOND_MS);
    this.#clock = clock;
    this.thresholdMs = thresholdMs;
  }

  report({ path, remote, tookMs, requestBytes }: SlowCall): void {
    this.#trace.warn("request stats", {
      "start time": new Date(this.#clock.wallMs() - tookMs).toISOString(),
      "time spent": `${tookMs.toFixed(3)}ms`,
      remote,
      "response type": path,
      "request size": requestBytes,
    });
  }
}
