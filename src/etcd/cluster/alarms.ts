/**
 * Cluster-wide alarms, which stay raised until an operator disarms them. They are replicated state, changed only by log
 * entries, so every member rejects the same requests.
 *
 *   NOSPACE    a member's store reached its quota: writes that take space fail; deletes and compaction still work
 *   CORRUPT    a member's data differs from its peers': all writes fail
 */
import { AlarmAction, AlarmMember, type AlarmRequest, AlarmType } from "../../proto/gen/etcdserverpb.ts";
import type { Bucket, BucketReader } from "../backend/backend.ts";

/** Access to the store's `alarm` bucket. As in etcd, the encoded alarm is the key. */
export type AlarmStorage = Pick<BucketReader, "range"> & {
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: Bucket, key: Uint8Array): void;
};

/** Read-only view of the alarms. */
export interface AlarmsView {
  /** Active alarms, sorted by type and then by member. */
  readonly raised: readonly AlarmMember[];
  of(type: AlarmType): readonly AlarmMember[];
}

const BUCKET: Bucket = "alarm";
/** Maximum number of active alarms. A limit is needed because a request can name any member id. */
const ALARMS_MAX = 1_000;

export class Alarms implements AlarmsView {
  #storage: AlarmStorage | null;
  #raised: readonly AlarmMember[] = [];

  /** With a null `storage` nothing is persisted, and the owner must replay the whole log after a restart. */
  constructor(storage: AlarmStorage | null) {
    this.#storage = storage;
  }

  /** Replaces the in-memory alarms with those in `storage`. */
  load(storage: AlarmStorage): void {
    this.#storage = storage;
    this.#raised = [];
    for (const { key } of storage.range(BUCKET, {})) this.#add(AlarmMember.decode(key));
  }

  get raised(): readonly AlarmMember[] {
    return this.#raised;
  }

  /** Applies an alarm request. Returns the alarms that it listed, activated or deactivated. */
  apply({ action, memberId, alarm }: AlarmRequest): readonly AlarmMember[] {
    if (action === AlarmAction.GET) return alarm === AlarmType.NONE ? this.#raised : this.of(alarm);
    const known = this.#raised.find((raised) => raised.alarm === alarm && raised.memberId === memberId);
    if (action === AlarmAction.DEACTIVATE) return known === undefined ? [] : [this.#remove(known)];
    // An alarm of type NONE is ignored (etcd 3.4 panics on it).
    if (action !== AlarmAction.ACTIVATE || alarm === AlarmType.NONE) return [];
    if (known !== undefined) return [known];
    if (this.#raised.length >= ALARMS_MAX) return [];
    const raised = { memberId, alarm };
    this.#storage?.put(BUCKET, AlarmMember.encode(raised), new Uint8Array(0));
    this.#add(raised);
    return [raised];
  }

  of(type: AlarmType): readonly AlarmMember[] {
    return this.#raised.filter(({ alarm }) => alarm === type);
  }

  #add(raised: AlarmMember): void {
    this.#raised = [...this.#raised, raised].sort((a, b) => a.alarm - b.alarm || (a.memberId < b.memberId ? -1 : 1));
  }

  #remove(known: AlarmMember): AlarmMember {
    this.#storage?.delete(BUCKET, AlarmMember.encode(known));
    this.#raised = this.#raised.filter((raised) => raised !== known);
    return known;
  }
}
