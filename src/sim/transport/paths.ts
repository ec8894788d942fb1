/**
 * What the network does to TCP segments between two machines. It also records when it last interfered, because the
 * checkers may expect a working connection only where it has not done so for a while.
 */
import type { Prng } from "../../base/prng.ts";
import type { NetworkPlan } from "../model.ts";
import type { Link } from "../world/network.ts";
import type { World } from "../world/world.ts";
import type { TransportPlan } from "./plan.ts";

/** The network's current faults. */
export interface Conditions {
  plan(): NetworkPlan;
  stormDropProbability(): number;
  link(from: number, to: number): Link;
}

/** One direction of a connection. */
export interface Direction {
  readonly from: number;
  readonly to: number;
  /** Whether `from` has dialled. */
  readonly isDialled: boolean;
}

/** A held segment arrives when the link reopens. A dropped one leaves its direction dead, as a restarted NAT does. */
export type Fate = "passes" | "held" | "dropped" | "rejected";

/** Linux's minimum retransmission timeout. */
export const RETRANSMIT_US = 200_000;
const RETRANSMIT_MAX_US = 2_000_000;
/**
 * The network's plan is made for the model, in which a lost packet costs one batch of messages. Here it stalls a whole
 * connection, so at the same rate no link would ever be healthy.
 */
const BACKGROUND_SHARE = 1 / 30;
/** At a limited rate, a segment takes at most this long. A link on which nothing arrives is dead, and not slow. */
const SEGMENT_SECONDS = 0.04;

export class Paths {
  /** When a segment was last sent at a limited rate. */
  throttledAtUs: number = Number.NEGATIVE_INFINITY;
  readonly #world: World;
  readonly #plan: TransportPlan;
  readonly #conditions: Conditions;
  readonly #rng: Prng;
  readonly #machines: number;
  /** By pair of machines. The last number is the stranger's. */
  readonly #disturbedUntilUs: number[][];
  /** The blocked links that answer with a reset. */
  readonly #rejecting = new Set<Link>();

  constructor(world: World, plan: TransportPlan, conditions: Conditions, machines: number) {
    this.#world = world;
    this.#plan = plan;
    this.#conditions = conditions;
    this.#rng = world.rng("paths");
    this.#machines = machines;
    this.#disturbedUntilUs = Array.from({ length: machines + 1 }, () => new Array<number>(machines + 1).fill(0));
  }

  get isCalm(): boolean {
    return this.#world.phase !== "faults";
  }

  /** Null if the rate has no limit. */
  get bytesPerSecond(): number | null {
    const { throttle } = this.#plan;
    if (this.isCalm || throttle === null) return null;
    const sinceMs = this.#world.scheduler.nowUs / 1000 - throttle.atMs;
    return sinceMs >= 0 && sinceMs < throttle.durationMs ? throttle.bytesPerSecond : null;
  }

  blocked(from: number, to: number): void {
    const link = this.#conditions.link(from, to);
    if (this.#rng.float() < 0.3) this.#rejecting.add(link);
    else this.#rejecting.delete(link);
  }

  fateOf({ from, to, isDialled }: Direction): Fate {
    if (from === this.#machines || to === this.#machines) return "passes";
    const isReversed = this.#plan.blocks === "connections" && !isDialled;
    const link = isReversed ? this.#conditions.link(to, from) : this.#conditions.link(from, to);
    if (link.blocks === 0) return "passes";
    if (link.holds === link.blocks) return "held";
    return this.#rejecting.has(link) ? "rejected" : "dropped";
  }

  /** Copies a write into segments, whose borders may fall anywhere. */
  segmentsOf(bytes: Uint8Array): Buffer[] {
    const copy = Buffer.from(bytes);
    const isSplit = this.#rng.float() < this.#conditions.plan().splitProbability / 4;
    if (!isSplit || copy.length < 2) return [copy];
    const border = 1 + this.#rng.below(copy.length - 1);
    return [copy.subarray(0, border), copy.subarray(border)];
  }

  /** How much of `bytes` is sent next at the current rate, and how long that takes. */
  nextSegment(bytes: number): { readonly bytes: number; readonly sendUs: number } {
    const rate = this.bytesPerSecond;
    if (rate === null) return { bytes, sendUs: 0 };
    this.throttledAtUs = this.#world.scheduler.nowUs;
    const size = Math.min(bytes, Math.ceil(rate * SEGMENT_SECONDS));
    return { bytes: size, sendUs: (size / rate) * 1e6 };
  }

  /** The time that a segment needs, with its retransmissions. Without those it is bounded. */
  delayUs({ from, to }: Direction): number {
    const rng = this.#rng;
    const { delayMs, lateProbability, lateMs, dropProbability } = this.#conditions.plan();
    const usualUs = 50 + (0.5 + rng.float()) * delayMs * 1000;
    const lossProbability = dropProbability * BACKGROUND_SHARE + this.#conditions.stormDropProbability();
    let extraUs = rng.float() < lateProbability * BACKGROUND_SHARE ? rng.exponential(lateMs * 1000) : 0;
    while (extraUs < RETRANSMIT_MAX_US && rng.float() < lossProbability) extraUs = 2 * extraUs + RETRANSMIT_US;
    if (extraUs === 0) return usualUs;
    const delayUs = usualUs + Math.min(extraUs, RETRANSMIT_MAX_US);
    this.#world.count("transport: segments retransmitted or late");
    this.disturb(from, to, delayUs);
    return delayUs;
  }

  /**
   * The number of segments after which a new connection fails, if the faults last that long. Many fail within their
   * first few, so that failures also meet handshakes and short snapshots.
   */
  lifetime(): number {
    const { breakProbability } = this.#conditions.plan();
    if (breakProbability === 0) return Number.POSITIVE_INFINITY;
    const isShort = this.#rng.float() < 3 * breakProbability;
    return Math.ceil(this.#rng.exponential(isShort ? 15 : 1 / (breakProbability * BACKGROUND_SHARE)));
  }

  /** Records that something happens between two machines, from now until `forUs` later, that may break connections. */
  disturb(one: number, other: number, forUs = 0): void {
    const row = this.#disturbedUntilUs[Math.min(one, other)] as number[];
    const column = Math.max(one, other);
    row[column] = Math.max(row[column] as number, this.#world.scheduler.nowUs + forUs);
  }

  disturbAll(machine: number): void {
    for (let other = 0; other < this.#machines; other++) this.disturb(machine, other);
  }

  /** The time since which the network has left these machines alone. It is in the future while it does not. */
  clearSinceUs(one: number, other: number): number {
    const { link, stormDropProbability } = this.#conditions;
    if (link(one, other).blocks + link(other, one).blocks + stormDropProbability() > 0) return Number.POSITIVE_INFINITY;
    return this.#disturbedUntilUs[Math.min(one, other)]?.[Math.max(one, other)] as number;
  }
}
