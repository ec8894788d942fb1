/** Round-robin load balancing over a client's endpoints. */
import { assert } from "../base/assert.ts";
import type { Prng } from "../base/prng.ts";
import type { Clock } from "../env/clock.ts";
import type { StreamNetwork } from "../env/streams.ts";
import { GrpcChannel } from "../grpc/channel.ts";
import type { Endpoint } from "./endpoints.ts";
import { type Calls, LoggedInChannel, type Login } from "./login.ts";

export interface BalancerOptions {
  readonly endpoints: readonly Endpoint[];
  readonly networkOf: (endpoint: Endpoint) => StreamNetwork;
  readonly clock: Clock;
  readonly prng: Prng;
  /** Timeout for establishing a connection. */
  readonly dialTimeoutMs: number;
  /** The auth token state that all channels share; null for a client without credentials. */
  readonly login: Login | null;
}

/** An endpoint and the channel to it. */
export interface Route {
  readonly endpoint: Endpoint;
  readonly channel: Calls;
}

/** How long a failed endpoint is skipped, as long as another one is available. */
const BACKOFF_MS = 1000;

/** Picks endpoints in turn and skips those that failed recently. Owns their channels. */
export class Balancer {
  readonly #routes: readonly Route[];
  readonly #backoffUntilMs: number[];
  readonly #clock: Clock;
  /** If false, calls are anonymous or authenticated by the client certificate. */
  readonly hasCredentials: boolean;
  #next: number;
  #closed = false;

  constructor({ endpoints, networkOf, clock, prng, dialTimeoutMs, login }: BalancerOptions) {
    assert(endpoints.length > 0, "a client has an endpoint");
    this.#clock = clock;
    this.hasCredentials = login !== null;
    this.#routes = endpoints.map((endpoint) => {
      const channel = new GrpcChannel({
        network: networkOf(endpoint),
        address: endpoint.address,
        clock,
        prng: prng.fork(),
        dialTimeoutMs,
        scheme: endpoint.secure ? "https" : "http",
      });
      return { endpoint, channel: login === null ? channel : new LoggedInChannel(channel, login, clock) };
    });
    this.#backoffUntilMs = endpoints.map(() => 0);
    // Start at a random endpoint, so that clients with the same list do not all hit its first member.
    this.#next = prng.below(endpoints.length);
  }

  get size(): number {
    return this.#routes.length;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** The next endpoint that is not backing off, or simply the next one if all are. */
  pick(): Route {
    const count = this.#routes.length;
    if (count === 1) return this.#routes[0] as Route;
    const nowMs = this.#clock.monotonicMs();
    let chosen = this.#next % count;
    for (let i = 0; i < count; i++) {
      const candidate = (this.#next + i) % count;
      if ((this.#backoffUntilMs[candidate] as number) > nowMs) continue;
      chosen = candidate;
      break;
    }
    this.#next = (chosen + 1) % count;
    return this.#routes[chosen] as Route;
  }

  /** Marks an endpoint as failed, so that `pick` skips it for a while. */
  failed(route: Route): void {
    this.#backoffUntilMs[this.#routes.indexOf(route)] = this.#clock.monotonicMs() + BACKOFF_MS;
  }

  /** Closes all connections; calls in flight fail. */
  close(): void {
    this.#closed = true;
    for (const route of this.#routes) route.channel.close();
  }
}
