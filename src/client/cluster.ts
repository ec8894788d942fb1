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

/** Membership. Every method rejects with GrpcError, or with TypeError for a wrong argument. */
export class ClusterClient {
  readonly #caller: Caller;

  /** @internal */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Linearizable unless the request says otherwise, as etcd's own client asks. */
  memberList(request: Input<MemberListRequest> = {}, options?: CallOptions): Promise<MemberListResponse> {
    return this.#caller.call(Cluster.MemberList, { linearizable: true, ...request }, "read", options);
  }

  memberAdd(request: Input<MemberAddRequest>, options?: CallOptions): Promise<MemberAddResponse> {
    return this.#caller.call(Cluster.MemberAdd, request, "write", options);
  }

  memberRemove(id: bigint, options?: CallOptions): Promise<MemberRemoveResponse> {
    return this.#caller.call(Cluster.MemberRemove, { id }, "write", options);
  }

  memberUpdate(id: bigint, peerUrls: readonly string[], options?: CallOptions): Promise<MemberUpdateResponse> {
    return this.#caller.call(Cluster.MemberUpdate, { id, peerUrls }, "write", options);
  }

  memberPromote(id: bigint, options?: CallOptions): Promise<MemberPromoteResponse> {
    return this.#caller.call(Cluster.MemberPromote, { id }, "write", options);
  }
}
