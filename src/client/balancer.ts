/**
 * Spreads a client's calls over its endpoints, and moves them away from a faulty one.
 *
 * With health checks, a call that needs a leader goes only to an endpoint that has just proved healthy, by a call or a
 * probe, because a write that is sent to a frozen member cannot be taken back. Probes are sent on demand: none while
 * calls succeed, and none while the client is idle.
 */
import { assert } from "../base/assert.ts";
import type { Method } from "../base/codec.ts";
import type { Timer } from "../env/clock.ts";
import type { CallOptions, ClientStream, ClientStreamHandler } from "../grpc/connection.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import type { Endpoint } from "./endpoints.ts";
import { isFromLearner } from "./errors.ts";
import { REQUIRE_LEADER, Route, type RouteOptions, TICK_MS } from "./route.ts";
import type { RouteUser } from "./route-users.ts";

export interface BalancerOptions extends RouteOptions {
  readonly endpoints: readonly Endpoint[];
  /** If false, there are no probes, and an endpoint is skipped only after an error. */
  readonly healthChecks: boolean;
}

/** An endpoint in use is probed when its state is this old. Without health checks, a failed one is tried again then. */
const RECHECK_MS = 1000;
/** How long an endpoint counts as healthy after it has proved so. */
const TRUST_MS = 2000;

/** Picks endpoints in turn and skips the faulty ones. Owns their channels. */
export class Balancer {
  readonly #options: BalancerOptions;
  /** The routes to the configured endpoints. */
  readonly #seeds: readonly Route[];
  #routes: readonly Route[];
  /** Routes that `setDiscovered` has removed, until their calls have ended. */
  readonly #retired = new Set<Route>();
  readonly #waiters = new Set<() => void>();
  #timer: Timer | null = null;
  #next: number;
  #closed = false;

  constructor(options: BalancerOptions) {
    assert(options.endpoints.length > 0, "a client has an endpoint");
    this.#options = options;
    this.#seeds = options.endpoints.map((endpoint) => new Route(endpoint, options, this.#probed));
    this.#routes = this.#seeds;
    // Start at a random endpoint, so that clients with the same list do not all hit its first member.
    this.#next = options.prng.below(this.#routes.length);
  }

