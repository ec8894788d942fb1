/**
 * The gRPC server for clients. It applies etcd's interceptors to every call: the learner restriction, require-leader
 * metadata, and authorization.
 */
import type { Method } from "../../base/codec.ts";
import { GrpcServer, type GrpcServerOptions, type ServerStream, type UnaryHandler } from "../../grpc/server.ts";
import type { RangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { Health, KV, Maintenance } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS } from "../errors.ts";
import { type Authorizer, grpcErrorOf } from "./backend-interfaces.ts";
import { RequireLeaderStreams, requiresLeader } from "./require-leader.ts";
import { checkedAfterBarrier, requiredRoleOf } from "./rpc-permissions.ts";

export interface ClientServerOptions extends GrpcServerOptions {
  /** Whether this member is a learner. Evaluated for each call, as is `hasLeader`. */
  readonly isLearner: () => boolean;
  readonly hasLeader: () => boolean;
  readonly electionMs: number;
  readonly callers: Authorizer;
}

/** Methods that a learner serves, in addition to serializable ranges. All others need a voting member. */
const LEARNER_METHODS: ReadonlySet<string> = new Set(
  [Maintenance.Status, Maintenance.Snapshot, ...Object.values(Health)].map(({ path }) => path),
);

export class ClientServer extends GrpcServer {
  readonly #options: ClientServerOptions;
  readonly #leaderStreams: RequireLeaderStreams;

  constructor(options: ClientServerOptions) {
    super(options);
    this.#options = options;
    this.#leaderStreams = new RequireLeaderStreams(options);
  }

  override unary<Request, Response>(method: Method<Request, Response>, handler: UnaryHandler<Request, Response>): void {
    const { isLearner, hasLeader, callers } = this.#options;
    const isRange = method.path === KV.Range.path;
    const isForLearners = LEARNER_METHODS.has(method.path);
    const roleOf = requiredRoleOf(method.path);
    const isLinearizable = checkedAfterBarrier(method.path);
    super.unary(method, (request, call) => {
      if (!isForLearners && isLearner() && !(isRange && (request as RangeRequest).serializable))
        throw grpcErrorOf(ETCD_ERRORS.notSupportedForLearner);
      if (requiresLeader(call) && !hasLeader()) throw grpcErrorOf(ETCD_ERRORS.noLeader);
      const role = roleOf(request);
      const denied = role === undefined ? null : callers.authorize(call, role, isLinearizable(request));
      if (denied === null) return handler(request, call);
      if (!(denied instanceof Promise)) throw grpcErrorOf(denied);
      return denied.then((error) => {
        if (error !== null) throw grpcErrorOf(error);
        return handler(request, call);
      });
    });
  }

  override streaming<Request, Response>(
    method: Method<Request, Response>,
    handler: (stream: ServerStream<Request, Response>) => void,
  ): void {
    const isForLearners = LEARNER_METHODS.has(method.path);
    super.streaming(method, (stream) => {
      if (!isForLearners && this.#options.isLearner()) stream.end(grpcErrorOf(ETCD_ERRORS.notSupportedForLearner));
      else if (this.#leaderStreams.admit(stream)) handler(stream);
    });
  }

  override close(graceMs: number): Promise<void> {
    this.#leaderStreams.close();
    return super.close(graceMs);
  }
}
