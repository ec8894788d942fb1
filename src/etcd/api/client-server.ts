/** The rules of etcd that hold for every call of a client, before its service sees it: what a learner serves, who wants a leader, who may call. */
import type { Method } from "../../base/codec.ts";
import { GrpcServer, type GrpcServerOptions, type ServerStream, type UnaryHandler } from "../../grpc/server.ts";
import type { RangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { Health, KV, Maintenance } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS } from "../errors.ts";
import { grpcErrorOf, type ServedCallers } from "./backend-interfaces.ts";
import { LedStreams, wantsLeader } from "./require-leader.ts";
import { checkedAfterBarrier, ranksOf } from "./rpc-permissions.ts";

export interface ClientServerOptions extends GrpcServerOptions {
  /** Looked at each time, as the next. */
  readonly isLearner: () => boolean;
  readonly hasLeader: () => boolean;
  readonly electionMs: number;
  readonly callers: ServedCallers;
}

/** A learner serves its status, serializable ranges and snapshots; everything else is for those who vote. */
const LEARNERS: ReadonlySet<string> = new Set(
  [Maintenance.Status, Maintenance.Snapshot, ...Object.values(Health)].map(({ path }) => path),
);

export class ClientServer extends GrpcServer {
  readonly #options: ClientServerOptions;
  readonly #led: LedStreams;

  constructor(options: ClientServerOptions) {
    super(options);
    this.#options = options;
    this.#led = new LedStreams(options);
  }

  override unary<Request, Response>(method: Method<Request, Response>, handler: UnaryHandler<Request, Response>): void {
    const { isLearner, hasLeader, callers } = this.#options;
    const isRange = method.path === KV.Range.path;
    const isForLearners = LEARNERS.has(method.path);
    const rankOf = ranksOf(method.path);
    const isLinearizable = checkedAfterBarrier(method.path);
    super.unary(method, (request, call) => {
      if (!isForLearners && isLearner() && !(isRange && (request as RangeRequest).serializable))
        throw grpcErrorOf(ETCD_ERRORS.notSupportedForLearner);
      if (wantsLeader(call) && !hasLeader()) throw grpcErrorOf(ETCD_ERRORS.noLeader);
      const rank = rankOf(request);
      const refusal = rank === undefined ? null : callers.authorize(call, rank, isLinearizable(request));
      if (refusal === null) return handler(request, call);
      if (!(refusal instanceof Promise)) throw grpcErrorOf(refusal);
      return refusal.then((late) => {
        if (late !== null) throw grpcErrorOf(late);
        return handler(request, call);
      });
    });
  }

  override streaming<Request, Response>(
    method: Method<Request, Response>,
    handler: (stream: ServerStream<Request, Response>) => void,
  ): void {
    const isForLearners = LEARNERS.has(method.path);
    super.streaming(method, (stream) => {
      if (!isForLearners && this.#options.isLearner()) stream.end(grpcErrorOf(ETCD_ERRORS.notSupportedForLearner));
      else if (this.#led.admit(stream)) handler(stream);
    });
  }

  override close(graceMs: number): Promise<void> {
    this.#led.close();
    return super.close(graceMs);
  }
}
