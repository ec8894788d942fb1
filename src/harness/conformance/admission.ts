/** Finds out whether a listener admits a caller, with one request on a new connection. */
import { parseEndpoint } from "../../client/endpoints.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { type TlsOptions, tlsStreams } from "../../env/node/streams-tls.ts";
import { GrpcConnection } from "../../grpc/connection.ts";
import { type GrpcError, StatusCode } from "../../grpc/status.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { MemberHttp } from "../host/member-http.ts";
import { errorText, methodName } from "./exchange.ts";
import { requestOf } from "./store.ts";

export interface Admission {
  /**
   * The outcome is `refused` only if the listener itself turned the caller away, with an error or by ending the
   * connection. A timeout or a closed port is `unknown`, because a member that is slow or down gives the same result.
   */
  readonly outcome: "admitted" | "refused" | "unknown";
  /** The response or the error, for the report. */
  readonly text: string;
}

export interface Protocol {
  /** The name of the request in the report's list of requests and responses. */
  readonly method: string;
  /** Never rejects. `tls` applies if the endpoint is https. */
  attempt(endpoint: string, tls: TlsOptions, timeoutMs: number): Promise<Admission>;
}

const HTTP_PATH = "/version";
/** Status 400 counts, because Go sends it for plaintext on a TLS port, and nginx for a bad client certificate. */
const HTTP_REFUSALS: readonly number[] = [400, 401, 403];
const GRPC_REFUSALS: readonly number[] = [StatusCode.UNAUTHENTICATED, StatusCode.PERMISSION_DENIED];
/** Node's codes for a connection that the peer has ended, for a TLS alert, and for a reply that is not HTTP/1. */
const ENDED_BY_PEER = /^(ECONNRESET|EPIPE|EPROTO|ERR_SSL_.*|HPE_.*)$/;

export const GRPC: Protocol = { method: methodName(KV.Range), attempt: attemptGrpc };
export const HTTP: Protocol = { method: `GET ${HTTP_PATH}`, attempt: attemptHttp };

/**
 * Opens a connection of its own, because the client library's channel reports a refusal, a closed port and its dial
 * timeout with the same status.
 */
async function attemptGrpc(endpoint: string, tls: TlsOptions, timeoutMs: number): Promise<Admission> {
  const { address, secure } = parseEndpoint(endpoint);
  // The call's deadline must come first, so that only the peer ends the connection.
  const network = secure ? tlsStreams({ ...tls, handshakeTimeoutMs: 2 * timeoutMs }) : nodeStreams;
  const connection = new GrpcConnection(network.connect(address), {
    clock: nodeClock,
    authority: new URL(endpoint).host,
    scheme: secure ? "https" : "http",
  });
  const closed = new Promise<NodeJS.ErrnoException | null>((resolve) => connection.onClosed(resolve));
  const request = requestOf(KV.Range, { key: "/faultline/admission" });
  try {
    const error = await new Promise<GrpcError | null>((resolve) => {
      connection.unary(KV.Range, request, { timeoutMs }, resolve);
    });
    if (error === null) return { outcome: "admitted", text: "OK" };
    if (GRPC_REFUSALS.includes(error.code)) return { outcome: "refused", text: errorText(error) };
    if (error.code !== StatusCode.UNAVAILABLE || connection.state !== "closed")
      return { outcome: "unknown", text: errorText(error) };
    // An orderly close has no error, and a reply that is not HTTP/2 has none of Node's codes.
    const code = (await closed)?.code;
    return typeof code === "string" ? admissionOfCode(code) : { outcome: "refused", text: errorText(error) };
  } finally {
    connection.close();
  }
}

async function attemptHttp(endpoint: string, tls: TlsOptions, timeoutMs: number): Promise<Admission> {
  const http = new MemberHttp(endpoint, tls);
  try {
    const { status } = await http.request(HTTP_PATH, timeoutMs);
    return { outcome: HTTP_REFUSALS.includes(status) ? "refused" : "admitted", text: `status ${status}` };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return code === undefined ? { outcome: "unknown", text: message } : admissionOfCode(code);
  } finally {
    http.close();
  }
}

function admissionOfCode(code: string): Admission {
  return { outcome: ENDED_BY_PEER.test(code) ? "refused" : "unknown", text: code };
}
