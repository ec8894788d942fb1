/** Enforces the CORRUPT and NOSPACE alarms when a command is applied. */
import { AlarmType, type InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { AlarmsView } from "../cluster/alarms.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { needsSpace } from "../v2/model.ts";
import { costOfTxn } from "./quota.ts";

/** Returns the error for a command that an active alarm forbids, or null if it may run. */
export function checkAlarms(alarms: AlarmsView, command: InternalRaftRequest): EtcdError | null {
  if (alarms.raised.length === 0) return null;
  const { put, deleteRange, txn, compaction, leaseGrant, leaseRevoke, v2 } = command;
  const changes = put ?? deleteRange ?? txn ?? compaction ?? leaseGrant ?? leaseRevoke ?? v2;
  if (changes !== null && alarms.of(AlarmType.CORRUPT).length > 0) return ETCD_ERRORS.corrupt;
  const grows =
    put !== null || leaseGrant !== null || (txn !== null && costOfTxn(txn) > 0) || (v2 !== null && needsSpace(v2));
  return grows && alarms.of(AlarmType.NOSPACE).length > 0 ? ETCD_ERRORS.noSpace : null;
}
