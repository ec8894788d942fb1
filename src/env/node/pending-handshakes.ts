/** The bounded set of a listener's connections that have not finished their TLS handshake. */

/**
 * When the set is full, it evicts the oldest connection of the host with the most pending handshakes. Rejecting the new
 * one would let idle connections lock every client out, and evicting the oldest overall would let one host starve
 * slower ones.
 */
export class PendingHandshakes<Connection> {
  readonly #limit: number;
  /** Keyed by remote host, then by a key that is unique among open connections. Both maps are in arrival order. */
  readonly #hosts = new Map<string, Map<string, Connection>>();
  #size = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Returns the evicted connection, which the caller must close, or null if the set was not full. */
  add(host: string, key: string, connection: Connection): Connection | null {
    this.delete(host, key);
    const evicted = this.#size >= this.#limit ? this.#evict() : null;
    this.#hosts.set(host, (this.#hosts.get(host) ?? new Map<string, Connection>()).set(key, connection));
    this.#size++;
    return evicted;
  }

  get(host: string, key: string): Connection | undefined {
    return this.#hosts.get(host)?.get(key);
  }

  delete(host: string, key: string): void {
    const ofHost = this.#hosts.get(host);
    if (!ofHost?.delete(key)) return;
    this.#size--;
    if (ofHost.size === 0) this.#hosts.delete(host);
  }

  all(): readonly Connection[] {
    return [...this.#hosts.values()].flatMap((ofHost) => [...ofHost.values()]);
  }

  #evict(): Connection | null {
    let busiest: readonly [string, Map<string, Connection>] | undefined;
    for (const entry of this.#hosts) if (entry[1].size > (busiest?.[1].size ?? 0)) busiest = entry;
    const [oldest] = busiest?.[1] ?? [];
    if (busiest === undefined || oldest === undefined) return null;
    this.delete(busiest[0], oldest[0]);
    return oldest[1];
  }
}
