/** Creates the harness's own etcd clients, for probes, faults and setup. The load has its own (load/workloads.ts). */

import { getOrAdd } from "../../base/get-or-add.ts";
import { type ClientOptions, EtcdClient } from "../../client/client.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { type TlsOptions, tlsStreams } from "../../env/node/streams-tls.ts";
import type { StreamNetwork } from "../../env/streams.ts";

type Settings = Omit<ClientOptions, "endpoints" | "network" | "secureNetwork" | "clock"> & {
  /** The cluster's `tls`. The key is required, so that no client works only as long as the cluster has none. */
  readonly tls: TlsOptions | undefined;
};

/** Each holds a secure context, which costs more to build than a handshake. */
const secureNetworks = new WeakMap<TlsOptions, StreamNetwork>();

/** The network for a cluster with these settings. Each of its TLS connections has a full handshake. */
export function networkOf(tls: TlsOptions | undefined): StreamNetwork {
  return tls === undefined ? nodeStreams : getOrAdd(secureNetworks, tls, () => tlsStreams(tls));
}

/** A client that the caller must close. `tls` applies to https endpoints, and is not read unless there is one. */
export function clientOf(endpoints: readonly string[], settings: Settings): EtcdClient {
  return new EtcdClient(clientOptionsOf(endpoints, settings));
}

export function clientOptionsOf(endpoints: readonly string[], { tls = {}, ...settings }: Settings): ClientOptions {
  const secure = endpoints.some((endpoint) => endpoint.startsWith("https:")) && { secureNetwork: networkOf(tls) };
  return { ...settings, ...secure, endpoints, network: nodeStreams, clock: nodeClock };
}
