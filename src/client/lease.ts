/** `client.lease`: etcd's Lease service. */

import type { Clock } from "../env/clock.ts";
import type { ClientStreamHandler } from "../grpc/connection.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import {
  type LeaseGrantRequest,
  type LeaseGrantResponse,
  LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveRequest,
  type LeaseTimeToLiveResponse,
} from "../proto/gen/etcdserverpb.ts";
import { Lease } from "../proto/gen/rpc.ts";
import type { Balancer } from "./balancer.ts";
import { isRetriable } from "./errors.ts";
import {
  type KeepAliveStream,
  type KeepAliveStreamHandler,
  type Keeping,
  type LeaseHandler,
  LeaseKeeper,
} from "./lease-keeper.ts";
import { Known, refuseOptions } from "./options.ts";
import { type Input, toId } from "./request.ts";
import { type Caller, type CallOptions, ROUND_PAUSE_MS } from "./retry.ts";

/** @internal */
export interface LeaseClientOptions {
  readonly caller: Caller;
  readonly balancer: Balancer;
  readonly clock: Clock;
  /** Timeout for `keepAliveOnce`, including retries. */
  readonly timeoutMs: number;
}

const LEASE_HANDLER = new Known<LeaseHandler>({ renewed: true, lost: true }, "callback");

/**
 * Manages leases. Every method that returns a promise rejects with GrpcError, or with TypeError for an invalid
 * argument.
 */
export class LeaseClient {
  readonly #options: LeaseClientOptions;
  readonly #keeper: LeaseKeeper;

  /** @internal */
  constructor(options: LeaseClientOptions) {
    this.#options = options;
    const open = (handler: KeepAliveStreamHandler): KeepAliveStream => this.#open(handler);
    this.#keeper = new LeaseKeeper({ clock: options.clock, open });
  }

  /** Creates a lease with `ttl` in seconds. The server picks the ID if none is given, and may grant a longer TTL. */
  grant(request: Input<LeaseGrantRequest>, options?: CallOptions): Promise<LeaseGrantResponse> {
    return this.#options.caller.call(Lease.LeaseGrant, request, "write", options);
  }

  /** Revokes a lease and deletes its keys. */
  revoke(id: bigint, options?: CallOptions): Promise<LeaseRevokeResponse> {
    return this.#options.caller.call(Lease.LeaseRevoke, { id }, "write", options);
  }

  /** The remaining TTL in seconds; -1 if the lease does not exist. */
  timeToLive(request: Input<LeaseTimeToLiveRequest>, options?: CallOptions): Promise<LeaseTimeToLiveResponse> {
    return this.#options.caller.call(Lease.LeaseTimeToLive, request, "read", options);
  }

  list(options?: CallOptions): Promise<LeaseLeasesResponse> {
    return this.#options.caller.call(Lease.LeaseLeases, {}, "read", options);
  }

  /**
   * Keeps a lease alive until `stop` or until it is lost. `ttlSeconds` is the granted TTL; without it, the first
   * keepalive must be acknowledged within 5 s. All leases of a client share one stream. Throws TypeError.
   */
  keepAlive(id: bigint, handler: LeaseHandler, ttlSeconds?: number, ...none: []): Keeping {
    LEASE_HANDLER.checkHandler(handler, "keepAlive");
    refuseOptions([ttlSeconds, ...none], "keepAlive");
    // Convert the lease ID to a signed integer, which is how keepalive responses carry it.
    return this.#keeper.keep(BigInt.asIntN(64, toId(id, "keepAlive", "id")), handler, ttlSeconds);
  }

  /**
   * Renews a lease once. The response's TTL is 0 if the lease does not exist. If the time runs out during a retry, it
   * rejects with the error that caused the retry.
   */
  async keepAliveOnce(lease: bigint, ...none: []): Promise<LeaseKeepAliveResponse> {
    refuseOptions(none, "keepAliveOnce");
    const id = toId(lease, "keepAliveOnce", "id");
    const { balancer, clock, timeoutMs } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    let lastError: GrpcError | null = null;
    for (;;) {
      const result = await this.#renew(id, Math.max(1, Math.ceil(deadlineMs - clock.monotonicMs())));
      if (!(result instanceof GrpcError)) return result;
      if (result.code === StatusCode.DEADLINE_EXCEEDED) throw lastError ?? result;
      lastError = result;
      const late = clock.monotonicMs() + ROUND_PAUSE_MS >= deadlineMs;
      if (late || balancer.closed || !(isRetriable(result, "read") || balancer.canAvoid(result))) throw result;
      await new Promise<void>((resume) => clock.after(ROUND_PAUSE_MS, resume));
    }
  }

  /** Stops all keepalives. `EtcdClient.close` calls this. */
  close(...none: []): void {
    refuseOptions(none, "close");
    this.#keeper.close();
  }

  #renew(id: bigint, timeoutMs: number): Promise<LeaseKeepAliveResponse | GrpcError> {
    const { balancer, clock } = this.#options;
    return new Promise((settle) => {
      const route = balancer.pickAny(clock.monotonicMs());
      const handler: ClientStreamHandler<LeaseKeepAliveResponse> = {
        message: (response) => {
          settle(response);
          stream.cancel();
        },
        closed: (error) =>
          settle(error ?? new GrpcError(StatusCode.UNAVAILABLE, "the member closed the keepalive stream")),
      };
      const stream = balancer.stream(route, Lease.LeaseKeepAlive, handler, { timeoutMs });
      stream.send(LeaseKeepAliveRequest.create({ id }));
    });
  }

  /** Does not wait for a healthy endpoint: a member that is too slow for a probe may still renew a lease. */
  #open(handler: KeepAliveStreamHandler): KeepAliveStream {
    const { balancer, clock } = this.#options;
    const route = balancer.pickAny(clock.monotonicMs());
    const stream = balancer.stream(route, Lease.LeaseKeepAlive, handler);
    return {
      send: (request) => stream.send(request),
      close(isFault) {
        if (isFault) route.suspect();
        stream.cancel();
      },
    };
  }
}
