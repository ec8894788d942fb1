/**
 * Checks that no lease expires or is granted again before its acknowledged TTL has passed, returns after its end, or
 * has a wrong TTL.
 */

import { groupBy } from "../../base/group-by.ts";
import type { RunEvent } from "../model/events.ts";
import { formatCount, formatRoughDuration, formatTimestamp, plural } from "../model/format.ts";
import type { LeaseRecord } from "../model/history.ts";
import { traitsOf } from "../model/store-traits.ts";
import type { CheckResult, Finding } from "../model/verdict.ts";
import { lacksWorkload } from "../plan/checks.ts";
import { Findings } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { type Lifetime, lifetimesOf } from "./lease-lifetimes.ts";
import { MemberClocks } from "./member-clocks.ts";
import { anomaly } from "./record-finding.ts";
import type { Terms } from "./terms.ts";

/** A new leader extends every lease by its election timeout, which etcd limits to 50 s. */
const EXTENSION_MAX_SECONDS = 50;
/** A new leader also delays expiries, so that no more than this many fall into one second. */
export const EXPIRIES_PER_SECOND = 750;
/** The remaining TTL that etcd 3.4 reports from a member that is not the primary lessor: Go's longest duration. */
const NO_EXPIRY_SECONDS = 9_223_372_036;

const premature = anomaly("Expiry", "premature expiry");
const regranted = anomaly("Expiry", "duplicate grant");
const revived = anomaly("Revocation", "revived lease");
const wrongTtl = anomaly("TTL", "wrong TTL");

/** A lease that the store reported as not found before its acknowledged TTL had passed. */
export interface EarlyExpiry {
  readonly lease: string;
  /** The violated grant or keepalive: preferably the last one before the loss. */
  readonly acknowledged: LeaseRecord;
  /** Until when it guaranteed that the lease is alive. */
  readonly untilNs: number;
  /** The first response that reported the lease as not found. */
  readonly gone: LeaseRecord;
}

export const LEASE: CheckKind = {
  name: "lease",
  label: "Leases",
  description:
    "No lease expires within its TTL of the start of its last acknowledged keepalive, returns after its end, or reports an impossible TTL.",
  rules: ["Expiry", "Revocation", "TTL"],
  whenEmpty: "No keepalive was acknowledged",
  whyNotApplicable: (plan) => lacksWorkload(plan, "leases"),
  check(run, { leases: planned }) {
    const sharesIds = traitsOf(run.header).profile === "kubernetes";
    return checkLease(run.leases, { planned, clocks: new MemberClocks(run), events: run.events, sharesIds });
  },
};

interface LeaseCheckOptions {
  readonly planned: number;
  readonly clocks?: MemberClocks;
  readonly events?: readonly RunEvent[];
  /** Whether grants may return the same id. kube-apiserver never renews or revokes a lease, so it does not mind. */
  readonly sharesIds?: boolean;
}

/**
 * Times are the client's; `clocks` relates the store's to them. Inconclusive if fewer leases were granted than
 * planned, or no keepalive was acknowledged.
 */
export function checkLease(
  records: readonly LeaseRecord[],
  { planned, clocks = new MemberClocks(), events, sharesIds = false }: LeaseCheckOptions,
): CheckResult {
  const { terms } = clocks;
  const findings = new Findings(events);
  const lifetimes = allLifetimes(records);
  let [expired, early] = [0, 0];
  for (const lifetime of lifetimes) {
    const { records: own, mayRestart } = lifetime;
    const gone = endOf(own, terms);
    if (gone !== undefined && !mayBeRevoked(own, gone)) expired++;
    const broken = earlyExpiry(lifetime, clocks);
    if (broken !== null) early++;
    const found = [
      broken !== null ? prematureFinding(broken) : !mayRestart && revival(own, gone, terms),
      broken === null && !sharesIds && duplicateGrant(lifetime, clocks),
      !mayRestart && ttlAnomaly(own, clocks, lifetimes.length),
    ];
    for (const finding of found) if (finding) findings.addFinding(finding);
  }
  const renewals = records.filter(isRenewal);
  const granted = renewals.filter(({ action }) => action === "grant").length;
  const others = findings.total === early ? "" : `; ${plural(findings.total - early, "other violation")}`;
  const summary =
    `${plural(granted, "lease")} granted, ${plural(renewals.length - granted, "keepalive")} acknowledged; ` +
    `${plural(expired, "lease")} expired, ${early === 0 ? "none" : formatCount(early)} of them early${others}.`;
  return findings.result(LEASE, renewals.length - granted, granted < planned ? "missing-data" : "valid", summary);
}

