/** The standard gRPC health service (grpc.health.v1). */
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { HealthCheckResponse, ServingStatus } from "../../proto/gen/healthpb.ts";
import { Health } from "../../proto/gen/rpc.ts";

/** Registers the health methods. Only the empty service name, which means the whole server, is known. */
export function serveHealth(server: GrpcServer): void {
  server.unary(Health.Check, ({ service }) => {
    if (service !== "") throw new GrpcError(StatusCode.NOT_FOUND, "unknown service");
    return HealthCheckResponse.create({ status: ServingStatus.SERVING });
  });
  server.streaming(Health.Watch, (stream) => {
    stream.receive({
      message: ({ service }) => {
        stream.send(
          HealthCheckResponse.create({
            status: service === "" ? ServingStatus.SERVING : ServingStatus.SERVICE_UNKNOWN,
          }),
        );
      },
      ended() {},
      cancelled() {},
    });
  });
}
