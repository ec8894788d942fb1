/**
 * The JSON gateway, which maps a POST to `/v3/...` to a gRPC call and returns the response as JSON. Each client
 * connection gets a separate in-process gRPC connection, so the per-connection limits apply to each client separately.
 */
import type { StreamPeer } from "../../env/streams.ts";
import type { Http1Handler, Http1Request } from "../../grpc/http1.ts";
import type { LocalConnection } from "../../grpc/local-connection.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { parseTimeout } from "../../grpc/timeout.ts";
import { methodAt } from "../../proto/gateway-paths.ts";
import { eachFromJson, fromJson } from "../../proto/json.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { textResponse } from "./endpoint.ts";
import { callInJson, errorResponse } from "./gateway-call.ts";

type AnyMethod = NonNullable<ReturnType<typeof methodAt>>;

const METADATA_PREFIX = "grpc-metadata-";
/** Worst-case JSON bytes per payload byte, rounded up: 4/3 for base64, doubled if the encoder escapes every "/". */
const JSON_BYTES_PER_BYTE = 3;
/** A body is parsed as a single string, and V8's maximum string length is just under 512 MiB. */
const BODY_MAX_BYTES = 500 * 1024 * 1024;
const COMMON_NAME_IGNORED =
  "CommonName of client sending a request against gateway will be ignored and not used as expected\n";

/**
 * Serves the gateway's paths and passes all others to `fallback`. `usesCertAuth` returns whether gRPC clients are
 * authenticated by their certificate's common name. The gateway never is, so such requests get a 400, as in etcd.
 */
export function withGateway(
  server: Pick<GrpcServer, "connectLocally">,
  fallback: Http1Handler,
  usesCertAuth: () => boolean,
  knobs: Knobs = KNOBS,
): Http1Handler {
  const connections = new WeakMap<StreamPeer, LocalConnection>();
  return (request) => {
    const method = methodAt(request.path);
    if (method === null) return fallback(request);
    if (request.client.commonName && usesCertAuth()) return textResponse(400, COMMON_NAME_IGNORED);
    if (request.method !== "POST") {
      const response = errorResponse(new GrpcError(StatusCode.UNIMPLEMENTED, "Method Not Allowed"));
      return { ...response, status: 405, headers: { ...response.headers, allow: "POST" } };
    }
    const timeout = request.headers.get("grpc-timeout") ?? "";
    const timeoutMs = parseTimeout(timeout);
    if (timeoutMs === null && timeout !== "")
      return errorResponse(new GrpcError(StatusCode.INVALID_ARGUMENT, `invalid grpc-timeout: ${timeout}`));
    const connection = connections.get(request.client) ?? server.connectLocally(request.remote);
    connections.set(request.client, connection);
    return callInJson(connection, {
      method,
      requests: requestsOf(method, request),
      metadata: metadataOf(request),
      // grpc-gateway treats a timeout of 0 as no timeout.
      timeoutMs: timeoutMs || null,
      sliceBytes: knobs.gatewaySliceBytes,
      whenCancelled: request.whenCancelled,
    });
  };
}

/** Returns the body size limit in bytes that lets a protobuf request of `maxRequestBytes` be sent as JSON. */
export function gatewayBodyMaxBytes(maxRequestBytes: number): number {
  return Math.min(JSON_BYTES_PER_BYTE * maxRequestBytes, BODY_MAX_BYTES);
}

/** Builds gRPC metadata from `Authorization` and from each `Grpc-Metadata-NAME` header. */
function metadataOf({ headers }: Http1Request): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value] of headers)
    if (name.startsWith(METADATA_PREFIX)) metadata.set(name.slice(METADATA_PREFIX.length), value);
  const token = headers.get("authorization");
  if (token !== undefined) metadata.set("authorization", token);
  return metadata;
}

/**
 * Yields the body's request messages: exactly one (an empty body means defaults) unless the method is client-streaming.
 * Iterating throws `JsonError`.
 */
function* requestsOf({ request, requestStream }: AnyMethod, { body }: Http1Request): Generator<unknown, void> {
  const codec = request as MessageCodec<unknown>;
  const text = Buffer.from(body.buffer, body.byteOffset, body.length).toString();
  if (requestStream) yield* eachFromJson(codec, text);
  else yield text.trim() === "" ? codec.create() : fromJson(codec, text);
}
