/**
 * `faultline/client`: the etcd client for Node programs. It supplies client.ts and app/etcd.ts with the real clock,
 * network and PRNG.
 */
// biome-ignore-all lint/performance/noBarrelFile: this is the client's public API.

import { nodeClock } from "../env/node/clock.ts";
import { randomPrng } from "../env/node/random-prng.ts";
import { nodeStreams } from "../env/node/streams.ts";
import { tlsStreams } from "../env/node/streams-tls.ts";
import { Etcd as PureEtcd } from "./app/etcd.ts";
import { EtcdClient as PureClient, type ClientOptions as PureOptions } from "./client.ts";
import type { Credentials, Password, SignedToken } from "./credentials.ts";
import { withDefaultScheme } from "./endpoints.ts";
import { Login } from "./login.ts";
import { Known, refuseOptions } from "./options.ts";

export { GrpcError, StatusCode } from "../grpc/status.ts";
export type { Entry, RequestOptions, WatchEvent } from "./app/entries.ts";
export { OutcomeUnknown, OwnershipLost, TransactionConflict } from "./app/errors.ts";
export type { Keyspace, ListOptions, PutOptions, ReadOptions } from "./app/keyspace.ts";
export type { Leader, LeaderObserver } from "./app/leaders.ts";
export type { Held, Leadership, Lock } from "./app/lock.ts";
export type { Mirror, MirrorChange } from "./app/mirror.ts";
export type { Service, ServiceRecord } from "./app/services.ts";
export type { AcquireOptions, RegisterOptions, Session, SessionOptions } from "./app/session.ts";
export type { Transaction, TransactOptions } from "./app/transaction.ts";
export type { Watcher, WatchOptions } from "./app/watcher.ts";
export type { Credentials } from "./credentials.ts";
export type { EndpointHealth } from "./endpoints.ts";
export { EndpointError, LeaseLost, WatchError } from "./errors.ts";
export type { InterceptedCall, Interceptor } from "./interceptor.ts";
export type { LeaseHandler } from "./lease-keeper.ts";
export type { Bytes } from "./request.ts";
export type { CallOptions } from "./retry.ts";
export type { WatchHandler } from "./watch.ts";

/** TLS settings. Each is PEM text, not a file name. */
export interface ClientTls {
  /** The CA bundle: at least one certificate, root or intermediate. Default: Node's public CAs. */
  readonly ca?: string;
  /** The client certificate, for servers that require one. */
  readonly cert?: string;
  /** The private key of `cert`. */
  readonly key?: string;
}

/** Only `endpoints` is required. With `tls`, an endpoint without a scheme uses https. */
export type ClientOptions = Pick<PureOptions, "endpoints"> &
  Partial<PureOptions> & { readonly tls?: ClientTls | undefined };

/** An etcd client for applications. It connects on first use; call `close` when done. */
export class Etcd extends PureEtcd {
  /** Throws as the constructor of `EtcdClient` does. */
  constructor(options: ClientOptions, ...none: []) {
    refuseOptions(none, "Etcd");
    super(onNode(options, "Etcd"));
  }
}

/** An etcd v3 client with etcd's own messages. It connects on first use; call `close` when done. */
export class EtcdClient extends PureClient {
  /**
   * Throws EndpointError, TypeError for another invalid option, or an Error when `tls` holds a malformed key or
   * certificate, or a `ca` without a certificate.
   */
  constructor(options: ClientOptions, ...none: []) {
    refuseOptions(none, "EtcdClient");
    super(onNode(options, "EtcdClient"));
  }
}

/** A client that ignored a misspelled `tls` would send its password unencrypted. */
const OPTIONS = new Known<ClientOptions>({
  endpoints: true,
  timeoutMs: true,
  dialTimeoutMs: true,
  user: true,
  tls: true,
  healthChecks: true,
  watchProgress: true,
  syncIntervalMs: true,
  interceptors: true,
  pinned: true,
  messageLimits: true,
  network: "internal",
  secureNetwork: "internal",
  clock: "internal",
  prng: "internal",
  wrapChannel: "internal",
});
const TLS = new Known<ClientTls>({ ca: true, cert: true, key: true });
const USER = new Known<Partial<Password & SignedToken>>({ username: true, password: true, token: true });
const MESSAGE_LIMITS = new Known<NonNullable<ClientOptions["messageLimits"]>>({
  maxSendBytes: true,
  maxReceiveBytes: true,
});

function onNode(options: ClientOptions, label: string): PureOptions {
  OPTIONS.check(options, label);
  // Programs write `tls: ca && { ca }`.
  TLS.check(options.tls || undefined, `${label}: tls`);
  if (!(options.user instanceof Login)) USER.check(options.user as Credentials | undefined, `${label}: user`);
  MESSAGE_LIMITS.check(options.messageLimits, `${label}: messageLimits`);
  const { network = nodeStreams, secureNetwork = tlsStreams(options.tls ?? {}), clock = nodeClock } = options;
  const { prng = randomPrng(), tls, endpoints: given } = options;
  const endpoints = tls && Array.isArray(given) ? given.map((text) => withDefaultScheme(text, "https")) : given;
  return { ...options, endpoints, network, secureNetwork, clock, prng };
}
