/** Finds a cluster's client endpoints in DNS SRV records. */
import { Option } from "commander";
import type { World } from "./context.ts";
import { CommandError, ExitCode } from "./errors.ts";

export const DISCOVERY_OPTIONS: readonly Option[] = [
  new Option("-d, --discovery-srv <domain>", "domain name to query for SRV records describing cluster endpoints"),
  new Option("--discovery-srv-name <name>", "service name to query when using DNS discovery"),
  new Option("--insecure-discovery", "accept SRV records of endpoints without TLS").default(true),
];

export interface Discovery {
  readonly domain: string;
  /** The suffix that tells the clusters of one domain apart; "" for none. */
  readonly service: string;
  readonly allowsHttp: boolean;
}

/**
 * The https endpoints under `_etcd-client-ssl._tcp.DOMAIN`, then the http endpoints under `_etcd-client._tcp.DOMAIN`.
 * If the records yield none, returns `fallback`. Rejects with CommandError if both queries fail, or there is no
 * fallback: the default endpoint would be another cluster than the one that was asked for.
 */
export async function discoverEndpoints(
  { domain, service, allowsHttp }: Discovery,
  fallback: readonly string[] | null,
  world: Pick<World, "resolveSrv" | "error">,
): Promise<readonly string[]> {
  const query = async (scheme: "http" | "https"): Promise<string[]> => {
    const label = ["_etcd-client", scheme === "https" ? "ssl" : "", service].filter((part) => part !== "").join("-");
    const records = await world.resolveSrv(`${label}._tcp.${domain}`);
    const hosts = records.map((record) => ({ ...record, name: record.name.replace(/\.$/, "") }));
    // The target "." means that the service is not offered (RFC 2782).
    const offered = hosts.filter(({ name }) => name !== "").sort((a, b) => a.priority - b.priority);
    return offered.map(({ name, port }) => `${scheme}://${name}:${port}`);
  };
  const answers = await Promise.allSettled([query("https"), query("http")]);
  const errors = answers.flatMap((answer) => (answer.status === "rejected" ? [(answer.reason as Error).message] : []));
  if (errors.length === answers.length)
    throw new CommandError(ExitCode.ERROR, `dns lookup errors: ${errors.join(" and ")}`);
  const [secure = [], plain = []] = answers.map((answer) => (answer.status === "fulfilled" ? answer.value : []));
  if (!allowsHttp) for (const url of plain) world.error(`ignoring discovered insecure endpoint "${url}"`);
  const found = allowsHttp ? [...secure, ...plain] : secure;
  if (found.length > 0) return found;
  if (fallback !== null) return fallback;
  throw new CommandError(ExitCode.ERROR, `the SRV records of ${domain} name no ${allowsHttp ? "" : "https "}endpoint`);
}
