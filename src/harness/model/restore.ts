/** What a run records of the fault `restore`, which ends one history and begins another. */

import type { RecordedKeyValue } from "./calls.ts";

/** The custom entries of a restore: any number with a `RestoredPage`, and then one with the `Restore`. */
export const RESTORED_PAGE_ENTRY = "faultline:restored-keys";
export const RESTORE_ENTRY = "faultline:restore";

/** What the fault knows of the lost cluster, and what it found in the new one before any client could reach that. */
export interface RestoreFacts {
  readonly from: "backup" | "member";
  /** The member that sent the backup, or that survived. */
  readonly member: string;
  /** The revision that it had reported before the backup was requested, or before it was stopped. */
  readonly shownRevision: number;
  /** What was to be added to the revision; 0 without a bump. */
  readonly bump: number;
  /** The revision of the lost cluster whose state was restored. Below 1 if the bump was not applied in full. */
  readonly keptRevision: number;
  /** The revision after which the second history begins: `keptRevision`, plus the bump and any lease expiries. */
  readonly revision: number;
  /** Whether the revision before the restored one was compacted. */
  readonly isCompacted: boolean;
  /** The number of members that the new cluster listed, and the number that it was started with. */
  readonly listedMembers: number;
  readonly startedMembers: number;
}

export interface Restore extends RestoreFacts {
  /** The client number of the reads of the restored keys. */
  readonly client: number;
  /** Absent up to release 0.4.0, and if a user's code may have changed the metadata through a client of its own. */
  readonly metadata?: RestoredMetadata;
}

/** The leases, users and roles that the source listed, and what the new cluster had of them. */
export interface RestoredMetadata {
  /** When the source was asked for them. */
  readonly listedNs: number;
  /** When the backup was complete, or the survivor had stopped. No later request can be in the restored state. */
  readonly savedNs: number;
  /** The listed leases, or a sample of many. IDs are in hex. */
  readonly leases: readonly { readonly lease: string; readonly isRestored: boolean }[];
  /** The number of listed users, roles, grants and permissions that no request has changed since. */
  readonly authEntries: number;
  /** The first few of those that differ in the new cluster. */
  readonly changedAuth: readonly { readonly entry: string; readonly listed: string; readonly restored: string }[];
}

/** Some of the history's keys, as the new cluster had them at one of its revisions. */
export interface RestoredPage {
  readonly revision: number;
  readonly kvs: readonly RecordedKeyValue[];
}

/** What a restore cost. */
export interface RestoreCost {
  /** The acknowledged writes of the history that the restored state lacks. */
  readonly lostWrites: number;
  /** The revisions that it lacks, including those of other clients. */
  readonly lostRevisions: number;
  /** From the loss of the cluster until the new one served. */
  readonly downtimeNs: number;
}

interface AnyFault {
  readonly kind: string;
  readonly from?: unknown;
  readonly member?: unknown;
  readonly bump?: unknown;
}

/** Whether the plan has the built-in fault. Up to 0.10.0, a run could have a plugin's of that name instead. */
export function hasRestore({ faults }: { readonly faults: readonly { readonly fault: AnyFault }[] }): boolean {
  const hasSettings = ({ from, member, bump }: AnyFault): boolean =>
    (from === "backup" || from === "member") && member !== undefined && typeof bump === "boolean";
  return faults.some(({ fault }) => fault.kind === "restore" && hasSettings(fault));
}
