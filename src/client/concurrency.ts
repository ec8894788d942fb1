/**
 * `client.locks` and `client.elections`. They use the messages of etcd's Lock and Election services, but are
 * implemented in the client (wait-queue.ts).
 */

import { GrpcError, StatusCode } from "../grpc/status.ts";
import type { ResponseHeader } from "../proto/gen/etcdserverpb.ts";
import { EventType } from "../proto/gen/mvccpb.ts";
import { KV, Lease } from "../proto/gen/rpc.ts";
import {
  CampaignRequest,
  type CampaignResponse,
  LeaderKey,
  type LeaderResponse,
  type ProclaimResponse,
  type ResignResponse,
} from "../proto/gen/v3electionpb.ts";
import type { LockResponse, UnlockResponse } from "../proto/gen/v3lockpb.ts";
import { isolated } from "./callbacks.ts";
import { Cancellation, WAIT_OPTIONS, type WaitOptions } from "./cancellation.ts";
import { Known, refuseOptions } from "./options.ts";
import { type Bytes, type Input, toBytes, toMessage } from "./request.ts";
import { CALL_OPTIONS, type CallOptions } from "./retry.ts";
import { compare, op } from "./txn.ts";
import { follow, type QueueOptions, release, WaitQueue } from "./wait-queue.ts";

/** TTL of the lease granted to a caller that passes none, as in etcd's Lock RPC. That lease is not renewed. */
const DEFAULT_TTL_SECONDS = 60;

/**
 * Distributed locks, each held by a lease. Every method rejects with GrpcError, or with TypeError for an invalid
 * argument.
 */
export class LockClient {
  readonly #options: QueueOptions;

  /** @internal */
  constructor(options: QueueOptions) {
    this.#options = options;
  }

