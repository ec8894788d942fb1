/**
 * Linux's default congestion control: CUBIC (RFC 9438), with proportional rate reduction (RFC 6937) during recovery.
 * Linux counts the window in segments of any size, so a few small messages fill it as well as a bulk transfer does.
 */

/** CUBIC's factor of decrease, and the scale of its curve in segments per cubed second. */
const BETA = 0.7;
const SCALE = 0.4;
/** The growth per round trip with which CUBIC matches Reno's mean rate. */
const RENO_GROWTH = (3 * (1 - BETA)) / (1 + BETA);
/** The most growth per acknowledged segment, outside slow start. */
const GROWTH_MAX = 0.5;
const INITIAL_SEGMENTS = 10;
const THRESHOLD_MIN = 2;

/** The connection is older than the model, so until the first loss its window is taken to fit its traffic. */
export class CongestionWindow {
  readonly #rttMs: number;
  #segments = Number.POSITIVE_INFINITY;
  /** The slow start threshold, and the window before the reduction that set it. */
  #threshold = 0;
  #prior = 0;
  #reducedAtMs = 0;
  #fullAtMs = Number.NEGATIVE_INFINITY;
  /** The segments since fast recovery began; null outside it. */
  #recovery: { acknowledged: number; sent: number } | null = null;

  constructor(rttMs: number) {
    this.#rttMs = rttMs;
  }

  /** Whether a new segment may join the `inFlight` that are not acknowledged. */
  allows(inFlight: number): boolean {
    if (inFlight < Math.floor(this.#segments)) return true;
    if (this.#recovery === null) return false;
    return this.#recovery.sent < (this.#recovery.acknowledged * this.#threshold) / this.#prior;
  }

  /** Notes a transmission, which `inFlight` includes. */
  sent(inFlight: number, nowMs: number): void {
    if (this.#recovery !== null) this.#recovery.sent++;
    if (inFlight >= Math.floor(this.#segments)) this.#fullAtMs = nowMs;
  }

  /** Notes an acknowledged segment. Only a window that was full grows, so a light load never builds up a reserve. */
  acknowledged(nowMs: number): void {
    if (this.#recovery !== null) this.#recovery.acknowledged++;
    else if (nowMs <= this.#fullAtMs + this.#rttMs) this.#segments += this.#growth(nowMs);
  }

  /** Begins fast recovery from a loss among `outstanding` segments. */
  reduce(outstanding: number, nowMs: number): void {
    this.#prior = Number.isFinite(this.#segments)
      ? Math.floor(this.#segments)
      : Math.max(INITIAL_SEGMENTS, outstanding);
    this.#threshold = Math.max(THRESHOLD_MIN, Math.floor(BETA * this.#prior));
    this.#segments = this.#threshold;
    this.#reducedAtMs = nowMs;
    this.#recovery = { acknowledged: 0, sent: 0 };
  }

  endRecovery(): void {
    this.#recovery = null;
  }

  /** Returns to slow start, after a retransmission timeout. */
  collapse(nowMs: number): void {
    this.#segments = 1;
    this.#fullAtMs = nowMs;
    this.#recovery = null;
  }

  #growth(nowMs: number): number {
    if (this.#segments < this.#threshold) return 1;
    const plateauSeconds = Math.cbrt((this.#prior - this.#threshold) / SCALE);
    const seconds = (nowMs + this.#rttMs - this.#reducedAtMs) / 1000;
    const target = this.#prior + SCALE * (seconds - plateauSeconds) ** 3;
    return Math.min(GROWTH_MAX, Math.max(RENO_GROWTH, target - this.#segments) / Math.floor(this.#segments));
  }
}
