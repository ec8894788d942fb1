/** Creates the harness's own etcd clients, for probes, faults and setup. The load has its own (load/workloads.ts). */
import { type ClientOptions, EtcdClient } from "../../client/client.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { type TlsOptions, tlsStreams } from "../../env/node/streams-tls.ts";

type Settings = Omit<ClientOptions, "endpoints" | "network" | "secureNetwork" | "clock"> & {
  readonly tls?: TlsOptions | undefined;
};

/** A client that the caller must close. `tls` applies to https endpoints, and is not read unless there is one. */
export function clientOf(endpoints: readonly string[], settings: Settings): EtcdClient {
  return new EtcdClient(clientOptionsOf(endpoints, settings));
}

export function clientOptionsOf(endpoints: readonly string[], { tls = {}, ...settings }: Settings): ClientOptions {
  const secure = endpoints.some((endpoint) => endpoint.startsWith("https:")) && { secureNetwork: tlsStreams(tls) };
  return { ...settings, ...secure, endpoints, network: nodeStreams, clock: nodeClock };
}
