/** Live traffic counts, served at /x/traffic. Shopify's metrics count a connection only after it has closed. */
import type { Connection } from "./connection.ts";
import type { Direction } from "./toxic.ts";

const DIRECTIONS: readonly Direction[] = ["upstream", "downstream"];

/** Byte counts of one direction. The difference is data that is buffered or was dropped. */
export interface ByteCounts {
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

export interface TrafficJson {
  readonly upstream: ByteCounts;
  readonly downstream: ByteCounts;
  /** Number of connections that are currently open. */
  readonly open: number;
  readonly closed: number;
}

/** Sums the counts of one proxy's open and closed connections. */
export class Traffic {
  readonly #past: Record<Direction, { receivedBytes: number; sentBytes: number }> = {
    upstream: { receivedBytes: 0, sentBytes: 0 },
    downstream: { receivedBytes: 0, sentBytes: 0 },
  };
  #closed = 0;

  closed(connection: Connection): void {
    this.#closed++;
    for (const direction of DIRECTIONS) this.#past[direction] = this.#sum(direction, [connection]);
  }

  json(open: ReadonlySet<Connection>): TrafficJson {
    return {
      upstream: this.#sum("upstream", open),
      downstream: this.#sum("downstream", open),
      open: open.size,
      closed: this.#closed,
    };
  }

  #sum(direction: Direction, connections: Iterable<Connection>): { receivedBytes: number; sentBytes: number } {
    const sum = { ...this.#past[direction] };
    for (const connection of connections) {
      const link = connection.link(direction);
      sum.receivedBytes += link?.readBytes ?? 0;
      sum.sentBytes += link?.sentBytes ?? 0;
    }
    return sum;
  }
}
