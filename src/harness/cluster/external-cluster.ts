/** A cluster that is already running, reached through `--target endpoints=...`. */

import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import { shellWord } from "../../base/shell-word.ts";
import type { EtcdClient } from "../../client/client.ts";
import type { Credentials } from "../../client/credentials.ts";
import { Login } from "../../client/login.ts";
import { compare, op } from "../../client/txn.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { type TlsOptions, tlsStreams } from "../../env/node/streams-tls.ts";
import { pollUntil } from "../../env/poll.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import { type GrpcError, StatusCode } from "../../grpc/status.ts";
import type { Member, StatusResponse } from "../../proto/gen/etcdserverpb.ts";
import { whyHandshakeFails } from "../host/handshake.ts";
import { MemberHttp } from "../host/member-http.ts";
import { classifyError, ETCD_MESSAGES, isDenied } from "../model/etcd-errors.ts";
import { declares, type HasTraits, offers } from "../model/store-traits.ts";
import { formatEndpoints, normalizedEndpoint } from "../targets/endpoints.ts";
import { TargetError } from "../targets/target.ts";
import { clientOf } from "./client.ts";
import type { Cluster, ClusterMember, LaunchedCluster } from "./cluster.ts";
import type { Logins } from "./credentials.ts";
import { ProbedCluster } from "./probed-cluster.ts";
import { Rights } from "./rights.ts";

/** Status requests per endpoint, each on a new connection. Different member IDs reveal a load balancer. */
const STATUS_REQUESTS = 4;
const STATUS_TIMEOUT_MS = 5000;
const REMOVE_TIMEOUT_MS = 10_000;
/** The keys per list, and the concurrent deletes, when keys are removed one by one. */
const REMOVE_PAGE_KEYS = 100;
const DELETE_RANGE = ["etcd-api", "delete.range"] as const;
const encoder = new TextEncoder();

type Identity = Pick<StatusResponse, "header" | "isLearner" | "version">;

export interface EndpointsOptions extends HasTraits {
  /** The client URLs of the members of one cluster. */
  readonly endpoints: readonly string[];
  /** The CA bundle and the client certificate, for https endpoints. */
  readonly tls: TlsOptions;
  /** The user to log in as. Required if the cluster has authentication enabled. */
  readonly user?: Credentials | undefined;
  /** The prefix of all this run's keys, which no other client uses. Ends in "/". */
  readonly keyPrefix: string;
  /** Whether to refuse a user who may not send Status. Default: false. */
  readonly needsStatus?: boolean;
  readonly prng: Prng;
  /** Adds a note for the user. */
  readonly log: (text: string) => void;
}

/**
 * Connects to a running cluster. Rejects with `TargetError` if an endpoint does not respond, or unless each endpoint is
 * a different voting member of the same cluster. Endpoints that report no member ID of their own count as different.
 */
export async function connectEndpoints(
  options: EndpointsOptions,
  create: (connected: Connected) => ExternalCluster = (connected) => new ExternalCluster(connected),
): Promise<ExternalCluster> {
  const { endpoints, tls, prng } = options;
  const login = options.user === undefined ? undefined : new Login(options.user);
  const network = endpoints.some((endpoint) => endpoint.startsWith("https:")) ? tlsStreams(tls) : nodeStreams;
  const statuses: Identity[] = [];
  for (const endpoint of endpoints) {
    // Send the status requests one at a time: a round-robin balancer shows different members only if no other
    // connection comes between.
    const seen: Identity[] = [];
    for (let i = 0; i < STATUS_REQUESTS; i++) seen.push(await identify(endpoint, options, login));
    const [first] = seen as [Identity];
    const hasOwnId = Boolean(first.header?.memberId) && !declares(options, "backend-member-ids");
    if (hasOwnId && seen.some((each) => each.header?.memberId !== first.header?.memberId))
      throw new TargetError(await balancerText(endpoint, options, login));
    if (first.isLearner) throw new TargetError(`${endpoint} is a learner, which does not serve clients`);
    const same = statuses.findIndex((each) => each.header?.memberId === first.header?.memberId);
    if (hasOwnId && same >= 0)
      throw new TargetError(`${endpoint} and ${endpoints[same]} are the same member: name it once`);
    if (statuses[0] !== undefined && statuses[0].header?.clusterId !== first.header?.clusterId)
      throw new TargetError(`${endpoint} and ${endpoints[0]} belong to different clusters`);
    statuses.push(first);
  }
  const client = clientOf(endpoints, {
    tls,
    prng: prng.fork(),
    timeoutMs: STATUS_TIMEOUT_MS,
    healthChecks: false,
    user: login,
  });
  try {
    const canList = offers(options, ["etcd-api", "member.list"]) && !declares(options, "backend-member-ids");
    const members = canList ? await listMembers(client) : [];
    const names = namesOf(statuses, members);
    const version = [...new Set(statuses.map((status) => status.version))].join(", ");
    return create({ ...options, login, network, client, names, version });
  } catch (error) {
    client.close();
    throw new TargetError(`cannot list the members of ${endpoints[0]}: ${(error as Error).message}`);
  }
}

