/** Opens the listeners for the URLs of a --listen-* flag. */
import type { StreamListener } from "../../env/streams.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { codeOf, EnvironmentError, messageOf } from "../boot/environment.ts";
import type { Network } from "../boot/network.ts";
import type { Url } from "../config/url.ts";

/**
 * Listens on every URL. As in etcd, an http and an https URL with the same address share a port. Rejects with
 * `EnvironmentError`.
 */
export function listenAll(
  flag: string,
  urls: readonly Url[],
  network: Network,
  server: GrpcServer,
): Promise<readonly StreamListener[]> {
  const sharesPort = (one: Url, other: Url): boolean =>
    one.host === other.host && one.port === other.port && one.port !== 0 && one.secure !== other.secure;
  const ports = urls.filter((url) => url.secure || !urls.some((other) => sharesPort(url, other)));
  return Promise.all(
    ports.map(async (url) => {
      const { text, host, path, port, secure } = url;
      try {
        // As in etcd, localhost means the IPv4 loopback, regardless of the resolver's order.
        const address = { host: host === "localhost" ? "127.0.0.1" : host, ...(path !== undefined && { path }), port };
        const alsoPlain = urls.some((other) => sharesPort(url, other));
        return await network.listen({ ...address, secure, alsoPlain }, (stream) => server.accept(stream));
      } catch (error) {
        const hint = codeOf(error) === "EADDRINUSE" ? "the port is in use, choose another" : messageOf(error);
        throw new EnvironmentError(`--${flag}: cannot listen on ${text}: ${hint}`);
      }
    }),
  );
}
