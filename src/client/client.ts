/** The etcd client, with its network, clock and PRNG injected. node.ts supplies the real ones. */
import type { Prng } from "../base/prng.ts";
import type { Clock } from "../env/clock.ts";
import type { StreamNetwork } from "../env/streams.ts";
import { AuthClient } from "./auth.ts";
import { Balancer } from "./balancer.ts";
import { ClusterClient } from "./cluster.ts";
import { ElectionClient, LockClient } from "./concurrency.ts";
import type { Credentials, SharedLogin } from "./credentials.ts";
import { type Endpoint, EndpointError, parseEndpoint } from "./endpoints.ts";
import { KvClient } from "./kv.ts";
import { LeaseClient } from "./lease.ts";
import { Login } from "./login.ts";
import { MaintenanceClient } from "./maintenance.ts";
import { toTimeoutMs } from "./request.ts";
import { ATTEMPTS_MAX, Caller } from "./retry.ts";
import { WatchClient } from "./watch.ts";

export interface ClientOptions {
  /** The members' client addresses, as `host:port` or URLs. At least one is required. */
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
  /** Use exactly one endpoint and never retry, so that each outcome belongs to one attempt. Default: false. */
  readonly pinned?: boolean;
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
  readonly #balancer: Balancer;

  /** Throws EndpointError, or TypeError for a timeout that is not a number. */
  constructor(options: ClientOptions) {
    const { clock, prng, pinned = false } = options;
    const timeoutMs = toTimeoutMs(options.timeoutMs ?? 5000);
    const dialTimeoutMs = toTimeoutMs(options.dialTimeoutMs ?? 2000, "dialTimeoutMs");
    const endpoints = parseAll(options.endpoints);
    const networkOf = ({ secure, text }: Endpoint): StreamNetwork => {
      const network = secure ? options.secureNetwork : options.network;
      if (network === undefined) throw new EndpointError(`"${text}": https endpoints are not supported here`);
      return network;
    };
    if (pinned && endpoints.length !== 1) throw new EndpointError("a pinned client has exactly one endpoint");
    const login = options.user === undefined ? null : Login.of(options.user);
    const balancer = new Balancer({ endpoints, networkOf, clock, prng, dialTimeoutMs, login });
    const caller = new Caller({ balancer, clock, prng, timeoutMs, attemptsMax: pinned ? 1 : ATTEMPTS_MAX });
    this.#balancer = balancer;
    this.kv = new KvClient(caller);
    this.watch = new WatchClient({ balancer, clock, prng, login });
    this.lease = new LeaseClient({ caller, balancer, clock, timeoutMs });
    this.cluster = new ClusterClient(caller);
    this.auth = new AuthClient(caller);
    this.maintenance = new MaintenanceClient(caller, balancer);
    const queues = { caller, watch: this.watch, clock, mayRetry: () => !pinned && !balancer.closed };
    this.locks = new LockClient(queues);
    this.elections = new ElectionClient(queues);
  }

  /** Closes all connections. Watches end, keepalives stop (leases are not revoked), and calls in flight reject. */
  close(): void {
    this.watch.close();
    this.lease.close();
    this.#balancer.close();
  }
}

function parseAll(texts: readonly string[]): Endpoint[] {
  if (texts.length === 0) throw new EndpointError("no endpoint given");
  return texts.map(parseEndpoint);
}
