/** Opens the listeners for the URLs of a --listen-* flag. */

import { messageOf } from "../../base/error-message.ts";
import { codeOf } from "../../env/node/disk.ts";
import type { StreamListener } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { EnvironmentError } from "../boot/environment.ts";
import type { Network } from "../boot/network.ts";
import type { Url } from "../config/url.ts";

const [ANY_IPV4, ANY_IPV6] = ["0.0.0.0", "::"];

/**
 * Listens on every URL. As in etcd, an http and an https URL with the same address share a port. Rejects with
 * `EnvironmentError`.
 */
export async function listenAll(
  flag: string,
  urls: readonly Url[],
  network: Network,
  server: GrpcServer,
  trace: Trace,
): Promise<readonly StreamListener[]> {
  const sharesPort = (one: Url, other: Url): boolean =>
    one.host === other.host && one.port === other.port && one.port !== 0 && one.secure !== other.secure;
  const ports = urls.filter((url) => url.secure || !urls.some((other) => sharesPort(url, other)));
  const listeners: StreamListener[] = [];
  for (const url of ports) {
    const { text, path, port, secure } = url;
    const alsoPlain = urls.some((other) => sharesPort(url, other));
    const address = { ...(path !== undefined && { path }), port, secure, alsoPlain };
    const listenAt = (host: string): Promise<StreamListener> =>
      network.listen({ ...address, host }, (stream) => server.accept(stream));
    try {
      // As in etcd, localhost means the IPv4 loopback, regardless of the resolver's order.
      const host = url.host === "localhost" ? "127.0.0.1" : url.host;
      listeners.push(await (isWildcard(url) ? listenEverywhere(url, listenAt, trace) : listenAt(host)));
    } catch (error) {
      throw new EnvironmentError(`--${flag}: cannot listen on ${text}: ${causeOf(error)}`);
    }
  }
  return listeners;
}

function isWildcard({ host, path }: Url): boolean {
  return path === undefined && (host === ANY_IPV4 || host === ANY_IPV6);
}

/** As in Go, either wildcard stands for every IPv4 and IPv6 address, or for every IPv4 one on a host without IPv6. */
async function listenEverywhere(
  { text }: Url,
  listenAt: (host: string) => Promise<StreamListener>,
  trace: Trace,
): Promise<StreamListener> {
  try {
    return await listenAt(ANY_IPV6);
  } catch (error) {
    if (codeOf(error) === "EADDRINUSE") throw error;
    const listener = await listenAt(ANY_IPV4);
    trace.info("listening on IPv4 only", { address: text, "ipv6-error": causeOf(error) });
    return listener;
  }
}

function causeOf(error: unknown): string {
  return codeOf(error) === "EADDRINUSE" ? "the port is in use, choose another" : messageOf(error);
}
