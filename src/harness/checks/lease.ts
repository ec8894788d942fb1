/** Checks that no lease expires before its acknowledged TTL has passed. */
import type { LeaseRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { lacksWorkload } from "../plan/checks.ts";
import { count, duration, Findings, timestamp } from "./findings.ts";
import type { CheckKind } from "./kind.ts";

/** A lease that the store reported as not found before its acknowledged TTL had passed. */
export interface EarlyExpiry {
  readonly lease: string;
  /** The violated grant or keepalive: preferably the last one before the loss. */
  readonly acknowledged: LeaseRecord;
  /** The first response that reported the lease as not found. */
  readonly gone: LeaseRecord;
}

/** The acknowledged grant and keepalives of one lease, and the first response that did not find it. */
interface LeaseHistory {
  readonly acknowledged: LeaseRecord[];
  gone: LeaseRecord | null;
}

export const LEASE: CheckKind = {
  name: "lease",
  label: "Leases",
  description: "No lease expires within its TTL of the start of its last acknowledged keepalive.",
  whenEmpty: "No keepalive was acknowledged",
  whyNotApplicable: (plan) => lacksWorkload(plan, "leases"),
  check: ({ leases }, { leases: planned }) => checkLease(leases, { planned }),
};

/**
 * The store renews a lease at some time after the request starts, and an expired lease never returns. So a "not found"
 * response must come later than the start of every acknowledged grant or keepalive plus its TTL, however the requests
 * overlapped.
 *
 * Times are the client's; the store's clock is assumed to run at the same rate. A run never revokes its leases. The
 * remaining TTL that a time-to-live request reports guarantees nothing, since it may be any member's view. Inconclusive
 * if fewer leases were granted than planned, or no keepalive was acknowledged.
 */
export function checkLease(records: readonly LeaseRecord[], options: { readonly planned: number }): CheckResult {
  const findings = new Findings();
  const histories = historiesOf(records);
  for (const broken of earlyExpiries(records)) findings.add(findingText(broken), [], broken.gone.endNs);
  let granted = 0;
  let keepalives = 0;
  let gone = 0;
  for (const history of histories.values()) {
    if (history.gone !== null) gone++;
    for (const { action } of history.acknowledged)
      if (action === "grant") granted++;
      else keepalives++;
  }
  const early = findings.total === 0 ? "none" : findings.total.toLocaleString("en-US");
  const summary =
    `${count(granted, "lease")} granted, ${count(keepalives, "keepalive")} acknowledged; ` +
    `${count(gone, "lease")} expired, ${early} of them early.`;
  return findings.result(LEASE, keepalives, granted < options.planned ? "unknown" : "valid", summary);
}

/** The leases that expired early, in order of expiry. */
export function earlyExpiries(records: readonly LeaseRecord[]): readonly EarlyExpiry[] {
  const broken: EarlyExpiry[] = [];
  for (const [lease, { acknowledged, gone }] of historiesOf(records)) {
    if (gone === null) continue;
    const before = latest(acknowledged.filter((record) => record.endNs <= gone.endNs));
    const renewal = before !== null && gone.endNs < untilNs(before) ? before : latest(acknowledged);
    if (renewal !== null && gone.endNs < untilNs(renewal)) broken.push({ lease, acknowledged: renewal, gone });
  }
  return broken.sort((a, b) => a.gone.endNs - b.gone.endNs);
}

/** The time until which an acknowledged grant or keepalive guarantees that the lease is alive. */
export function untilNs({ startNs, outcome }: LeaseRecord): number {
  return startNs + (outcome.kind === "ok" ? outcome.ttlSeconds * 1e9 : 0);
}

function historiesOf(records: readonly LeaseRecord[]): ReadonlyMap<string, LeaseHistory> {
  const histories = new Map<string, LeaseHistory>();
  for (const record of records) {
    if (record.outcome.kind !== "ok") continue;
    let history = histories.get(record.lease);
    if (history === undefined) {
      history = { acknowledged: [], gone: null };
      histories.set(record.lease, history);
    }
    const { ttlSeconds } = record.outcome;
    const isQuery = record.action === "time-to-live";
    if (isQuery ? ttlSeconds < 0 : ttlSeconds <= 0) {
      if (history.gone === null || record.endNs < history.gone.endNs) history.gone = record;
    } else if (!isQuery) history.acknowledged.push(record);
  }
  return histories;
}

function latest(records: readonly LeaseRecord[]): LeaseRecord | null {
  return records.reduce<LeaseRecord | null>((a, b) => (a === null || untilNs(b) > untilNs(a) ? b : a), null);
}

/**
 * For example: "lease 7d27 was gone at 29.402 s (n3), 2.7 s early: n2 acknowledged its keepalive called at 29.112 s
 * with a TTL of 3 s".
 */
function findingText({ lease, acknowledged, gone }: EarlyExpiry): string {
  const early = duration(untilNs(acknowledged) - gone.endNs);
  const ttl = acknowledged.outcome.kind === "ok" ? acknowledged.outcome.ttlSeconds : 0;
  return (
    `lease ${lease} was gone at ${timestamp(gone.endNs)} (${gone.member}), ${early} early: ${acknowledged.member} ` +
    `acknowledged its ${acknowledged.action} called at ${timestamp(acknowledged.startNs)} with a TTL of ${ttl} s`
  );
}
