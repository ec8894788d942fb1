/** The v3lockpb.Lock gRPC service: distributed locks, built on leases. */
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { DeleteRangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { Lock } from "../../proto/gen/rpc.ts";
import { unwrapResult } from "./backend-interfaces.ts";
import { WaitQueue, type WaitQueueOptions, waiting } from "./wait-queue.ts";

const EMPTY_VALUE = new Uint8Array(0);
const EXPIRED = new GrpcError(StatusCode.UNKNOWN, "mutex: session is expired");

/**
 * Registers the Lock methods. Lock responds once the lock is acquired. It is held until its key is deleted, by Unlock
 * or by lease expiry.
 */
export function serveLock(server: GrpcServer, options: WaitQueueOptions): void {
  server.unary(waiting(Lock.Lock), async ({ name, lease }, call) => {
    const queue = new WaitQueue(options, name, call);
    const entry = await queue.enqueue(lease, EMPTY_VALUE);
    const header = await queue.waitUntilFirst(entry);
    if (header === null) throw EXPIRED;
    return { header, key: entry.key };
  });
  server.unary(Lock.Unlock, async ({ key }, call) => {
    const { requests, callers } = options;
    const result = await unwrapResult(requests.deleteRange(DeleteRangeRequest.create({ key }), callers.of(call)));
    return { header: (typeof result === "function" ? result() : result).header };
  });
}