  get routes(): readonly Route[] {
    return this.#routes;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** If false, calls are anonymous or authenticated by the client certificate. */
  get hasCredentials(): boolean {
    return this.#options.login !== null;
  }

  /** Whether the error is a learner's refusal, which has no effect, and another endpoint may be a voting member. */
  canAvoid(error: GrpcError): boolean {
    return isFromLearner(error) && this.#routes.some(({ isLearner }) => !isLearner);
  }

  /** The route for a call that needs a leader, or null if the call should `wait` for one. */
  pickHealthy(nowMs: number): Route | null {
    const routes = this.#routes;
    if (routes.length === 1 || !this.#options.healthChecks || this.#closed) return this.pickAny(nowMs);
    // Waiting is pointless if all are learners, so let the call fail with their error.
    return this.#nextUsable(nowMs) ?? (routes.every(({ isLearner }) => isLearner) ? this.#nextWhere(() => true) : null);
  }

  /** The best route for a call that any member can serve: a healthy one, or else one that may respond. */
  pickAny(nowMs: number): Route {
    if (this.#routes.length === 1 || this.#closed) return this.#routes[0] as Route;
    const best = this.#nextUsable(nowMs) ?? this.#nextWhere(({ state }) => state !== "unreachable");
    return best ?? (this.#nextWhere(() => true) as Route);
  }

  /** A route that is known to be better than the faulty `route`, or null. */
  pickBetter(route: Route, needsLeader: boolean): Route | null {
    const healthy = this.#nextUsable(this.#options.clock.monotonicMs());
    if (healthy !== null || needsLeader || route.state !== "unreachable") return healthy;
    return this.#nextWhere(({ state }) => state === "degraded");
  }

  /** Calls `wake` once, never synchronously, when `pickHealthy` is worth another try or the client has closed. */
  wait(wake: () => void): Timer {
    this.#waiters.add(wake);
    this.#arm();
    return { cancel: () => void this.#waiters.delete(wake) };
  }

  /** Monitors `route` on behalf of `user`, until that is deleted from `route.users`. */
  use(route: Route, user: RouteUser): void {
    if (!this.#options.healthChecks) return;
    route.users.add(user);
    this.#arm();
  }

  /** Marks `route` as faulty if that is what the error of a call or stream on it means. */
  report(route: Route, error: GrpcError | null): void {
    if (error !== null && (error.code === StatusCode.UNAVAILABLE || isFromLearner(error))) route.fail(error);
  }

  /**
   * Opens a stream. With health checks it requires a leader, and ends with UNAVAILABLE when its route is
   * faulty and another one is healthy.
   */
  stream<Request, Response>(
    route: Route,
    method: Method<Request, Response>,
    handler: ClientStreamHandler<Response>,
    options: CallOptions = {},
  ): ClientStream<Request> {
    let moved: GrpcError | null = null;
    const user: RouteUser = {
      slot: -1,
      failOver: () => {
        const nowMs = this.#options.clock.monotonicMs();
        if (!this.#routes.some((other) => this.#isUsable(other, nowMs))) return;
        moved = new GrpcError(StatusCode.UNAVAILABLE, `${route.endpoint.text}: ${route.reason}`);
        stream.cancel();
      },
    };
    this.use(route, user);
    const required = this.#options.healthChecks ? { ...options, metadata: REQUIRE_LEADER } : options;
    const stream = route.channel.stream(method, required, {
      message: (response) => handler.message(response),
      drained: () => handler.drained?.(),
      closed: (error) => {
        route.users.delete(user);
        this.report(route, error);
        handler.closed(moved ?? error);
      },
    });
    return stream;
  }

  /** Uses `endpoints` in addition to the configured ones, in place of those of the previous call. */
  setDiscovered(endpoints: readonly Endpoint[]): void {
    const routes = [...this.#seeds];
    for (const endpoint of endpoints) {
      const isSame = ({ endpoint: { address } }: Route): boolean =>
        address.host === endpoint.address.host && address.port === endpoint.address.port;
      if (!routes.some(isSame))
        routes.push(this.#routes.find(isSame) ?? new Route(endpoint, this.#options, this.#probed));
    }
    for (const route of this.#routes) if (!routes.includes(route)) this.#retired.add(route);
    this.#routes = routes;
    this.#arm();
  }

  /** Closes all connections; calls in flight fail. */
  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    for (const route of [...this.#routes, ...this.#retired]) route.channel.close();
    this.#wake();
  }

  #isUsable(route: Route, nowMs: number): boolean {
    const ageMs = nowMs - route.observedAtMs;
    if (!this.#options.healthChecks) return !route.isFaulty || ageMs >= RECHECK_MS;
    return route.state === "healthy" && ageMs < TRUST_MS;
  }

  /** The next usable route. Probes those on the way whose state is old. */
  #nextUsable(nowMs: number): Route | null {
    const routes = this.#routes;
    for (let i = 0; i < routes.length; i++) {
      const index = (this.#next + i) % routes.length;
      const route = routes[index] as Route;
      if (this.#options.healthChecks) {
        route.check(nowMs, RECHECK_MS);
        this.#arm();
      }
      if (!this.#isUsable(route, nowMs)) continue;
      this.#next = index + 1;
      return route;
    }
    return null;
  }

  #nextWhere(fits: (route: Route) => boolean): Route | null {
    const routes = this.#routes;
    for (let i = 0; i < routes.length; i++) {
      const index = (this.#next + i) % routes.length;
      if (!fits(routes[index] as Route)) continue;
      this.#next = index + 1;
      return routes[index] as Route;
    }
    return null;
  }

  #arm(): void {
    if (this.#timer === null && !this.#closed) this.#timer = this.#options.clock.after(TICK_MS, this.#tick);
  }

  /** Runs every `TICK_MS` while a call, stream or probe is in flight or waiting. */
  readonly #tick = (): void => {
    this.#timer = null;
    for (const route of this.#retired) {
      route.users.failOver();
      if (route.isIdle && this.#retired.delete(route)) route.channel.close();
    }
    const routes = this.#routes;
    const nowMs = this.#options.clock.monotonicMs();
    for (const route of routes) route.tick();
    const isSearching = this.#waiters.size > 0 || routes.some(({ users, isFaulty }) => isFaulty && users.size > 0);
    const isUrgent = isSearching && routes.length > 1 && !routes.some((route) => this.#isUsable(route, nowMs));
    for (const route of routes) if (isSearching || route.users.size > 0) route.check(nowMs, isUrgent ? 0 : RECHECK_MS);
    this.#rebalance();
    const isBusy = routes.some(({ users, isProbing }) => isProbing || users.size > 0);
    if (isBusy || this.#waiters.size > 0 || this.#retired.size > 0) this.#arm();
  };

  /** Leaves it to the next tick while a promising probe is in flight, or all waiters would go to the nearest member. */
  readonly #probed = (): void => {
    if (!this.#closed && !this.#routes.some(({ isProbing, isFaulty }) => isProbing && !isFaulty)) this.#rebalance();
  };

  #rebalance(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const hasHealthy = this.#routes.some((route) => this.#isUsable(route, nowMs));
    for (const route of this.#routes) {
      if (!route.isFaulty) continue;
      if (hasHealthy && this.#options.healthChecks) route.interruptLogin();
      route.users.failOver();
    }
    if (hasHealthy || this.#routes.length === 1 || this.#routes.every(({ isLearner }) => isLearner)) this.#wake();
  }

  #wake(): void {
    for (const wake of [...this.#waiters]) if (this.#waiters.delete(wake)) wake();
  }
}
