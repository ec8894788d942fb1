/** Selects the proxy in front of a server, by the rules of Go's HTTP client, which kubectl and etcd's tools follow. */
import { BlockList, isIP } from "node:net";

const LOOPBACK = ["127.0.0.0/8", "::1"];

/** The variable that names the proxy for a server. Its lower-case spelling counts too. */
export function proxyVariable({ protocol }: URL): string {
  return protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
}

/** The proxy that the environment names for a server, as it is written there. Empty for a direct connection. */
export function proxySetting(server: URL, environment: NodeJS.ProcessEnv): string {
  const variable = (name: string): string => environment[name] || environment[name.toLowerCase()] || "";
  const exceptions = variable("NO_PROXY").toLowerCase().split(",");
  const isDirect = isLoopback(server) || exceptions.some((entry) => matches(entry.trim(), server));
  return isDirect ? "" : variable(proxyVariable(server));
}

/** Null if the text names no HTTP or SOCKS proxy. An error must not quote the text, because it may hold a password. */
export function parseProxy(text: string): URL | null {
  const url = text.includes("://") ? text : `http://${text}`;
  return /^(https?|socks[45]?[ah]?):/.test(url) && URL.canParse(url) ? new URL(url) : null;
}

export function isLoopback(server: URL): boolean {
  return server.hostname === "localhost" || LOOPBACK.some((entry) => matches(entry, server));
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
