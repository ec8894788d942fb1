/** The application API's entry point, with its network, clock and PRNG injected. ../node.ts supplies the real ones. */
/// <reference lib="esnext.disposable" preserve="true" />

import { type ClientOptions, EtcdClient } from "../client.ts";
import { refuseOptions } from "../options.ts";
import { Keyspace } from "./keyspace.ts";
import { asText, type Root, Scope } from "./scope.ts";

/** An etcd client for applications. It connects on first use; call `close` when done. */
export class Etcd extends Keyspace<string> {
  /** The raw client, on the same connections, for the rest of etcd's API. It ignores namespaces. */
  readonly client: EtcdClient;
  readonly #root: Root;
  #closing: Promise<void> | null = null;

  /** Throws EndpointError, or TypeError for another invalid option. */
  constructor(options: ClientOptions) {
    const { clock, prng } = options;
    const client = new EtcdClient(options);
    const root: Root = { client, clock, prng, resources: new Set(), isClosing: false };
    super(new Scope(root, new Uint8Array(), asText));
    this.client = client;
    this.#root = root;
  }

  /**
   * Closes all watches, mirrors and sessions, which revokes their leases, and then the connections; calls still in
   * flight reject. Takes at most the client's timeout, plus 5 s under a rate limit, and never rejects.
   */
  close(...none: []): Promise<void> {
    refuseOptions(none, "close");
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#root.isClosing = true;
    await Promise.all([...this.#root.resources].map((resource) => resource.close()));
    this.client.close();
  }
}
