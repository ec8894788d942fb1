/** Selects the proxy in front of an API server, by the rules of Go's HTTP client, which kubectl follows. */
import { BlockList, isIP } from "node:net";
import { PlanError } from "../../../plan/error.ts";
import type { ClusterConfig } from "./kubeconfig.ts";

const LOOPBACK = ["127.0.0.0/8", "::1"];

/** The cluster's `proxy-url`, or else what the environment says. Null for a direct connection. Throws `PlanError`. */
export function proxyOf(cluster: ClusterConfig, environment: NodeJS.ProcessEnv): URL | null {
  const variable = (name: string): string => environment[name] || environment[name.toLowerCase()] || "";
  const server = new URL(cluster.server);
  const name = server.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const exceptions = [...LOOPBACK, ...variable("NO_PROXY").toLowerCase().split(",")];
  const isDirect = server.hostname === "localhost" || exceptions.some((entry) => matches(entry.trim(), server));
  const text = cluster["proxy-url"] ?? (isDirect ? "" : variable(name));
  if (text === "") return null;
  const url = String(text).includes("://") ? text : `http://${text}`;
  if (/^(https?|socks[45]?[ah]?):/.test(url) && URL.canParse(url)) return new URL(url);
  // The URL is not quoted, because it may hold a password.
  throw new PlanError(`${cluster["proxy-url"] ? "the kubeconfig's proxy-url" : name} is no http, https or socks5 URL`);
}

/** A URL's host name, without the brackets of an IPv6 address. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, "");
}

/** An entry of NO_PROXY is "*", a CIDR range, or an address or a domain with an optional port. */
function matches(entry: string, server: URL): boolean {
  if (entry === "*") return true;
  const host = hostOf(server);
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(entry) ?? [];
  if (port !== undefined && port !== (server.port || (server.protocol === "https:" ? "443" : "80"))) return false;
  const [name = "", bits] = (bracketed ?? plain ?? entry).split("/");
  const family = isIP(name);
  if (family !== isIP(host) || name === "") return false;
  if (family === 0) return /^\*?\./.test(name) ? host.endsWith(name.replace("*", "")) : `.${host}`.endsWith(`.${name}`);
  const [type, allBits] = family === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
  if (bits !== undefined && !(/^\d+$/.test(bits) && Number(bits) <= allBits)) return false;
  const range = new BlockList();
  range.addSubnet(name, Number(bits ?? allBits), type);
  return range.check(host, type);
}
