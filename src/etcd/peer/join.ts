/** The peer RPC with which a pod of a StatefulSet asks a member to add it. */
import type { Clock } from "../../env/clock.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import { GrpcConnection } from "../../grpc/connection.ts";
import type { JoinAnswer, JoinRequest } from "../../proto/gen/peerpb.ts";
import { Peer } from "../../proto/gen/rpc.ts";

/** Sends the request to the member at `address`. A failure or a timeout resolves as a refusal. */
export function requestJoin(
  { network, clock }: { readonly network: StreamNetwork; readonly clock: Clock },
  address: StreamAddress,
  request: JoinRequest,
  timeoutMs: number,
): Promise<JoinAnswer> {
  const connection = new GrpcConnection(network.connect(address), { clock });
  return new Promise((resolve) => {
    connection.unary(Peer.Join, request, { timeoutMs }, (error, answer) => {
      connection.close();
      resolve(answer ?? { refusal: error?.message || "no response", removed: false });
    });
  });
}
