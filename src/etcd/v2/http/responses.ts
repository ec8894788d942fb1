/** The kinds of HTTP response that the v2 endpoints share. */
import type { Http1Response } from "../../../grpc/http1.ts";
import { textResponse } from "../../api/endpoint.ts";
import { V2_ERRORS, type V2Error } from "../model.ts";
import { errorJson } from "./json.ts";

export const JSON_TYPE: Readonly<Record<string, string>> = { "content-type": "application/json" };

export function jsonResponse(status: number, value: object): Http1Response {
  return { status, headers: JSON_TYPE, body: `${JSON.stringify(value)}\n` };
}

export function errorResponse(error: V2Error): Http1Response {
  const headers = { ...JSON_TYPE, "x-etcd-index": String(error.index) };
  return { status: V2_ERRORS[error.error].status, headers, body: Buffer.from(errorJson(error), "latin1") };
}

export function notAllowed(methods: readonly string[]): Http1Response {
  return withHeaders(textResponse(405, "Method Not Allowed\n"), { allow: methods.join(",") });
}

export function withHeaders(response: Http1Response, headers: Readonly<Record<string, string>>): Http1Response {
  return { ...response, headers: { ...response.headers, ...headers } };
}
