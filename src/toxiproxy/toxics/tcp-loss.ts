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

/** The payload of a TCP segment with timestamps on Ethernet. */
const SEGMENT_BYTES = 1448;
/** Linux's retransmission timeout is the round-trip time plus at least 200 ms, and at most two minutes. */
const RTO = { minMs: 200, maxMs: 120_000 } as const;
/** Linux gives up after this many retransmissions. Here the last one arrives. */
const RETRIES_MAX = 15;
/** RACK (RFC 8985) waits a quarter of a round trip for reordering, after a later segment has been acknowledged. */
const DETECTION_ROUND_TRIPS = 1.25;
const QUEUE_MAX_CHUNKS = 1024;

/**
 * Loses `ppm` of a million segments on a link whose round trip takes `rtt` ms, and holds up the stream as TCP would: no
 * byte is lost or reordered. A lost segment is sent again a round trip after a later one got through, or else after the
 * retransmission timeout, which doubles whenever it is lost again. The congestion window is not modelled.
 */
export const TCP_LOSS: ToxicKind = {
  type: "tcp_loss",
  attributeNames: ["ppm", "rtt"],
  start: (port, attributes) => new LossStage(port, attributes),
};

interface Loss {
  /** When the segment is first sent again. */
  resentMs: number;
  /** The time that its further losses cost. */
  readonly backoffMs: number;
}

class LossStage implements Stage {
  readonly #port: StagePort;
  readonly #probability: number;
  readonly #rttMs: number;
  readonly #queue: { readonly chunk: Chunk; readonly losses: readonly Loss[] }[] = [];
  /** The losses after which no segment has got through. */
  #undetected: Loss[] = [];
  #ended = false;
  #timer: Timer | null = null;

  constructor(port: StagePort, attributes: Attributes) {
    this.#port = port;
    this.#probability = (attributes["ppm"] ?? 0) / 1e6;
    this.#rttMs = Math.max(1, attributes["rtt"] ?? 0);
  }

  get full(): boolean {
    return this.#queue.length >= QUEUE_MAX_CHUNKS;
  }

  receive(chunk: Chunk): void {
    const losses: Loss[] = [];
    for (let at = 0; at < chunk.bytes.length; at += SEGMENT_BYTES) {
      if (this.#isLost()) {
        const loss = this.#lose(chunk.readAtMs);
        losses.push(loss);
        this.#undetected.push(loss);
        continue;
      }
      const detectedMs = chunk.readAtMs + DETECTION_ROUND_TRIPS * this.#rttMs;
      for (const loss of this.#undetected) loss.resentMs = Math.min(loss.resentMs, detectedMs);
      this.#undetected = [];
    }
    this.#queue.push({ chunk, losses });
    this.#release();
  }

  end(): void {
    this.#ended = true;
    this.#release();
  }

  stop(): Held {
    this.#timer?.cancel();
    const [interrupted, ...waiting] = this.#queue.splice(0).map(({ chunk }) => chunk);
    return interrupted === undefined ? NOTHING_HELD : { interrupted, waiting };
  }

  #isLost(): boolean {
    const isLost = this.#port.prng.float() < this.#probability;
    if (isLost) this.#port.countLoss();
    return isLost;
  }

  #lose(sentMs: number): Loss {
    const timeoutMs = this.#rttMs + RTO.minMs;
    let backoffMs = 0;
    for (let retries = 1; retries < RETRIES_MAX && this.#isLost(); retries++)
      backoffMs += Math.min(RTO.maxMs, timeoutMs * 2 ** retries);
    return { resentMs: sentMs + timeoutMs, backoffMs };
  }

  /** Forwards the chunks that have arrived whole, and sets one timer for the next. */
  #release(): void {
    this.#timer?.cancel();
    const nowMs = this.#port.clock.monotonicMs();
    let arrivedMs = Number.NEGATIVE_INFINITY;
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      const { chunk, losses } = next;
      arrivedMs = Math.max(arrivedMs, chunk.readAtMs, ...losses.map((loss) => loss.resentMs + loss.backoffMs));
      if (arrivedMs > nowMs) {
        this.#timer = this.#port.clock.after(Math.ceil(arrivedMs - nowMs), () => this.#release());
        return;
      }
      this.#queue.shift();
      // A latency toxic that follows counts from the arrival.
      this.#port.forward({ bytes: chunk.bytes, readAtMs: arrivedMs });
    }
    if (this.#ended) this.#port.end();
  }
}
