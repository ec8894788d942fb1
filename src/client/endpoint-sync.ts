/** Keeps a client's endpoints in step with the cluster's membership. */
import type { Clock, Timer } from "../env/clock.ts";
import { GrpcError } from "../grpc/status.ts";
import type { Member } from "../proto/gen/etcdserverpb.ts";
import type { Balancer } from "./balancer.ts";
import type { ClusterClient } from "./cluster.ts";
import { type Endpoint, parseAdvertised } from "./endpoints.ts";

/** Far more than the client URLs of any cluster. */
const DISCOVERED_MAX = 64;

export interface SyncOptions {
  readonly cluster: ClusterClient;
  readonly balancer: Balancer;
  readonly clock: Clock;
  readonly intervalMs: number;
  /** Whether to use the members' https URLs or their http URLs. A client with TLS must not fall back to plain text. */
  readonly secure: boolean;
}

/** Lists the members at once and then at each interval, until the result is cancelled. */
export function syncEndpoints({ cluster, balancer, clock, intervalMs, secure }: SyncOptions): Timer {
  const sync = async (): Promise<void> => {
    try {
      const { members } = await cluster.memberList();
      if (!balancer.closed) balancer.setDiscovered(endpointsOf(members, secure));
    } catch (error) {
      // The known endpoints stay in use until a later round succeeds.
      if (!(error instanceof GrpcError)) throw error;
    }
    if (!balancer.closed) timer = clock.after(intervalMs, sync);
  };
  let timer = clock.after(0, sync);
  return { cancel: () => timer.cancel() };
}

function endpointsOf(members: readonly Member[], secure: boolean): Endpoint[] {
  // A Unix socket that a member advertises is on that member's host.
  return members
    .flatMap(({ isLearner, clientUrls }) => (isLearner ? [] : clientUrls))
    .flatMap((url) => parseAdvertised(url) ?? [])
    .filter((endpoint) => endpoint.secure === secure && endpoint.address.path === undefined)
    .slice(0, DISCOVERED_MAX);
}
