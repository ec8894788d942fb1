/** The proxies in front of each member and on each peer link: their names, and the server that runs them. */

export interface ProxySpec {
  readonly name: string;
  readonly listen: string;
  readonly upstream: string;
}

/** The part of Toxiproxy's API that a cluster needs. */
export interface ProxyControl {
  version(): Promise<string>;
  populate(proxies: readonly ProxySpec[]): Promise<unknown>;
  /** Enables all proxies and removes all toxics. */
  reset(): Promise<void>;
}

/** The variable that makes a server require a token: in the path for the embedded one, in a header for Shopify's. */
export const TOKEN_VARIABLES = { path: "TOXIPROXY_TOKEN", header: "TOXIPROXY_AUTH_TOKEN" } as const;

/** How to start a Toxiproxy server and connect to it. */
export interface ProxyProgram {
  readonly name: string;
  /** Overrides the version that the server reports. Null uses the reported one. */
  readonly version: string | null;
  /** Program and arguments that serve the HTTP API on 127.0.0.1:`port`. */
  command(port: number, seed: number): readonly string[];
  connect(url: string): ProxyControl;
}

/** The name of the proxy between a member and its clients. */
export function clientProxy(member: string): string {
  return `client-${member}`;
}

/**
 * The name of the proxy for the connections that `from` opens to `to`. etcd-ts sends only on connections that it
 * opened; Go etcd sends in both directions.
 */
export function peerProxy(from: string, to: string): string {
  return `peer-${from}-${to}`;
}

export const localUrl = (port: number, scheme: "http" | "https" = "http"): string => `${scheme}://127.0.0.1:${port}`;
