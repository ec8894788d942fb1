/** The v3lockpb.Lock gRPC service: distributed locks, built on leases. */
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { DeleteRangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { Lock } from "../../proto/gen/rpc.ts";
import { settle } from "./backend-interfaces.ts";
import { Line, type LineOptions } from "./wait-queue.ts";

const EMPTY_VALUE = new Uint8Array(0);
const EXPIRED = new GrpcError(StatusCode.UNKNOWN, "mutex: session is expired");

/**
 * Registers the Lock methods. Lock responds once the lock is acquired. It is held until its key is deleted, by Unlock
 * or by lease expiry.
 */
export function serveLock(server: GrpcServer, options: LineOptions): void {
  server.unary(Lock.Lock, async ({ name, lease }, call) => {
    const queue = new Line(options, name, call);
    const entry = await queue.take(lease, EMPTY_VALUE);
    const header = await queue.turn(entry);
    if (header === null) throw EXPIRED;
    return { header, key: entry.key };
  });
  server.unary(Lock.Unlock, async ({ key }, call) => {
    const { requests, callers } = options;
    const result = await settle(requests.deleteRange(DeleteRangeRequest.create({ key }), callers.of(call)));
    return { header: (typeof result === "function" ? result() : result).header };
  });
}
