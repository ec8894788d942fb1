/** The latency histograms of `/metrics`, under etcd's names. */
import { Histogram } from "prom-client";
import type { Method } from "../../base/codec.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import { labelsOf } from "./call-metrics.ts";

/** etcd's histogram bucket boundaries, in seconds. */
const DISK_BUCKETS = exponentialBuckets(0.001, 14);
const NETWORK_BUCKETS = exponentialBuckets(0.0001, 16);
const CALL_BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/**
 * Records latencies in seconds. Created before `Metrics`, because the WAL and the backend already sync during startup.
 */
export class LatencyHistograms {
  readonly #walSyncs: Histogram;
  readonly #commits: Histogram;
  readonly #roundTrips: Histogram;
  readonly #calls: Histogram | null;

  /** With `isExtensive`, gRPC calls are timed too, as with etcd's --metrics=extensive. */
  constructor(isExtensive: boolean) {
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
    this.#calls = isExtensive
      ? histogram(
          "grpc_server_handling_seconds",
          "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.",
          CALL_BUCKETS,
          ["grpc_type", "grpc_service", "grpc_method"],
        )
      : null;
  }

  get all(): readonly Histogram[] {
    return [this.#walSyncs, this.#commits, this.#roundTrips, ...(this.#calls === null ? [] : [this.#calls])];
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

  /** The callback for `GrpcServerOptions.callEnded`, or undefined if calls are not timed. */
  get callEnded(): ((method: Method<unknown, unknown>, seconds: number) => void) | undefined {
    const calls = this.#calls;
    return calls === null ? undefined : (method, seconds) => calls.observe(labelsOf(method), seconds);
  }

  /** Creates empty series for these methods, so that they are exported before their first call. */
  initMethods(methods: readonly Method<unknown, unknown>[]): void {
    for (const method of methods) this.#calls?.zero(labelsOf(method));
  }
}

function histogram(name: string, help: string, buckets: number[], labelNames: string[] = []): Histogram {
  return new Histogram({ name, help, buckets, labelNames, registers: [] });
}

function exponentialBuckets(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}
