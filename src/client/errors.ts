/** What an error of a call says about the request and about the member: was it applied, and may it be sent again? */
import { GrpcError, StatusCode } from "../grpc/status.ts";

/** A read is always safe to retry; a write only if it definitely was not applied. */
export type Effect = "read" | "write";

/** A learner's response to all calls but a few. etcd 3.4 sends it as UNAVAILABLE, later ones as FAILED_PRECONDITION. */
const LEARNER = "etcdserver: rpc not supported for learner";
const TOO_MANY_REQUESTS = "etcdserver: too many requests";

/**
 * The codes with which etcd rejects a request before it changes anything. RESOURCE_EXHAUSTED is not among them: Go etcd
 * applies the write that exceeds the quota, and then reports "database space exceeded".
 */
const REJECTIONS: ReadonlySet<number> = new Set([
  StatusCode.INVALID_ARGUMENT,
  StatusCode.NOT_FOUND,
  StatusCode.PERMISSION_DENIED,
  StatusCode.FAILED_PRECONDITION,
  StatusCode.OUT_OF_RANGE,
  StatusCode.UNIMPLEMENTED,
  StatusCode.UNAUTHENTICATED,
]);

/**
 * etcd's retry policy: only UNAVAILABLE is retried, for reads always, and for writes only if the request never reached
 * a member.
 */
export function isRetriable(error: GrpcError, effect: Effect): boolean {
  return error.code === StatusCode.UNAVAILABLE && (effect === "read" || !error.reached);
}

export function isFromLearner({ message }: GrpcError): boolean {
  return message === LEARNER;
}

/** Whether etcd sent the error, as opposed to the transport or a proxy. */
export function isFromEtcd({ message }: GrpcError): boolean {
  return message.startsWith("etcdserver: ");
}

/** Whether the request definitely was not applied, and never will be. */
export function hadNoEffect(error: GrpcError): boolean {
  return !error.reached || REJECTIONS.has(error.code) || isFromLearner(error) || error.message === TOO_MANY_REQUESTS;
}

/** Whether the error can end with an outage, so that a long-running operation should try again. */
export function isTransient(error: GrpcError): boolean {
  switch (error.code) {
    case StatusCode.UNAVAILABLE:
    case StatusCode.DEADLINE_EXCEEDED:
    case StatusCode.INTERNAL:
      return true;
    default:
      // Go etcd reports the end of a request's context, and a proposal dropped without a leader, as UNKNOWN.
      return /^(context (deadline exceeded|canceled)|raft proposal dropped|etcdserver: too many requests)$/.test(
        error.message,
      );
  }
}

/** `reached` is false if the request had not been sent. */
export function cancelled(reached = true): GrpcError {
  return new GrpcError(StatusCode.CANCELLED, "cancelled by the caller", reached);
}

export function clientClosed(): GrpcError {
  return new GrpcError(StatusCode.UNAVAILABLE, "the client is closed", false);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
