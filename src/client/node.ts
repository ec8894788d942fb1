/**
 * `faultline/client`: the etcd client for Node programs. It supplies client.ts with the real clock, network and PRNG.
 */

import { nodeClock } from "../env/node/clock.ts";
import { randomPrng } from "../env/node/random-prng.ts";
import { nodeStreams } from "../env/node/streams.ts";
import { tlsStreams } from "../env/node/streams-tls.ts";
import { EtcdClient as PureClient, type ClientOptions as PureOptions } from "./client.ts";
import { withDefaultScheme } from "./endpoints.ts";

/** TLS settings. Each is PEM text, not a file name. */
export interface ClientTls {
  /** The CA bundle: at least one certificate, root or intermediate. Default: Node's public CAs. */
  readonly ca?: string;
  /** The client certificate, for servers that require one. */
  readonly cert?: string;
  /** The private key of `cert`. */
  readonly key?: string;
}

/** Only `endpoints` is required. With `tls`, an endpoint without a scheme uses https. */
export type ClientOptions = Pick<PureOptions, "endpoints"> & Partial<PureOptions> & { readonly tls?: ClientTls };

/** An etcd v3 client. It connects on first use; call `close` when done. */
export class EtcdClient extends PureClient {
  /**
   * Throws EndpointError, or an Error when `tls` holds a malformed key or certificate, or a `ca` without a certificate.
   */
  constructor(options: ClientOptions) {
    const { network = nodeStreams, secureNetwork = tlsStreams(options.tls ?? {}), clock = nodeClock } = options;
    const { prng = randomPrng() } = options;
    const endpoints = options.tls
      ? options.endpoints.map((text) => withDefaultScheme(text, "https"))
      : options.endpoints;
    super({ ...options, endpoints, network, secureNetwork, clock, prng });
  }
}