/** The leases that expired early, in order of expiry. */
export function earlyExpiries(
  records: readonly LeaseRecord[],
  clocks: MemberClocks = new MemberClocks(),
): readonly EarlyExpiry[] {
  return allLifetimes(records)
    .flatMap((lifetime) => earlyExpiry(lifetime, clocks) ?? [])
    .sort((a, b) => a.gone.endNs - b.gone.endNs);
}

function allLifetimes(records: readonly LeaseRecord[]): readonly Lifetime[] {
  return [...groupBy(records, ({ lease }) => lease).values()].flatMap(lifetimesOf);
}

/** Whether the response shows that the lease existed. */
export function isAlive(record: LeaseRecord): boolean {
  return record.outcome.kind === "ok" && ttlOf(record) >= (record.action === "time-to-live" ? 0 : Number.MIN_VALUE);
}

/** Whether the record is an acknowledged grant or keepalive. */
export function isRenewal(record: LeaseRecord): boolean {
  return record.action !== "time-to-live" && isAlive(record);
}

export function ttlOf({ outcome }: LeaseRecord): number {
  return outcome.kind === "ok" ? outcome.ttlSeconds : 0;
}

/**
 * The first acknowledged revocation or definite "not found" of a lease. Go etcd's leader answers without a quorum, so a
 * deposed one does not find the leases that its successor granted. A new one answers time-to-live requests even before
 * it has applied its predecessor's last grants.
 */
function endOf(own: readonly LeaseRecord[], terms: Terms): LeaseRecord | undefined {
  // A grant of unknown outcome may take effect at any time, so the lease must first have been seen alive.
  const seenNs = best(own.filter(isAlive), ({ endNs }) => -endNs)?.endNs ?? Number.POSITIVE_INFINITY;
  const grantedNs = own.some(({ action }) => action === "grant") ? seenNs : 0;
  const isGone = (record: LeaseRecord): boolean => {
    const { action, outcome, startNs } = record;
    if (action === "revoke" && outcome.kind === "ok") return true;
    if (startNs < grantedNs || isAlive(record)) return false;
    if (outcome.kind !== "ok") return action === "revoke" && outcome.reason.endsWith("requested lease not found");
    return !terms.mayBeStale(record, action === "keepalive" ? grantedNs : undefined);
  };
  return best(own.filter(isGone), ({ endNs }) => -endNs);
}

function mayBeRevoked(own: readonly LeaseRecord[], { endNs }: LeaseRecord): boolean {
  return own.some(
    ({ action, outcome, startNs }) => action === "revoke" && outcome.kind !== "failed" && startNs <= endNs,
  );
}

/**
 * The store renews a lease at some time after the request starts, and an expired lease never returns. So a "not found"
 * response must come later than the start of every acknowledged grant or keepalive plus its TTL, however the requests
 * overlapped. If the id may have been granted again unnoticed, only the renewals before that request count.
 */
function earlyExpiry({ records: own, mayRestart }: Lifetime, { terms, untilNs }: MemberClocks): EarlyExpiry | null {
  const gone = endOf(own, terms);
  if (gone === undefined || mayBeRevoked(own, gone)) return null;
  const renewals = own.filter((record) => isRenewal(record) && (!mayRestart || record.endNs < gone.startNs));
  const broken = renewals.filter((record) => gone.endNs < untilNs(record));
  const before = broken.filter(({ endNs }) => endNs <= gone.endNs);
  const acknowledged = best(before.length > 0 ? before : broken, untilNs);
  return acknowledged === undefined ? null : { lease: gone.lease, acknowledged, untilNs: untilNs(acknowledged), gone };
}

