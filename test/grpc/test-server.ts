/** A gRPC server that a test's owner closes, on a real clock or a manual one. */
import { GrpcServer, type GrpcServerOptions } from "../../src/grpc/server.ts";
import { ManualClock } from "../support/manual-clock.ts";
import type { Owner } from "../support/owner.ts";

export function testServer(owner: Owner, options: GrpcServerOptions): GrpcServer {
  const server = new GrpcServer(options);
  owner.after(() => {
    const closed = server.close(0);
    // Even a grace period of zero ends on a timer.
    if (options.clock instanceof ManualClock) options.clock.advance(0);
    return closed;
  });
  return server;
}
