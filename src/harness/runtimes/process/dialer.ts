/**
 * The peer dialer, which routes a server's peer connections through the proxies when the server cannot be given other
 * addresses to dial (Go etcd; etcd-ts has --peer-dial-override).
 *
 * Member IDs are hashes of the peer URLs, so all members must use the same URLs. Each member therefore gets its own
 * SOCKS5 server through HTTP_PROXY, which identifies the caller: n1's server sends a connection for n2 to the proxy
 * `peer-n1-n2`.
 */

import { fileURLToPath } from "node:url";
import { socksAuthority } from "../../cluster/roles/layout.ts";
import type { Instance } from "../../cluster/roles/role.ts";
import { accepts } from "../../host/accepts.ts";
import { ManagedProcess } from "../../host/managed-process.ts";
import type { ProcessRegistry } from "../../host/pid-registry.ts";

const PING_TIMEOUT_MS = 1000;

/** The configuration of one member's SOCKS5 server. */
export interface DialerRoute {
  readonly socksPort: number;
  /** Maps the "host:port" of each peer URL to the port of the proxy for that link. */
  readonly ports: Readonly<Record<string, number>>;
}

const DIALER_NAME = "peer-dialer";

export function dialerRoutes(members: readonly Instance[]): readonly DialerRoute[] {
  return members.map(({ socksPort, dialPorts }) => ({
    socksPort,
    ports: Object.fromEntries(
      members.flatMap((peer) => {
        const dialPort = dialPorts.get(peer.name);
        return dialPort === undefined ? [] : [[socksAuthority(peer), dialPort]];
      }),
    ),
  }));
}

/** Starts the SOCKS5 servers of all members in one process. Their ports must be free. */
export function startDialer(
  members: readonly Instance[],
  logFileOf: (name: string) => string,
  registry: ProcessRegistry,
): ManagedProcess {
  const program = fileURLToPath(new URL("./dialer-main.js", import.meta.url));
  return ManagedProcess.start({
    name: DIALER_NAME,
    command: [process.execPath, "--enable-source-maps", program, JSON.stringify(dialerRoutes(members))],
    logFile: logFileOf(DIALER_NAME),
    registry,
  });
}

/** Rejects unless every member's SOCKS5 server accepts connections. */
export async function pingDialer(members: readonly Instance[]): Promise<void> {
  const accepted = await Promise.all(members.map(({ socksPort }) => accepts("127.0.0.1", socksPort, PING_TIMEOUT_MS)));
  if (accepted.includes(false)) throw new Error("a SOCKS5 server does not accept connections");
}

/** Returns `environment` with the member's SOCKS5 server as the only proxy, for https peer URLs if `tls`. */
export function dialerEnvironment(environment: NodeJS.ProcessEnv, socksPort: number, tls: boolean): NodeJS.ProcessEnv {
  return {
    ...withoutProxyVariables(environment),
    [tls ? "HTTPS_PROXY" : "HTTP_PROXY"]: `socks5://127.0.0.1:${socksPort}`,
  };
}

/** A server that honours these variables would otherwise dial its peers through the user's own proxy. */
export function withoutProxyVariables(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const proxies = /^((HTTPS?|ALL|NO)_PROXY|REQUEST_METHOD)$/i;
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !proxies.test(name)));
}
