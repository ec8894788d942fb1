/**
 * Checks that no lease expires or is granted again before its acknowledged TTL has passed, returns after its end, or
 * has a wrong TTL.
 */

import { provesLeaseAbsent } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { formatCount, formatRoughDuration, formatTimestamp, plural } from "../model/format.ts";
import type { LeaseRecord } from "../model/history.ts";
import { type Implementation, traitsOf } from "../model/store-traits.ts";
import type { CheckResult, Finding } from "../model/verdict.ts";
import { lacksWorkload } from "../plan/checks.ts";
import type { EtcdDeviation } from "../policy/etcd-deviations.ts";
import { type Epoch, WHOLE_HISTORY } from "./epochs/epoch.ts";
import { Findings } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { type Lifetime, lifetimesOf } from "./lease-lifetimes.ts";
import { LeaseMemory } from "./lease-memory.ts";
import { MemberClocks } from "./member-clocks.ts";
import { anomaly, provenNs } from "./record-finding.ts";
import type { Terms } from "./terms.ts";
import { mayBeGoEtcd, Tolerated } from "./tolerated.ts";

/** A new leader extends every lease by its election timeout, which etcd limits to 50 s. */
const EXTENSION_MAX_SECONDS = 50;
/** A new leader also delays expiries, so that no more than this many fall into one second. */
export const EXPIRIES_PER_SECOND = 750;
/** The remaining TTL that Go etcd reports from a member that is not the primary lessor: Go's longest duration. */
const NO_EXPIRY_SECONDS = 9_223_372_036;

/** The deviations that a rule is to overlook. */
type Excused = readonly EtcdDeviation[];
const LEASE_DEVIATIONS: Excused = ["stale-lease-view", "keepalive-after-end", "endless-ttl"];

const PREMATURE_EXPIRY = "premature expiry";
const premature = anomaly("Expiry", PREMATURE_EXPIRY);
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
  checksEpochs: true,
  check(run, { leases: planned, epoch }) {
    const sharesIds = traitsOf(run.header).profile === "kubernetes";
    const { implementation } = run.header;
    return checkLease(run.leases, {
      planned,
      clocks: new MemberClocks(run),
      events: run.events,
      sharesIds,
      mayHaveOlderLeases: run.header.run === "" && run.header.initialRevision > 1,
      implementation,
      epoch,
    });
  },
};

interface LeaseCheckOptions {
  readonly planned: number;
  readonly clocks?: MemberClocks;
  readonly events?: readonly RunEvent[];
  /** Whether grants may return the same id. kube-apiserver never renews or revokes a lease, so it does not mind. */
  readonly sharesIds?: boolean;
  /** Whether an id may have been granted before the history too. A run of faultline draws new ids. */
  readonly mayHaveOlderLeases?: boolean;
  readonly implementation?: Implementation | undefined;
  readonly epoch?: Epoch | undefined;
}

/**
 * Times are the client's; `clocks` relates the store's to them. Inconclusive if fewer leases were granted than
 * planned, or no keepalive was acknowledged.
 */
export function checkLease(
  records: readonly LeaseRecord[],
  {
    planned,
    clocks = new MemberClocks(),
    events,
    sharesIds = false,
    mayHaveOlderLeases = false,
    implementation,
    epoch = WHOLE_HISTORY,
  }: LeaseCheckOptions,
): CheckResult {
  const findings = new Findings(events);
  const tolerated = new Tolerated(implementation);
  const excused = excusedIn(implementation);
  const memory = new LeaseMemory(epoch, records);
  const { counts } = memory;
  const lifetimes = allLifetimes(memory.records, mayHaveOlderLeases);
  const context = { clocks, sharesIds, leases: lifetimes.length };
  for (const lifetime of lifetimes) {
    const gone = endOf(lifetime.records, clocks.terms, excused);
    const hasExpired = gone !== undefined && !mayBeRevoked(lifetime.records, gone);
    if (hasExpired && !memory.mayHaveForgotten(gone.lease) && memory.isNew(lifetime, "expiry", gone.endNs))
      counts.expired++;
    if (gone !== undefined && isQueriedAfter(lifetime, gone, epoch)) memory.notExercised.delete("Revocation");
    for (const finding of violationsOf(lifetime, context, excused)) {
      if (!memory.isNew(lifetime, `${finding.class}`, provenNs(finding))) continue;
      counts[finding.class === PREMATURE_EXPIRY ? "early" : "others"]++;
      findings.addFinding(finding);
    }
    for (const [deviation, finding] of tolerated.applies ? deviationsOf(lifetime, context) : [])
      if (memory.isNew(lifetime, `${deviation} ${finding.rule}`, provenNs(finding)))
        tolerated.add(deviation, finding.text);
  }
  for (const { action } of records.filter(isRenewal)) counts[action === "grant" ? "granted" : "keepalives"]++;
  const forgotten = records.find((record) => isAlive(record) && memory.mayHaveForgotten(record.lease));
  memory.carry((settled) => witnessesOf(settled, clocks), clocks);
  const { granted, keepalives, expired, early, others } = counts;
  const summary =
    `${plural(granted, "lease")} granted, ${plural(keepalives, "keepalive")} acknowledged; ` +
    `${plural(expired, "lease")} expired, ${early === 0 ? "none" : formatCount(early)} of them early` +
    `${others === 0 ? "" : `; ${plural(others, "other violation")}`}` +
    `${forgotten === undefined ? "" : `; lease ${forgotten.lease} was alive, but too old to be checked`}.`;
  const otherwise = forgotten !== undefined ? "history-released" : granted < planned ? "missing-data" : "valid";
  return {
    ...findings.result(LEASE, keepalives, otherwise, summary),
    ...tolerated.field(),
    ...(memory.notExercised.size > 0 && { notExercised: [...memory.notExercised] }),
  };
}

