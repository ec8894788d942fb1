/** The etcdserverpb.Lease gRPC service. */
import type { GrpcServer, ServerStream } from "../../grpc/server.ts";
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { Lease } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { Caller } from "../model.ts";
import { type Authorizer, grpcErrorOf, type PendingResult, unwrapResult } from "./backend-interfaces.ts";

/** Lease counters since the process started. */
export interface LeaseCounts {
  readonly granted: number;
  readonly revoked: number;
  /** Number of lease renewals. Counted only while this member is the leader, as is `expired`. */
  readonly renewed: number;
  readonly expired: number;
}

type Result<Response> = Promise<Response | EtcdError>;

export interface LeaseBackend {
  readonly counts: LeaseCounts;
  grant(request: LeaseGrantRequest): Result<LeaseGrantResponse>;
  revoke(request: LeaseRevokeRequest, caller: Caller): Result<LeaseRevokeResponse>;
  keepAlive(request: LeaseKeepAliveRequest, caller: Caller): Result<LeaseKeepAliveResponse>;
  timeToLive(request: LeaseTimeToLiveRequest, caller: Caller): Result<LeaseTimeToLiveResponse>;
  list(caller: Caller): PendingResult<LeaseLeasesResponse>;
}

type Stream = ServerStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;

/** Number of pending keepalives at which a stream is paused. */
const PENDING_MAX = 1_000;

/**
 * Serves the Lease methods. A stream's keepalives run concurrently and may complete out of order, so one that waits for
 * a revocation does not delay the rest. Clients match responses by lease id.
 */
export class LeaseApi {
  readonly #leases: LeaseBackend;
  readonly #callers: Authorizer;
  readonly #open = new Set<Stream>();

  constructor(server: GrpcServer, leases: LeaseBackend, callers: Authorizer) {
    this.#leases = leases;
    this.#callers = callers;
    server.unary(Lease.LeaseGrant, (request) => unwrapResult(leases.grant(request)));
    server.unary(Lease.LeaseRevoke, (request, call) => unwrapResult(leases.revoke(request, callers.of(call))));
    server.unary(Lease.LeaseTimeToLive, (request, call) => unwrapResult(leases.timeToLive(request, callers.of(call))));
    server.unary(Lease.LeaseLeases, (_, call) => unwrapResult(leases.list(callers.of(call))));
    server.streaming(Lease.LeaseKeepAlive, (stream) => this.#accept(stream));
  }

  /** Ends every keepalive stream with "server stopped", so that clients fail over to another member. */
  close(): void {
    for (const stream of this.#open) stream.end(grpcErrorOf(ETCD_ERRORS.stopped));
    this.#open.clear();
  }

  #accept(stream: Stream): void {
    this.#open.add(stream);
    let pending = 0;
    let isDrained = true;
    let hasEnded = false;
    let isPaused = false;
    const end = (error: EtcdError | null): void => {
      this.#open.delete(stream);
      if (error === null) stream.end();
      else stream.end(grpcErrorOf(error));
    };
    const updateBackpressure = (): void => {
      const isBusy = !isDrained || pending >= PENDING_MAX;
      if (isBusy === isPaused) return;
      isPaused = isBusy;
      if (isBusy) stream.pause();
      else stream.resume();
    };
    const renew = async (request: LeaseKeepAliveRequest): Promise<void> => {
      const denied = this.#callers.authorize(stream, "user");
      const result = (denied && (await denied)) ?? (await this.#leases.keepAlive(request, this.#callers.of(stream)));
      pending--;
      if (!this.#open.has(stream)) return;
      if (isEtcdError(result)) return end(result);
      isDrained = stream.send(result);
      if (hasEnded && pending === 0) end(null);
      else updateBackpressure();
    };
    stream.receive({
      message: (request) => {
        pending++;
        stream.guard(renew(request));
        updateBackpressure();
      },
      drained: () => {
        isDrained = true;
        updateBackpressure();
      },
      ended: () => {
        hasEnded = true;
        if (pending === 0) end(null);
      },
      cancelled: () => this.#open.delete(stream),
    });
  }
}
