/** Parses and cross-checks the flags that define the initial cluster and how its members are reached. */
import { ConfigError } from "./flags.ts";
import { DEFAULTS } from "./table.ts";
import { parseUrl, parseUrls, type Url } from "./url.ts";
import type { Values } from "./values.ts";

export interface ClusterConfig {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  /**
   * Peer URLs of the initial members, by name. Used only on the first start, when `checkInitialCluster` validates it.
   */
  readonly initialCluster: ReadonlyMap<string, readonly Url[]>;
  /** The parse error of --initial-cluster, if any. `initialCluster` is then empty. */
  readonly initialClusterError: string | null;
  readonly initialClusterState: "new" | "existing";
  readonly initialClusterToken: string;
  /**
   * Addresses to dial instead of a member's peer URLs (docs/internals/decisions.md, D7). Keyed by the member's name in
   * `initialCluster`, one of its peer URLs, or its id.
   */
  readonly peerDialOverrides: ReadonlyMap<string, Url>;
}

export function clusterConfig(values: Values): ClusterConfig {
  const name = values.text("name", "default");
  if (!/^[^=,\p{Cc}]+$/u.test(name) || name !== name.trim())
    throw new ConfigError(`--name: "${name}" must not contain "," or "=", or start or end with a space`);
  const advertised = parseUrls(
    "initial-advertise-peer-urls",
    values.text("initial-advertise-peer-urls", DEFAULTS.peerUrls),
  );
  const { initialCluster, initialClusterError } = values.has("initial-cluster")
    ? parseInitialCluster(values.text("initial-cluster", ""))
    : { initialCluster: new Map([[name, advertised]]), initialClusterError: null };
  const overrides = parseNamedUrls("peer-dial-override", values.all("peer-dial-override").join(","));
  // Overrides may refer to names in --initial-cluster, so with overrides it must parse on every start.
  if (overrides.size > 0 && initialClusterError !== null) throw new ConfigError(initialClusterError);
  return {
    name,
    advertisePeerUrls: advertised.map((url) => url.text),
    initialCluster,
    initialClusterError,
    initialClusterState: values.oneOf("initial-cluster-state", ["new", "existing"], "new"),
    initialClusterToken: values.text("initial-cluster-token", "etcd-cluster"),
    peerDialOverrides: singleUrls(overrides, initialCluster),
  };
}

/** Returns `config` with the initial cluster that discovery found, not yet validated. */
export function withCluster<Some extends ClusterConfig>(config: Some, members: string, token: string): Some {
  return { ...config, ...parseInitialCluster(members), initialClusterToken: token };
}

function parseInitialCluster(text: string): Pick<ClusterConfig, "initialCluster" | "initialClusterError"> {
  try {
    return { initialCluster: parseNamedUrls("initial-cluster", text), initialClusterError: null };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return { initialCluster: new Map(), initialClusterError: error.message };
  }
}

/** Parses `a=http://...,b=http://...`. A repeated name gets several URLs. */
function parseNamedUrls(flag: string, text: string): Map<string, readonly Url[]> {
  const result = new Map<string, Url[]>();
  for (const part of text.split(",").filter((item) => item.trim() !== "")) {
    const equals = part.indexOf("=");
    const name = part.slice(0, Math.max(equals, 0)).trim();
    if (name === "") throw new ConfigError(`--${flag}: "${part}" is not of the form NAME=http://HOST:PORT`);
    const url = parseUrl(flag, part.slice(equals + 1).trim());
    if (result.get(name)?.push(url) === undefined) result.set(name, [url]);
  }
  return result;
}

/**
 * Checks, for a first start or a restore, that the initial cluster lists this member with exactly its advertised URLs
 * and has no duplicate URL. Throws `ConfigError`.
 */
export function checkInitialCluster(config: ClusterConfig): void {
  const { name, initialCluster: cluster, advertisePeerUrls, initialClusterError } = config;
  if (initialClusterError !== null) throw new ConfigError(initialClusterError);
  if (!cluster.has(name))
    throw new ConfigError(`--initial-cluster has no entry for --name ${name}: add ${name}=${advertisePeerUrls[0]}`);
  const [listed, advertised] = [new Set(cluster.get(name)?.map(({ text }) => text)), new Set(advertisePeerUrls)];
  const missing = advertisePeerUrls.find((url) => !listed.has(url));
  if (missing !== undefined)
    throw new ConfigError(`--initial-cluster lacks ${name}=${missing}, which is in --initial-advertise-peer-urls`);
  const extra = [...listed].find((url) => !advertised.has(url));
  if (extra !== undefined)
    throw new ConfigError(`--initial-advertise-peer-urls lacks ${extra}, which --initial-cluster lists for ${name}`);
  const seen = new Map<string, string>();
  for (const [owner, urls] of cluster) {
    for (const { text } of urls) {
      const other = seen.get(text);
      if (other !== undefined) throw new ConfigError(`--initial-cluster: ${other} and ${owner} share the URL ${text}`);
      seen.set(text, owner);
    }
  }
}

function singleUrls(
  overrides: ReadonlyMap<string, readonly Url[]>,
  cluster: ReadonlyMap<string, readonly Url[]>,
): ReadonlyMap<string, Url> {
  const result = new Map<string, Url>();
  for (const [name, urls] of overrides) {
    if (!cluster.has(name) && !name.includes("://") && !/^[0-9a-f]{15,16}$/.test(name))
      throw new ConfigError(`--peer-dial-override: --initial-cluster has no member ${name}`);
    if (urls.length > 1) throw new ConfigError(`--peer-dial-override: ${name} has more than one URL`);
    result.set(name, urls[0] as Url);
  }
  return result;
}
