/** Checks mutual exclusion and order in etcd's Lock and Election services. A leader is the holder of an election. */

import { partitionPoint } from "../../base/partition-point.ts";
import { classifyError, provesLeaseAbsent } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { formatTimestamp, plural } from "../model/format.ts";
import { type LeaseRecord, type LockRecord, NOT_CONNECTED_REASON, type QueueHead } from "../model/history.ts";
import type { Implementation } from "../model/store-traits.ts";
import type { CheckResult, Finding } from "../model/verdict.ts";
import { lacksWorkload } from "../plan/checks.ts";
import type { AnomalyClass } from "../policy/anomaly-classes.ts";
import { type Epoch, settlesIn, WHOLE_HISTORY } from "./epochs/epoch.ts";
import { Findings } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { isRenewal } from "./lease.ts";
import { MemberClocks } from "./member-clocks.ts";
import { anomaly, provenNs } from "./record-finding.ts";
import { Tolerated } from "./tolerated.ts";

const RULES = ["FirstWaiter", "MutualExclusion", "Release", "Proclaimed", "Succession"] as const;
type Rule = (typeof RULES)[number];

export const LOCK: CheckKind = {
  name: "lock",
  label: "Locks",
  description:
    "Locks and elections go to the first waiter, never have two holders with live leases, and end with their release. Only a leader's values are proclaimed and observed, in order.",
  rules: RULES,
  whenEmpty: "No granted lock's wait queue could be read",
  whyNotApplicable: (plan) =>
    lacksWorkload(plan, "locks") && lacksWorkload(plan, "campaigns") && "requires the locks or the campaigns workload",
  checksEpochs: true,
  check: (run, { epoch }) =>
    checkLocks(
      run.locks ?? [],
      run.leases,
      run.events,
      new MemberClocks(run),
      run.isTruncated,
      run.header.implementation,
      epoch,
    ),
};

/** How many finished attempts and Observe streams of each queue are carried, for responses that lag behind. */
const FINISHED_MAX = 200;

/** What the check carries from one epoch to the next. */
interface LockState {
  readonly records: readonly LockRecord[];
  /** For each lease that may still matter, the unsettled renewals and the settled one that lasts longest. */
  readonly renewals: readonly LeaseRecord[];
  /** The successful requests of the run by action, and its anomalies. */
  readonly counts: Readonly<Record<"lock" | "campaign" | "line" | "anomalies", number>>;
  /** For each queue, the highest create revision of a leader whose records were released. */
  readonly released: readonly (readonly [name: string, revision: number])[];
  /** Absent in the epochs of earlier releases. */
  readonly notExercised?: readonly Rule[];
}

const NO_LOCKS: LockState = {
  records: [],
  renewals: [],
  counts: { lock: 0, campaign: 0, line: 0, anomalies: 0 },
  released: [],
  notExercised: RULES,
};

/** The requests of one lease, which makes one attempt to take a lock or to lead. */
interface Attempt {
  readonly records: readonly LockRecord[];
  readonly acquire: LockRecord | undefined;
  readonly release: LockRecord | undefined;
  /** After a successful `acquire`, the attempt certainly holds until it starts to release or its lease may expire. */
  readonly untilNs: number;
}

/**
 * A lock or an election is a queue of keys, each attached to a requester's lease, and is held by the oldest key. Times
 * are the client's; `clocks` relates the store's to them. Nothing is reported for a queue that could not be
 * read, or for losing a lease that may have expired.
 */
