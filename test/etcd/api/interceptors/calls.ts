/** Drives an interceptor's hooks directly, without a server. */
import type { Method } from "../../../../src/base/codec.ts";
import type { CallHooks, InterceptedCall, Interceptor } from "../../../../src/grpc/interceptors.ts";

export function hooksOf<Request, Response>(interceptor: Interceptor, method: Method<Request, Response>): CallHooks {
  return interceptor(method as Method<unknown, unknown>) ?? {};
}

export function callOf(fields: Partial<InterceptedCall> = {}): InterceptedCall {
  const client = { metadata: new Map(), remote: "127.0.0.1:1", commonName: null, user: "" };
  return { ...client, receivedBytes: 9, finished: false, abort() {}, ...fields };
}
