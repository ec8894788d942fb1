/**
 * Finds out whether a store responds to each keepalive. etcd's gRPC proxy does not: it renews a lease at its own pace,
 * and responds to a repeated keepalive only then.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { GrpcError } from "../../../grpc/status.ts";
import { KV, Lease } from "../../../proto/gen/rpc.ts";
import { type FilledStore, LEASES } from "./store.ts";

/** "fails" includes a store that lacks keepalives. The cases that send them report the cause. */
export type KeepaliveHandling = "responds" | "holds-back" | "fails";

/**
 * A keepalive is held back if this many gets overtake it, one after the other. Time alone would not show that, because
 * a stall of the host delays a response too.
 */
const OVERTAKING = { gets: 100, pauseMs: 20 } as const;

export async function probeKeepalives(store: FilledStore): Promise<KeepaliveHandling> {
  if (!store.offers([...LEASES, "lease.keep-alive", "lease.revoke"])) return "fails";
  const connection = store.connect("anonymous");
  try {
    const stream = connection.stream(Lease.LeaseKeepAlive);
    stream.send({ id: store.largeLease });
    await stream.next();
    stream.send({ id: store.largeLease });
    const repeated = stream.next().then(
      (): KeepaliveHandling => "responds",
      (): KeepaliveHandling => "fails",
    );
    for (let sent = 0; sent < OVERTAKING.gets; sent++) {
      const handling = await Promise.race([repeated, sleep(OVERTAKING.pauseMs, null)]);
      if (handling !== null) return handling;
      await connection.call(KV.Range, { key: store.key(sent) });
    }
    return "holds-back";
  } catch (error) {
    if (error instanceof GrpcError) return "fails";
    throw error;
  } finally {
    connection.close();
  }
}
