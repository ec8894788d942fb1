import type { Clock } from "../../env/clock.ts";
import { rateLimited } from "../../env/rate-limited-trace.ts";
import type { Trace } from "../../env/trace.ts";
import type { SlowCall, SlowCalls } from "../../grpc/server.ts";

/** After a standstill everything that waited is slow at once: so many lines are told of it in a second, and how many more there were. */
const LINES_MAX = 10;
const SECOND_MS = 1_000;

/** Logs requests that took longer than `overMs`, in etcd's words. */
export class SlowRequests implements SlowCalls {
  readonly thresholdMs: number;
  readonly #trace: Pick<Trace, "warn">;
  readonly #clock: Clock;

  constructor(trace: Trace, clock: Clock, overMs: number) {
    this.#trace = rateLimited(trace, clock, LINES_MAX, SECOND_MS);
    this.#clock = clock;
    this.thresholdMs = overMs;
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