function prematureFinding({ lease, acknowledged, untilNs, gone }: EarlyExpiry): Finding {
  const text =
    `lease ${lease} was gone at ${formatTimestamp(gone.endNs)} (${gone.member}), ${formatRoughDuration(untilNs - gone.endNs)} early: ` +
    `${acknowledged.member} acknowledged its ${acknowledged.action} called at ${formatTimestamp(acknowledged.startNs)} with a TTL of ${ttlOf(acknowledged)} s`;
  return premature(text, gone, acknowledged);
}

/** A grant succeeds only if the id is free, so it shows the end of the lifetime before it. */
function duplicateGrant({ records, next }: Lifetime, { untilNs }: MemberClocks): Finding | undefined {
  if (next === undefined || mayBeRevoked(records, next)) return undefined;
  const held = records.findLast((one) => isRenewal(one) && next.endNs < untilNs(one) && one.endNs < untilNs(next));
  if (held === undefined) return undefined;
  const text =
    `lease ${next.lease} was granted again at ${formatTimestamp(next.endNs)} (${next.member}), while it was alive: ` +
    `${held.member} acknowledged its ${held.action} called at ${formatTimestamp(held.startNs)} with a TTL of ${ttlOf(held)} s`;
  return regranted(text, next, held);
}

/**
 * A lease that is reported alive after its end. Go etcd allows two exceptions: a deposed leader, and a keepalive that
 * 3.7's leader serves before it has applied a revocation that another member has acknowledged (FastLeaseKeepAlive).
 */
function revival(own: readonly LeaseRecord[], gone: LeaseRecord | undefined, terms: Terms): Finding | undefined {
  if (gone === undefined) return undefined;
  const alive = own.find(
    (one) =>
      one.startNs > gone.endNs &&
      isAlive(one) &&
      (one.action === "time-to-live" || one.member === gone.member) &&
      !terms.mayBeStale(one),
  );
  if (alive === undefined) return undefined;
  const how = gone.action === "revoke" && gone.outcome.kind === "ok" ? "revoked it" : "reported it as not found";
  const text = `lease ${gone.lease} was alive for a ${alive.action} request called at ${formatTimestamp(alive.startNs)} (${alive.member}), after ${gone.member} had ${how} at ${formatTimestamp(gone.endNs)}`;
  return revived(text, alive, gone);
}

/**
 * A keepalive returns the granted TTL. Under one leader, the remaining TTL is at most that, and at least what the
 * renewals before it guarantee, rounded down. A new leader may extend it, or not know of the last renewal.
 */
function ttlAnomaly(
  own: readonly LeaseRecord[],
  { terms, untilNs }: MemberClocks,
  leases: number,
): Finding | undefined {
  const grant = own.find((record) => record.action === "grant" && isAlive(record));
  if (grant === undefined) return undefined;
  const granted = ttlOf(grant);
  for (const record of own.filter(isAlive)) {
    const ttl = ttlOf(record);
    const report = (bound: string, against: LeaseRecord): Finding => {
      const said = `${record.member} returned a TTL of ${ttl} s for a ${record.action} request at ${formatTimestamp(record.endNs)}`;
      return wrongTtl(`${said}, but lease ${record.lease} ${bound}`, record, against);
    };
    const isStable = terms.isStable(grant.startNs, record.endNs);
    const extension = isStable ? 0 : EXTENSION_MAX_SECONDS + leases / EXPIRIES_PER_SECOND;
    const isAbove = ttl > granted + extension && (isStable || ttl !== NO_EXPIRY_SECONDS);
    if (isRenewal(record) ? ttl !== granted : isAbove) return report(`was granted for ${granted} s`, grant);
    if (isRenewal(record) || !isStable) continue;
    // The 1 % allows for the store's clock running faster than the client's.
    const isLonger = (one: LeaseRecord): boolean =>
      one.endNs < record.startNs &&
      isRenewal(one) &&
      untilNs(one) - (record.endNs - one.startNs) * 0.01 > record.endNs + (ttl + 1) * 1e9;
    const renewal = own.findLast(isLonger);
    if (renewal !== undefined) return report(`was valid until ${formatTimestamp(untilNs(renewal))}`, renewal);
  }
  return undefined;
}

function best(records: readonly LeaseRecord[], score: (record: LeaseRecord) => number): LeaseRecord | undefined {
  return records.reduce<LeaseRecord | undefined>((a, b) => (a === undefined || score(b) > score(a) ? b : a), undefined);
}