/** Whether a settled response after the lease's end could have shown it alive. */
function isQueriedAfter({ records, restartNs }: Lifetime, gone: LeaseRecord, { settledNs }: Epoch): boolean {
  return records.some(
    ({ action, outcome, startNs, endNs }) =>
      action !== "revoke" && outcome.kind === "ok" && startNs > gone.endNs && endNs < Math.min(restartNs, settledNs),
  );
}

/** Of the settled records of one lifetime, those that a rule may compare a later response with. */
function witnessesOf(settled: readonly LeaseRecord[], { terms, untilNs }: MemberClocks): LeaseRecord[] {
  return [
    best(settled.filter(isAlive), ({ endNs }) => -endNs),
    best(settled.filter(isRenewal), untilNs),
    endOf(settled, terms, []),
    endOf(settled, terms, LEASE_DEVIATIONS),
  ].filter((record) => record !== undefined);
}

function excusedIn(implementation: Implementation | undefined): Excused {
  return mayBeGoEtcd(implementation) ? LEASE_DEVIATIONS : [];
}

interface LifetimeContext {
  readonly clocks: MemberClocks;
  readonly sharesIds: boolean;
  /** The number of lifetimes in the history. */
  readonly leases: number;
}

/** The first violation of each rule in one lifetime. */
function violationsOf(lifetime: Lifetime, context: LifetimeContext, excused: Excused): readonly Finding[] {
  const { clocks, sharesIds, leases } = context;
  const own = lifetime.records.filter(({ endNs }) => endNs < lifetime.restartNs);
  const broken = earlyExpiry(lifetime, clocks, excused);
  return [
    broken !== null ? prematureFinding(broken) : revival(own, clocks.terms, excused),
    broken === null && !sharesIds && duplicateGrant(lifetime, clocks),
    ttlAnomaly(own, clocks, leases, excused),
  ].flatMap((finding) => finding || []);
}

/** Excuses one more deviation at a time, and charges each with the violations that disappear. */
function* deviationsOf(lifetime: Lifetime, context: LifetimeContext): Iterable<[EtcdDeviation, Finding]> {
  let before = violationsOf(lifetime, context, []);
  for (const [i, deviation] of LEASE_DEVIATIONS.entries()) {
    if (before.length === 0) return;
    const after = violationsOf(lifetime, context, LEASE_DEVIATIONS.slice(0, i + 1));
    for (const finding of before) if (!after.some(({ text }) => text === finding.text)) yield [deviation, finding];
    before = after;
  }
}

/** The leases that expired early, in order of expiry. */
export function earlyExpiries(
  records: readonly LeaseRecord[],
  clocks: MemberClocks = new MemberClocks(),
  implementation?: Implementation,
): readonly EarlyExpiry[] {
  return allLifetimes(records)
    .flatMap((lifetime) => earlyExpiry(lifetime, clocks, excusedIn(implementation)) ?? [])
    .sort((a, b) => a.gone.endNs - b.gone.endNs);
}

function allLifetimes(records: readonly LeaseRecord[], mayBeOlder = false): readonly Lifetime[] {
  return [...Map.groupBy(records, ({ lease }) => lease).values()].flatMap((own) => lifetimesOf(own, mayBeOlder));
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
function endOf(own: readonly LeaseRecord[], terms: Terms, excused: Excused): LeaseRecord | undefined {
  // A grant of unknown outcome may take effect at any time, so the lease must first have been seen alive.
  const seenNs = best(own.filter(isAlive), ({ endNs }) => -endNs)?.endNs ?? Number.POSITIVE_INFINITY;
  const hasGrant = own.some(({ action }) => action === "grant");
  const grantedNs = hasGrant ? seenNs : 0;
  const isGone = (record: LeaseRecord): boolean => {
    const { action, outcome, startNs } = record;
    if (action === "revoke" && outcome.kind === "ok") return true;
    if ((hasGrant && startNs <= grantedNs) || isAlive(record)) return false;
    if (outcome.kind !== "ok") return action === "revoke" && provesLeaseAbsent(outcome.reason);
    if (!excused.includes("stale-lease-view")) return true;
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
 * overlapped. Once the id may have been granted again unnoticed, only the renewals before that request count.
 */
function earlyExpiry(
  { records: own, restartNs }: Lifetime,
  { terms, untilNs }: MemberClocks,
  excused: Excused,
): EarlyExpiry | null {
  const gone = endOf(own, terms, excused);
  if (gone === undefined || mayBeRevoked(own, gone)) return null;
  const renewals = own.filter((record) => isRenewal(record) && record.endNs < Math.max(restartNs, gone.startNs));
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

/** A lease that is reported alive after its end. */
function revival(own: readonly LeaseRecord[], terms: Terms, excused: Excused): Finding | undefined {
  const gone = endOf(own, terms, excused);
  if (gone === undefined) return undefined;
  const isExcused = (record: LeaseRecord): boolean =>
    (excused.includes("stale-lease-view") && terms.mayBeStale(record)) ||
    (excused.includes("keepalive-after-end") && isRenewal(record) && record.member !== gone.member);
  const alive = own.find((record) => record.startNs > gone.endNs && isAlive(record) && !isExcused(record));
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
  excused: Excused,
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
    const isExcused = excused.includes("endless-ttl") && !isStable && ttl === NO_EXPIRY_SECONDS;
    const isAbove = ttl > granted + extension && !isExcused;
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