export function checkLocks(
  records: readonly LockRecord[],
  leases: readonly LeaseRecord[],
  events: readonly RunEvent[] = [],
  clocks: MemberClocks = new MemberClocks(),
  isTruncated = false,
  implementation?: Implementation,
  epoch: Epoch = WHOLE_HISTORY,
): CheckResult {
  const earlier = (epoch.carried ?? NO_LOCKS) as LockState;
  const renewals = [...earlier.renewals, ...leases.filter(isRenewal)];
  const aliveNs = new Map<string, number>();
  for (const renewal of renewals)
    aliveNs.set(renewal.lease, Math.max(aliveNs.get(renewal.lease) ?? 0, clocks.untilNs(renewal)));
  const findings = new Findings(events);
  const tolerated = new Tolerated(implementation);
  const isDue = (finding: Finding): boolean => settlesIn(epoch, provenNs(finding));
  const all = [...earlier.records, ...records];
  const needed = new Set<LockRecord>();
  let { notExercised = [] } = earlier;
  for (const queue of Map.groupBy(all, ({ name }) => name).values()) {
    const attempts = attemptsOf(queue, aliveNs, isTruncated);
    for (const rule of [firstWaiter, oneHolder, holderStatus, proclaimedValues, succession])
      for (const finding of rule(attempts, queue)) if (isDue(finding)) findings.addFinding(finding);
    for (const finding of [...leadersWithoutLease(attempts, queue)].filter(isDue)) {
      if (tolerated.applies) tolerated.add("leader-without-lease", finding.text);
      else findings.addFinding(finding);
    }
    for (const record of neededLater(attempts, queue, epoch.settledNs)) needed.add(record);
    const settled = queue.filter(({ endNs }) => endNs < epoch.settledNs);
    notExercised = notExercised.filter((rule) => !isExercised(rule, attempts, settled));
  }
  const done = (action: keyof LockState["counts"]): number =>
    earlier.counts[action] + records.filter((record) => record.action === action && isOk(record)).length;
  const counts = {
    lock: done("lock"),
    campaign: done("campaign"),
    line: done("line"),
    anomalies: earlier.counts.anomalies + findings.total,
  };
  const released = new Map(earlier.released);
  const isTooOld = records.some(
    (record) => (headOf(record)?.createRevision ?? Number.POSITIVE_INFINITY) <= (released.get(record.name) ?? -1),
  );
  for (const record of all)
    if (record.action === "campaign" && isOk(record) && !needed.has(record))
      released.set(record.name, Math.max(released.get(record.name) ?? 0, record.outcome.revision));
  const kept = all.filter((record) => needed.has(record));
  epoch.carry({
    records: kept,
    renewals: lastingRenewals(renewals, kept, clocks, epoch),
    counts,
    released: [...released],
    notExercised,
  } satisfies LockState);
  const summary = summaryOf(
    counts,
    isTooOld ? "a reported leader was too old to be checked" : "each to the first waiter",
  );
  return {
    ...findings.result(LOCK, counts.line, isTooOld ? "history-released" : "valid", summary),
    ...tolerated.field(),
    ...(notExercised.length > 0 && { notExercised }),
  };
}

/** Whether the records of one queue include a response that could have broken the rule. */
function isExercised(rule: Rule, attempts: Attempts, queue: readonly LockRecord[]): boolean {
  const served = queue.filter(isOk);
  const has = (wanted: LockRecord["action"]): boolean => served.some(({ action }) => action === wanted);
  const heads = served.filter((record) => headOf(record) !== undefined);
  switch (rule) {
    case "FirstWaiter":
      return has("line");
    case "MutualExclusion":
      return has("proclaim") || isContended(attempts, queue);
    case "Release": {
      const release = served.find(({ action }) => action === "unlock" || action === "resign");
      const reads = served.filter(({ action }) => action === "leader" || action === "observe");
      return release !== undefined && reads.some(({ startNs }) => startNs > release.endNs);
    }
    case "Proclaimed":
      return has("campaign") && heads.length > 0;
    case "Succession":
      return has("proclaim") || heads.length > (has("campaign") ? 0 : 1);
  }
}

/** Whether a Lock or Campaign request was in flight while another attempt certainly held. */
function isContended(attempts: Attempts, queue: readonly LockRecord[]): boolean {
  let heldUntilNs = 0;
  for (const acquire of queue.filter(isAcquire).sort((a, b) => a.endNs - b.endNs)) {
    if (acquire.outcome.kind !== "failed" && acquire.startNs < heldUntilNs) return true;
    const { untilNs } = attempts.get(acquire.lease) as Attempt;
    if (isOk(acquire) && untilNs > acquire.endNs) heldUntilNs = untilNs;
  }
  return false;
}

