/** Who founds the cluster, and where members are reached: flags that must agree with each other. */
import { ConfigError } from "./flags.ts";
import { DEFAULTS } from "./table.ts";
import { parseUrl, parseUrls, type Url } from "./url.ts";
import type { Values } from "./values.ts";

export interface ClusterConfig {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  /** Peer URLs of the initial members by name. It counts at the first start only, so `checkInitialCluster` validates it then. */
  readonly initialCluster: ReadonlyMap<string, readonly Url[]>;
  /** Why --initial-cluster cannot be parsed, in which case `initialCluster` is empty; null: it can. */
  readonly initialClusterError: string | null;
  readonly initialClusterState: "new" | "existing";
  readonly initialClusterToken: string;
  /** Where to dial a member instead of at its peer URLs (D7), by its name in `initialCluster`, by one of those URLs, or by its id. */
  readonly peerDialOverrides: ReadonlyMap<string, Url>;
}

export function clusterConfig(values: Values): ClusterConfig {
  const name = values.text("name", "default");
  if (!/^[^=,\p{Cc}]+$/u.test(name) || name !== name.trim())
    throw new ConfigError(`--name: "${name}" must have no comma, no "=" and no space at either end`);
  const advertised = parseUrls(
    "initial-advertise-peer-urls",
    values.text("initial-advertise-peer-urls", DEFAULTS.peerUrls),
  );
  const { initialCluster, initialClusterError } = values.has("initial-cluster")
    ? parseInitialCluster(values.text("initial-cluster", ""))
    : { initialCluster: new Map([[name, advertised]]), initialClusterError: null };
  const overrides = parseNamedUrls("peer-dial-override", values.all("peer-dial-override").join(","));
  // An override may name its member by --initial-cluster, at any start.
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

/** With the initial members that discovery has found, not yet validated. */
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

/** `a=http://...,b=http://...`; a name that repeats has several URLs. */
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

/** For a first start or a restore: the initial cluster has this member at its advertised URLs. Throws `ConfigError`. */
export function checkInitialCluster(config: ClusterConfig): void {
  const { name, initialCluster: cluster, advertisePeerUrls, initialClusterError } = config;
  if (initialClusterError !== null) throw new ConfigError(initialClusterError);
  if (!cluster.has(name))
    throw new ConfigError(`--initial-cluster has no entry for --name ${name}: add ${name}=${advertisePeerUrls[0]}`);
  const [listed, advertised] = [new Set(cluster.get(name)?.map(({ text }) => text)), new Set(advertisePeerUrls)];
  const missing = advertisePeerUrls.find((url) => !listed.has(url));
  if (missing !== undefined)
    throw new ConfigError(`--initial-cluster lacks ${name}=${missing}, which --initial-advertise-peer-urls names`);
  const extra = [...listed].find((url) => !advertised.has(url));
  if (extra !== undefined)
    throw new ConfigError(`--initial-advertise-peer-urls lacks ${extra}, which --initial-cluster names for ${name}`);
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