  /**
   * Resolves when `lease` holds the lock. It is held until `unlock` of the returned key, or until the lease expires.
   * Calls with the same lease share the lock. A call that times out or is aborted leaves the wait queue before it
   * rejects, or resolves if it got the lock first.
   */
  async lock(name: Bytes, lease: bigint, options?: WaitOptions): Promise<LockResponse> {
    WAIT_OPTIONS.check(options, "lock");
    const request = toMessage(CampaignRequest, { name, lease }, "lock");
    const { header, leader } = await acquire(this.#options, request, options);
    return { header, key: leader.key };
  }

  /** Releases a lock, given the key that `lock` returned. */
  async unlock(key: Bytes, options?: CallOptions): Promise<UnlockResponse> {
    CALL_OPTIONS.check(options, "unlock");
    return { header: await release(this.#options.caller, toBytes(key, "unlock", "key"), () => true, options) };
  }
}

export interface LeaderHandler {
  /** Called with the leader's key and value, and again whenever either changes. */
  leader(response: LeaderResponse): void;
  /** The last callback, called exactly once. `error` is null after `cancel`. */
  closed(error: GrpcError | null): void;
}

const LEADER_HANDLER = new Known<LeaderHandler>({ leader: true, closed: true }, "callback");

/**
 * Leader elections. Every method that returns a promise rejects with GrpcError, or with TypeError for an invalid
 * argument.
 */
export class ElectionClient {
  readonly #options: QueueOptions;

  /** @internal */
  constructor(options: QueueOptions) {
    this.#options = options;
  }

  /**
   * Resolves when `lease` is the leader, which lasts until `resign` or until the lease expires. Timeouts and aborts
   * work as in `lock`.
   */
  async campaign(name: Bytes, lease: bigint, value: Bytes, options?: WaitOptions): Promise<CampaignResponse> {
    WAIT_OPTIONS.check(options, "campaign");
    return acquire(this.#options, toMessage(CampaignRequest, { name, lease, value }, "campaign"), options);
  }

  /** Replaces the leader's value. Rejects with "election: not leader" once `leader` has resigned or lost its lease. */
  async proclaim(leader: Input<LeaderKey>, value: Bytes, options?: CallOptions): Promise<ProclaimResponse> {
    CALL_OPTIONS.check(options, "proclaim");
    const { key, rev, lease } = leaderKeyOf(leader, "proclaim");
    const request = { compare: [compare(key, { createRevision: rev })], success: [op.put({ key, value, lease })] };
    const { header, succeeded } = await this.#options.caller.call(KV.Txn, request, "write", options);
    if (!succeeded) throw new GrpcError(StatusCode.UNKNOWN, "election: not leader");
    return { header };
  }

  /** Gives up leadership, given the `leader` that `campaign` returned. */
  async resign(leader: Input<LeaderKey>, options?: CallOptions): Promise<ResignResponse> {
    CALL_OPTIONS.check(options, "resign");
    const { key, rev } = leaderKeyOf(leader, "resign");
    return { header: await release(this.#options.caller, key, (kv) => kv.createRevision === rev, options) };
  }

  /** The current leader's key and value. Rejects with "election: no leader" if there is none. */
  async leader(name: Bytes, options?: CallOptions): Promise<LeaderResponse> {
    CALL_OPTIONS.check(options, "leader");
    const first = await new WaitQueue(this.#options, toBytes(name, "leader", "name")).first(options);
    if (first.kv === null) throw new GrpcError(StatusCode.UNKNOWN, "election: no leader");
    return first;
  }

  /** Watches an election, across member failures and compactions, until `cancel` or an error. Throws TypeError. */
  observe(name: Bytes, handler: LeaderHandler, ...none: []): { cancel(): void } {
    LEADER_HANDLER.checkHandler(handler, "observe");
    refuseOptions(none, "observe");
    const queue = new WaitQueue(this.#options, toBytes(name, "observe", "name"));
    const cancellation = new Cancellation(this.#options.clock);
    observe(this.#options, queue, handler, cancellation).catch((error: unknown) => {
      if (!(error instanceof GrpcError)) throw error;
      handler.closed(cancellation.isCancelled || error.code === StatusCode.CANCELLED ? null : error);
    });
    return { cancel: cancellation.cancel };
  }
}

async function acquire(
  options: QueueOptions,
  { name, lease: given, value }: CampaignRequest,
  wait: WaitOptions | undefined,
): Promise<{ readonly header: ResponseHeader | null; readonly leader: LeaderKey }> {
  const { caller, clock } = options;
  const cancellation = new Cancellation(clock, wait);
  try {
    const lease = given || (await caller.call(Lease.LeaseGrant, { ttl: DEFAULT_TTL_SECONDS }, "write")).id;
    const { header, kv } = await new WaitQueue(options, name).acquire(lease, value, cancellation);
    return { header, leader: { name, key: kv.key, rev: kv.createRevision, lease } };
  } finally {
    cancellation.dispose();
  }
}

/** Reports each leader and each value that it proclaims. Ends only by rejecting. */
async function observe(
  options: QueueOptions,
  queue: WaitQueue,
  handler: LeaderHandler,
  cancellation: Cancellation,
): Promise<never> {
  let reported: { readonly modRevision: number; readonly lease: bigint } | null = null;
  const report = ({ header, kv }: LeaderResponse): void => {
    if (kv === null || cancellation.isCancelled) return;
    // After a restore from a backup, the same revision may belong to another leader.
    if (kv.modRevision === reported?.modRevision && kv.lease === reported.lease) return;
    reported = kv;
    isolated(() => handler.leader({ header, kv }));
  };
  for (let wasReached = false; ; wasReached = true) {
    const first = await queue.awaitFirst(cancellation, wasReached);
    report(first);
    const keys = first.kv === null ? queue.keys : { key: first.kv.key };
    await follow(options, [keys], first.header, cancellation, (events, header) => {
      for (const { type, kv } of events) {
        if (first.kv === null || type === EventType.DELETE) return true;
        report({ header, kv });
      }
      return false;
    });
  }
}

function leaderKeyOf(leader: Input<LeaderKey> | null | undefined, label: string): LeaderKey {
  if (leader === null || leader === undefined)
    throw new GrpcError(StatusCode.UNKNOWN, '"leader" field must be provided');
  return toMessage(LeaderKey, leader, label);
}
