/** The history entries of `api.permissions`. Each is the `data` of a custom record named `PERMISSIONS_ENTRY`. */
import type { Call, KeyRange } from "./calls.ts";

/** A plugin's entry is unlikely to have a name with a dot. */
export const PERMISSIONS_ENTRY = "api.permissions";

/** One permission of one of a user's roles. */
export interface Grant extends KeyRange {
  readonly access: "read" | "write" | "readwrite";
}

/** The user with rights on part of the keys, and the client without a login. */
export const CALLERS = ["restricted", "anonymous"] as const;
export type Caller = (typeof CALLERS)[number];

/** The requests that name no key. "Own" is the restricted user's, for either caller. */
export type ClusterKind =
  | "compact"
  | "members"
  | "member-add"
  | "member-remove"
  | "member-update"
  | "member-promote"
  | "alarms"
  | "alarm-disarm"
  | "status"
  | "defragment"
  | "hash"
  | "hash-kv"
  | "snapshot"
  | "move-leader"
  | "downgrade"
  | "auth-enable"
  | "auth-disable"
  | "auth-status"
  | "login"
  | "login-with-wrong-password"
  | "login-with-empty-password"
  | "user-add"
  | "user-get"
  | "get-own-user"
  | "user-list"
  | "user-delete"
  | "change-own-password"
  | "user-grant-role"
  | "grant-root"
  | "user-revoke-role"
  | "role-add"
  | "role-get"
  | "get-own-role"
  | "role-list"
  | "role-delete"
  | "role-grant-permission"
  | "role-revoke-permission"
  | "health-check"
  | "health-watch";

/** Histories up to 0.4.0 have these for `members` and `alarms`, with stricter rules. */
export type FormerKind = "member-list" | "alarm-list";

/** The requests on keys that the reference model does not follow. A lock or an election has the keys of a prefix. */
type RangeKind =
  | "watch"
  | "range-stream"
  | "lock"
  | "unlock"
  | "election-campaign"
  | "election-proclaim"
  | "election-leader"
  | "election-observe"
  | "election-resign";

/** `lease-keys` is a time-to-live request that also asks for the lease's keys. */
export const LEASE_REQUESTS = [
  "lease-grant",
  "lease-keepalive",
  "lease-time-to-live",
  "lease-keys",
  "lease-list",
  "lease-revoke",
] as const;

export type LeaseKind = (typeof LEASE_REQUESTS)[number];

export type SentRequest =
  | Call
  | ({ readonly kind: RangeKind } & KeyRange)
  | { readonly kind: LeaseKind; readonly lease: string }
  | { readonly kind: ClusterKind };
export type SentKind = SentRequest["kind"];

export type GuardedRequest = SentRequest | { readonly kind: FormerKind };

export function isLeaseKind(kind: SentKind): kind is LeaseKind {
  return (LEASE_REQUESTS as readonly SentKind[]).includes(kind);
}

/** The restricted user's rights until the next such entry. */
export interface RightsEntry {
  readonly kind: "rights";
  readonly grants: readonly Grant[];
  /** A permission that is being granted or withdrawn, so that the user may or may not have it. */
  readonly changing?: Grant;
}

/**
 * A request that a member served or denied. The record starts with a linearizable read through the same member, so even
 * a request that is authorized locally met the rights and leases of that time or later.
 */
export interface AttemptEntry {
  readonly kind: "attempt";
  readonly caller: Caller;
  /** The anonymous caller has shown a client certificate, as every client must under mutual TLS. */
  readonly hasCertificate?: true;
  readonly member: string;
  readonly request: GuardedRequest;
  /** The only key of the lease that the request names. It is attached for as long as the lease exists. */
  readonly leasedKey?: string;
  /** The error, or null if the request was served. */
  readonly denial: string | null;
}

/** A harmless request of the final sweep that got the same error as root's, which is none that etcd has for it. */
export interface UnrecognizedEntry extends Omit<AttemptEntry, "kind" | "denial"> {
  readonly kind: "unrecognized";
  readonly error: string;
}

/** The requests of the final sweep whose rights are unknown. */
export interface UntestedEntry {
  /** "unanswered": no member responded. "refused": the members refused them for a reason other than rights. */
  readonly kind: "unanswered" | "refused";
  readonly requests: readonly SentKind[];
}

export type PermissionsEntry = RightsEntry | AttemptEntry | UnrecognizedEntry | UntestedEntry;
