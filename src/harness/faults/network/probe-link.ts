/** Sends traffic through proxies, to show that a toxic is in place on an idle link. */
import { connect } from "node:net";
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import { isInPrivateNetwork } from "../../host/private-network.ts";
import { type DirectedLink, proxiesOf } from "./links.ts";

/** Timeout for one probe: long enough for a local proxy to count the bytes that it received. */
const PROBE_TIMEOUT_MS = 200;
/** The probe request. Go etcd responds to it on every port; etcd-ts closes the connection on its peer port. */
const REQUEST = "GET /version HTTP/1.1\r\nHost: faultline\r\nConnection: close\r\n\r\n";

/** The number of probes that each proxy of a server has been sent. */
const PROBES = new WeakMap<ToxiproxyClient, Map<string, number>>();

/** The most that our probes have added to the bytes that a proxy received upstream. */
export function probedBytes(proxy: string, toxiproxy: ToxiproxyClient): number {
  return (PROBES.get(toxiproxy)?.get(proxy) ?? 0) * REQUEST.length;
}

/**
 * Sends one request through each of these proxies that is enabled and listens at the address of the API. Never
 * rejects: the result shows in the proxies' counters.
 */
export async function probeLinks(proxies: readonly string[], toxiproxy: ToxiproxyClient): Promise<void> {
  const states = await toxiproxy.proxies().catch(() => []);
  const { hostname } = new URL(toxiproxy.url);
  const reachable = states.flatMap(({ name, listen, enabled }) => {
    const [, host, port] = /^(.*):(\d+)$/.exec(listen) ?? [];
    const isHere = host === hostname || isInPrivateNetwork();
    return isHere && enabled && proxies.includes(name) ? [{ name, port: Number(port) }] : [];
  });
  const probes = getOrAdd(PROBES, toxiproxy, () => new Map<string, number>());
  for (const { name } of reachable) probes.set(name, (probes.get(name) ?? 0) + 1);
  await Promise.all(reachable.map(({ port }) => probePort(hostname.replace(/^\[|\]$/g, ""), port)));
}

/**
 * Returns a `verifyAtEnd` that requires the links to have carried data since this call. Shopify's server has no
 * counters, so with it the result is undefined.
 */
export async function watchTraffic(
  links: readonly DirectedLink[],
  toxiproxy: ToxiproxyClient,
): Promise<() => Promise<string | null | undefined>> {
  const receivedBytes = async (): Promise<number | null> => {
    const traffic = await toxiproxy.traffic();
    return traffic && links.reduce((sum, { proxy, stream }) => sum + (traffic[proxy]?.[stream].receivedBytes ?? 0), 0);
  };
  const before = await receivedBytes();
  return async () => {
    if (before === null) return undefined;
    if ((await receivedBytes()) === before) await probeLinks(proxiesOf(links), toxiproxy);
    return (await receivedBytes()) === before ? "there was no traffic on its links" : null;
  };
}

/** Sends the probe request to one port. Resolves on a response, an error, a closed connection or a timeout. */
function probePort(host: string, port: number): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PROBE_TIMEOUT_MS });
    socket.on("connect", () => socket.write(REQUEST));
    for (const end of ["data", "timeout", "error"] as const) socket.on(end, () => socket.destroy());
    socket.on("close", () => resolve());
  });
}
