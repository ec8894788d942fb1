/**
 * A channel to one endpoint, and what calls and probes have shown about the health of the member that it leads to.
 *
 * The probe is a linearizable MemberList that requires a leader. It succeeds only on a voting member that can reach a
 * quorum, needs no permission on any key, and is served by kine too. HTTP/2 pings would not show a partition between
 * members, and Go etcd disconnects a client that pings more often than every 5 s.
 */
import type { Prng } from "../base/prng.ts";
import type { Clock } from "../env/clock.ts";
import type { AddressChoice, StreamNetwork } from "../env/streams.ts";
import { GrpcChannel } from "../grpc/channel.ts";
import type { ClientCall, UnaryDone } from "../grpc/connection.ts";
import type { MessageLimits } from "../grpc/messages.ts";
import { type GrpcError, StatusCode } from "../grpc/status.ts";
import type { MemberListResponse, StatusResponse } from "../proto/gen/etcdserverpb.ts";
import { Cluster, Health, Maintenance } from "../proto/gen/rpc.ts";
import { DialOrder } from "./dial-order.ts";
import type { Endpoint, EndpointHealth } from "./endpoints.ts";
import { isFromEtcd, isFromLearner } from "./errors.ts";
import { HELD_CALLS_KEY } from "./held-calls.ts";
import { InterceptedChannel } from "./intercepted-channel.ts";
import type { Interceptor } from "./interceptor.ts";
import { type Calls, LoggedInChannel, type Login, withToken } from "./login.ts";
import { RouteUsers } from "./route-users.ts";

/** The metadata with which a member without a leader refuses a call, and ends a stream. */
export const REQUIRE_LEADER: ReadonlyMap<string, string> = new Map([["hasleader", "true"]]);

/** The period of `Route.tick`. Silence is counted in ticks, so a stall of this process is not blamed on a member. */
export const TICK_MS = 250;
/** A probe without a response for this many ticks makes the endpoint faulty. */
const OVERDUE_TICKS = 4;
/** A connection that has delivered no byte during a whole probe is replaced: the network may have dropped it. */
export const PROBE_TIMEOUT_MS = 10_000;
const DEAD_TICKS = PROBE_TIMEOUT_MS / TICK_MS / 2;
const NO_RESPONSE = "no response";

export interface RouteOptions {
  readonly networkOf: (endpoint: Endpoint) => StreamNetwork;
  readonly clock: Clock;
  readonly prng: Prng;
  /** Timeout for establishing a connection. */
  readonly dialTimeoutMs: number;
  readonly messageLimits?: MessageLimits | undefined;
  /** The auth token state that all channels share; null for a client without credentials. */
  readonly login: Login | null;
  readonly interceptors: readonly Interceptor[];
  /** If false, the addresses of a name are dialled in the order of the resolver, whichever of them has failed. */
  readonly choosesAddress: boolean;
  readonly wrapChannel?: ((channel: Calls, endpoint: Endpoint) => Calls) | undefined;
}

export class Route {
  readonly endpoint: Endpoint;
  readonly channel: Calls;
  readonly users: RouteUsers = new RouteUsers();
  state: EndpointHealth["state"] = "unknown";
  /** Why the route is faulty; empty if it is not. */
  reason = "";
  isLearner = false;
  /** When `state` was last observed. */
  observedAtMs: number = Number.NEGATIVE_INFINITY;
  isProbing = false;
  /** How many of the balancer's ticks have passed since a call or stream last used the route, or waited for one. */
  unusedTicks: number = Number.POSITIVE_INFINITY;
  /** The response to the last successful probe. */
  membership: MemberListResponse | null = null;
  #membershipConnection: GrpcChannel["connection"] = null;
  readonly #options: RouteOptions;
  readonly #raw: GrpcChannel;
  readonly #intercepted: Calls;
  readonly #probed: () => void;
  readonly #dialOrder: DialOrder;
  /** The IP address that was dialled or connected to last. Null if the network does not tell. */
  #ip: string | null = null;
  /** How many probes have been sent. */
  #probes = 0;
  #silentTicks = 0;
  /** How many ticks ago a byte last arrived during the current probe; infinite if none has. */
  #ticksSinceByte = Number.POSITIVE_INFINITY;