/** Refuses a load balancer. The members' own addresses are only named, since the user has not agreed to use them. */
async function balancerText(endpoint: string, options: EndpointsOptions, user: Login | undefined): Promise<string> {
  const { tls, prng } = options;
  const client = clientOf([endpoint], { tls, prng, timeoutMs: STATUS_TIMEOUT_MS, pinned: true, user });
  const listed = await client.cluster.memberList().catch(() => null);
  client.close();
  const endpoints = ownEndpointsOf(listed?.members ?? [], endpoint);
  const target =
    endpoints === null
      ? "endpoints=HOST:PORT,... with an address for each member, such as its pod's name under the headless Service"
      : shellWord(formatEndpoints({ ...options, endpoints }));
  return `${endpoint} leads to several members: list the members, not their Service or load balancer: --target ${target}`;
}

/**
 * For each voting member, a client URL with the scheme of `balancer` that only this member advertises. Null unless
 * there are several members, and each has one.
 */
export function ownEndpointsOf(members: readonly Member[], balancer: string): readonly string[] | null {
  const { protocol } = new URL(balancer);
  // A member that has not started yet advertises nothing.
  const advertised = members
    .filter(({ isLearner, clientUrls }) => !isLearner && clientUrls.length > 0)
    .map(({ clientUrls }) => clientUrls.flatMap((url) => normalizedEndpoint(url, "http") ?? []));
  const isOwn = (url: string): boolean =>
    url !== balancer && url.startsWith(protocol) && advertised.filter((urls) => urls.includes(url)).length === 1;
  const own = advertised.flatMap((urls) => urls.find(isOwn) ?? []);
  return own.length > 1 && own.length === advertised.length ? own.toSorted() : null;
}

async function identify(endpoint: string, options: EndpointsOptions, user: Login | undefined): Promise<Identity> {
  const client = clientOf([endpoint], {
    tls: options.tls,
    prng: options.prng.fork(),
    timeoutMs: STATUS_TIMEOUT_MS,
    dialTimeoutMs: STATUS_TIMEOUT_MS,
    pinned: true,
    user,
  });
  try {
    return await client.maintenance.status();
  } catch (error) {
    const { message } = error as Error;
    if (classifyError(message) === "no-user")
      throw new TargetError(
        `${endpoint} refuses the request: ${message}; it has authentication enabled, so pass --user`,
      );
    if (message === ETCD_MESSAGES.authFailed)
      throw new TargetError(`${endpoint} refuses the login: check the name and the password of --user`);
    if (!isDenied(message)) {
      const ofTls = wasUnreachable(error) ? await whyHandshakeFails(endpoint, options.tls) : null;
      throw new TargetError(ofTls ?? `${endpoint} does not respond: ${message}`);
    }
    if (options.needsStatus === true)
      throw new TargetError(`${endpoint} denies this user the Status request, which faults need: log in as root`);
    return await identifyWithoutStatus(endpoint, client, options);
  } finally {
    client.close();
  }
}

/** Whether a request failed without a response, so that its connection may be at fault. */
export function wasUnreachable(error: unknown): boolean {
  const { code } = error as GrpcError;
  return code === StatusCode.UNAVAILABLE || code === StatusCode.DEADLINE_EXCEEDED;
}

/** Some releases reserve Status for root. A read has the same header, and `/version` needs no login. */
async function identifyWithoutStatus(
  endpoint: string,
  { kv }: EtcdClient,
  { keyPrefix, tls }: EndpointsOptions,
): Promise<Identity> {
  try {
    const { header } = await kv.range({ key: `${keyPrefix}probe` });
    return { header, isLearner: false, version: await versionOverHttp(endpoint, tls) };
  } catch (error) {
    const { message } = error as Error;
    if (message.endsWith(ETCD_MESSAGES.notForLearner)) return { header: null, isLearner: true, version: "" };
    if (!isDenied(message)) throw new TargetError(`${endpoint} does not respond: ${message}`);
    throw new TargetError(
      `${endpoint} denies this user both Status and the keys under ${keyPrefix}; pass another --user, or choose another prefix`,
    );
  }
}

async function versionOverHttp(endpoint: string, tls: TlsOptions): Promise<string> {
  const http = new MemberHttp(endpoint, tls);
  const response = await http.get("/version", STATUS_TIMEOUT_MS);
  http.close();
  return /"etcdserver":\s*"([\w.+-]{1,40})"/.exec(response?.body.toString() ?? "")?.[1] ?? "unknown";
}

/** Empty if the user may not list them, as in 3.6.9, which reserves that for root. */
async function listMembers({ cluster }: EtcdClient): Promise<readonly Member[]> {
  try {
    return (await cluster.memberList()).members;
  } catch (error) {
    if (classifyError((error as Error).message) === "permission-denied") return [];
    throw error;
  }
}

