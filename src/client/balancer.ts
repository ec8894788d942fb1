/**
 * Spreads a client's calls over its endpoints, and moves them away from a faulty one.
 *
 * With health checks, a call that needs a leader goes only to an endpoint that has just proved healthy, by a call or a
 * probe, because a write that is sent to a frozen member cannot be taken back. Probes are sent on demand: none while
 * calls succeed, and none while the client is idle.
 *
 * An endpoint may stand for several members. So when all routes are faulty, the balancer searches for better ones to
 * the same endpoints, unless its probes have shown that there is no other member to find.
 */
import { assert } from "../base/assert.ts";
import type { Method } from "../base/codec.ts";
import type { Timer } from "../env/clock.ts";
import type { CallOptions, ClientStream, ClientStreamHandler } from "../grpc/connection.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import { type Endpoint, haveSameAddress } from "./endpoints.ts";
import { isFromLearner } from "./errors.ts";
import { HeldCalls } from "./held-calls.ts";
import { REQUIRE_LEADER, Route, type RouteOptions, TICK_MS } from "./route.ts";
import { RouteSearch, worthSearching } from "./route-search.ts";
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
/** A search goes on for this many ticks after the last call, so that the next call finds a healthy member. */
const SEARCH_UNUSED_TICKS = 20;

/** Picks endpoints in turn and skips the faulty ones. Owns their channels. */
export class Balancer {
  readonly #options: BalancerOptions;
  /** One route for each endpoint: first the configured ones, then the discovered ones. */
  #routes: readonly Route[];
  /** Routes that were removed or replaced, until their calls have ended. */
  readonly #retired = new Set<Route>();
  readonly #searches = new Map<Route, RouteSearch>();
  readonly #waiters = new Set<() => void>();
  readonly #held = new HeldCalls();
  #timer: Timer | null = null;
  #next: number;
  #closed = false;

  constructor(options: BalancerOptions) {
    assert(options.endpoints.length > 0, "a client has an endpoint");
    this.#options = options;
    this.#routes = options.endpoints.map((endpoint) => new Route(endpoint, options, this.#probed));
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

  /** Whether the error is a learner's refusal, which has no effect, and another attempt may reach a voting member. */
  canAvoid(error: GrpcError): boolean {
    if (!isFromLearner(error)) return false;
    const mayBeReplaced = (route: Route): boolean =>
      this.#options.healthChecks && (this.#searches.get(route)?.isPromising ?? true);
    return this.#routes.some((route) => !route.isLearner || mayBeReplaced(route));
  }

  /** The route for a call that needs a leader, or null if the call should `wait` for one. */
  pickHealthy(nowMs: number): Route | null {
    if (!this.#options.healthChecks || this.#closed || this.#isWaitPointless()) return this.pickAny(nowMs);
    return this.#nextUsable(nowMs);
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

  /** Like `wait`, for a call. To cancel the wait is to give the call up. */
  hold(wake: () => void): Timer {
    const waiting = this.wait(wake);
    this.#held.add(waiting, this.#options.clock.monotonicMs());
    return {
      cancel: () => {
        waiting.cancel();
        this.#held.fail(waiting);
      },
    };
  }

  /** Monitors `route` on behalf of `user`, until that is deleted from `route.users`. */
  use(route: Route, user: RouteUser): void {
    if (!this.#options.healthChecks) return;
    route.users.add(user);
    route.unusedTicks = 0;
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
    const routes = this.#routes.slice(0, this.#options.endpoints.length);
    for (const endpoint of endpoints) {
      const isSame = (route: Route): boolean => haveSameAddress(route.endpoint, endpoint);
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
    for (const search of this.#searches.values()) search.close();
    for (const route of [...this.#routes, ...this.#retired]) route.channel.close();
    this.#wake();
  }

  /**
   * Whether calls are sent whatever the health of their route: a single member may just be slow, and if all members are
   * learners, a call should fail with their error.
   */
  #isWaitPointless(): boolean {
    if (this.#routes.length > 1 && !this.#routes.every(({ isLearner }) => isLearner)) return false;
    return this.#searches.size === 0 || ![...this.#searches.values()].some(({ isPromising }) => isPromising);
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

  /** Runs every `TICK_MS` while a call, stream, probe or search is in flight or waiting. */
  readonly #tick = (): void => {
    this.#timer = null;
    const nowMs = this.#options.clock.monotonicMs();
    for (const route of this.#routes) {
      route.tick();
      if (route.users.size > 0 || this.#waiters.size > 0) route.unusedTicks = 0;
    }
    this.#search(nowMs);
    for (const route of this.#retired) this.#drain(route, nowMs);
    const routes = this.#routes;
    const needsRoute = this.#waiters.size > 0 || routes.some(({ users, isFaulty }) => isFaulty && users.size > 0);
    const isUrgent = needsRoute && routes.length > 1 && !routes.some((route) => this.#isUsable(route, nowMs));
    for (const route of routes) {
      if (needsRoute || route.unusedTicks === 0) route.check(nowMs, isUrgent ? 0 : RECHECK_MS);
      route.unusedTicks++;
    }
    const notice = this.#held.takeNotice(nowMs, TICK_MS);
    if (notice !== null) routes.find(({ isConnected }) => isConnected)?.announceHeldCalls(notice);
    this.#rebalance();
    const isBusy = routes.some(({ users, isProbing }) => isProbing || users.size > 0);
    if (isBusy || this.#waiters.size > 0 || this.#retired.size > 0 || this.#searches.size > 0) this.#arm();
  };

  /** Starts, advances and ends the searches, and replaces a route for which one has found a healthy member. */
  #search(nowMs: number): void {
    const routes = this.#routes;
    const isNeeded =
      routes.every(({ isFaulty }) => isFaulty) && routes.some(({ unusedTicks }) => unusedTicks < SEARCH_UNUSED_TICKS);
    const stuck = isNeeded ? worthSearching(routes, this.#options.endpoints.length) : [];
    for (const [route, search] of this.#searches) {
      if (stuck.includes(route)) continue;
      this.#searches.delete(route);
      search.close();
    }
    for (const route of stuck) {
      const search = this.#searches.get(route) ?? new RouteSearch(route, this.#options.prng, stuck.length);
      this.#searches.set(route, search);
      const found = search.tick(nowMs);
      if (found === null) continue;
      this.#searches.delete(route);
      this.#routes = this.#routes.map((each) => (each === route ? found : each));
      this.#retired.add(route);
    }
  }

  /** Moves the reads and streams off a retired route, and closes it when its writes have ended too. */
  #drain(route: Route, nowMs: number): void {
    if (route.isFaulty) route.interruptLogin();
    route.users.failOver();
    route.tick();
    if (route.isIdle) {
      this.#retired.delete(route);
      route.channel.close();
    } else if (route.users.size > 0) {
      // Only a probe ends a write without a timeout on a dead connection.
      route.check(nowMs, RECHECK_MS);
    }
  }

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
    if (hasHealthy || this.#isWaitPointless()) this.#wake();
  }

  #wake(): void {
    this.#held.releaseAll();
    for (const wake of [...this.#waiters]) if (this.#waiters.delete(wake)) wake();
  }
}