  /** `probed` is called after a probe has ended. Throws EndpointError. */
  constructor(endpoint: Endpoint, options: RouteOptions, probed: () => void, dialOrder: DialOrder = new DialOrder()) {
    const { clock, dialTimeoutMs, login, interceptors } = options;
    this.endpoint = endpoint;
    this.#options = options;
    this.#probed = probed;
    this.#dialOrder = dialOrder;
    const choice: AddressChoice = {
      order: (ips) => dialOrder.order(ips),
      isLastResort: (ip) => dialOrder.isLastResort(ip),
      // Most attempts that fail are never reported to the route, so each attempt counts against its address.
      attempted: (ip) => {
        this.#ip = ip;
        dialOrder.demote(ip);
      },
      connected: (ip, hasOvertaken) => {
        this.#ip = ip;
        dialOrder.demote(ip);
        if (hasOvertaken) dialOrder.overtook(ip);
      },
    };
    this.#raw = new GrpcChannel({
      network: options.networkOf(endpoint),
      address: endpoint.address,
      choice: options.choosesAddress ? choice : undefined,
      clock,
      prng: options.prng.fork(),
      dialTimeoutMs,
      messageLimits: options.messageLimits,
      keepsResponses: true,
      scheme: endpoint.secure ? "https" : "http",
      // A frozen member never closes its side, and the socket would keep the process alive.
      lingerMs: 0,
    });
    this.#intercepted =
      interceptors.length === 0 ? this.#raw : new InterceptedChannel(this.#raw, endpoint.text, interceptors, clock);
    const channel = login === null ? this.#intercepted : new LoggedInChannel(this.#intercepted, login, clock);
    this.channel = options.wrapChannel?.(channel, endpoint) ?? channel;
  }

  /** A new route to the same endpoint. It avoids the addresses on which this one has failed. */
  another(): Route {
    return new Route(this.endpoint, this.#options, this.#probed, this.#dialOrder);
  }

  get isFaulty(): boolean {
    return this.state === "degraded" || this.state === "unreachable";
  }

  /** Whether the route has failed with an error, rather than by staying silent. */
  get hasFailed(): boolean {
    return this.isFaulty && this.reason !== NO_RESPONSE;
  }

  /**
   * Whether an open connection ties the route to a faulty member. Bytes that still arrive show that the probe is only
   * queued behind a large response, which another connection would have to fetch again.
   */
  get isStuck(): boolean {
    const isCongested = this.state === "unreachable" && !this.hasFailed && this.#ticksSinceByte < OVERDUE_TICKS;
    return this.isFaulty && !isCongested && this.#raw.connection?.state === "ready";
  }

  /** Whether not even the health service responds, which has had a tick to do so. */
  get isSilent(): boolean {
    return this.state === "unreachable" && (this.hasFailed || this.#silentTicks > OVERDUE_TICKS);
  }

  /** The member that the route last led to. Null if a new connection may have led it to another. */
  get memberId(): bigint | null {
    const { connection } = this.#raw;
    const hasReconnected = connection?.state === "ready" && connection !== this.#membershipConnection;
    return hasReconnected ? null : (this.membership?.header?.memberId ?? null);
  }

  get isConnected(): boolean {
    const { connection } = this.#raw;
    return connection?.state === "ready" && !connection.draining;
  }

  get isIdle(): boolean {
    return (this.#raw.connection?.activeCalls ?? 0) === 0;
  }

  /** Records a response that needed a quorum. */
  confirm(nowMs: number): void {
    this.state = "healthy";
    this.reason = "";
    this.isLearner = false;
    this.observedAtMs = nowMs;
    this.#silentTicks = 0;
    if (this.#ip !== null) this.#dialOrder.promote(this.#ip);
  }

  /** Records that the member could not serve a call; without an error, that it has not responded. */
  fail(error: GrpcError | null): void {
    const isSilent = error === null || error.code === StatusCode.DEADLINE_EXCEEDED || this.#raw.hasDialTimedOut;
    this.state = !isSilent && isFromEtcd(error) ? "degraded" : "unreachable";
    this.reason = isSilent ? NO_RESPONSE : causeOf(error);
    this.isLearner = error !== null && isFromLearner(error);
    this.observedAtMs = this.#options.clock.monotonicMs();
    if (this.#ip !== null) this.#dialOrder.demote(this.#ip);
  }

  /** Records that a stream has stalled or ended without a cause. Keeps the reason if one is known. */
  suspect(): void {
    if (this.isFaulty) this.observedAtMs = this.#options.clock.monotonicMs();
    else this.fail(null);
  }

  /** Cancels a login in progress on this route, for which the calls on all routes are waiting. */
  interruptLogin(): void {
    this.#options.login?.interrupt(this.#intercepted);
  }

  /** Sends a probe, unless one is in flight or the state was observed less than `intervalMs` ago. */
  check(nowMs: number, intervalMs: number): void {
    if (this.isProbing || nowMs - this.observedAtMs < intervalMs) return;
    this.isProbing = true;
    this.#probes++;
    this.#silentTicks = 0;
    this.#ticksSinceByte = Number.POSITIVE_INFINITY;
    this.#raw.connection?.takeReceived();
    // A probe never logs in: a rejection of its token is a response like any other.
    const { login, clock } = this.#options;
    const token = login?.token;
    const options = withToken({ timeoutMs: PROBE_TIMEOUT_MS, metadata: REQUIRE_LEADER }, token ?? null);
    this.#raw.unary(Cluster.MemberList, { linearizable: true }, options, (error, response) => {
      this.isProbing = false;
      if (error === null) {
        this.membership = response;
        this.#membershipConnection = this.#raw.connection;
      }
      if (error !== null && login?.isStale(error.message)) login.forget(token);
      if (error === null || !isUnavailable(error)) this.confirm(clock.monotonicMs());
      else if (error.code !== StatusCode.DEADLINE_EXCEEDED) this.fail(error);
      else if (this.#silentTicks >= DEAD_TICKS && !this.#hasReceived()) this.#raw.connection?.close();
      this.#probed();
    });
  }

  /** Requests Status for the client's own use. Like a probe, it bypasses the interceptors and never logs in. */
  status(done: UnaryDone<StatusResponse>): ClientCall {
    const options = withToken({ timeoutMs: PROBE_TIMEOUT_MS }, this.#options.login?.token ?? null);
    return this.#raw.unary(Maintenance.Status, {}, options, done);
  }

  /** Sends a notice of `HeldCalls`. Its response does not matter. */
  announceHeldCalls(notice: string): void {
    const options = { timeoutMs: TICK_MS, metadata: new Map([[HELD_CALLS_KEY, notice]]) };
    this.#raw.unary(Health.Check, { service: "" }, options, () => undefined);
  }

  tick(): void {
    if (!this.isProbing) return;
    this.#ticksSinceByte = this.#raw.connection?.takeReceived() ? 0 : this.#ticksSinceByte + 1;
    if (++this.#silentTicks !== OVERDUE_TICKS) return;
    this.fail(null);
    const probe = this.#probes;
    // The health service responds without a quorum, which tells a member that waits for one from a frozen member.
    this.#raw.unary(Health.Check, { service: "" }, { timeoutMs: PROBE_TIMEOUT_MS }, (error) => {
      // On a congested connection the response may come during a later probe, which it has not overtaken.
      if (probe !== this.#probes) return;
      if (this.state === "unreachable" && (error === null || !isUnavailable(error))) this.state = "degraded";
    });
  }

  /** Whether any byte has arrived during the current probe. */
  #hasReceived(): boolean {
    return Number.isFinite(this.#ticksSinceByte) || this.#raw.connection?.takeReceived() === true;
  }
}

/** Whether the error says that the member cannot serve. Any other, such as "unimplemented", shows that it responds. */
function isUnavailable(error: GrpcError): boolean {
  const { code, reached } = error;
  return !reached || code === StatusCode.UNAVAILABLE || code === StatusCode.DEADLINE_EXCEEDED || isFromLearner(error);
}

/** The error's message. A channel reports a failed dial in two forms, during it and while backing off. */
function causeOf({ message, reached }: GrpcError): string {
  if (reached) return message;
  return message.replace(/^connection failed: (.*)$/s, "cannot connect ($1)").replace(/; backing off$/, "");
}
