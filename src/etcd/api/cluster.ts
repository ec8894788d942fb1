/** The etcdserverpb.Cluster gRPC service: listing and changing members. */
import type { MemberId, Revision } from "../../base/ids.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import {
  type Member,
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { Cluster } from "../../proto/gen/rpc.ts";
import type { EtcdError } from "../errors.ts";
import type { ClusterMember } from "../model.ts";
import { type MemberBackend, type RequestBackend, unwrap } from "./backend-interfaces.ts";

/** As in etcd, the response headers of the Cluster service carry no revision. */
const NO_REVISION = 0 as Revision;

/** Membership changes. Each resolves to the member list after the change. */
export interface MembershipBackend {
  add(
    peerUrls: readonly string[],
    isLearner: boolean,
  ): Promise<EtcdError | { readonly member: ClusterMember; readonly members: readonly ClusterMember[] }>;
  remove(id: MemberId): Promise<EtcdError | readonly ClusterMember[]>;
  update(id: MemberId, peerUrls: readonly string[]): Promise<EtcdError | readonly ClusterMember[]>;
  promote(id: MemberId): Promise<EtcdError | readonly ClusterMember[]>;
}

export function serveCluster(
  server: GrpcServer,
  member: MemberBackend,
  requests: RequestBackend,
  membership: MembershipBackend,
): void {
  const membersResponse = (members: readonly ClusterMember[]): Pick<MemberListResponse, "header" | "members"> => ({
    header: member.makeHeader(NO_REVISION),
    members: members.map(toMember),
  });
  server.unary(Cluster.MemberList, async ({ linearizable }) =>
    MemberListResponse.create(membersResponse(unwrap(await requests.members({ linearizable })))),
  );
  server.unary(Cluster.MemberAdd, async ({ peerUrls, isLearner }) => {
    const added = unwrap(await membership.add(peerUrls, isLearner));
    return MemberAddResponse.create({ ...membersResponse(added.members), member: toMember(added.member) });
  });
  server.unary(Cluster.MemberRemove, async ({ id }) =>
    MemberRemoveResponse.create(membersResponse(unwrap(await membership.remove(id as MemberId)))),
  );
  server.unary(Cluster.MemberUpdate, async ({ id, peerUrls }) =>
    MemberUpdateResponse.create(membersResponse(unwrap(await membership.update(id as MemberId, peerUrls)))),
  );
  server.unary(Cluster.MemberPromote, async ({ id }) =>
    MemberPromoteResponse.create(membersResponse(unwrap(await membership.promote(id as MemberId)))),
  );
}

function toMember({ id, name, peerUrls, clientUrls, isLearner }: ClusterMember): Member {
  return { id, name, peerUrls, clientUrls, isLearner };
}
