import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { DeleteRangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { Lock } from "../../proto/gen/rpc.ts";
import { settle } from "./backend-interfaces.ts";
import { Line, type LineOptions } from "./wait-queue.ts";

const NOTHING = new Uint8Array(0);
const EXPIRED = new GrpcError(StatusCode.UNKNOWN, "mutex: session is expired");

/** v3lockpb.Lock: the answer comes when the lock is the caller's. It holds until the key is deleted, by Unlock or with its lease. */
export function serveLock(server: GrpcServer, options: LineOptions): void {
  server.unary(Lock.Lock, async ({ name, lease }, call) => {
    const line = new Line(options, name, call);
    const place = await line.take(lease, NOTHING);
    const header = await line.turn(place);
    if (header === null) throw EXPIRED;
    return { header, key: place.key };
  });
  server.unary(Lock.Unlock, async ({ key }, call) => {
    const { requests, callers } = options;
    const answer = await settle(requests.deleteRange(DeleteRangeRequest.create({ key }), callers.of(call)));
    return { header: (typeof answer === "function" ? answer() : answer).header };
  });
}
