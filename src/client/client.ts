/** The etcd client, with its network, clock and PRNG injected. node.ts supplies the real ones. */

import type { Prng } from "../base/prng.ts";
import type { Clock, Timer } from "../env/clock.ts";
import type { StreamNetwork } from "../env/streams.ts";
import { AuthClient } from "./auth.ts";
import { Balancer } from "./balancer.ts";
import { ClusterClient } from "./cluster.ts";
import { ElectionClient, LockClient } from "./concurrency.ts";
import type { Credentials, SharedLogin } from "./credentials.ts";
import { syncEndpoints } from "./endpoint-sync.ts";
import { type Endpoint, type EndpointHealth, parseEndpoint } from "./endpoints.ts";
import { EndpointError } from "./errors.ts";
import type { Interceptor } from "./interceptor.ts";
import { KvClient } from "./kv.ts";
import { LeaseClient } from "./lease.ts";
import { Login } from "./login.ts";
import { MaintenanceClient } from "./maintenance.ts";
import { refuseOptions } from "./options.ts";
import { toTimeoutMs } from "./request.ts";
import { Caller } from "./retry.ts";
import type { RouteOptions } from "./route.ts";
import type { QueueOptions } from "./wait-queue.ts";
import { WatchClient } from "./watch.ts";

export interface ClientOptions {
  /** The client addresses of members or of load balancers, as `host:port` or URLs. At least one is required. */
  readonly endpoints: readonly string[];
  /** The network for dialling http endpoints. */
  readonly network: StreamNetwork;
  /** The network for dialling https endpoints. Without it, https endpoints are rejected. */
  readonly secureNetwork?: StreamNetwork;
  readonly clock: Clock;
  /** Randomness for the choice of the first endpoint and for the retry jitter. */
  readonly prng: Prng;
  /** Timeout for a unary call, including retries, in milliseconds. Default: 5000. */
  readonly timeoutMs?: number;
  /** Timeout for establishing a connection, in milliseconds. Default: 2000. */
  readonly dialTimeoutMs?: number;
  /** Limits in bytes for one unary request (default: none) and one response (default: 2 GiB). */
  readonly messageLimits?: {
    readonly maxSendBytes?: number | undefined;
    readonly maxReceiveBytes?: number | undefined;
  };
  /** Use exactly one endpoint and never retry, so that each outcome belongs to one attempt. Default: false. */
  readonly pinned?: boolean;
  /**
   * Probe the endpoints, and fail over from one that is frozen or has no leader. If false, an endpoint is skipped only
   * after an error. Default: true, unless `pinned`.
   */
  readonly healthChecks?: boolean;
  /**
   * Request progress for the watches once a second, from members that are known to report it correctly, so that a quiet
   * watch can resume after a compaction. Handlers are not called for it. Default: true, unless `pinned`.
   */
  readonly watchProgress?: boolean;
  /**
   * Also use the client URLs that the voting members advertise, and refresh them at this interval, in milliseconds.
   * Default: never, because those URLs bypass a proxy.
   */
  readonly syncIntervalMs?: number;
  /** Functions that wrap each request; the first is the outermost. Default: none. */
  readonly interceptors?: readonly Interceptor[];
  /** @internal Wraps each endpoint's channel. Unlike an interceptor, it sees the messages of streams. */
  readonly wrapChannel?: RouteOptions["wrapChannel"];
  /** The credentials to authenticate with. Default: none, in which case a client certificate may identify the user. */
  readonly user?: Credentials | SharedLogin | undefined;
}

/** An etcd v3 client. It connects on first use; call `close` when done. */
export class EtcdClient {
  readonly kv: KvClient;
  readonly watch: WatchClient;
  readonly lease: LeaseClient;
  readonly cluster: ClusterClient;
  readonly auth: AuthClient;
  readonly maintenance: MaintenanceClient;
  readonly locks: LockClient;
  readonly elections: ElectionClient;
  /** @internal */
  readonly queues: QueueOptions;
  readonly #balancer: Balancer;
  readonly #caller: Caller;
  readonly #sync: Timer | null;

