/** The Prometheus metrics at GET /metrics, under the names that Shopify's server uses. */
import { createRequire } from "node:module";
import type { Registry } from "prom-client";
import type { Direction } from "./toxic.ts";

/** The labels of the byte counters, in the order in which Shopify's server prints them. */
export interface TrafficLabels {
  readonly direction: Direction;
  readonly listener: string;
  readonly proxy: string;
  readonly upstream: string;
}

const SERIES_MAX = 10_000;

/**
 * A link's bytes are counted when it ends. The proxy counters are formatted by hand because their HELP text must be
 * empty, which prom-client rejects; the process metrics do come from prom-client.
 */
export class Metrics {
  readonly #received: Map<string, number> | null;
  readonly #sent = new Map<string, number>();
  readonly #runtime: Registry | null = null;

  constructor(wanted: { readonly proxy: boolean; readonly runtime: boolean }) {
    this.#received = wanted.proxy ? new Map() : null;
    if (wanted.runtime) {
      // Every launch of a cluster waits for its proxy, and this package takes longer to load than all the rest.
      const prometheus: typeof import("prom-client") = createRequire(import.meta.url)("prom-client");
      this.#runtime = new prometheus.Registry();
      prometheus.collectDefaultMetrics({ register: this.#runtime });
    }
  }

  get wanted(): boolean {
    return this.#received !== null || this.#runtime !== null;
  }

  /**
   * Adds an ended link's bytes to the counters. `sentBytes` is null if writing failed; like Shopify's server, we then
   * count no sent bytes.
   */
  linkEnded(labels: TrafficLabels, receivedBytes: number, sentBytes: number | null): void {
    if (this.#received === null) return;
    add(this.#received, labels, receivedBytes);
    if (sentBytes !== null) add(this.#sent, labels, sentBytes);
  }

  async text(): Promise<string> {
    const parts = [await (this.#runtime?.metrics() ?? "")];
    if (this.#received !== null) {
      parts.push(counter("toxiproxy_proxy_received_bytes_total", this.#received));
      parts.push(counter("toxiproxy_proxy_sent_bytes_total", this.#sent));
    }
    return parts.join("");
  }
}

function add(series: Map<string, number>, labels: TrafficLabels, bytes: number): void {
  const { direction, listener, proxy, upstream } = labels;
  const key = Object.entries({ direction, listener, proxy, upstream })
    .map(([name, value]) => `${name}="${escapeLabel(value)}"`)
    .join(",");
  // Bound the number of series, since every new proxy port adds some.
  if (!series.has(key) && series.size >= SERIES_MAX) return;
  series.set(key, (series.get(key) ?? 0) + bytes);
}

function counter(name: string, series: ReadonlyMap<string, number>): string {
  if (series.size === 0) return "";
  const lines = [...series].map(([labels, value]) => `${name}{${labels}} ${value}\n`).sort();
  return `# HELP ${name} \n# TYPE ${name} counter\n${lines.join("")}`;
}

function escapeLabel(value: string): string {
  return value.replace(/\\/g, "\\\\").replace(/\n/g, "\\n").replace(/"/g, '\\"');
}
