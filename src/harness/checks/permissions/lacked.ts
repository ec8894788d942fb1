/** Tells which requests of `api.permissions` are calls that a target declares to lack. */
import type { ApiRow } from "../../model/api-rows.ts";
import type { SentKind } from "../../model/permissions.ts";
import { type HasTraits, offers } from "../../model/store-traits.ts";

/** The row that has each request's call. The others need no right, or the workload cannot start without them. */
const ROWS: { readonly [Kind in SentKind]?: ApiRow } = {
  delete: "delete.key",
  "range-stream": "range.stream",
  "lease-grant": "lease.grant",
  "lease-keepalive": "lease.keep-alive",
  "lease-time-to-live": "lease.time-to-live",
  "lease-keys": "lease.time-to-live",
  "lease-list": "lease.list",
  "lease-revoke": "lease.revoke",
  lock: "lock.unlock",
  unlock: "lock.unlock",
  "election-campaign": "election.campaign",
  "election-leader": "election.campaign",
  "election-proclaim": "election.proclaim",
  "election-observe": "election.proclaim",
  "election-resign": "election.resign",
  compact: "compact.keeps",
  members: "member.list",
  "member-add": "member.learner",
  "member-remove": "member.unknown",
  "member-update": "member.unknown",
  "member-promote": "member.unknown",
  alarms: "maintenance.alarm",
  "alarm-disarm": "maintenance.alarm",
  status: "maintenance.status",
  hash: "maintenance.hash",
  "hash-kv": "maintenance.hash-kv",
  snapshot: "maintenance.snapshot",
  "move-leader": "maintenance.move-leader",
  downgrade: "maintenance.downgrade",
  "user-get": "auth.users",
  "get-own-user": "auth.users",
  "user-list": "auth.users",
  "user-delete": "auth.users",
  "user-revoke-role": "auth.users",
  "role-get": "auth.roles",
  "get-own-role": "auth.roles",
  "role-list": "auth.roles",
  "role-delete": "auth.roles",
  "role-revoke-permission": "auth.roles",
};

export function isLacked(kind: string, store: HasTraits): boolean {
  const row = ROWS[kind as SentKind];
  return row !== undefined && !offers(store, [row]);
}
