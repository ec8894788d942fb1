/** The `latency` toxic, and `precise_latency`, an extension that Shopify's server lacks. */
import type { Timer } from "../../env/clock.ts";
import { type Chunk, type Held, NOTHING_HELD, type Stage, type StagePort, type ToxicKind } from "./stage.ts";

/** With 32 KiB chunks this allows 32 MiB in flight per direction, so that latency alone does not limit throughput. */
const QUEUE_MAX_CHUNKS = 1024;

/**
 * Delays each chunk by `latency` ms plus or minus up to `jitter` ms, without reordering. Chunks are delayed
 * concurrently, so the delays of consecutive chunks do not add up.
 */
export const LATENCY: ToxicKind = {
  type: "latency",
  attributeNames: ["latency", "jitter"],
  isDelay: true,
  start: (port, { latency = 0, jitter = 0 }) => new LatencyStage(port, () => drawDelay(latency, jitter, port)),
};

/** Like `latency`, but in microseconds. */
export const PRECISE_LATENCY: ToxicKind = {
  type: "precise_latency",
  attributeNames: ["latency_us", "jitter_us"],
  isDelay: true,
  start: (port, { latency_us: latency = 0, jitter_us: jitter = 0 }) =>
    new LatencyStage(port, () => drawDelay(latency, jitter, port) / 1000),
};

/** A random delay, as an integer in the unit of the arguments. */
function drawDelay(latency: number, jitter: number, { prng }: StagePort): number {
  return jitter <= 0 ? latency : latency - jitter + Math.floor(prng.float() * 2 * jitter);
}

interface Delayed {
  readonly chunk: Chunk;
  readonly dueMs: number;
}

class LatencyStage implements Stage {
  readonly #port: StagePort;
  readonly #nextDelayMs: () => number;
  #queue: Delayed[] = [];
  #head = 0;
  #lastDueMs = Number.NEGATIVE_INFINITY;
  #ended = false;
  #timer: Timer | null = null;

  constructor(port: StagePort, nextDelayMs: () => number) {
    this.#port = port;
    this.#nextDelayMs = nextDelayMs;
  }

  get full(): boolean {
    return this.#queue.length - this.#head >= QUEUE_MAX_CHUNKS;
  }

  receive(chunk: Chunk): void {
    this.#lastDueMs = Math.max(this.#lastDueMs, chunk.readAtMs + this.#nextDelayMs());
    this.#queue.push({ chunk, dueMs: this.#lastDueMs });
    this.#release();
  }

  end(): void {
    this.#ended = true;
    this.#release();
  }

  stop(): Held {
    this.#timer?.cancel();
    this.#timer = null;
    const [interrupted, ...waiting] = this.#queue.slice(this.#head).map(({ chunk }) => chunk);
    this.#queue = [];
    this.#head = 0;
    return interrupted === undefined ? NOTHING_HELD : { interrupted, waiting };
  }

  /** Forwards the chunks that are due, and sets one timer for the next. */
  #release(): void {
    if (this.#timer !== null) return;
    const nowMs = this.#port.clock.monotonicMs();
    let next = this.#queue[this.#head];
    while (next !== undefined && next.dueMs <= nowMs) {
      this.#head++;
      this.#port.reportDelay(nowMs - next.chunk.readAtMs);
      // Use the due time as the new read time, so that chained latency toxics add up.
      this.#port.forward({ bytes: next.chunk.bytes, readAtMs: next.dueMs });
      next = this.#queue[this.#head];
    }
    if (this.#head > QUEUE_MAX_CHUNKS || next === undefined) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
    if (next === undefined) {
      if (this.#ended) this.#port.end();
      return;
    }
    this.#timer = this.#port.preciseClock.after(next.dueMs - this.#port.clock.monotonicMs(), () => {
      this.#timer = null;
      this.#release();
    });
  }
}
