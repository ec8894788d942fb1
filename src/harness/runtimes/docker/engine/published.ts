/** Decides on which address of the engine's machine a cluster's ports are published. */

import { lookup } from "node:dns/promises";
import { existsSync } from "node:fs";
import { createServer, isIP, isIPv4 } from "node:net";
import type Dockerode from "dockerode";
import { variable } from "./config.ts";

/** Names the address on which a remote engine publishes ports, and so gives the user's consent to open them there. */
export const BIND_VARIABLE = "FAULTLINE_DOCKER_BIND_ADDRESS";

/** Resolves with null if the user named none. Rejects unless it is the address or the host name of one interface. */
export async function namedBindAddress(environment: NodeJS.ProcessEnv): Promise<string | null> {
  const named = variable(environment, BIND_VARIABLE);
  if (named === null) return null;
  // The resolver would read a name without a letter, such as "0", as an address.
  const isHostName = /^[\w.-]+$/.test(named) && /[a-z]/i.test(named);
  const address = isHostName ? await lookUp(named, BIND_VARIABLE) : named;
  if (isIPv4(address) && address !== "0.0.0.0") return address;
  throw new Error(
    `${BIND_VARIABLE} must be the host name or the IPv4 address of one interface, not ${JSON.stringify(named)}`,
  );
}

/**
 * Rejects if ports at `address` could be reached from beyond the engine's machine, because the members need no login.
 * A job in a container reaches the engine's machine at the gateway of a bridge, which other machines have no route to.
 */
export async function refuseOpenPorts(
  address: string,
  listNetworks: () => Promise<readonly Dockerode.NetworkInspectInfo[]>,
  isInContainer: boolean = existsSync("/.dockerenv") || existsSync("/run/.containerenv"),
): Promise<void> {
  if (isLoopback(address)) return;
  const networks = isInContainer ? await listNetworks().catch(() => []) : [];
  const bridges = networks.filter(({ Driver }) => Driver === "bridge");
  if (bridges.some(({ IPAM }) => IPAM?.Config?.some(({ Gateway }) => Gateway === address))) return;
  throw new Error(
    `it would publish the members' ports at ${address}, where they need no login; if you trust that network, set ${BIND_VARIABLE}=${address}`,
  );
}

export function isLoopback(address: string): boolean {
  return address.startsWith("127.");
}

/**
 * Resolves the address for published ports. `host` is the engine's host as testcontainers sees it, or
 * TESTCONTAINERS_HOST_OVERRIDE. Inside a container that is the bridge's gateway, which is a local address if the engine
 * runs in the same container.
 */
export async function publishedAddress(host: string): Promise<string> {
  if (host === "localhost") return "127.0.0.1";
  const address = await lookUp(host);
  return (await isLocalAddress(address)) ? "127.0.0.1" : address;
}

/** Resolves a host name to an address. The lookup fails for a host that is only an alias in the ssh configuration. */
export async function lookUp(host: string, setting: string = "TESTCONTAINERS_HOST_OVERRIDE"): Promise<string> {
  if (isIP(host) !== 0) return host;
  try {
    return (await lookup(host, { family: 4 })).address;
  } catch {
    throw new Error(`cannot resolve ${host}: set ${setting} to its address`);
  }
}

/**
 * Whether the address belongs to this host. Tries to listen on it, because `os.networkInterfaces` omits a bridge
 * without containers.
 */
function isLocalAddress(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host: address, port: 0 }, () => server.close(() => resolve(true)));
  });
}