  /** Throws EndpointError, or TypeError for another invalid option. */
  constructor(options: ClientOptions) {
    const { clock, prng, pinned = false, interceptors = [] } = options;
    const healthChecks = !pinned && (options.healthChecks ?? true);
    const timeoutMs = toTimeoutMs(options.timeoutMs ?? 5000);
    const dialTimeoutMs = toTimeoutMs(options.dialTimeoutMs ?? 2000, "dialTimeoutMs");
    const intervalMs = syncIntervalOf(options);
    const endpoints = parseAll(options.endpoints);
    const networkOf = ({ secure, text }: Endpoint): StreamNetwork => {
      const network = secure ? options.secureNetwork : options.network;
      if (network === undefined) throw new EndpointError(`"${text}": https endpoints are not supported here`);
      return network;
    };
    if (pinned && endpoints.length !== 1) throw new EndpointError("a pinned client has exactly one endpoint");
    if (!Array.isArray(interceptors) || interceptors.some((each) => typeof each !== "function"))
      throw new TypeError("interceptors must be an array of functions");
    const login = options.user === undefined ? null : Login.of(options.user);
    const balancer = new Balancer({
      endpoints,
      networkOf,
      clock,
      prng,
      dialTimeoutMs,
      messageLimits: options.messageLimits,
      login,
      interceptors,
      choosesAddress: !pinned,
      wrapChannel: options.wrapChannel,
      healthChecks,
    });
    const caller = new Caller({ balancer, clock, prng, timeoutMs, pinned });
    this.#balancer = balancer;
    this.#caller = caller;
    this.kv = new KvClient(caller);
    const requestsProgress = options.watchProgress ?? !pinned;
    this.watch = new WatchClient({ balancer, clock, prng, login, requestsProgress, kv: this.kv });
    this.lease = new LeaseClient({ caller, balancer, clock, timeoutMs });
    this.cluster = new ClusterClient(caller);
    this.auth = new AuthClient(caller);
    this.maintenance = new MaintenanceClient(caller, balancer);
    this.queues = { caller, watch: this.watch, clock, mayRetry: () => !pinned && !balancer.closed };
    this.locks = new LockClient(this.queues);
    this.elections = new ElectionClient(this.queues);
    const secure = endpoints.some((endpoint) => endpoint.secure);
    this.#sync =
      intervalMs === null ? null : syncEndpoints({ cluster: this.cluster, balancer, clock, intervalMs, secure });
  }

  /** The endpoints in use, each with the state in which the client last found it. Sends no request. */
  get endpoints(): readonly EndpointHealth[] {
    return this.#balancer.routes.map(({ endpoint, state, reason }) => ({ endpoint: endpoint.text, state, reason }));
  }

  /** Closes all connections. Watches end, keepalives stop (leases are not revoked), and calls in flight reject. */
  close(...none: []): void {
    refuseOptions(none, "close");
    this.#sync?.cancel();
    this.watch.close();
    this.lease.close();
    this.#caller.close();
    this.#balancer.close();
  }
}

function syncIntervalOf({ syncIntervalMs, pinned }: ClientOptions): number | null {
  if (syncIntervalMs === undefined) return null;
  if (pinned) throw new TypeError("syncIntervalMs cannot be combined with pinned");
  const intervalMs = toTimeoutMs(syncIntervalMs, "syncIntervalMs");
  if (intervalMs <= 0) throw new TypeError("syncIntervalMs must be positive");
  return intervalMs;
}

function parseAll(texts: readonly string[]): Endpoint[] {
  if (!Array.isArray(texts)) throw new EndpointError("endpoints must be an array");
  if (texts.length === 0) throw new EndpointError("no endpoint given");
  return texts.map(parseEndpoint);
}
