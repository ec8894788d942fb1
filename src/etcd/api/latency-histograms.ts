/** The disk and peer latency histograms of `/metrics`, under etcd's names. */
import { Histogram } from "prom-client";
import { hex, type MemberId } from "../../base/ids.ts";

/** etcd's histogram bucket boundaries, in seconds. */
const DISK_BUCKETS = exponentialBuckets(0.001, 14);
const NETWORK_BUCKETS = exponentialBuckets(0.0001, 16);

/**
 * Records latencies in seconds. Created before `Metrics`, because the WAL and the backend already sync during startup.
 */
export class LatencyHistograms {
  readonly #walSyncs: Histogram;
  readonly #commits: Histogram;
  readonly #roundTrips: Histogram;

  constructor() {
    this.#walSyncs = histogram(
      "etcd_disk_wal_fsync_duration_seconds",
      "The latency distributions of fsync called by WAL.",
      DISK_BUCKETS,
    );
    this.#commits = histogram(
      "etcd_disk_backend_commit_duration_seconds",
      "The latency distributions of commit called by backend.",
      DISK_BUCKETS,
    );
    this.#roundTrips = histogram(
      "etcd_network_peer_round_trip_time_seconds",
      "Round-Trip-Time histogram between peers",
      NETWORK_BUCKETS,
      ["To"],
    );
  }

  get all(): readonly Histogram[] {
    return [this.#walSyncs, this.#commits, this.#roundTrips];
  }

  walSynced(seconds: number): void {
    this.#walSyncs.observe(seconds);
  }

  committed(seconds: number): void {
    this.#commits.observe(seconds);
  }

  peerRoundTrip(peer: MemberId, seconds: number): void {
    this.#roundTrips.observe({ To: hex(peer) }, seconds);
  }
}

function histogram(name: string, help: string, buckets: number[], labelNames: string[] = []): Histogram {
  return new Histogram({ name, help, buckets, labelNames, registers: [] });
}

function exponentialBuckets(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}