function summaryOf({ lock, campaign, anomalies }: LockState["counts"], otherwise: string): string {
  const locks = `${plural(lock, "lock")} granted`;
  const elections = `${plural(campaign, "leader")} elected`;
  const what = campaign === 0 ? locks : lock === 0 ? elections : `${locks}, ${elections}`;
  return `${what}: ${anomalies === 0 ? otherwise : plural(anomalies, "anomaly", "anomalies")}.`;
}

function attemptsOf(
  queue: readonly LockRecord[],
  aliveNs: ReadonlyMap<string, number>,
  isTruncated: boolean,
): Attempts {
  const attempts = new Map<string, Attempt>();
  for (const [lease, own] of Map.groupBy(queue, (record) => record.lease)) {
    const release = own.find(({ action }) => action === "unlock" || action === "resign");
    // A release is recorded when it ends, so a truncated history may lack one that has already taken effect.
    // The hold is then certain only for the moment of its grant.
    const unreleasedNs = isTruncated ? (own.find(isAcquire)?.endNs ?? 0) + 1 : Number.POSITIVE_INFINITY;
    const untilNs = Math.min(aliveNs.get(lease) ?? 0, release?.startNs ?? unreleasedNs);
    attempts.set(lease, { records: own, acquire: own.find(isAcquire), release, untilNs });
  }
  return attempts;
}

/**
 * The records of a queue that a later epoch needs. An attempt is kept or released as a whole, because the rules read
 * something into a missing record. Failed attempts are counted apart, so that an outage displaces no holder.
 */
function neededLater(attempts: Attempts, queue: readonly LockRecord[], settledNs: number): LockRecord[] {
  const isSettled = ({ endNs }: LockRecord): boolean => endNs < settledNs;
  const byState = Map.groupBy([...attempts.values()], ({ records, acquire, untilNs }) => {
    if (records[0]?.lease === "") return "observers";
    if (untilNs >= settledNs || !records.every(isSettled)) return "open";
    return isOk(acquire) ? "held" : "failed";
  });
  const finished = (["held", "failed"] as const).flatMap((state) => byState.get(state)?.slice(-FINISHED_MAX) ?? []);
  const observed = queue.filter((record) => record.action === "observe" && isSettled(record));
  const lastOfStreams = new Map(observed.map((record) => [streamOf(record), record]));
  return [
    ...[...finished, ...(byState.get("open") ?? [])].flatMap(({ records }) => records),
    ...[...lastOfStreams.values()].sort((a, b) => a.endNs - b.endNs).slice(-FINISHED_MAX),
    ...queue.filter((record) => !isSettled(record)),
  ];
}

function lastingRenewals(
  renewals: readonly LeaseRecord[],
  kept: readonly LockRecord[],
  { untilNs }: MemberClocks,
  { settledNs }: Epoch,
): LeaseRecord[] {
  const leases = new Set(kept.map(({ lease }) => lease));
  const settled = renewals
    .filter((renewal) => renewal.endNs < settledNs && (leases.has(renewal.lease) || untilNs(renewal) >= settledNs))
    .sort((a, b) => untilNs(a) - untilNs(b));
  const longest = new Map(settled.map((renewal) => [renewal.lease, renewal]));
  return [...longest.values(), ...renewals.filter(({ endNs }) => endNs >= settledNs)];
}

/** Identifies the stream of an `observe` record. */
function streamOf({ member, startNs }: LockRecord): string {
  return `${member} ${startNs}`;
}

export function isAcquire({ action }: LockRecord): boolean {
  return action === "lock" || action === "campaign";
}

/** The first key of the wait queue, if the record is a read that returned one. */
export function headOf({ outcome }: LockRecord): QueueHead | undefined {
  return outcome.kind === "ok" ? outcome.leader : undefined;
}

type Attempts = ReadonlyMap<string, Attempt>;

/**
 * At the revision of a Lock or Proclaim response, the requester's key is first in the wait queue. If it is missing, its
 * lease had expired.
 */
