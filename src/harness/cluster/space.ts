/** Reads the size of a member's database and its quota, from a Status response or from /metrics. */
import { Exposition } from "../../base/exposition.ts";
import type { StatusResponse } from "../../proto/gen/etcdserverpb.ts";
import { hasNoSpaceAlarm } from "../model/etcd-errors.ts";

const SIZE = "etcd_mvcc_db_total_size_in_bytes";
const IN_USE = "etcd_mvcc_db_total_size_in_use_in_bytes";
const QUOTA = "etcd_server_quota_backend_bytes";

/** What a store does not report is undefined. So is 0, which proxies and releases without a field send. */
export interface Space {
  /** The size that counts towards the quota, free pages included. */
  readonly sizeBytes?: number | undefined;
  readonly inUseBytes?: number | undefined;
  /** Infinite if the quota is disabled. Status has it since etcd 3.6. */
  readonly quotaBytes?: number | undefined;
  /** Whether the cluster has the NOSPACE alarm. */
  readonly hasAlarm?: boolean;
}

export function spaceInStatus({ dbSize, dbSizeInUse, dbSizeQuota, errors }: StatusResponse): Space {
  return {
    sizeBytes: dbSize || undefined,
    inUseBytes: dbSizeInUse || undefined,
    quotaBytes: dbSizeQuota < 0 ? Number.POSITIVE_INFINITY : dbSizeQuota || undefined,
    hasAlarm: hasNoSpaceAlarm(errors),
  };
}

export function spaceInMetrics(text: string): Space {
  const values = new Exposition(text, [SIZE, IN_USE, QUOTA]);
  // `Exposition` skips negative values.
  const isDisabled = text.includes(`${QUOTA} -`);
  return {
    sizeBytes: values.get(SIZE) || undefined,
    inUseBytes: values.get(IN_USE) || undefined,
    quotaBytes: isDisabled ? Number.POSITIVE_INFINITY : values.get(QUOTA) || undefined,
  };
}
