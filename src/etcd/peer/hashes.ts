/** etcd's HashKV RPC on the peer port, which the corruption check uses to compare members' data at a revision. */
import type { Clock } from "../../env/clock.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import { GrpcConnection } from "../../grpc/connection.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError } from "../../grpc/status.ts";
import type { HashKVRequest, HashKVResponse } from "../../proto/gen/etcdserverpb.ts";
import { Maintenance } from "../../proto/gen/rpc.ts";
import { type EtcdError, isEtcdError } from "../errors.ts";

/** Timeout for connecting. It is separate from the call's timeout, because hashing may take long. */
const DIAL_TIMEOUT_MS = 3_000;

export function serveHashes(
  server: GrpcServer,
  hash: (request: HashKVRequest) => Promise<HashKVResponse | EtcdError>,
): void {
  server.unary(Maintenance.HashKV, async (request) => {
    const response = await hash(request);
    if (isEtcdError(response)) throw new GrpcError(response.code, response.message);
    return response;
  });
}

/** Tries the addresses in order and returns the first response, or null if all fail or time out. */
export async function fetchHash(
  { network, clock }: { readonly network: StreamNetwork; readonly clock: Clock },
  addresses: readonly StreamAddress[],
  revision: number,
  timeoutMs: number,
): Promise<HashKVResponse | null> {
  for (const address of addresses) {
    const connection = new GrpcConnection(network.connect(address), { clock });
    const dialTimer = clock.after(DIAL_TIMEOUT_MS, () => {
      if (connection.state === "connecting") connection.close();
    });
    const response = await new Promise<HashKVResponse | null>((resolve) => {
      connection.unary(Maintenance.HashKV, { revision }, { timeoutMs }, (_, found) => resolve(found));
    });
    dialTimer.cancel();
    connection.close();
    if (response !== null) return response;
  }
  return null;
}