function* firstWaiter(attempts: Attempts): Iterable<Finding> {
  for (const [lease, { records }] of attempts) {
    const granted = records.find((one) => (one.action === "lock" || one.action === "proclaim") && isOk(one));
    const read = records.find(({ action }) => action === "line");
    if (granted === undefined || read?.outcome.kind !== "ok") continue;
    const { line = [], revision } = read.outcome;
    if (line[0] === lease) continue;
    const [name, problem]: [AnomalyClass, string] = line.includes(lease)
      ? ["holder out of turn", `lease ${line[0]} was ahead of it in the wait queue`]
      : ["holder without a lease", "it was no longer in the wait queue: its lease had expired"];
    yield anomaly("FirstWaiter", name)(`${told(granted)} at rev ${revision}, where ${problem}`, granted, read);
  }
}

/**
 * A Campaign response does not name the revision at which the candidate was first. But a candidate never was if its key
 * was already gone while an older one was in the wait queue, which that one's read of the queue shows.
 */
function* leadersWithoutLease(attempts: Attempts, queue: readonly LockRecord[]): Iterable<Finding> {
  const elected = queue
    .filter(isOk)
    .filter(({ action }) => action === "campaign")
    .sort((a, b) => a.outcome.revision - b.outcome.revision);
  let proof: { readonly read: LockRecord; readonly nextWaiter: number } | undefined;
  for (const campaign of elected) {
    if (proof !== undefined && campaign.outcome.revision < proof.nextWaiter) {
      const { read } = proof;
      const text = `${told(campaign)}, although it had left the wait queue by rev ${revisionOf(read)}, with lease ${read.lease} still ahead of it`;
      yield anomaly("FirstWaiter", "leader without a lease")(text, campaign, read);
    }
    const read = attempts.get(campaign.lease)?.records.find(({ action }) => action === "line");
    if (isOk(read) && read.outcome.nextWaiter !== undefined) proof = { read, nextWaiter: read.outcome.nextWaiter };
  }
}

/** Two simultaneous holders are a violation, whatever the queue showed. */
function* oneHolder(attempts: Attempts): Iterable<Finding> {
  const holds = [...attempts.values()].flatMap(({ acquire, untilNs }) =>
    isOk(acquire) && untilNs > acquire.endNs ? [{ acquire, untilNs }] : [],
  );
  let longest: (typeof holds)[number] | undefined;
  for (const hold of holds.sort((a, b) => a.acquire.endNs - b.acquire.endNs)) {
    if (longest !== undefined && longest.untilNs > hold.acquire.endNs) {
      const text = `${told(hold.acquire)}, while lease ${longest.acquire.lease} still held it and was alive until at least ${formatTimestamp(longest.untilNs)}`;
      const name = hold.acquire.action === "lock" ? "two lock holders" : "two leaders";
      yield anomaly("MutualExclusion", name)(text, hold.acquire, longest.acquire);
    }
    if (longest === undefined || longest.untilNs < hold.untilNs) longest = hold;
  }
}

/** A holder is treated as one for as long as it certainly holds, and never after its acknowledged release. */
function* holderStatus(attempts: Attempts, queue: readonly LockRecord[]): Iterable<Finding> {
  for (const record of queue) {
    const { action, outcome, lease, startNs, endNs } = record;
    const holder = action === "proclaim" && isOk(record) ? lease : headOf(record)?.lease;
    const release = holder === undefined ? undefined : attempts.get(holder)?.release;
    if (isOk(release) && release.endNs < startNs)
      yield anomaly("Release", "ineffective release")(`${told(record)}, after ${told(release)}`, record, release);
    const { acquire, untilNs = 0 } = attempts.get(lease) ?? {};
    const isDenied =
      outcome.kind === "ok"
        ? action === "leader" && holder !== lease
        : classifyError(outcome.reason) === "not-election-leader";
    if (isDenied && isOk(acquire) && acquire.endNs <= startNs && endNs < untilNs) {
      const text = `${told(record)}, while lease ${lease} held it and was alive until at least ${formatTimestamp(untilNs)}`;
      yield anomaly("MutualExclusion", "deposed leader")(text, record, acquire);
    }
  }
}

/**
 * Leader and Observe return what that candidate wrote; values are unique. A candidate that has not resigned may have a
 * request in flight when the history ends, and an unknown one may be left from an earlier run.
 */
