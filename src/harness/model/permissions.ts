/** The history entries of `api.permissions`. Each is the `data` of a custom record named `PERMISSIONS_ENTRY`. */
import type { Call, KeyRange } from "./calls.ts";

/** A plugin's entry is unlikely to have a name with a dot. */
export const PERMISSIONS_ENTRY = "api.permissions";

/** One permission of one of a user's roles. */
export interface Grant extends KeyRange {
  readonly access: "read" | "write" | "readwrite";
}

/** The user with rights on part of the keys, or the client without a login. */
export type Caller = "restricted" | "anonymous";

/** The requests that name no key. */
export const CLUSTER_REQUESTS = [
  "compact",
  "snapshot",
  "hash",
  "hash-kv",
  "user-list",
  "grant-root",
  "member-list",
  "alarm-list",
] as const;

/** `lease-keys` is a time-to-live request that also asks for the lease's keys. */
export const LEASE_REQUESTS = [
  "lease-grant",
  "lease-keepalive",
  "lease-time-to-live",
  "lease-keys",
  "lease-list",
  "lease-revoke",
] as const;

export type GuardedRequest =
  | Call
  | ({ readonly kind: "watch" | "range-stream" | "unlock" | "election-leader" } & KeyRange)
  | { readonly kind: (typeof LEASE_REQUESTS)[number]; readonly lease: string }
  | { readonly kind: (typeof CLUSTER_REQUESTS)[number] };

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
  readonly member: string;
  readonly request: GuardedRequest;
  /** The only key of the lease that the request names. It is attached for as long as the lease exists. */
  readonly leasedKey?: string;
  /** The error, or null if the request was served. */
  readonly denial: string | null;
}

export type PermissionsEntry = RightsEntry | AttemptEntry;
