/** Finds out who founds a cluster: by DNS SRV records, or by another etcd (its server/etcdserver/api/v3discovery), as etcd does. */
import { lookup, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { hex } from "../../base/ids.ts";
import { EtcdClient } from "../../client/client.ts";
import { withDefaultScheme } from "../../client/endpoints.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { readClientFiles } from "../../env/node/pem.ts";
import { randomPrng } from "../../env/node/random-prng.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { tlsStreams } from "../../env/node/streams-tls.ts";
import type { Trace } from "../../env/trace.ts";
import { EnvironmentError, messageOf } from "../boot/environment.ts";
import { hasLog } from "../boot/log-directory.ts";
import { memberIdOf } from "../cluster/ids.ts";
import { checkInitialCluster, withCluster } from "../config/cluster.ts";
import type { Config } from "../config/config.ts";
import type { Discovery } from "../config/discovery.ts";
import { parseUrl } from "../config/url.ts";

type Of<Kind> = Discovery & { readonly kind: Kind };

const RETRY_MS = 1_000;
const SERVICES = { https: "etcd-server-ssl", http: "etcd-server" } as const;

/** What is asked of DNS. */
export interface Names {
  resolveSrv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  lookup(host: string): Promise<{ readonly address: string }>;
}

/**
 * The configuration with a complete and valid initial cluster. A member that has a log gets `config` back unchecked: the
 * --initial-* flags and discovery count at the first start only. Rejects with `ConfigError` or `EnvironmentError`.
 */
export async function withFounders(
  config: Config,
  trace: Trace,
  names: Names = { resolveSrv, lookup },
): Promise<Config> {
  const { discovery } = config;
  if (hasLog(config)) return config;
  if (discovery === null) return validated(config, names);
  const found =
    discovery.kind === "dns" ? await askDns(config, discovery, names) : await askEtcd(config, discovery, trace);
  trace.info("found out who founds the cluster", { "initial-cluster": found });
  try {
    const token = discovery.kind === "etcd" ? discovery.token : config.initialClusterToken;
    return await validated(withCluster(config, found, token), names);
  } catch (error) {
    throw new EnvironmentError(`the founders that were found are ${found}: ${messageOf(error)}`);
  }
}

/**
 * As in etcd, the advertised URLs may spell this member's entry differently, say by IP address instead of by name, if both resolve
 * alike. The entry's spelling is then used, because the other members compute this member's id from it.
 */
async function validated(config: Config, names: Names): Promise<Config> {
  const listed = config.initialCluster.get(config.name)?.map(({ text }) => text) ?? [];
  const resolve = async (text: string): Promise<string> => {
    const { host, port, path, secure } = parseUrl("initial-cluster", text);
    if (path !== undefined) return text;
    // As when listening, localhost is the IPv4 loopback whatever the resolver would put first.
    const known = host === "localhost" ? "127.0.0.1" : isIP(host) !== 0 ? host : null;
    const address = known ?? (await names.lookup(host).catch(() => ({ address: host }))).address;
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

/** Whoever has an address of this member's is this member; the others get numbers for names. */
async function askDns(config: Config, { domain, suffix }: Of<"dns">, names: Names): Promise<string> {
  const addressOf = async (host: string, port: string | number): Promise<string> =>
    `${(await names.lookup(host)).address}:${port}`;
  const own = await Promise.all(
    config.advertisePeerUrls.map((text) => {
      const { hostname, port } = new URL(text);
      return addressOf(hostname, port).catch(() => text);
    }),
  );
  const founders: string[] = [];
  for (const [scheme, service] of Object.entries(SERVICES)) {
    const records = await names.resolveSrv(`_${service}${suffix}._tcp.${domain}`).catch(() => []);
    for (const { name, port } of records) {
      const host = name.replace(/\.$/, "");
      const address = await addressOf(host, port).catch(() => null);
      if (address === null) continue;
      founders.push(`${own.includes(address) ? config.name : founders.length}=${scheme}://${host}:${port}`);
    }
  }
  if (founders.length > 0) return founders.join(",");
  throw new EnvironmentError(`--discovery-srv: ${domain} has no SRV records of members that can be reached`);
}

/** Enters this member there, and waits until as many are as there is to be. */
async function askEtcd(config: Config, discovery: Of<"etcd">, trace: Trace): Promise<string> {
  const { name, advertisePeerUrls } = config;
  const client = clientFor(discovery);
  const folder = `/_etcd/registry/${discovery.token}`;
  const own = `${folder}/members/${hex(memberIdOf(advertisePeerUrls, discovery.token))}`;
  try {
    const [sizeRow] = (await insist(trace, () => client.kv.range({ key: bytesOf(`${folder}/_config/size`) }))).kvs;
    const size = Number(textOf(sizeRow?.value));
    if (!Number.isSafeInteger(size) || size < 1)
      throw new EnvironmentError(`discovery: ${folder}/_config/size is to say how many found the cluster`);
    for (let isEntered = false; ; ) {
      // "0" comes behind "/".
      const range = { key: bytesOf(`${folder}/members/`), rangeEnd: bytesOf(`${folder}/members0`) };
      const { kvs } = await insist(trace, () => client.kv.range(range));
      const first = [...kvs].sort((a, b) => a.createRevision - b.createRevision).slice(0, size);
      const isIn = first.some(({ key }) => textOf(key) === own);
      if (first.length === size && !isIn) throw new EnvironmentError("discovery: the cluster is full");
      if (first.length === size) return first.map(({ value }) => textOf(value).trim()).join(",");
      if (!isEntered) {
        const value = advertisePeerUrls.map((url) => `${name}=${url}`).join(",");
        await insist(trace, () => client.kv.put({ key: bytesOf(own), value: bytesOf(value) }));
        isEntered = true;
        trace.info("waits for the other founders", { found: kvs.length, size });
      } else await pause();
    }
  } finally {
    client.close();
  }
}

function clientFor(discovery: Of<"etcd">): EtcdClient {
  const { caFile, certFile, keyFile, isUnchecked, scheme, user } = discovery;
  try {
    return new EtcdClient({
      endpoints: discovery.endpoints.map((text) => withDefaultScheme(text, scheme)),
      network: nodeStreams,
      secureNetwork: tlsStreams({ ...readClientFiles(caFile, certFile, keyFile), verifyServer: !isUnchecked }),
      clock: nodeClock,
      prng: randomPrng(),
      user,
    });
  } catch (error) {
    throw new EnvironmentError(`--discovery-endpoints: ${messageOf(error)}`);
  }
}

/** Until there is an answer: the other etcd may come later. */
async function insist<Answer>(trace: Trace, ask: () => Promise<Answer>): Promise<Answer> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      trace.warn("the discovery service does not answer", { error: messageOf(error) });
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
