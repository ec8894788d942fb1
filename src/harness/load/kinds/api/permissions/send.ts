/** Sends a request whose authorization is checked, and tells whether the store let it through. */

import { LeaseGrantRequest, LeaseTimeToLiveRequest } from "../../../../../proto/gen/etcdserverpb.ts";
import { Election, KV, Lease, Lock } from "../../../../../proto/gen/rpc.ts";
import type { LeaderKey } from "../../../../../proto/gen/v3electionpb.ts";
import type { KeyRange } from "../../../../model/calls.ts";
import {
  classifyError,
  type ErrorClass,
  ETCD_MESSAGES,
  isDenied,
  UNSUPPORTED_TEXT,
} from "../../../../model/etcd-errors.ts";
import type { LeaseRecord } from "../../../../model/history.ts";
import { type Caller, isLeaseKind, type SentKind, type SentRequest } from "../../../../model/permissions.ts";
import { deleteRequest, leaseId, rangeRequest } from "../../../call-messages.ts";
import { type ApiClient, EMPTY_STREAM, type Ending } from "../client.ts";
import { HARMFUL_KINDS } from "./rpcs.ts";
import { ABSENT_ID, CLUSTER_SENDERS, type Subjects } from "./send-cluster.ts";

const SERVED: Ending = { kind: "ok" };
/** A lease that has ended has no keys to guard, so the response says nothing about rights. */
const LEASE_ENDED: Ending = { kind: "failed", reason: ETCD_MESSAGES.leaseNotFound };
const NO_VALUE = new Uint8Array(0);

/** The errors that a harmless request gets only once it has been authorized. */
const ERRORS_OF_EXECUTION: { readonly [Kind in SentKind]?: readonly ErrorClass[] } = {
  compact: ["future-revision"],
  "lease-grant": ["lease-ttl-too-large"],
  lock: ["lease-not-found"],
  "election-campaign": ["lease-not-found"],
  "election-proclaim": ["not-election-leader"],
  "election-leader": ["no-election-leader"],
  "member-add": ["invalid-administration", "unhealthy-cluster"],
  "member-remove": ["member-not-found", "unhealthy-cluster"],
  "member-update": ["member-not-found", "invalid-administration"],
  "member-promote": ["member-not-found"],
  "move-leader": ["invalid-administration"],
  downgrade: ["invalid-administration"],
  "user-add": ["invalid-administration"],
  "user-delete": ["invalid-administration"],
  "user-grant-role": ["role-not-found"],
  "user-revoke-role": ["invalid-administration", "role-not-found"],
  "role-add": ["invalid-administration"],
  "role-get": ["role-not-found"],
  "role-delete": ["role-not-found"],
  "role-grant-permission": ["role-not-found"],
  "role-revoke-permission": ["role-not-found"],
};

/** The errors with which a member turns every caller away, whatever the request names. */
const ERRORS_OF_ADMISSION: readonly ErrorClass[] = ["unimplemented", "not-leader", "no-space", "corrupt"];
/** The arguments that make a request harmless, and that a store may call unsupported although it has the call. */
const UNUSUAL_ARGUMENTS: { readonly [Kind in SentKind]?: RegExp } = {
  "lease-grant": /\bttl/i,
  "member-add": /learner/i,
  downgrade: /version|\b1\.0\b/i,
};
/** Such as the ID of a request or a time, which differ between two occurrences of one error. */
const NUMBERS = /[\da-f-]{0,40}\d[\da-f-]*/gi;
const ERROR_MAX_CHARACTERS = 200;

/** Resolves with "ok" if the store let the request through, even if it then failed. */
export async function sendGuarded(client: ApiClient, request: SentRequest, subjects: Subjects): Promise<Ending> {
  const ending = await send(client, request, subjects);
  if (ending.kind === "ok") return ending;
  return ERRORS_OF_EXECUTION[request.kind]?.includes(classifyError(ending.reason)) ? SERVED : ending;
}

/** Whether the error denies the request, unlike a timeout or the rejection of an old token. */
export function isDenial(kind: SentKind, caller: Caller, reason: string): boolean {
  if (kind.startsWith("login") && reason.endsWith(ETCD_MESSAGES.authFailed)) return true;
  // Go etcd ends the stream of an observer without an error if it may not read the election's keys.
  if (kind === "election-observe" && reason.endsWith(EMPTY_STREAM)) return true;
  const error = classifyError(reason);
  if (caller === "restricted") return error === "permission-denied";
  // Old releases look for the roles of the user "". No request names a user that does not exist.
  return isDenied(reason) || error === "user-not-found";
}

