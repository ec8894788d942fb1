/** Generates large writes for the faults that fill the store, when faultline is not generating load. */
import { Prng } from "../../../base/prng.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { clientOf } from "../../cluster/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { largeBytesFor } from "../../load/values.ts";

const KEY = "faultline/filler";

export class Filler {
  readonly #cluster: Pick<Cluster, "members" | "tls">;
  readonly #valueBytes: number;
  #client: EtcdClient | null = null;
  /** Those of `#client`. They change when a fault replaces the members. */
  #endpoints = "";
  #isBusy = false;

  constructor(cluster: Pick<Cluster, "members" | "tls">, maxRequestBytes: number) {
    this.#cluster = cluster;
    this.#valueBytes = largeBytesFor(maxRequestBytes);
  }

  /**
   * Overwrites one key with a large value, bypassing the proxies. Returns false while the previous put is in flight.
   */
  readonly putLarge = (): boolean => {
    if (this.#isBusy) return false;
    this.#isBusy = true;
    const endpoints = this.#cluster.members.map((member) => member.directClientEndpoint);
    if (endpoints.join() !== this.#endpoints) this.close();
    this.#endpoints = endpoints.join();
    // Probes would add requests to the measured load.
    this.#client ??= clientOf(endpoints, { tls: this.#cluster.tls, prng: new Prng(0), healthChecks: false });
    void this.#client.kv
      .put({ key: KEY, value: new Uint8Array(this.#valueBytes) })
      // Errors are expected: the goal is to fill the store.
      .catch(() => undefined)
      .then(() => {
        this.#isBusy = false;
      });
    return true;
  };

  close(): void {
    this.#client?.close();
    this.#client = null;
  }
}
