/**
 * A server's reply, normalised for comparison: member ids, elapsed time and the order of unordered lists are removed.
 */
import type {
  AlarmResponse,
  LeaseLeasesResponse,
  LeaseTimeToLiveResponse,
  StatusResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { formatValue, type Step } from "./step.ts";

export type Reply =
  | { readonly error: null; readonly response: object }
  | { readonly error: { readonly code: number; readonly message: string }; readonly response: null };

/** A lease counts as fresh if at most this much of its TTL has elapsed since the grant or last renewal. */
const ELAPSED_MAX_SECONDS = 120;

export function normalised(kind: Step["kind"], response: object, memberId: bigint): object {
  const bare = { ...response } as Record<string, unknown>;
  const header = bare["header"] as { revision: number } | null | undefined;
  if (header) bare["header"] = { revision: header.revision };
  switch (kind) {
    case "leaseTimeToLive":
      return { ...bare, ...timeToLive(response as LeaseTimeToLiveResponse) };
    case "leaseLeases":
      return { ...bare, leases: (response as LeaseLeasesResponse).leases.map(({ id }) => id).sort(ascending) };
    case "alarm": {
      const { alarms } = response as AlarmResponse;
      const named = alarms.map((alarm) => ({ ...alarm, memberId: alarm.memberId === memberId ? 1n : alarm.memberId }));
      return { ...bare, alarms: named.sort((a, b) => ascending(a.memberId, b.memberId) || a.alarm - b.alarm) };
    }
    case "status":
      return statusOf(response as StatusResponse, memberId);
    default:
      return bare;
  }
}

function timeToLive({ ttl, grantedTtl, keys }: LeaseTimeToLiveResponse): object {
  const isFresh = ttl >= 0 && ttl <= grantedTtl && grantedTtl - ttl <= ELAPSED_MAX_SECONDS;
  const sorted = keys.map((key) => Buffer.from(key).toString("latin1")).sort();
  return { ttl: isFresh ? "close to the granted TTL" : ttl, keys: sorted };
}

/**
 * Keeps the comparable fields of a Status response. Database sizes and Raft indexes depend on the implementation, and
 * etcd only determines its storage version a few seconds after it starts.
 */
function statusOf(status: StatusResponse, memberId: bigint): object {
  const { header, leader, dbSizeQuota, isLearner, downgradeInfo, errors } = status;
  const named = errors.map((error) => error.replaceAll(memberId.toString(), "1"));
  const revision = header === null ? null : header.revision;
  return {
    revision,
    leads: leader === memberId,
    dbSizeQuota,
    isLearner,
    downgradeInfo,
    errors: named.map(collapseSpaces).sort(),
  };
}

/** Go's protobuf library randomly prints one or two spaces, to stop callers from relying on its text format. */
function collapseSpaces(text: string): string {
  return text.trim().replaceAll(/ +/g, " ");
}

function ascending(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Returns the revision in the reply's header, or 0 if there is none. */
export function revisionOf({ response }: Reply): number {
  const header = response === null ? null : (response as { header?: { revision: number } | null }).header;
  return header?.revision ?? 0;
}

export function replyText({ error, response }: Reply): string {
  return error === null ? formatValue(response) : `error ${error.code} "${error.message}"`;
}
