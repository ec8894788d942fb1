/**
 * Looks for a healthy member behind the endpoint of a faulty route. The endpoint may be a load balancer, such as a
 * Kubernetes Service, which keeps an open connection on its member but may lead a new one to another.
 *
 * The faulty route stays open meanwhile. If its endpoint is a single member, or the whole cluster has no leader,
 * closing it would gain nothing, and would leave the outcome of its writes unknown.
 */
import type { Prng } from "../base/prng.ts";
import type { Route } from "./route.ts";

/** For this many ticks, calls wait for the search. After that, the endpoint probably has no better member. */
const PROMISING_TICKS = 8;
/** The interval between two dials starts at one tick. It grows slowly, since a dial may hit the same member. */
const BACKOFF_FACTOR = 1.3;
const BACKOFF_MAX_TICKS = 20;

/** Dials and probes one candidate at a time, and owns it until `tick` returns it. */
export class RouteSearch {
  readonly #faulty: Route;
  readonly #newRoute: () => Route;
  readonly #prng: Prng;
  #candidate: Route | null = null;
  #hasRechecked = false;
  #ticks = 0;
  #nextDialTick = 0;
  #backoffTicks = 1;

  constructor(faulty: Route, newRoute: () => Route, prng: Prng) {
    this.#faulty = faulty;
    this.#newRoute = newRoute;
    this.#prng = prng;
  }

  get isPromising(): boolean {
    return this.#ticks <= PROMISING_TICKS;
  }

  /** Call this every `TICK_MS` while the route is faulty. Returns its replacement, which ends the search. */
  tick(nowMs: number): Route | null {
    this.#ticks++;
    const candidate = this.#candidate;
    if (candidate?.state === "healthy") {
      if (this.#hasRechecked) return candidate;
      // After an election both routes work, and the streams need not move.
      this.#hasRechecked = true;
      this.#faulty.check(nowMs, 0);
      return null;
    }
    if (this.isPromising) this.#faulty.check(nowMs, 0);
    candidate?.tick();
    const isDue = this.#ticks >= this.#nextDialTick;
    // A silent candidate has until the next dial, so that one on a slow network succeeds as the backoff grows.
    if (candidate?.hasFailed || (candidate?.isFaulty && isDue)) this.close();
    if (this.#candidate === null && isDue) this.#dial(nowMs);
    return null;
  }

  close(): void {
    this.#candidate?.channel.close();
    this.#candidate = null;
  }

  #dial(nowMs: number): void {
    this.#candidate = this.#newRoute();
    this.#candidate.check(nowMs, 0);
    this.#nextDialTick = this.#ticks + this.#backoffTicks * (0.5 + 0.5 * this.#prng.float());
    this.#backoffTicks = Math.min(BACKOFF_MAX_TICKS, this.#backoffTicks * BACKOFF_FACTOR);
  }
}
