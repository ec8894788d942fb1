/** Parses client endpoints. */

import { parseUnixUrl } from "../base/unix-url.ts";
import type { StreamAddress } from "../env/streams.ts";
import { EndpointError } from "./errors.ts";

/** The client address of a member, or of a load balancer in front of several. */
export interface Endpoint {
  /** The endpoint as the user wrote it, for messages. */
  readonly text: string;
  readonly address: StreamAddress;
  /** True for https and unixs. */
  readonly secure: boolean;
}

/** What a client last observed of an endpoint. */
export interface EndpointHealth {
  readonly endpoint: string;
  /**
   * - `unknown`: not contacted yet.
   * - `healthy`: it served a request that needs a quorum.
   * - `degraded`: it responds, but has no leader, is stalled, or is a learner. It may serve serializable reads.
   * - `unreachable`: it refuses connections or does not respond.
   */
  readonly state: "unknown" | "healthy" | "degraded" | "unreachable";
  /** Why it is degraded or unreachable; otherwise empty. */
  readonly reason: string;
}

const DEFAULT_PORT = 2379;

/**
 * The endpoint with `scheme` if it names none. A client with TLS settings passes "https", so that `host:port` is never
 * dialled in plain text; an explicit `http://` stays plain and `unix:` becomes `unixs:`, as in Go's
 * clientv3.
 */
export function withDefaultScheme(text: string, scheme: "http" | "https"): string {
  const trimmed = text.trim();
  if (socketOf(trimmed) !== null) return scheme === "https" ? trimmed.replace(/^unix:/, "unixs:") : trimmed;
  return trimmed === "" || /^[a-z]+:\/\//i.test(trimmed) ? trimmed : `${scheme}://${trimmed}`;
}

/**
 * Parses `host:port`, `:port` (127.0.0.1), `http://host:port`, `https://host:port`, `unix://path` or `unixs://path`.
 * The port defaults to 2379. Throws EndpointError.
 */
export function parseEndpoint(text: string): Endpoint {
  const trimmed = text.trim();
  const socket = socketOf(trimmed);
  if (socket !== null) return socket;
  const withScheme = withDefaultScheme(trimmed, "http").replace("://:", "://127.0.0.1:");
  if (trimmed === "" || !URL.canParse(withScheme)) throw new EndpointError(`"${text}" is not an endpoint`);
  const url = new URL(withScheme);
  const secure = url.protocol === "https:";
  if (!secure && url.protocol !== "http:")
    throw new EndpointError(`"${text}": an endpoint is http, https, unix or unixs`);
  // `URL` drops a scheme's default port (80, 443) and keeps the brackets around IPv6 addresses.
  const explicitPort = /:(\d+)\/?$/.exec(withScheme)?.[1];
  const port = explicitPort === undefined ? DEFAULT_PORT : Number(explicitPort);
  return { text: trimmed, address: { host: url.hostname.replace(/^\[(.*)\]$/, "$1"), port }, secure };
}

/**
 * The endpoint if it is a Unix socket, or null. As in Go's clientv3, the file's name stands for the host and port in
 * requests and in the server's certificate. `unix:2379` is not a socket, but a port of the host "unix".
 */
function socketOf(text: string): Endpoint | null {
  const url = /^unixs?:\d+$/.test(text) ? null : parseUnixUrl(text);
  if (url === null) return null;
  const [, host = "localhost", port = 0] = /(?:^|\/)([\w.-]+)(?::(\d+))?$/.exec(url.path) ?? [];
  return { text, address: { host, port: Number(port), path: url.path }, secure: url.secure };
}

/** Parses a member's client URL. Returns null for one that this client cannot use. */
export function parseAdvertised(url: string): Endpoint | null {
  try {
    return parseEndpoint(url);
  } catch (error) {
    if (error instanceof EndpointError) return null;
    throw error;
  }
}

export function haveSameAddress({ address: one }: Endpoint, { address: other }: Endpoint): boolean {
  return one.host === other.host && one.port === other.port && one.path === other.path;
}
