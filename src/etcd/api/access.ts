/** Access control for the client HTTP endpoints: CORS (--cors) and the Host check (--host-whitelist). */
import type { Http1Handler, Http1Request, Http1Response } from "../../grpc/http1.ts";
import { textResponse } from "./endpoint.ts";

/** Allow-lists for HTTP requests. A null list allows everything. */
export interface HttpAccess {
  /** Origins whose scripts may read responses (CORS). */
  readonly origins: ReadonlySet<string> | null;
  /**
   * Accepted Host header values, as a defence against DNS rebinding (CVE-2018-5702). Not checked over TLS, where the
   * certificate already binds the name.
   */
  readonly hosts: ReadonlySet<string> | null;
}

/** Adds etcd's Host check, CORS headers and preflight handling to `handler`. */
export function withAccessControl(handler: Http1Handler, access: HttpAccess): Http1Handler {
  return (request) => {
    const host = hostOf(request);
    if (!request.client.isSecure && access.hosts !== null && !access.hosts.has(host))
      return textResponse(421, `"${host}" is not in --host-whitelist\n`);
    const headers = corsHeaders(request, access);
    const withCors = (response: Http1Response): Http1Response => ({
      ...response,
      headers: { ...headers, ...response.headers },
    });
    if (request.method === "OPTIONS") return withCors({ status: 200, body: "" });
    const response = handler(request);
    return response instanceof Promise ? response.then(withCors) : withCors(response);
  };
}

/** Returns the Host header without its port and IPv6 brackets. */
function hostOf({ headers }: Http1Request): string {
  return (headers.get("host") ?? "").replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");
}

function corsHeaders({ headers }: Http1Request, { origins }: HttpAccess): Readonly<Record<string, string>> {
  const origin = origins === null ? "*" : (headers.get("origin") ?? "");
  if (origins !== null && !origins.has(origin)) return {};
  return {
    "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE",
    "access-control-allow-origin": origin,
    "access-control-allow-headers": "accept, content-type, authorization",
  };
}
