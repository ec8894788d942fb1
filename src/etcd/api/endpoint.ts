/** The type of a plain HTTP endpoint, and a helper for text responses. */
import type { Http1Request, Http1Response } from "../../grpc/http1.ts";

/** The handler for one URL path. */
export type Endpoint = (request: Http1Request) => Http1Response | Promise<Http1Response>;

/** Returns a plain-text response. `nosniff` keeps browsers from interpreting the body as HTML. */
export function textResponse(status: number, body: string): Http1Response {
  const headers = { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff" };
  return { status, headers, body };
}
