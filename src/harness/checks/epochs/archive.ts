/**
 * The store of what a later epoch may need, but rarely does: old writes of unknown outcome, and leases that nothing
 * mentions any more. It only grows, and is read one partition at a time.
 */
import type { CallRecord, LeaseRecord, OperationRecord } from "../../model/history.ts";
import type { PastLease } from "../index/past.ts";
import type { Value } from "../model/store.ts";

export interface UnknownWrite {
  /** Unique in the run. A later entry of the archive replaces an earlier one with the same id. */
  readonly id: number;
  readonly record: OperationRecord | CallRecord;
  /** Set if the released log contains the write. */
  readonly spent?: Spending | undefined;
}

/** The place of a write in the released log. */
export interface Spending {
  /** The time by which its revision existed. */
  readonly byNs: number;
  /** A change for which every log needs a write of unknown outcome. The value is absent if no response showed it. */
  readonly shown: { readonly key: string; readonly kind: "put" | "delete"; readonly value?: Value } | null;
  /** Whether no response depended on the values that it put. */
  readonly isAnonymous: boolean;
}

export interface OldLease {
  readonly id: string;
  readonly records: readonly LeaseRecord[];
  readonly past: PastLease | null;
}

export interface ArchiveEntry {
  readonly partition: number;
  /** The number of the epoch that added it, from 0. An epoch that is checked again ignores its own and later ones. */
  readonly epoch: number;
  readonly write?: UnknownWrite;
  readonly lease?: OldLease;
}

export interface Archive {
  /** The entries of a partition, oldest first. */
  read(partition: number): readonly ArchiveEntry[];
}

/** The partitions from 0 on have the writes of single keys. The other writes and the leases follow. */
export const KEY_PARTITIONS = 256;
export const MULTI_KEY_PARTITION: number = KEY_PARTITIONS;

export function keyPartition(key: string): number {
  let hash = 0;
  for (let at = 0; at < key.length; at++) hash = (Math.imul(hash, 31) + key.charCodeAt(at)) >>> 0;
  return hash % KEY_PARTITIONS;
}

export function leasePartition(id: string): number {
  return MULTI_KEY_PARTITION + 1 + keyPartition(id);
}

/** The number of entries in each partition that has any. */
export type ArchiveSizes = Readonly<Record<number, number>>;

/** The archive as it was before `epoch`. Reading throws if entries are missing, since they may explain an anomaly. */
export function archiveBefore(epoch: number, sizes: ArchiveSizes, archive: Archive): Archive {
  return {
    read(partition) {
      const size = sizes[partition] ?? 0;
      const entries = size === 0 ? [] : archive.read(partition).filter((entry) => entry.epoch < epoch);
      if (entries.length === size) return entries;
      throw new Error(
        `partition ${partition} of the archive of unknown writes has ${entries.length} of ${size} entries`,
      );
    },
  };
}
