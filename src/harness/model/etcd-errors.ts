/**
 * Classifies the errors of an etcd-v3 store by their text, because histories store nothing else, and because etcd sends
 * the same error with different gRPC codes, depending on its release and on the service.
 */
import { DEADLINE_REASON, NOT_CONNECTED_REASON } from "./history.ts";

/** etcd's full messages, for the code that takes an error as proof of the store's state and so matches it exactly. */
export const ETCD_MESSAGES = {
  compacted: "etcdserver: mvcc: required revision has been compacted",
  futureRevision: "etcdserver: mvcc: required revision is a future revision",
  keyNotFound: "etcdserver: key not found",
  leaseNotFound: "etcdserver: requested lease not found",
  noSpace: "etcdserver: mvcc: database space exceeded",
  permissionDenied: "etcdserver: permission denied",
  authFailed: "etcdserver: authentication failed, invalid user ID or password",
  noLeader: "etcdserver: no leader",
  notForLearner: "etcdserver: rpc not supported for learner",
  noElectionLeader: "election: no leader",
} as const;

export type ErrorClass =
  /** The client's deadline, gRPC's, or etcd's own "request timed out". */
  | "timeout"
  /** The store is overloaded, and the client should slow down. */
  | "backpressure"
  /** The backend's quota is exhausted. */
  | "no-space"
  /** The file system is full. This text also appears in the last lines of a member that exits for that reason. */
  | "disk-full"
  | "compacted"
  | "future-revision"
  | "key-not-found"
  | "lease-not-found"
  | "lease-exists"
  | "lease-ttl-too-large"
  | "empty-watch-range"
  | "member-not-found"
  /** A promotion was refused, because the learner has not caught up. */
  | "learner-not-ready"
  /** A membership change was refused, because it could cost the quorum. */
  | "unhealthy-cluster"
  /** An administrative request adds what exists, or asks for what cannot be done. */
  | "invalid-administration"
  /** A follower was asked to transfer the leadership. */
  | "not-leader"
  | "user-not-found"
  | "role-not-found"
  | "permission-denied"
  | "unimplemented"
  /** The key of a waiter for a lock was deleted. */
  | "session-expired"
  /** These two come from the Election service, and say nothing about Raft's leader. */
  | "no-election-leader"
  | "not-election-leader"
  /** A request without credentials, while authentication is enabled. */
  | "no-user"
  /** The token has expired, or is older than a change of users or roles. */
  | "expired-login"
  /** The member has no Raft leader, or the leader changed during the request. */
  | "lost-leader"
  | "dropped-proposal"
  /** There was no connection, or the connection or the stream ended before the response. */
  | "lost-connection"
  /** Any other error with the status Unavailable. */
  | "unavailable"
  /** The alarm CORRUPT is active. */
  | "corrupt"
  | "other";

/** The first match decides: "request timed out, possibly due to previous leader failure" is a timeout. */
const PATTERNS: readonly (readonly [ErrorClass, RegExp])[] = [
  ["timeout", /deadline exceeded|request timed out/],
  ["backpressure", /too many requests/],
  ["no-space", /database space exceeded/],
  ["disk-full", /no space left|\bENOSPC\b/i],
  ["compacted", /has been compacted/],
  ["future-revision", /is a future revision/],
  ["key-not-found", /key not found/],
  ["lease-not-found", /lease not found/],
  ["lease-exists", /lease already exists/],
  ["member-not-found", /member not found/],
  ["session-expired", /session is expired/],
  ["no-election-leader", /election: no leader/],
  ["not-election-leader", /election: not leader/],
  ["no-user", /user name is empty/],
  ["expired-login", /invalid auth token|revision (of auth store|in header) is old/],
  // The Lock and Election services pass etcd's errors on with the status Unknown.
  ["lost-leader", /etcdserver: (no leader|leader changed)|not a primary lessor|^unavailable:.*(leader|lessor)/],
  ["dropped-proposal", /raft proposal dropped/],
  ["lease-ttl-too-large", /too large lease TTL/],
  ["empty-watch-range", /watcher range is empty/],
  ["learner-not-ready", /in sync with leader/],
  ["unhealthy-cluster", /unhealthy cluster/],
  [
    "invalid-administration",
    /(URLs|name) already exists|bad leader transferee|invalid downgrade target|invalid auth management|role is not granted/,
  ],
  ["not-leader", /^failed precondition: etcdserver: not leader$/],
  ["user-not-found", /user name not found/],
  ["role-not-found", /role name not found/],
  ["permission-denied", /(etcdserver|auth): permission denied/],
  ["unimplemented", /^unimplemented:/],
  // A watch that the store refuses is recorded as "canceled:" with its reason, so all reasons come before this.
  ["lost-connection", /^unavailable:.*(connect|stream|transport|GOAWAY|no response)|^cancell?ed:|context canceled/],
  ["unavailable", /^unavailable:/],
  ["corrupt", /etcdserver: corrupt cluster/],
];

/** Not every store uses the code UNIMPLEMENTED: kine sends UNKNOWN and INVALID_ARGUMENT. */
export const UNSUPPORTED_TEXT: RegExp = /unsupported|not supported|not implemented/i;

