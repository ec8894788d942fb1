/**
 * Recognizes "lease not found" in a store's own words. Workloads and checks know errors by etcd's text, but etcd has no
 * other NOT_FOUND for a request that names a lease: a missing key is INVALID_ARGUMENT.
 */
import type { Calls } from "../../client/login.ts";
import { type GrpcError, StatusCode } from "../../grpc/status.ts";
import type { PutRequest, TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { KV, Lease } from "../../proto/gen/rpc.ts";
import { classifyError, ETCD_MESSAGES } from "../model/etcd-errors.ts";
import { RewordedError } from "./outcomes.ts";

export function recognizingMissingLeases(channel: Calls): Calls {
  return {
    unary: (method, request, options, done) =>
      channel.unary(method, request, options, (error, response) =>
        done(error === null ? null : recognizeMissingLease(method.path, request, error), response),
      ),
    stream: (method, options, handler) => channel.stream(method, options, handler),
    close: () => channel.close(),
  };
}

/** Returns `error` itself unless it rewords "lease not found". */
export function recognizeMissingLease(path: string, request: unknown, error: GrpcError): GrpcError {
  if (error.code !== StatusCode.NOT_FOUND || error.message.endsWith(ETCD_MESSAGES.leaseNotFound)) return error;
  const namesOtherError = !["other", "lease-not-found"].includes(classifyError(error.message));
  if (namesOtherError || !canMissOnlyLease(path, request)) return error;
  return new RewordedError(error, ETCD_MESSAGES.leaseNotFound);
}

function canMissOnlyLease(path: string, request: unknown): boolean {
  // The operation mix encodes its own requests, and provokes no such error.
  if (request instanceof Uint8Array) return false;
  if (path !== KV.Put.path && path !== KV.Txn.path) return path === Lease.LeaseRevoke.path;
  const puts = path === KV.Put.path ? [request as PutRequest] : putsOf(request as TxnRequest);
  // These options need an existing key, and another store may use NOT_FOUND for that too.
  const needsKey = puts.some(({ ignoreValue, ignoreLease }) => ignoreValue || ignoreLease);
  return !needsKey && puts.some(({ lease }) => lease !== 0n);
}

function putsOf({ success, failure }: TxnRequest): readonly PutRequest[] {
  return [...success, ...failure].flatMap(({ request }) => {
    if (request?.kind === "requestTxn") return putsOf(request.value);
    return request?.kind === "requestPut" ? [request.value] : [];
  });
}
