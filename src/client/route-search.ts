/**
 * Looks for a healthy member behind the endpoint of a faulty route. The endpoint may be a load balancer, such as a
 * Kubernetes Service, which keeps an open connection on its member but may lead a new one to another. It may also be a
 * name with the addresses of several members.
 *
 * The faulty route stays open meanwhile. If its endpoint is a single member, or the whole cluster has no leader,
 * closing it would gain nothing, and would leave the outcome of its writes unknown.
 */
import type { Prng } from "../base/prng.ts";
import { haveSameAddress, parseAdvertised } from "./endpoints.ts";
import type { Route } from "./route.ts";

/** For this many ticks, calls wait for the search. After that, the endpoint probably has no better member. */
const PROMISING_TICKS = 8;
/** The interval between two dials starts at one tick. It grows slowly, since a dial may hit the same member. */
const BACKOFF_FACTOR = 1.3;
const BACKOFF_MAX_TICKS = 20;

/**
 * Those of a client's faulty `routes` for which a new connection may do better. The first `configured` of them were
 * named by the user, and the rest discovered.
 */
export function worthSearching(routes: readonly Route[], configured: number): readonly Route[] {
  const stuck = routes.filter(({ isStuck }) => isStuck);
  // If nothing responds, the network may have dropped the connections, and one to the same member would work.
  if (routes.every(({ isSilent }) => isSilent)) return stuck;
  if (reachAllVoters(routes.slice(0, configured))) return [];
  return stuck.filter((route) => route.isLearner || !isOwnAddress(route));
}

/** Whether no voter is left to find. A sole member proves nothing, since its cluster may have grown since the probe. */
function reachAllVoters(routes: readonly Route[]): boolean {
  const reached = new Set(routes.map(({ memberId }) => memberId));
  const members = routes.flatMap(({ membership }) => membership?.members ?? []);
  const voters = new Set(members.filter(({ isLearner }) => !isLearner).map(({ id }) => id));
  return voters.size > 1 && [...voters].every((id) => reached.has(id));
}

/** Whether exactly one of several members advertises the route's endpoint. Members may all advertise their Service. */
function isOwnAddress({ endpoint, membership }: Route): boolean {
  const isEndpoint = (url: string): boolean => {
    const advertised = parseAdvertised(url);
    return advertised !== null && haveSameAddress(advertised, endpoint);
  };
  // A member that has not started yet has no client URLs.
  const started = membership?.members.filter(({ clientUrls }) => clientUrls.length > 0) ?? [];
  const owners = started.filter(({ clientUrls }) => clientUrls.some(isEndpoint));
  return started.length > 1 && owners.length === 1 && owners[0]?.id === membership?.header?.memberId;
}

/** Dials and probes one candidate at a time, and owns it until `tick` returns it. */
export class RouteSearch {
  readonly #faulty: Route;
  readonly #prng: Prng;
  readonly #backoffFactor: number;
  #candidate: Route | null = null;
  #hasRechecked = false;
  #ticks = 0;
  #nextDialTick = 0;
  #backoffTicks: number;

  /** The client runs `searches` at once. Together they start at the pace of one. */
  constructor(faulty: Route, prng: Prng, searches: number) {
    this.#backoffTicks = Math.min(BACKOFF_MAX_TICKS, searches);
    this.#backoffFactor = BACKOFF_FACTOR ** searches;
    this.#faulty = faulty;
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
    this.#candidate = this.#faulty.another();
    this.#candidate.check(nowMs, 0);
    this.#nextDialTick = this.#ticks + this.#backoffTicks * (0.5 + 0.5 * this.#prng.float());
    this.#backoffTicks = Math.min(BACKOFF_MAX_TICKS, this.#backoffTicks * this.#backoffFactor);
  }
}
