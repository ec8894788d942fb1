/**
 * The raw client's errors, and what an error of a call says about the request and about the member: was it applied, and
 * may it be sent again?
 */
import { GrpcError, StatusCode, StreamResetError } from "../grpc/status.ts";
import type { WatchResponse } from "../proto/gen/etcdserverpb.ts";

export class EndpointError extends Error {
  override readonly name = "EndpointError";
}

export class WatchError extends Error {
  override readonly name = "WatchError";
  /** Nonzero if the watch fell behind a compaction: the oldest revision that can still be watched. */
  readonly compactRevision: number;
  /** Whether the store has gone back to before a revision that the watch has seen, as after a restore from a backup. */
  readonly restored: boolean;
  /** The server's cancel response, if the server ended the watch. */
  readonly response: WatchResponse | null;

  constructor(message: string, response: WatchResponse | null = null, restored = false) {
    super(message);
    this.restored = restored;
    this.response = response;
    this.compactRevision = response?.compactRevision ?? 0;
  }
}

/** The reason why a lease is no longer kept alive. */
export class LeaseLost extends Error {
  override readonly name = "LeaseLost";
  /**
   * - `gone`: the server does not know the lease; it expired or was revoked.
   * - `late`: no keepalive was acknowledged within the TTL.
   * - `refused`: the server rejects the keepalives of this client, or of this lease for lack of permission.
   * - `closed`: the client was closed.
   */
  readonly kind: "gone" | "late" | "refused" | "closed";

  constructor(kind: LeaseLost["kind"], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** A read is always safe to retry; a write only if it definitely was not applied. */
export type Effect = "read" | "write";

const PREFIX = "etcdserver: ";
const LEARNER = "rpc not supported for learner";
const TOO_MANY_REQUESTS = "too many requests";

/**
 * The errors that guarantee that a request had no effect, by code and, if given, by text without `PREFIX`. After any
 * other it may have taken effect, or still may: leader changes, timeouts, disconnects and shutdowns can all follow a
 * proposal, and Go etcd applies the write that exceeds the quota before it reports "database space exceeded".
 */
const REJECTIONS: readonly (readonly [code: number, text?: string])[] = [
  // Validated before it is proposed.
  [StatusCode.INVALID_ARGUMENT],
  // A read of a revision that is compacted or in the future.
  [StatusCode.OUT_OF_RANGE],
  [StatusCode.UNIMPLEMENTED],
  [StatusCode.UNAUTHENTICATED],
  // Checked before it is proposed, and again when it is applied.
  [StatusCode.PERMISSION_DENIED],
  [StatusCode.NOT_FOUND, "requested lease not found"],
  // The guard of a Proclaim failed.
  [StatusCode.UNKNOWN, "election: not leader"],
  // etcd declares this error as RESOURCE_EXHAUSTED but sends it as UNKNOWN.
  [StatusCode.RESOURCE_EXHAUSTED, TOO_MANY_REQUESTS],
  [StatusCode.UNKNOWN, TOO_MANY_REQUESTS],
  // etcd 3.4 sends it as UNAVAILABLE, later releases as FAILED_PRECONDITION.
  [StatusCode.UNAVAILABLE, LEARNER],
  [StatusCode.FAILED_PRECONDITION, LEARNER],
];

/**
 * etcd's retry policy: only UNAVAILABLE is retried, for reads always, and for writes only if the request never reached
 * a member.
 */
export function isRetriable(error: GrpcError, effect: Effect): boolean {
  return error.code === StatusCode.UNAVAILABLE && (effect === "read" || !error.reached);
}

/** How often a read is repeated after `isDropped`. Each attempt costs a server that is short of memory a response. */
export const DROPPED_RETRIES_MAX = 3;

/** Whether the server dropped the response, as etcd-ts does with one that its client has stopped reading. */
export function isDropped(error: GrpcError): boolean {
  return error instanceof StreamResetError && error.code === StatusCode.INTERNAL;
}

/** Whether the error is a learner's response to all calls but a few. */
export function isFromLearner(error: GrpcError): boolean {
  return textOf(error) === LEARNER;
}

/** Whether the server refused the request because of a rate limit or overload. */
export function isTooManyRequests(error: GrpcError): boolean {
  return textOf(error) === TOO_MANY_REQUESTS;
}

/** Whether etcd sent the error, as opposed to the transport or a proxy. */
export function isFromEtcd({ message }: GrpcError): boolean {
  return message.startsWith(PREFIX);
}

/** The error's message without etcd's prefix. */
export function textOf(error: GrpcError): string {
  return isFromEtcd(error) ? error.message.slice(PREFIX.length) : error.message;
}

/** Whether the request definitely was not applied, and never will be. The harness's histories rely on this too. */
export function hadNoEffect(error: GrpcError): boolean {
  if (!error.reached) return true;
  return REJECTIONS.some(([code, text]) => code === error.code && (text === undefined || text === textOf(error)));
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
      return (
        isTooManyRequests(error) || /^(context (deadline exceeded|canceled)|raft proposal dropped)$/.test(error.message)
      );
  }
}

/** Whether a stream was reset because its responses piled up, or ended because one exceeded a size limit. */
export function isOverflow(error: unknown): boolean {
  return error instanceof GrpcError && error.code === StatusCode.RESOURCE_EXHAUSTED;
}

/** `reached` is false if the request had not been sent. */
export function cancelled(reached = true): GrpcError {
  return new GrpcError(StatusCode.CANCELLED, "cancelled by the caller", reached);
}

export function clientClosed(): GrpcError {
  return new GrpcError(StatusCode.UNAVAILABLE, "the client is closed", false);
}