/** The members' own names, or n1, n2, ... if those are missing or not unique. */
function namesOf(statuses: readonly Identity[], members: readonly Member[]): readonly string[] {
  const names = statuses.map(({ header }) => members.find(({ id }) => id === header?.memberId)?.name ?? "");
  return names.includes("") || new Set(names).size < names.length ? statuses.map((_, i) => `n${i + 1}`) : names;
}

/** Deletes a range as kube-apiserver would, by a compare-and-swap for each key. Yields the number for each page. */
async function* deleteOneByOne({ kv }: EtcdClient, from: Uint8Array, rangeEnd: Uint8Array): AsyncGenerator<number> {
  for (let start = from; ;) {
    const { kvs, more } = await kv.range({ key: start, rangeEnd, limit: REMOVE_PAGE_KEYS });
    const deletes = kvs.map(({ key, modRevision }) =>
      kv.txn({
        compare: [compare(key, { modRevision })],
        success: [op.deleteRange({ key })],
        failure: [op.range({ key })],
      }),
    );
    yield (await Promise.all(deletes)).filter(({ succeeded }) => succeeded).length;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    start = Uint8Array.of(...last.key, 0);
  }
}

export interface Connected extends EndpointsOptions {
  readonly login: Login | undefined;
  readonly network: StreamNetwork;
  readonly client: EtcdClient;
  /** The member names, in the order of the endpoints. */
  readonly names: readonly string[];
  readonly version: string;
}

/**
 * An external cluster gets load and probes, but no proxy and no faults. `stop` deletes the run's keys; nothing else in
 * the cluster is changed.
 */
export class ExternalCluster extends ProbedCluster implements Cluster {
  members: readonly ClusterMember[];
  readonly launched: LaunchedCluster | null = null;
  readonly tls: TlsOptions;
  readonly proxyVersion = "none (external cluster)";
  readonly logins: Logins | undefined;
  /** The versions that the members report, comma-separated. */
  readonly version: string;
  /** The network for connections to `clientEndpoint`, with TLS if needed. */
  readonly network: StreamNetwork;
  /** The prefix of the keys that `stop` deletes. */
  readonly keyPrefix: string;
  readonly rights: Rights;
  readonly #options: Connected;
  #stopping: Promise<void> | null = null;
  #removed = false;

  constructor(options: Connected) {
    assert(options.keyPrefix.endsWith("/"), "the run's key prefix ends in a slash");
    const { login, tls, names, endpoints, keyPrefix } = options;
    super(new Map(endpoints.map((endpoint, i) => [names[i] as string, endpoint])), options.prng.fork(), {
      tls,
      login,
      keyPrefix,
    });
    this.#options = options;
    this.logins = login === undefined ? undefined : { operator: login, clients: [login] };
    this.tls = tls;
    this.keyPrefix = keyPrefix;
    this.rights = new Rights(options);
    this.version = options.version;
    this.network = options.network;
    this.members = options.endpoints.map((endpoint, i) => ({
      name: options.names[i] as string,
      clientEndpoint: endpoint,
      directClientEndpoint: endpoint,
      pid: null,
      hasCrashed: false,
      dataDir: "",
    }));
  }

  processUsage(): null {
    return null;
  }

  /** Exits and starts of external processes cannot be observed. */
  onExit(): void {}

  onStart(): void {}

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  killAll(): void {
    if (!this.#removed) this.#warnKeysRemain("there was no time to remove them");
  }

  async #stop(): Promise<void> {
    await this.#removeKeys();
    this.closeProbes();
    this.#options.client.close();
  }

  /** Deletes the run's keys until a read finds none, because writes may still be in flight. */
  async #removeKeys(): Promise<void> {
    const { client, keyPrefix, log } = this.#options;
    const key = encoder.encode(keyPrefix);
    const rangeEnd = encoder.encode(`${keyPrefix.slice(0, -1)}0`); // "0" is the byte after "/".
    let reason = "they keep reappearing";
    let removed = 0;
    const removeAll = async (): Promise<boolean> => {
      try {
        if (offers(this.#options, DELETE_RANGE)) removed += (await client.kv.deleteRange({ key, rangeEnd })).deleted;
        else for await (const deleted of deleteOneByOne(client, key, rangeEnd)) removed += deleted;
        this.#removed = (await client.kv.range({ key, rangeEnd, countOnly: true })).count === 0;
      } catch (error) {
        reason = (error as Error).message;
      }
      return this.#removed || isDenied(reason);
    };
    await pollUntil(removeAll, { clock: nodeClock, intervalMs: 200, timeoutMs: REMOVE_TIMEOUT_MS });
    if (this.#removed) log(`removed ${removed} keys with the prefix ${keyPrefix}`);
    else if (this.rights.mayHaveWritten || !isDenied(reason)) this.#warnKeysRemain(reason);
  }

  #warnKeysRemain(reason: string): void {
    const { keyPrefix, log } = this.#options;
    const advice = offers(this.#options, DELETE_RANGE) ? `; remove them: etcdctl del --prefix ${keyPrefix}` : "";
    log(`keys with the prefix ${keyPrefix} remain (${reason})${advice}`);
  }
}
