/** `client.cluster`: etcd's Cluster service. */
import type {
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
} from "../proto/gen/etcdserverpb.ts";
import { Cluster } from "../proto/gen/rpc.ts";
import type { Input } from "./request.ts";
import type { Caller, CallOptions } from "./retry.ts";

/** Manages cluster membership. Every method rejects with GrpcError, or with TypeError for an invalid argument. */
export class ClusterClient {
  readonly #caller: Caller;

  /** @internal */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Lists the members. Linearizable by default, as in etcd's clientv3. */
  memberList(request: Input<MemberListRequest> = {}, options?: CallOptions): Promise<MemberListResponse> {
    return this.#caller.call(Cluster.MemberList, { linearizable: true, ...request }, "read", options);
  }

  /** Adds a member by its peer URLs; with `isLearner`, as a non-voting learner. */
  memberAdd(request: Input<MemberAddRequest>, options?: CallOptions): Promise<MemberAddResponse> {
    return this.#caller.call(Cluster.MemberAdd, request, "write", options);
  }

  memberRemove(id: bigint, options?: CallOptions): Promise<MemberRemoveResponse> {
    return this.#caller.call(Cluster.MemberRemove, { id }, "write", options);
  }

  /** Replaces a member's peer URLs. */
  memberUpdate(id: bigint, peerUrls: readonly string[], options?: CallOptions): Promise<MemberUpdateResponse> {
    return this.#caller.call(Cluster.MemberUpdate, { id, peerUrls }, "write", options);
  }

  /** Promotes a learner to a voting member. Rejects until the learner has caught up with the leader. */
  memberPromote(id: bigint, options?: CallOptions): Promise<MemberPromoteResponse> {
    return this.#caller.call(Cluster.MemberPromote, { id }, "write", options);
  }
}
