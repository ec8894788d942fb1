/** `faultline/client`: the client as programs on Node import it. It brings the clock, the streams and the chance that client.ts is handed. */

import { nodeClock } from "../env/node/clock.ts";
import { randomPrng } from "../env/node/random-prng.ts";
import { nodeStreams } from "../env/node/streams.ts";
import { tlsStreams } from "../env/node/streams-tls.ts";
import { EtcdClient as PureClient, type ClientOptions as PureOptions } from "./client.ts";
import { withDefaultScheme } from "./endpoints.ts";

/** Texts in PEM. */
export interface ClientTls {
  /** The CA bundle: at least one certificate, root or intermediate. Default: Node's public CAs. */
  readonly ca?: string;
  /** The client's own certificate and its key, for servers that ask for them. */
  readonly cert?: string;
  readonly key?: string;
}

/** Only `endpoints` is needed; with `tls`, an endpoint without a scheme is https. */
export type ClientOptions = Pick<PureOptions, "endpoints"> & Partial<PureOptions> & { readonly tls?: ClientTls };

/** An etcd v3 client. Dials on first use; `close` ends its connections, watchers and calls in flight. */
export class EtcdClient extends PureClient {
  /** Throws EndpointError, or an Error when `tls` holds a malformed key or certificate, or a `ca` without a certificate. */
  constructor(options: ClientOptions) {
    const { network = nodeStreams, secureNetwork = tlsStreams(options.tls ?? {}), clock = nodeClock } = options;
    const { prng = randomPrng() } = options;
    const endpoints = options.tls
      ? options.endpoints.map((text) => withDefaultScheme(text, "https"))
      : options.endpoints;
    super({ ...options, endpoints, network, secureNetwork, clock, prng });
  }
}