/** Stored verdicts hold these names. */
export const ERROR_CLASSES: readonly ErrorClass[] = [...PATTERNS.map(([name]) => name), "other"];

const LOST_CONTACT: readonly ErrorClass[] = ["lost-leader", "dropped-proposal", "lost-connection"];
/** A reason that starts with the name of a gRPC status. Any other describes silence or a missing connection. */
const STATUS = /^[a-z ]+:/;

/**
 * The class of a recorded reason, which is the gRPC status in lower case, a colon and the message. A bare message
 * serves too, except for the errors that only their status identifies.
 */
export function classifyError(reason: string): ErrorClass {
  if (reason === DEADLINE_REASON) return "timeout";
  if (reason === NOT_CONNECTED_REASON) return "lost-connection";
  return PATTERNS.find(([, pattern]) => pattern.test(reason))?.[0] ?? "other";
}

export function isTimeout(reason: string): boolean {
  return classifyError(reason) === "timeout";
}

/**
 * Whether the connection to the member was missing or broke. A request or watch that was only cancelled is not that.
 */
export function isDisconnection(reason: string): boolean {
  return classifyError(reason) === "lost-connection" && !/^cancell?ed:|context canceled/.test(reason);
}

export function isBackpressure(reason: string): boolean {
  return classifyError(reason) === "backpressure";
}

/** Whether the server reset the stream with INTERNAL_ERROR, as etcd-ts does above its memory budget. */
export function isStreamReset(reason: string): boolean {
  return reason.endsWith("the server reset the stream (code 2)");
}

/** Whether the store rejected the request because the client lacks a right, or has not logged in. */
export function isDenied(reason: string): boolean {
  const errorClass = classifyError(reason);
  return errorClass === "permission-denied" || errorClass === "no-user";
}

/** Whether only the gRPC status says that the client lacks a right, because the message is none of etcd's. */
export function isDeniedInOtherWords(reason: string): boolean {
  return reason.startsWith("permission denied:") && classifyError(reason) === "other";
}

/** Whether the store did not accept the client's password, token or rights. */
export function isLoginRefused(reason: string): boolean {
  return isDenied(reason) || classifyError(reason) === "expired-login" || reason.endsWith(ETCD_MESSAGES.authFailed);
}

/** Whether the `errors` of a Status response include the alarm of a full store. */
export function hasNoSpaceAlarm(statusErrors: readonly string[]): boolean {
  return statusErrors.some((text) => text.includes("NOSPACE"));
}

export function isLearnerRefusal(reason: string): boolean {
  return reason.endsWith(ETCD_MESSAGES.notForLearner);
}

export function isCompacted(reason: string): boolean {
  return classifyError(reason) === "compacted";
}

export function isLeaseNotFound(reason: string): boolean {
  return classifyError(reason) === "lease-not-found";
}

/** Like `isLeaseNotFound`, for the checks. They report a violation on this evidence, so it must be in etcd's words. */
export function provesLeaseAbsent(reason: string): boolean {
  return reason.endsWith("requested lease not found");
}

/** Whether a correct cluster returns this error while it cannot serve, besides timeouts and backpressure. */
export function isUnavailable(reason: string): boolean {
  const errorClass = classifyError(reason);
  return errorClass === "unavailable" || errorClass === "unhealthy-cluster" || LOST_CONTACT.includes(errorClass);
}

/** Whether the store responded with an error that no delay can cause. */
export function isRefusal(reason: string): boolean {
  const errorClass = classifyError(reason);
  const followsDelay = errorClass === "timeout" || errorClass === "backpressure" || LOST_CONTACT.includes(errorClass);
  return STATUS.test(reason) && !followsDelay;
}

/** Like `isRefusal`, for a message that was stored without its status. Only etcd's own errors can be told then. */
export function isRefusalMessage(message: string): boolean {
  return message.startsWith("etcdserver: ") && isRefusal(message);
}

/** The flags that limit a single request. */
export type LimitFlag = "max-request-bytes" | "max-txn-ops" | "max-txn-read-bytes";

/** The refusals under each flag. gRPC's limit on a message is `max-request-bytes` plus 512 KiB, and applies first. */
const LIMIT_REFUSALS: Readonly<Record<LimitFlag, RegExp>> = {
  "max-request-bytes": /etcdserver: request is too large|grpc: received message (after decompression )?larger than max/,
  "max-txn-ops": /etcdserver: too many operations in txn request/,
  "max-txn-read-bytes": /etcdserver: .* --max-txn-read-bytes/,
};

export function isRefusalUnder(flag: LimitFlag, reason: string): boolean {
  return LIMIT_REFUSALS[flag].test(reason);
}

/** The refusals of administrative requests that some release of etcd, or its proxy, sends as Unknown or Unavailable. */
const ADMIN_REFUSALS: readonly RegExp[] = [
  /\b(auth|membership|mvcc): /,
  /etcdserver: .*(member|learner|downgrade|version|transferee|not leader|unhealthy cluster|not capable)/,
  /not implemented/,
];

/** Whether this is a documented refusal of an administrative request, although its gRPC status may not say so. */
export function isAdminRefusal(reason: string): boolean {
  return ADMIN_REFUSALS.some((pattern) => pattern.test(reason));
}
