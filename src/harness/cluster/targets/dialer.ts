import { connect } from "node:net";
import { fileURLToPath } from "node:url";
import { ManagedProcess } from "../../host/managed-process.ts";
import type { ProcessRegistry } from "../../host/pid-registry.ts";
import type { MemberAddresses } from "../proxies.ts";
import { localUrl } from "../proxies.ts";
import type { ServerBuild } from "./target.ts";

/**
 * How a server that cannot be told other addresses for its peers (Go etcd; ours has --peer-dial-override) gets through the proxies
 * between them. Ids are hashes of the peer URLs, so the URLs are the same for all members; but each member is given a SOCKS5 server
 * of its own by environment variable, and that server knows who asks. It leads n1's connection to n2 into the proxy `peer-n1-n2`.
 */
export interface DialerRoute {
  readonly socksPort: number;
  /** "host:port" of a peer's URL -> port of the proxy that leads there. */
  readonly ports: Readonly<Record<string, number>>;
}

const DIALER_NAME = "peer-dialer";

/**
 * Where the others find a member. It is an address, because etcd 3.5 looks names up before it starts, but not 127.0.0.1, for which Go
 * asks no SOCKS5 server. A member that dialled past its own would get to that of the other, which speaks no HTTP.
 */
export function peerAuthority({ socksPort }: MemberAddresses): string {
  return `0.0.0.0:${socksPort}`;
}

/** The peer URL that a process advertises. It is not a proxy's address, so member IDs do not depend on the proxies. */
export function peerUrlOf({ peerDialing }: ServerBuild, member: MemberAddresses): string {
  return peerDialing === "socks5" ? `http://${peerAuthority(member)}` : localUrl(member.peerPort);
}

/** One route for each member. */
export function dialerRoutes(members: readonly MemberAddresses[]): readonly DialerRoute[] {
  return members.map(({ socksPort, dialPorts }) => ({
    socksPort,
    ports: Object.fromEntries(
      members.flatMap((peer) => {
        const dialPort = dialPorts.get(peer.name);
        return dialPort === undefined ? [] : [[peerAuthority(peer), dialPort]];
      }),
    ),
  }));
}

/** Starts the SOCKS5 servers of all members in one process. Their ports must be free. */
export function startDialer(
  members: readonly MemberAddresses[],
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

/** Rejects when somebody's SOCKS5 server does not accept connections. */
export async function pingDialer(members: readonly MemberAddresses[]): Promise<void> {
  await Promise.all(members.map(({ socksPort }) => accepts(socksPort)));
}

function accepts(port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port });
    socket.once("error", reject);
    socket.once("connect", () => {
      socket.destroy();
      resolve();
    });
  });
}

/** A member's environment with its SOCKS5 server as the only proxy. */
export function dialerEnvironment(environment: NodeJS.ProcessEnv, socksPort: number): NodeJS.ProcessEnv {
  const proxies = /^((HTTPS?|ALL|NO)_PROXY|REQUEST_METHOD)$/i;
  const kept = Object.entries(environment).filter(([name]) => !proxies.test(name));
  return { ...Object.fromEntries(kept), HTTP_PROXY: `socks5://127.0.0.1:${socksPort}` };
}
