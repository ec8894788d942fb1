/** Reads the members' counters of expired leases from /metrics. */

import type { TlsOptions } from "../../../../env/node/streams-tls.ts";
import { readMetrics } from "../../../host/own-metrics.ts";

const REVOKED = "etcd_debugging_server_lease_expired_total";

/** Counter values by member. Null if the member does not report one. */
export type LeaseCounters = ReadonlyMap<string, number | null>;

/**
 * Reads how many expired leases each member has revoked. Go etcd counts a revocation on the member that proposed it,
 * not on those that applied it. `urls` maps members to metrics URLs; a null URL is skipped.
 */
export async function readLeaseCounters(
  urls: ReadonlyMap<string, string | null>,
  tls: TlsOptions | undefined,
): Promise<LeaseCounters> {
  const entries = [...urls].map(async ([member, url]) => [member, await readOne(url, tls)] as const);
  return new Map(await Promise.all(entries));
}

/**
 * The increase for each member in `after`, or -1 if either reading is missing or a restart reset the counter. A member
 * that has joined since `before` has counted from zero.
 */
export function countedBetween(before: LeaseCounters, after: LeaseCounters): Readonly<Record<string, number>> {
  return Object.fromEntries(
    [...after].map(([member, end]) => {
      const start = before.has(member) ? (before.get(member) ?? null) : 0;
      return [member, start === null || end === null || end < start ? -1 : end - start];
    }),
  );
}

async function readOne(url: string | null, tls: TlsOptions | undefined): Promise<number | null> {
  return url === null ? null : ((await readMetrics(url, [REVOKED], tls))?.get(REVOKED) ?? null);
}
