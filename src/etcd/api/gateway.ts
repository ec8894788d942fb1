/**
 * The JSON gateway: a POST to `/v3/...` is a call of the method there, and comes back as JSON. Each client connection
 * has a local gRPC connection of its own, so that the rules and limits for a gRPC client hold for it, and for it alone.
 */
import type { StreamPeer } from "../../env/streams.ts";
import type { Http1Handler, Http1Request } from "../../grpc/http1.ts";
import type { LocalConnection } from "../../grpc/local-connection.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { parseTimeout } from "../../grpc/timeout.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import { callInJson, errorResponse } from "./gateway-call.ts";
import { methodAt } from "./gateway-paths.ts";
import { eachFromJson, fromJson } from "./json.ts";
import { textPage } from "./pages.ts";

type AnyMethod = NonNullable<ReturnType<typeof methodAt>>;

const METADATA_PREFIX = "grpc-metadata-";
/** Base64 takes 4/3 of a value's bytes, and twice that where an encoder escapes each "/". */
const JSON_BYTES_PER_BYTE = 3;
/** A body is parsed as one string, and V8's longest has just under 512 MiB. */
const BODY_MAX_BYTES = 500 * 1024 * 1024;
const NAME_IGNORED =
  "CommonName of client sending a request against gateway will be ignored and not used as expected\n";

/**
 * Serves the gateway's paths, and leaves all others to `others`. `namesCount`: whether clients that speak gRPC are the users whom their
 * certificates name. Here nobody is, and who may think so is told.
 */
export function withGateway(
  server: Pick<GrpcServer, "connectLocally">,
  others: Http1Handler,
  namesCount: () => boolean,
): Http1Handler {
  const connections = new WeakMap<StreamPeer, LocalConnection>();
  return (request) => {
    const method = methodAt(request.path);
    if (method === null) return others(request);
    if (request.client.commonName && namesCount()) return textPage(400, NAME_IGNORED);
    if (request.method !== "POST") {
      const refusal = errorResponse(new GrpcError(StatusCode.UNIMPLEMENTED, "Method Not Allowed"));
      return { ...refusal, status: 405, headers: { ...refusal.headers, allow: "POST" } };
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
      // To grpc-gateway, a timeout of 0 means none.
      timeoutMs: timeoutMs || null,
      whenCancelled: request.whenCancelled,
    });
  };
}

/** The largest body to accept, in bytes, so that a request of `maxRequestBytes` on the wire can be sent as JSON. */
export function gatewayBodyMaxBytes(maxRequestBytes: number): number {
  return Math.min(JSON_BYTES_PER_BYTE * maxRequestBytes, BODY_MAX_BYTES);
}

/** `Authorization`, and each `Grpc-Metadata-NAME` as NAME. */
function metadataOf({ headers }: Http1Request): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value] of headers)
    if (name.startsWith(METADATA_PREFIX)) metadata.set(name.slice(METADATA_PREFIX.length), value);
  const token = headers.get("authorization");
  if (token !== undefined) metadata.set("authorization", token);
  return metadata;
}

/** One message, which an empty body stands for too, or those of a stream of requests. Iterating throws `JsonError`. */
function* requestsOf({ request, requestStream }: AnyMethod, { body }: Http1Request): Generator<unknown, void> {
  const codec = request as MessageCodec<unknown>;
  const text = Buffer.from(body.buffer, body.byteOffset, body.length).toString();
  if (requestStream) yield* eachFromJson(codec, text);
  else yield text.trim() === "" ? codec.create() : fromJson(codec, text);
}