/** Whether an error that is no denial may be the store's own wording of one of `ERRORS_OF_EXECUTION`. */
export function mayFollowAuthorization(kind: SentKind, reason: string): boolean {
  // These would have succeeded, had they been let through.
  if (HARMFUL_KINDS.includes(kind) || kind.startsWith("login")) return false;
  const error = classifyError(reason);
  if (isLeaseKind(kind) && error === "lease-not-found") return false;
  if (ERRORS_OF_ADMISSION.includes(error)) return false;
  return !UNSUPPORTED_TEXT.test(reason) || UNUSUAL_ARGUMENTS[kind]?.test(reason) === true;
}

/** The start of `reason` if `other` is the same error, and otherwise null. */
export function sharedError(reason: string, other: string): string | null {
  const startOf = (text: string): string => text.replaceAll(/\s+/g, " ").slice(0, ERROR_MAX_CHARACTERS);
  const patternOf = (text: string): string => startOf(text.replaceAll(NUMBERS, "N"));
  return patternOf(reason) === patternOf(other) ? startOf(reason) : null;
}

/**
 * Requests that the reference model follows are recorded as usual. The others are chosen to change nothing if a store
 * wrongly serves them, except for `HARMFUL_KINDS` and an open-ended delete.
 */
async function send(client: ApiClient, request: SentRequest, subjects: Subjects): Promise<Ending> {
  switch (request.kind) {
    case "range":
      return await (request.rangeEnd === "\0" ? client.unary(KV.Range, rangeRequest(request)) : client.call(request));
    case "delete":
      // An open range is always forbidden. With an unknown outcome, it would explain the loss of other workloads' keys.
      if (request.rangeEnd === "\0") return await client.unary(KV.DeleteRange, deleteRequest(request));
      return await client.call(request);
    case "put":
    case "txn":
      return await client.call(request);
    case "watch":
      return await client.tryWatch(request);
    case "range-stream":
      return await client.firstResponse(KV.RangeStream, rangeRequest({ ...request, kind: "range" }));
    case "unlock":
      return await client.unary(Lock.Unlock, { key: Buffer.from(request.key) });
    case "lock":
      return await client.unary(Lock.Lock, { name: nameOf(request), lease: ABSENT_ID });
    case "election-campaign":
      return await client.unary(Election.Campaign, { name: nameOf(request), lease: ABSENT_ID, value: NO_VALUE });
    case "election-proclaim":
      return await client.unary(Election.Proclaim, { leader: absentLeader(request), value: NO_VALUE });
    case "election-resign":
      return await client.unary(Election.Resign, { leader: absentLeader(request) });
    case "election-leader":
      return await client.unary(Election.Leader, { name: nameOf(request) });
    case "election-observe":
      return await client.firstResponse(Election.Observe, { name: nameOf(request) });
    case "lease-grant":
      return await client.unary(Lease.LeaseGrant, LeaseGrantRequest.create({ ttl: Number.MAX_SAFE_INTEGER }));
    case "lease-keepalive":
      return whileAlive(await client.keepAlive(request.lease));
    case "lease-time-to-live":
      return await client.unary(Lease.LeaseTimeToLive, LeaseTimeToLiveRequest.create({ id: leaseId(request.lease) }));
    case "lease-keys":
      return whileAlive(await client.timeToLive(request.lease));
    case "lease-list": {
      const sent = await client.unary(Lease.LeaseLeases, {});
      const isMissing = sent.kind === "ok" && sent.response.leases.every(({ id }) => id !== leaseId(request.lease));
      return isMissing ? LEASE_ENDED : sent;
    }
    case "lease-revoke":
      return await client.revoke(request.lease);
    default:
      return await CLUSTER_SENDERS[request.kind](client, subjects);
  }
}

/** The name of a lock or an election is the prefix of its keys without the final slash. */
function nameOf({ key }: KeyRange): Uint8Array {
  return Buffer.from(key.slice(0, -1));
}

function absentLeader(range: KeyRange): LeaderKey {
  return { name: nameOf(range), key: Buffer.from(`${range.key}leader`), rev: 1, lease: ABSENT_ID };
}

function whileAlive(outcome: LeaseRecord["outcome"]): Ending {
  return outcome.kind === "ok" && outcome.ttlSeconds <= 0 ? LEASE_ENDED : outcome;
}
