/** `client.maintenance`: etcd's Maintenance service. */
import {
  type AlarmRequest,
  type AlarmResponse,
  type DefragmentResponse,
  type DowngradeRequest,
  type DowngradeResponse,
  type HashKVRequest,
  type HashKVResponse,
  type HashResponse,
  type MoveLeaderResponse,
  SnapshotRequest,
  type SnapshotResponse,
  type StatusResponse,
} from "../proto/gen/etcdserverpb.ts";
import { Maintenance } from "../proto/gen/rpc.ts";
import type { Balancer } from "./balancer.ts";
import { type Input, toTimeoutMs } from "./request.ts";
import { type Caller, type CallOptions, STREAM_OPTIONS, type StreamOptions } from "./retry.ts";

/**
 * Status, hashes, alarms, defragmentation and backups. Most calls concern the one member that serves them, so use a
 * `pinned` client with that member's own address. Every method rejects with GrpcError, or with TypeError for an invalid
 * argument.
 */
export class MaintenanceClient {
  readonly #caller: Caller;
  readonly #balancer: Balancer;

  /** @internal */
  constructor(caller: Caller, balancer: Balancer) {
    this.#caller = caller;
    this.#balancer = balancer;
  }

  /** The member's version, database size, leader, and Raft term and index. */
  status(options?: CallOptions): Promise<StatusResponse> {
    return this.#caller.call(Maintenance.Status, {}, "read", options);
  }

  /** Hashes the member's key history up to `revision` (default: the latest), for comparison with other members. */
  hashKv(request: Input<HashKVRequest> = {}, options?: CallOptions): Promise<HashKVResponse> {
    return this.#caller.call(Maintenance.HashKV, request, "read", options);
  }

  /** Hashes the member's whole backend. Hashes of different members are comparable only while the cluster is idle. */
  hash(options?: CallOptions): Promise<HashResponse> {
    return this.#caller.call(Maintenance.Hash, {}, "read", options);
  }

  /** Activates or deactivates an alarm. Without an `action`, lists the active alarms. */
  alarm(request: Input<AlarmRequest>, options?: CallOptions): Promise<AlarmResponse> {
    return this.#caller.call(Maintenance.Alarm, request, "write", options);
  }

  /** Rewrites the member's database file to release free space. */
  defragment(options?: CallOptions): Promise<DefragmentResponse> {
    return this.#caller.call(Maintenance.Defragment, {}, "write", options);
  }

  /** Validates, enables or cancels a downgrade to the previous minor version. */
  downgrade(request: Input<DowngradeRequest>, options?: CallOptions): Promise<DowngradeResponse> {
    return this.#caller.call(Maintenance.Downgrade, request, "write", options);
  }

  /** Transfers leadership to `targetId`. Must be sent to the leader. */
  moveLeader(targetId: bigint, options?: CallOptions): Promise<MoveLeaderResponse> {
    return this.#caller.call(Maintenance.MoveLeader, { targetId }, "write", options);
  }

  /**
   * Streams a backup: the database file in chunks, followed by its SHA-256. The next chunk is delivered once `take` has
   * resolved; if `take` rejects, so does this call. There is no retry, and by default no timeout.
   */
  async snapshot(
    take: (bytes: Uint8Array, response: SnapshotResponse) => Promise<void>,
    options: StreamOptions = {},
  ): Promise<void> {
    STREAM_OPTIONS.check(options, Maintenance.Snapshot.path);
    const limit = options.timeoutMs === undefined ? {} : { timeoutMs: toTimeoutMs(options.timeoutMs) };
    const route = this.#balancer.pickAny(this.#caller.options.clock.monotonicMs());
    return new Promise((resolve, reject) => {
      let taken: Promise<void> = Promise.resolve();
      const stream = route.channel.stream(Maintenance.Snapshot, limit, {
        message: (response) => {
          stream.pause();
          taken = taken.then(() => take(response.blob, response));
          taken.then(
            () => stream.resume(),
            (error: unknown) => {
              reject(error);
              stream.cancel();
            },
          );
        },
        closed: (error) => {
          this.#balancer.report(route, error);
          if (error === null) taken.then(resolve, reject);
          else reject(error);
        },
      });
      stream.send(SnapshotRequest.create());
      stream.end();
    });
  }
}
