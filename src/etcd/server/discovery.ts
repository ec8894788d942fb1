/**
 * Determines the initial cluster by DNS SRV records or through a discovery etcd, like etcd's
 * server/etcdserver/api/v3discovery.
 */

import { lookup, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { messageOf } from "../../base/error-message.ts";
import { hex } from "../../base/ids.ts";
import { EtcdClient } from "../../client/client.ts";
import { withDefaultScheme } from "../../client/endpoints.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { readClientFiles } from "../../env/node/pem.ts";
import { randomPrng } from "../../env/node/random-prng.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { tlsStreams } from "../../env/node/streams-tls.ts";
import type { Trace } from "../../env/trace.ts";
import { EnvironmentError } from "../boot/environment.ts";
import { hasLog } from "../boot/log-directory.ts";
import { memberIdOf } from "../cluster/ids.ts";
import { checkInitialCluster, withCluster } from "../config/cluster.ts";
import type { Config } from "../config/config.ts";
import type { Discovery } from "../config/discovery.ts";
import { parseUrl } from "../config/url.ts";

type Of<Kind> = Discovery & { readonly kind: Kind };

const RETRY_MS = 1_000;
const SERVICES = { https: "etcd-server-ssl", http: "etcd-server" } as const;

/** The DNS lookups that discovery needs. Tests inject a fake. */
export interface DnsResolver {
  resolveSrv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  lookup(host: string): Promise<{ readonly address: string }>;
}

/**
 * Returns the configuration with a complete, validated initial cluster. A member that already has a WAL gets `config`
 * back unchanged, because the --initial-* flags and discovery apply only to the first start. Rejects with `ConfigError`
 * or `EnvironmentError`.
 */
export async function resolveInitialCluster(
  config: Config,
  trace: Trace,
  dns: DnsResolver = { resolveSrv, lookup },
): Promise<Config> {
  const { discovery } = config;
  if (hasLog(config)) return config;
  if (discovery === null) return validated(config, dns);
  const found =
    discovery.kind === "dns"
      ? await discoverByDns(config, discovery, dns)
      : await discoverByEtcd(config, discovery, trace);
  trace.info("discovered the initial cluster", { "initial-cluster": found });
  try {
    const token = discovery.kind === "etcd" ? discovery.token : config.initialClusterToken;
    return await validated(withCluster(config, found, token), dns);
  } catch (error) {
    throw new EnvironmentError(`invalid discovered initial cluster ${found}: ${messageOf(error)}`);
  }
}

/**
 * Validates the initial cluster. As in etcd, the advertised URLs may differ from this member's entry (an IP address
 * instead of a name, say) if both resolve to the same addresses. The entry's form is then used, because the other
 * members derive this member's id from it.
 */
async function validated(config: Config, dns: DnsResolver): Promise<Config> {
  const listed = config.initialCluster.get(config.name)?.map(({ text }) => text) ?? [];
  const resolve = async (text: string): Promise<string> => {
    const { host, port, path, secure } = parseUrl("initial-cluster", text);
    if (path !== undefined) return text;
    // As for listening, localhost means the IPv4 loopback, regardless of the resolver's order.
    const known = host === "localhost" ? "127.0.0.1" : isIP(host) !== 0 ? host : null;
    const address = known ?? (await dns.lookup(host).catch(() => ({ address: host }))).address;
    return `${secure} ${address} ${port}`;
  };
  const joined = (texts: readonly string[]): string => texts.toSorted().join();
  const resolved = async (texts: readonly string[]): Promise<string> => joined(await Promise.all(texts.map(resolve)));
  const advertised = config.advertisePeerUrls;
  const isRespelled =
    listed.length === advertised.length &&
    joined(listed) !== joined(advertised) &&
    (await resolved(listed)) === (await resolved(advertised));
  const result = isRespelled ? { ...config, advertisePeerUrls: listed } : config;
  checkInitialCluster(result);
  return result;
}

/**
 * Builds --initial-cluster from SRV records. A record with one of this member's addresses gets its name, and the others
 * are numbered.
 */
async function discoverByDns(config: Config, { domain, suffix }: Of<"dns">, dns: DnsResolver): Promise<string> {
  const addressOf = async (host: string, port: string | number): Promise<string> =>
    `${(await dns.lookup(host)).address}:${port}`;
  const own = await Promise.all(
    config.advertisePeerUrls.map((text) => {
      const { hostname, port } = new URL(text);
      return addressOf(hostname, port).catch(() => text);
    }),
  );
  const members: string[] = [];
  for (const [scheme, service] of Object.entries(SERVICES)) {
    const records = await dns.resolveSrv(`_${service}${suffix}._tcp.${domain}`).catch(() => []);
    for (const { name, port } of records) {
      const host = name.replace(/\.$/, "");
      const address = await addressOf(host, port).catch(() => null);
      if (address === null) continue;
      members.push(`${own.includes(address) ? config.name : members.length}=${scheme}://${host}:${port}`);
    }
  }
  if (members.length > 0) return members.join(",");
  throw new EnvironmentError(`--discovery-srv: ${domain} has no SRV records with a resolvable host`);
}

/** Registers this member with the discovery service, and waits until the expected number of members have registered. */
async function discoverByEtcd(config: Config, discovery: Of<"etcd">, trace: Trace): Promise<string> {
  const { name, advertisePeerUrls } = config;
  const client = clientFor(discovery);
  const prefix = `/_etcd/registry/${discovery.token}`;
  const own = `${prefix}/members/${hex(memberIdOf(advertisePeerUrls, discovery.token))}`;
  try {
    const [sizeRow] = (await retry(trace, () => client.kv.range({ key: bytesOf(`${prefix}/_config/size`) }))).kvs;
    const size = Number(textOf(sizeRow?.value));
    if (!Number.isSafeInteger(size) || size < 1)
      throw new EnvironmentError(`discovery: ${prefix}/_config/size must be set to the initial cluster size`);
    for (let isRegistered = false; ;) {
      // "0" is the character after "/", so this range covers the prefix.
      const range = { key: bytesOf(`${prefix}/members/`), rangeEnd: bytesOf(`${prefix}/members0`) };
      const { kvs } = await retry(trace, () => client.kv.range(range));
      const first = [...kvs].sort((a, b) => a.createRevision - b.createRevision).slice(0, size);
      const isIncluded = first.some(({ key }) => textOf(key) === own);
      if (first.length === size && !isIncluded) throw new EnvironmentError("discovery: the cluster is full");
      if (first.length === size) return first.map(({ value }) => textOf(value).trim()).join(",");
      if (!isRegistered) {
        const value = advertisePeerUrls.map((url) => `${name}=${url}`).join(",");
        await retry(trace, () => client.kv.put({ key: bytesOf(own), value: bytesOf(value) }));
        isRegistered = true;
        trace.info("waiting for the other initial members", { found: kvs.length, size });
      } else await pause();
    }
  } finally {
    client.close();
  }
}

function clientFor(discovery: Of<"etcd">): EtcdClient {
  const { caFile, certFile, keyFile, skipsVerification, scheme, user } = discovery;
  try {
    return new EtcdClient({
      endpoints: discovery.endpoints.map((text) => withDefaultScheme(text, scheme)),
      network: nodeStreams,
      secureNetwork: tlsStreams({ ...readClientFiles(caFile, certFile, keyFile), verifyServer: !skipsVerification }),
      clock: nodeClock,
      prng: randomPrng(),
      user,
    });
  } catch (error) {
    throw new EnvironmentError(`--discovery-endpoints: ${messageOf(error)}`);
  }
}

/** Retries a request indefinitely, because the discovery service may start later than this member. */
async function retry<Response>(trace: Trace, request: () => Promise<Response>): Promise<Response> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      trace.warn("discovery request failed; retrying", { error: messageOf(error) });
      await pause();
    }
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => nodeClock.after(RETRY_MS, resolve));
}

function bytesOf(text: string): Uint8Array {
  return Buffer.from(text);
}

function textOf(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString();
}
