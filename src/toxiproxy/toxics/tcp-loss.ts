/** The `tcp_loss` toxic, an extension that Shopify's server lacks. */
import type { Timer } from "../../env/clock.ts";
import {
  type Attributes,
  type Chunk,
  type Held,
  NOTHING_HELD,
  type Stage,
  type StagePort,
  type ToxicKind,
} from "./stage.ts";
import { TcpSender } from "./tcp-sender.ts";

const QUEUE_MAX_CHUNKS = 1024;

/**
 * Loses `ppm` of a million segments on a link whose round trip takes `rtt_us` microseconds, and holds up the stream as
 * TCP would: no byte is lost or reordered. `TcpSender` decides when a lost segment is sent again.
 */
export const TCP_LOSS: ToxicKind = {
  type: "tcp_loss",
  attributeNames: ["ppm", "rtt_us"],
  isDelay: true,
  start: (port, attributes) => new LossStage(port, attributes),
};

class LossStage implements Stage {
  readonly #port: StagePort;
  readonly #sender: TcpSender;
  /** Each chunk waits until `segments` of the stream are delivered. */
  readonly #queue: { readonly chunk: Chunk; readonly segments: number }[] = [];
  /** The traffic of the current second. */
  #second = { endMs: Number.NEGATIVE_INFINITY, bytes: 0 };
  #ended = false;
  #timer: Timer | null = null;

  constructor(port: StagePort, { ppm = 0, rtt_us: rttUs = 0 }: Attributes) {
    const probability = ppm / 1e6;
    this.#port = port;
    this.#sender = new TcpSender(rttUs / 1000, () => {
      const isLost = port.prng.float() < probability;
      if (isLost) port.countLoss();
      return isLost;
    });
  }

  get full(): boolean {
    return this.#queue.length >= QUEUE_MAX_CHUNKS;
  }

  receive(chunk: Chunk): void {
    const sentMs = Math.min(chunk.readAtMs, this.#port.clock.monotonicMs());
    this.#measure(chunk.bytes.length, sentMs);
    this.#advanceTo(sentMs);
    this.#queue.push({ chunk, segments: this.#sender.send(chunk.bytes.length, sentMs) });
    this.#forwardDelivered(sentMs);
    this.#schedule();
  }

  end(): void {
    this.#ended = true;
    this.#schedule();
  }

  stop(): Held {
    this.#timer?.cancel();
    const [interrupted, ...waiting] = this.#queue.splice(0).map(({ chunk }) => chunk);
    return interrupted === undefined ? NOTHING_HELD : { interrupted, waiting };
  }

  #measure(bytes: number, atMs: number): void {
    if (atMs >= this.#second.endMs) this.#second = { endMs: atMs + 1000, bytes: 0 };
    this.#second.bytes += bytes;
    this.#port.reportRate(this.#second.bytes);
  }

  /** Takes each of the sender's steps at its own time, so that the delays of late timers do not add up. */
  #advanceTo(untilMs: number): void {
    for (let atMs = this.#sender.nextStepMs; atMs <= untilMs; atMs = this.#sender.nextStepMs) {
      this.#sender.step();
      this.#forwardDelivered(atMs);
    }
  }

  #forwardDelivered(atMs: number): void {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      if (next.segments > this.#sender.delivered) return;
      this.#queue.shift();
      // A latency toxic that follows counts from the arrival.
      this.#port.forward({ bytes: next.chunk.bytes, readAtMs: Math.max(next.chunk.readAtMs, atMs) });
    }
  }

  /** Only a held chunk needs a timer. Otherwise the sender catches up when the next chunk comes. */
  #schedule(): void {
    const { clock, preciseClock } = this.#port;
    this.#timer?.cancel();
    if (this.#queue.length > 0) {
      this.#timer = preciseClock.after(this.#sender.nextStepMs - clock.monotonicMs(), () => {
        this.#advanceTo(clock.monotonicMs());
        this.#schedule();
      });
    } else if (this.#ended) this.#port.end();
  }
}