function* proclaimedValues(attempts: Attempts, queue: readonly LockRecord[]): Iterable<Finding> {
  const writes = new Map(queue.flatMap((one) => (one.value === undefined ? [] : [[one.value, one] as const])));
  for (const record of queue) {
    const head = headOf(record);
    if (head === undefined) continue;
    const [write, attempt] = [writes.get(head.value), attempts.get(head.lease)];
    const isRight =
      write === undefined
        ? attempt?.release?.action !== "resign"
        : write.lease === head.lease &&
          mayHaveWritten(write) &&
          write.startNs <= record.endNs &&
          (revisionOf(write) ?? head.modRevision) === head.modRevision &&
          (revisionOf(attempt?.acquire) ?? head.createRevision) === head.createRevision;
    if (isRight) continue;
    const text = `${told(record)} with the value "${head.value}" of rev ${head.modRevision}, which it had not proclaimed so`;
    yield anomaly("Proclaimed", "wrong leader value")(text, record, write);
  }
}

/**
 * A Campaign writes its key before it waits, and can be rejected afterwards: its lease or token expires, or its watch
 * is compacted. It certainly wrote nothing only if it was not sent, or the put found no lease.
 */
function mayHaveWritten({ action, outcome }: LockRecord): boolean {
  if (outcome.kind !== "failed") return true;
  return action === "campaign" && outcome.reason !== NOT_CONNECTED_REASON && !provesLeaseAbsent(outcome.reason);
}

/**
 * Holders succeed each other in order of their keys' create revisions, and one holder's values in order of their mod
 * revisions. That order agrees with real time, and with the order of each Observe stream.
 */
function* succession(attempts: Attempts, queue: readonly LockRecord[]): Iterable<Finding> {
  const positions = queue.flatMap((record) => {
    const own = record.value === undefined ? undefined : revisionOf(record);
    const create = headOf(record)?.createRevision ?? (own && revisionOf(attempts.get(record.lease)?.acquire));
    return create === undefined ? [] : [{ record, create, mod: headOf(record)?.modRevision ?? own ?? 0 }];
  });
  type Position = (typeof positions)[number];
  const isBefore = (a: Position, b: Position): boolean => (a.create - b.create || a.mod - b.mod) < 0;
  /** For each response, the latest position up to it. */
  const latest: Position[] = [];
  const streams = new Map<string, Position>();
  for (const position of positions.sort((a, b) => a.record.endNs - b.record.endNs)) {
    const { record } = position;
    const stream = streamOf(record);
    const earlier = [latest[partitionPoint(positions, (one) => one.record.endNs < record.startNs) - 1]];
    if (record.action === "observe") earlier.push(streams.get(stream));
    const newer = earlier.find((one) => one !== undefined && isBefore(position, one))?.record;
    if (newer !== undefined && record.action !== "campaign") {
      const text = `${told(record)} as of rev ${position.mod}, which was outdated once ${told(newer)}`;
      yield anomaly("Succession", "stale leader")(text, record, newer);
    }
    if (record.action === "observe") streams.set(stream, position);
    const top = latest.at(-1) ?? position;
    latest.push(isBefore(top, position) ? position : top);
  }
}

function isOk(record: LockRecord | undefined): record is LockRecord & { outcome: { kind: "ok" } } {
  return record?.outcome.kind === "ok";
}

function revisionOf(record: LockRecord | undefined): number | undefined {
  return isOk(record) ? record.outcome.revision : undefined;
}

/** Describes a response: "locks/k/0 was granted to lease a1 by n2 at 14.203 s". */
function told(record: LockRecord): string {
  const { name, lease, action, member, endNs } = record;
  const at = `by ${member} at ${formatTimestamp(endNs)}`;
  if (isAcquire(record)) return `${name} was granted to lease ${lease} ${at}`;
  if (action !== "leader" && action !== "observe")
    return `lease ${lease}'s ${action} on ${name} was ${record.outcome.kind === "ok" ? "acknowledged" : "rejected"} ${at}`;
  const head = headOf(record);
  return `${head === undefined ? "no lease" : `lease ${head.lease}`} was reported to hold ${name} ${at}`;
}
