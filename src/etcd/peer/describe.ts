/**
 * The peer RPC that describes a cluster (its id, members and initial state), used by members that start without data.
 */
import type { ClusterId, MemberId } from "../../base/ids.ts";
import type { Clock } from "../../env/clock.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import { GrpcConnection } from "../../grpc/connection.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { Peer } from "../../proto/gen/rpc.ts";
import type { ClusterMember } from "../model.ts";

export interface Description {
  readonly cluster: ClusterId;
  readonly members: readonly ClusterMember[];
  /** What the store held when the cluster was created (see `HelloSender.initialState`). */
  readonly initialState: string;
}

export function serveDescription(server: GrpcServer, describe: () => Description): void {
  server.unary(Peer.Describe, () => {
    const { cluster, members, initialState } = describe();
    return {
      clusterId: cluster,
      initialState,
      members: members.map(({ id, name, peerUrls, clientUrls, isLearner }) => ({
        id,
        raftAttributes: { peerUrls, isLearner },
        memberAttributes: { name, clientUrls },
      })),
    };
  });
}

/** Requests the description from the member at `address`. Resolves with null on failure or timeout. */
export function fetchDescription(
  { network, clock }: { readonly network: StreamNetwork; readonly clock: Clock },
  address: StreamAddress,
  timeoutMs: number,
): Promise<Description | null> {
  const connection = new GrpcConnection(network.connect(address), { clock });
  return new Promise((resolve) => {
    connection.unary(Peer.Describe, {}, { timeoutMs }, (_, response) => {
      connection.close();
      if (response === null) return resolve(null);
      const members = response.members.map(
        ({ id, raftAttributes, memberAttributes }): ClusterMember => ({
          id: id as MemberId,
          name: memberAttributes?.name ?? "",
          peerUrls: raftAttributes?.peerUrls ?? [],
          clientUrls: memberAttributes?.clientUrls ?? [],
          isLearner: raftAttributes?.isLearner ?? false,
        }),
      );
      resolve({ cluster: response.clusterId as ClusterId, members, initialState: response.initialState });
    });
  });
}
