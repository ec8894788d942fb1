/**
 * How a run shows that the trigger of a known bug occurred. Many bugs share a symptom, so a bug is never named without
 * this evidence. A bug that lists no symptom has no entry. Nor have 13766, which needs only a kill, and 19710, which is
 * a bug of the proxy.
 */

import { adminFailureText } from "../model/admin.ts";
import { classifyError } from "../model/etcd-errors.ts";
import { loggedFailures } from "../model/events.ts";
import { formatTimestamp } from "../model/format.ts";
import { FINAL_PHASE, type OperationRecord } from "../model/history.ts";
import type { BugMatch } from "../model/known-bug.ts";
import { LEARNER, VOTER } from "../model/metadata.ts";
import { loggedWith } from "../policy/identify.ts";
import { matches } from "../policy/match.ts";
import { familyOf, followsDefragment } from "./causes.ts";
import type { RunFacts } from "./facts.ts";
import type { Onset } from "./onsets.ts";
import {
  type LogEntry,
  leaderPauseBefore,
  leadersOf,
  logged,
  lostPower,
  MOMENT_NS,
  processStartNs,
  REQUEST_TIMEOUT_NS,
  restartsUntil,
  wasDefragmenting,
} from "./timeline.ts";

interface TriggerEvidence {
  readonly strength: BugMatch["strength"];
  readonly text: string;
}

/** `onset` is of a symptom that the bug lists, and `all` are those of the run. */
type Trigger = (onset: Onset, facts: RunFacts, all: readonly Onset[]) => TriggerEvidence | undefined;

/** The number of control responses that a watch stream of etcd buffers. */
const CONTROL_RESPONSES_MAX = 128;

/** By the bug's id. */
export const TRIGGERS: Readonly<Record<string, Trigger>> = {
  11456: leaseEndedInQueue,
  12292: wallClockJumped,
  13144: healthDenied,
  13172: joinedFromSnapshot,
  13435: refusedForSpace,
  13676: negativeLeaseReloaded,
  14322: watchDeniedForToken,
  14370: acknowledgedAtKill,
  14571: permissionsReloaded,
  14685: killedAfterDefragment,
  15220: progressRequested,
  15247: leaderPaused,
  15271: snapshotDuringWatch,
  15619: wrongAdminResponse,
  17529: compactionPassedWatch,
  17780: killedWhileCompactingDelete,
  18055: secondSnapshot,
  18089: (onset, facts) => watchFromCompaction(onset, facts, "compacted"),
  18667: (onset, facts, all) => compactedReadInWrite(onset, facts, all) ?? deniedReadInWrite(onset, facts, all),
  18810: defragmentFailed,
  19179: (onset, facts) => watchFromCompaction(onset, facts, "compaction-resumed"),
  19557: memberUpdateUnsaved,
  20051: restartedAfterRemoval,
  20221: snapshotDuringWatch,
  20271: defragmentDuringSnapshot,
  20387: restartedAfterRemoval,
  20418: readIndexRetried,
  20426: snapshotAfterRestart,
  20693: watchedFromNegative,
  20716: waitsCancelledAtOnce,
  20793: snapshotsInTwoUpgrades,
  20874: promotionWithUsers,
  21736: (onset, facts) => wrongAdminResponse(onset, facts) ?? updatePromotedLearner(facts),
  21873: hashMonitorRaced,
  21966: memberRemoved,
  22376: rewriteCompacted,
  "15815": forbiddenRequestSent,
  "CVE-2026-33343": forbiddenRequestSent,
  "CVE-2026-33413": forbiddenRequestSent,
  "CVE-2026-44283": forbiddenRequestSent,
  "GHSA-xg4h-6gfc-h4m8": forbiddenRequestSent,
  "auth-snapshot": snapshotWithUsers,
  "empty-hash": emptyStoreHashed,
  "lost-snapshot": powerLossUndidSnapshot,
  "prev-kv": newWatchLackedPrevKv,
  "refused-url": refusedUpdateReplayed,
  "late-commit": removedWhileCompacting,
};

function direct(text: string): TriggerEvidence {
  return { strength: "direct", text };
}

function circumstantial(text: string): TriggerEvidence {
  return { strength: "circumstantial", text };
}

function sentence({ member, atNs }: Pick<LogEntry, "member" | "atNs">, did: string): string {
  return `at ${formatTimestamp(atNs)}, ${member} ${did}`;
}

/** Direct evidence from the last of `entries`, if there is one. */
function shownBy(entries: readonly LogEntry[], did: string): TriggerEvidence | undefined {
  const last = entries.at(-1);
  return last && direct(sentence(last, did));
}

/** The log of the process that had the symptom, up to then. */
function ownProcess({ member, atNs }: Onset, facts: RunFacts): Parameters<typeof logged>[2] {
  return { member, fromNs: processStartNs(facts, member, atNs), untilNs: atNs };
}

/**
 * The first member's entry, if `find` has one for every member that failed to serve. A bug of one member does not
 * explain the outage of another, nor one whose members are unknown.
 */
function onEachMember(
  { members }: Onset,
  find: (member: string, atNs: number) => LogEntry | undefined,
): LogEntry | undefined {
  const entries = [...(members ?? [])].map(([member, atNs]) => find(member, atNs));
  return entries.includes(undefined) ? undefined : entries[0];
}

function hasWrongState(all: readonly Onset[]): boolean {
  return all.some((onset) => familyOf(onset) === "wrong state");
}

/** The counterexample is the trigger: a read of the wait queue at the revision of the grant, without the waiter. */
function leaseEndedInQueue({ wrong, against }: Onset): TriggerEvidence | undefined {
  if (wrong === undefined || against === undefined) return undefined;
  const wait = `from ${formatTimestamp(wrong.startNs)} to ${formatTimestamp(wrong.endNs)}`;
  return direct(`${wrong.actor} left the queue while its Lock call waited, ${wait}`);
}

/** 3.5 saved no change to a member in its database, not even its name, and 3.6 loads the members from there. */
function memberUpdateUnsaved({ symptom, atNs }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  if (symptom.kind === "crash")
    return shownBy(logged(facts, "learner-promoted", { untilNs: atNs }), "promoted a learner");
  const upgrades = facts.plan.faults.filter(({ fault }) => fault.kind === "upgrade").map(({ name }) => name);
  const upgrade = facts.events
    .filter((event) => event.kind === "fault-injected")
    .find((event) => upgrades.includes(event.fault) && event.atNs < atNs);
  return upgrade && circumstantial(`at ${formatTimestamp(upgrade.atNs)}, ${upgrade.description}`);
}

/** A snapshot hands the database's outdated roles to a new member in one upgrade, and on to another in the next. */
function snapshotsInTwoUpgrades({ atNs }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const { plan, events } = facts;
  const names = plan.faults.flatMap(({ name, fault }) => (fault["by"] === "replacement" ? name : []));
  const [first, second] = events.filter((event) => event.kind === "fault-injected" && names.includes(event.fault));
  // The fix restores the roles, but not the names.
  const mismatches = events.flatMap((event) => (event.kind === "metadata-compared" ? event.mismatches : []));
  if (!first || !second || !mismatches.some(({ values }) => Object.values(values).includes(LEARNER))) return undefined;
  const carrier = logged(facts, "snapshot-applying", { fromNs: first.atNs, untilNs: second.atNs }).at(-1);
  const [heir] = logged(facts, "snapshot-applying", { fromNs: second.atNs, untilNs: atNs });
  const text = `${carrier?.member} got a snapshot in one upgrade by replacement, and ${heir?.member} in the next`;
  return carrier && heir && { strength: "sufficient", text };
}

function wallClockJumped(_: Onset, { plan, events }: RunFacts): TriggerEvidence | undefined {
  const jumps = plan.faults.filter(({ fault }) => fault["jump"] !== undefined).map(({ name }) => name);
  const jump = events.filter((event) => event.kind === "fault-injected").find(({ fault }) => jumps.includes(fault));
  if (jump === undefined) return undefined;
  return direct(`at ${formatTimestamp(jump.atNs)}, ${jump.description}`);
}

function acknowledgedAtKill(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const { symptom, against, atNs } = onset;
  const isLoss = familyOf(onset) === "stale read" || (symptom.kind === "violation" && symptom.class === "lost write");
  if (facts.plan.members > 1 || !isLoss || against?.outcome !== "ok") return undefined;
  const kill = restartsUntil(facts, atNs).find(
    ({ startNs, endNs }) => startNs - MOMENT_NS <= against.endNs && against.endNs <= endNs,
  );
  const acknowledged = `acknowledged revision ${against.revision} at ${formatTimestamp(against.endNs)}`;
  return kill && circumstantial(`the only member ${acknowledged}, and went down at ${formatTimestamp(kill.startNs)}`);
}

function permissionsReloaded({ atNs }: Onset, facts: RunFacts, all: readonly Onset[]): TriggerEvidence | undefined {
  const isRefused = all.some(({ symptom }) =>
    [null, "wrong denial"].some((name) => matches(symptom, { check: "auth", class: name })),
  );
  const [snapshot] = logged(facts, "snapshot-applying", { untilNs: atNs });
  if (!isRefused || snapshot === undefined) return undefined;
  return { strength: "sufficient", text: sentence(snapshot, "loaded its users from a snapshot") };
}

/** A defragmentation commits the pending writes without their index, and the next commit repairs that. */
function killedAfterDefragment({ atNs }: Onset, facts: RunFacts, all: readonly Onset[]): TriggerEvidence | undefined {
  const kill = restartsUntil(facts, atNs).findLast((restart) => followsDefragment(facts, restart));
  if (kill === undefined || !hasWrongState(all)) return undefined;
  const restart = { member: kill.member, atNs: kill.endNs };
  return circumstantial(sentence(restart, "restarted, having gone down during or just after a defragmentation"));
}

function progressRequested({ member = "", atNs }: Onset, { requests }: RunFacts): TriggerEvidence | undefined {
  const requestedNs = requests.progressRequestedNs.get(member);
  if (requestedNs === undefined || requestedNs > atNs) return undefined;
  return direct(`watchers requested progress notifications from ${member}, first at ${formatTimestamp(requestedNs)}`);
}

function leaderPaused({ atNs }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const pause = leaderPauseBefore(facts, atNs);
  if (pause === undefined) return undefined;
  const { member, startNs, endNs } = pause;
  return direct(`the leader ${member} was paused from ${formatTimestamp(startNs)} to ${formatTimestamp(endNs)}`);
}

function snapshotDuringWatch({ member, atNs, against }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  if (against === undefined) return undefined;
  const during = { member, fromNs: against.startNs - MOMENT_NS, untilNs: atNs };
  return shownBy(logged(facts, "snapshot-applying", during), "applied a snapshot while the watch was open");
}

/** The watch went on at the compaction revision or later, where it should have been cancelled. */
function compactionPassedWatch({ member, atNs, wrong, against }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const missed = against?.revision ?? Infinity;
  const passing = logged(facts, "compacted", { member, untilNs: atNs }).find(({ revision = 0 }) => revision > missed);
  if (passing === undefined || (wrong?.revision ?? 0) <= missed) return undefined;
  return direct(sentence(passing, `compacted revision ${passing.revision}, before the watch had received ${missed}`));
}

/** The store restarts below the revision that it was compacting, so that very revision is missing or used again. */
function killedWhileCompactingDelete(
  { symptom, atNs, against }: Onset,
  facts: RunFacts,
  all: readonly Onset[],
): TriggerEvidence | undefined {
  const resumed = logged(facts, "compaction-resumed", { untilNs: atNs }).findLast(
    ({ revision = 0 }) => !facts.requests.putRevisions.has(revision),
  );
  const isOnlyOfWatch = symptom.kind === "violation" && symptom.check === "watch" && !hasWrongState(all);
  if (resumed === undefined || isOnlyOfWatch) return undefined;
  const text = sentence(resumed, `restarted within the compaction of revision ${resumed.revision}, a deletion`);
  if (against?.revision === resumed.revision) return direct(text);
  return hasWrongState(all) ? circumstantial(text) : undefined;
}

function secondSnapshot(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const process = ownProcess(onset, facts);
  const received = logged(facts, "snapshot-received", process);
  // etcd also logs "applied snapshot" while the panic unwinds, so only the entries before the last arrival count.
  const applied = logged(facts, "snapshot-applied", { ...process, untilNs: received.at(-1)?.atNs ?? onset.atNs });
  const pending = received.slice(applied.length);
  return shownBy(pending.slice(1), "received a snapshot before it had applied the previous one");
}

function watchFromCompaction(
  { atNs, counterexample, wrong, against }: Onset,
  facts: RunFacts,
  activity: "compacted" | "compaction-resumed",
): TriggerEvidence | undefined {
  const start = counterexample?.steps.find((step) => step !== wrong && step !== against)?.revision ?? 0;
  const missed = against?.revision ?? start;
  if (missed !== start || !facts.requests.mayHaveDeleted(start)) return undefined;
  const compactions = logged(facts, activity, { untilNs: atNs }).filter(({ revision }) => revision === start);
  const did = activity === "compacted" ? "compacted" : "resumed the compaction of";
  return shownBy(compactions, `${did} revision ${start}, which is the watch's start and has the missed delete`);
}

/** A member skips the read, and so applies the put, unless a client is waiting for its response. */
function compactedReadInWrite(onset: Onset, facts: RunFacts, all: readonly Onset[]): TriggerEvidence | undefined {
  const compacted = logged(facts, "compacted", { untilNs: onset.atNs }).reduce(
    (highest, { revision = 0 }) => Math.max(highest, revision),
    0,
  );
  const readRevision = ({ request }: OperationRecord): number => (request.kind === "put" ? (request.at ?? 0) : 0);
  const earlier = facts.requests.lookBacks.filter(
    (txn) => txn.startNs <= onset.atNs && (txn.outcome.kind === "failed" || readRevision(txn) < compacted),
  );
  const text = (txn: OperationRecord): string =>
    sentence(
      { member: txn.member, atNs: txn.startNs },
      `was sent a transaction that puts ${txn.request.key} and reads the compacted revision ${readRevision(txn)}`,
    );
  const shown = earlier.find(({ id }) => id === onset.against?.operation);
  if (shown !== undefined) return direct(text(shown));
  const rejected = earlier.find(({ outcome }) => outcome.kind === "failed");
  const first = rejected ?? earlier[0];
  if (first === undefined || !hasWrongState(all)) return undefined;
  if (rejected !== undefined && facts.plan.members > 1) return { strength: "sufficient", text: text(rejected) };
  const isReplayed = restartsUntil(facts, onset.atNs).some(({ endNs }) => endNs > first.startNs);
  const unanswered = earlier.find(({ outcome }) => outcome.kind === "unknown");
  const suspect = isReplayed ? first : unanswered;
  return suspect && circumstantial(text(suspect));
}

/** A member that skips the read also skips its permission check, and so applies a transaction that was denied. */
function deniedReadInWrite(
  { atNs }: Onset,
  { requests }: RunFacts,
  all: readonly Onset[],
): TriggerEvidence | undefined {
  const denied = requests.deniedReadWrites.findLast(({ startNs }) => startNs <= atNs);
  if (denied === undefined || !hasWrongState(all)) return undefined;
  return circumstantial(sentence({ ...denied, atNs: denied.startNs }, "denied a transaction that reads and writes"));
}

function defragmentFailed(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  return shownBy(logged(facts, "defragment-failed", ownProcess(onset, facts)), "failed to defragment");
}

/** The member serves from the snapshot until it restarts, and only then opens the file that replaced it. */
function defragmentDuringSnapshot(
  { symptom, member, atNs }: Onset,
  facts: RunFacts,
  all: readonly Onset[],
): TriggerEvidence | undefined {
  const isCrash = symptom.kind === "crash";
  const restarts = restartsUntil(facts, atNs);
  const overlapped = logged(facts, "snapshot-applying", { member: isCrash ? member : undefined }).findLast((start) => {
    const restart = restarts.find((later) => later.member === start.member && later.endNs > start.atNs);
    if (restart === undefined) return false;
    const [end] = logged(facts, "snapshot-applied", { member: start.member, fromNs: start.atNs });
    return wasDefragmenting(facts, start.member, start.atNs, Math.min(end?.atNs ?? Infinity, restart.endNs));
  });
  if (overlapped === undefined || !(isCrash || hasWrongState(all))) return undefined;
  const text = sentence(overlapped, "applied a snapshot during a defragmentation, and restarted later");
  return isCrash ? direct(text) : circumstantial(text);
}

function readIndexRetried({ atNs }: Onset, facts: RunFacts, all: readonly Onset[]): TriggerEvidence | undefined {
  const fromNs = atNs - REQUEST_TIMEOUT_NS;
  const retry = logged(facts, "read-index-retried", { fromNs, untilNs: atNs }).at(-1);
  const leaders = leadersOf(facts).filter((leader) => leader.atNs <= atNs + REQUEST_TIMEOUT_NS);
  const successor = leaders.find(
    (leader, i) => leader.atNs >= fromNs && i > 0 && leader.member !== leaders[i - 1]?.member,
  );
  if (retry === undefined || successor === undefined || hasWrongState(all)) return undefined;
  return circumstantial(
    `${sentence(retry, "repeated a ReadIndex request")}; ${sentence(successor, "was the new leader")}`,
  );
}

/** The sender and the receiver of a snapshot make the same assertion. The sender fails it before it logs anything. */
function snapshotAfterRestart(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const restarted = restartsUntil(facts, onset.atNs).map(({ member }) => member);
  const snapshots = logged(facts, "snapshot-applying", ownProcess(onset, facts));
  if (snapshots.length === 0 && restarted.some((member) => member === onset.member) && wasLeading(onset, facts))
    return circumstantial(`${onset.member} led after a restart and had received no snapshot, so it was sending one`);
  if (restarted.every((member) => member === onset.member)) return undefined;
  return shownBy(snapshots, "applied a snapshot, after a restart of its peers");
}

/** Whether the process that had the symptom was the leader then, or a moment before. */
function wasLeading({ member, atNs }: Onset, facts: RunFacts): boolean {
  const startNs = processStartNs(facts, member, atNs);
  const leaders = leadersOf(facts).filter((leader) => startNs <= leader.atNs && leader.atNs <= atNs);
  return leaders.some((leader, i) => leader.member === member && (leaders[i + 1]?.atNs ?? atNs) >= atNs - MOMENT_NS);
}

/** The end of the load cancels every waiter too, so only a burst during a fault counts. */
function waitsCancelledAtOnce(_: Onset, { requests, events }: RunFacts): TriggerEvidence | undefined {
  const healedNs = events.findLast(({ kind }) => kind === "fault-healed")?.atNs ?? 0;
  // A phase-long fault heals only after the load.
  const loadEnd = events.findLast((event) => event.kind === "phase-ended" && event.phase !== FINAL_PHASE);
  const untilNs = Math.min(healedNs, loadEnd?.atNs ?? Infinity);
  for (const [member, timesNs] of requests.abandonedWaitsNs) {
    const atNs = timesNs.find((firstNs, i) => (timesNs[i + CONTROL_RESPONSES_MAX] ?? Infinity) - firstNs < 1e9);
    if (atNs !== undefined && atNs < untilNs)
      return direct(
        sentence({ member, atNs }, `lost more than ${CONTROL_RESPONSES_MAX} waiting calls within a second`),
      );
  }
  return undefined;
}

/** The symptom names the request, which is all that the bug needs. */
function wrongAdminResponse({ symptom }: Onset, { events }: RunFacts): TriggerEvidence | undefined {
  const violation = events
    .filter((event) => event.kind === "admin-violation")
    .find(({ request }) => symptom.kind === "violation" && request === symptom.shape);
  return violation && direct(`at ${formatTimestamp(violation.atNs)}, ${adminFailureText(violation)}`);
}

/** The role must be all that is wrong, and on every member: one that differs has lost something in its restart. */
function updatePromotedLearner({ events }: RunFacts): TriggerEvidence | undefined {
  const comparison = events
    .filter((event) => event.kind === "metadata-compared")
    .find(({ restart, mismatches }) => restart?.method === "MemberUpdate" && mismatches.length > 0);
  if (comparison === undefined) return undefined;
  const listed = comparison.mismatches.flatMap(({ values }) => Object.values(values));
  if (listed.some((value) => value !== VOTER)) return undefined;
  return direct(`at ${formatTimestamp(comparison.atNs)}, every member listed an updated learner as a voter`);
}

function healthDenied(_: Onset, { events }: RunFacts): TriggerEvidence | undefined {
  const { mismatches = [] } = events.find((event) => event.kind === "health-probed") ?? {};
  const denied = mismatches.find(({ isHealthy, reason }) => !isHealthy && classifyError(reason) === "no-user");
  return denied && direct(`${denied.member} denied the read of its own /health, which has no user`);
}

function promotionWithUsers(_: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const unserved = facts.events
    .filter((event) => event.kind === "admin-unserved")
    .find(({ method }) => method === "MemberPromote");
  if (unserved === undefined || (facts.plan.clients.users ?? 0) === 0) return undefined;
  if (leadersOf(facts).findLast(({ atNs }) => atNs <= unserved.atNs)?.member === unserved.member) return undefined;
  return direct(sentence(unserved, "was a follower that had to forward MemberPromote with authentication on"));
}

/** The removed member may crash before it has logged its removal, so its peers' logs count too. */
function memberRemoved({ atNs }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  return shownBy(logged(facts, "member-removed", { untilNs: atNs + MOMENT_NS }), "applied the removal of a member");
}

/** A snapshot also interrupts a compaction, so the interruption alone is no sign of a shutdown. */
function removedWhileCompacting(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  if (memberRemoved(onset, facts) === undefined) return undefined;
  const atCrash = { member: onset.member, fromNs: onset.atNs - MOMENT_NS, untilNs: onset.atNs + MOMENT_NS };
  return shownBy(logged(facts, "compaction-interrupted", atCrash), "interrupted a compaction after a member's removal");
}

/** The crash site names the change that was replayed. */
function restartedAfterRemoval({ member, atNs }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const removals = logged(facts, "member-removed", { member, untilNs: processStartNs(facts, member, atNs) });
  return shownBy(removals, "applied the removal of a member, and restarted later");
}

/** A fixed release also rejects the tokens from before the snapshot, so the evidence is not direct. */
function joinedFromSnapshot(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const snapshot = onEachMember(onset, (member, atNs) =>
    logged(facts, "snapshot-applying", ownProcess({ ...onset, member, atNs }, facts)).find(({ atNs: fromNs }) => {
      const wasEmpty = logged(facts, "store-loaded", { member, untilNs: fromNs }).at(-1)?.revision === 1;
      return wasEmpty && logged(facts, "token-rejected", { member, fromNs }).length > 0;
    }),
  );
  return (
    snapshot && circumstantial(sentence(snapshot, "applied a snapshot to its empty store, and then rejected tokens"))
  );
}

function refusedForSpace({ errorClass }: Onset): TriggerEvidence | undefined {
  if (errorClass !== "no-space") return undefined;
  return direct("transactions without a put were refused for lack of space");
}

function watchDeniedForToken({ errorClass }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  if (errorClass !== "permission-denied") return undefined;
  const rejection = logged(facts, "token-rejected").at(-1);
  return rejection && circumstantial(sentence(rejection, "logged an invalid token"));
}

/** If all members have the same wrong URL for the leader, only the requests that they forward to it show that. */
function refusedUpdateReplayed(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const { symptom, field, errorClass } = onset;
  const [refusal] = logged(facts, "peer-url-refused");
  if (refusal === undefined) return undefined;
  const replaysUntil = (untilNs: number) => logged(facts, "update-replayed", { fromNs: refusal.atNs, untilNs });
  const did = "replayed a MemberUpdate, after a peer URL had been refused";
  if (symptom.kind !== "liveness") return field === "peerURLs" ? shownBy(replaysUntil(onset.atNs), did) : undefined;
  if (errorClass !== "timeout") return undefined;
  // The wrong URL is only in the memory of the process that replayed it, and a leader forwards nothing.
  const replay = onEachMember(onset, (member, atNs) => {
    const leader = leadersOf(facts).findLast((one) => one.atNs <= atNs);
    if (leader === undefined || leader.member === member) return undefined;
    return replaysUntil(atNs).findLast(
      (one) => one.member === member && one.atNs >= processStartNs(facts, member, atNs),
    );
  });
  return replay && circumstantial(sentence(replay, did));
}

function rewriteCompacted(onset: Onset, facts: RunFacts, all: readonly Onset[]): TriggerEvidence | undefined {
  const { rewrites, putRevisions, deleteRevisions } = facts.requests;
  const compactions = logged(facts, "compacted", { untilNs: onset.atNs + MOMENT_NS });
  const compacted = new Set(compactions.map(({ revision = 0 }) => revision));
  const hasUnknownWriter = [...compacted].some((at) => !putRevisions.has(at) && !deleteRevisions.has(at));
  const lost = rewrites.filter(
    ({ startNs, outcome }) =>
      startNs <= onset.atNs && (outcome.kind === "ok" ? compacted.has(outcome.response.revision) : hasUnknownWriter),
  );
  const text = ({ member, startNs, request, outcome }: OperationRecord): string => {
    const compaction =
      outcome.kind === "ok"
        ? `its revision ${outcome.response.revision} was compacted`
        : "it got no response, and a revision without a known writer was compacted";
    const sent = `was sent a transaction that deletes and re-creates ${request.key}`;
    return `${sentence({ member, atNs: startNs }, sent)}; ${compaction}`;
  };
  const shown = lost.find(({ id }) => id === onset.against?.operation);
  if (shown !== undefined) return direct(text(shown));
  if (onset.symptom.kind === "crash") {
    const latest = lost.findLast(({ outcome }) => outcome.kind === "ok") ?? lost.at(-1);
    return latest && direct(text(latest));
  }
  // The key stays in the index until a member rebuilds that from its database.
  const rebuiltNs = Math.max(
    restartsUntil(facts, onset.atNs).at(-1)?.endNs ?? 0,
    logged(facts, "snapshot-applying", { untilNs: onset.atNs }).at(-1)?.atNs ?? 0,
  );
  // A lost key explains a stale read or a missed event of another key only if the members' states went wrong.
  const keys = onset.counterexample?.steps.flatMap(({ entries }) => entries.map(({ key }) => key)) ?? [];
  const isConcerned = (key: string): boolean => keys.length === 0 || keys.includes(key) || hasWrongState(all);
  const dropped = lost.findLast(({ startNs, request }) => startNs < rebuiltNs && isConcerned(request.key));
  return dropped && circumstantial(text(dropped));
}

function snapshotWithUsers(onset: Onset, facts: RunFacts): TriggerEvidence | undefined {
  if ((facts.plan.clients.users ?? 0) === 0) return undefined;
  const recent = { member: onset.member, fromNs: onset.atNs - REQUEST_TIMEOUT_NS, untilNs: onset.atNs };
  return shownBy(logged(facts, "snapshot-applying", recent), "applied a snapshot with authentication on");
}

function hashMonitorRaced({ symptom, member }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const report = loggedFailures(facts.events).find(({ signature }) => matches(loggedWith(signature), symptom));
  const lines = report === undefined ? [] : [report.signature, ...report.lines];
  if (!lines.some((line) => line.includes("monitorKVHash"))) return undefined;
  return shownBy(logged(facts, "snapshot-applying", { member }), "applied a snapshot beside the corruption check");
}

/** The log does not say which revision was hashed, and other workloads may have had keys. */
function emptyStoreHashed({ errorClass }: Onset, facts: RunFacts, all: readonly Onset[]): TriggerEvidence | undefined {
  const [mismatch] = logged(facts, "hash-mismatch");
  if (mismatch === undefined || errorClass !== "corrupt" || hasWrongState(all)) return undefined;
  const compaction = logged(facts, "compacted", { member: mismatch.member, untilNs: mismatch.atNs }).at(-1);
  // Further compactions can come between the hash and its log entry, so prefer the revision that the entry names.
  const compactedRevision = mismatch.revision ?? compaction?.revision ?? 0;
  if (compactedRevision <= 0 || facts.requests.emptiedRevision() < compactedRevision) return undefined;
  return circumstantial(sentence(mismatch, "found different hashes, after a compaction and a delete of the last key"));
}

/** 20271 also brings the old database back, so a snapshot that overlapped a defragmentation does not count. */
function powerLossUndidSnapshot({ atNs }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  for (const { member, atNs: fromNs } of logged(facts, "snapshot-applying")) {
    const [applied, reopened] = logged(facts, "store-loaded", { member, fromNs, untilNs: atNs });
    if (applied?.revision === undefined || reopened?.revision === undefined) continue;
    if (reopened.revision >= applied.revision || wasDefragmenting(facts, member, fromNs, applied.atNs)) continue;
    if (!lostPower(facts, member, fromNs, reopened.atNs)) continue;
    const restarted = sentence(reopened, `restarted at revision ${reopened.revision} after a power loss`);
    return direct(`${restarted}, although it had applied a snapshot of revision ${applied.revision}`);
  }
  return undefined;
}

function newWatchLackedPrevKv({ wrong }: Onset, { requests }: RunFacts): TriggerEvidence | undefined {
  if (wrong === undefined || !requests.earlyWithoutPrevKvNs.has(wrong.endNs)) return undefined;
  return direct(`the event of ${wrong.actor} had no prev_kv, and neither had any before it on that watch`);
}

interface ApiSettings {
  readonly permissions?: string;
  readonly edgeValues?: boolean;
  readonly mix?: Readonly<Record<string, number>>;
}

export function apiOf({ plan }: Pick<RunFacts, "plan">): ApiSettings {
  return plan["api"] ?? {};
}

/** Each hole has a class of its own, so the request of the counterexample is the trigger. */
function forbiddenRequestSent({ wrong }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  if (wrong === undefined || apiOf(facts).permissions === undefined) return undefined;
  return direct(sentence({ member: wrong.member, atNs: wrong.endNs }, `accepted such a request from ${wrong.actor}`));
}

/** Such watches are sent throughout the load, but a member refuses them from its first compaction on. */
function watchedFromNegative(
  { symptom, member, against }: Onset,
  facts: RunFacts,
  all: readonly Onset[],
): TriggerEvidence | undefined {
  const { edgeValues, mix = {} } = apiOf(facts);
  if (edgeValues !== true || !(mix["watch"] || mix["watch-past"]) || hasWrongState(all)) return undefined;
  const { failures = [] } = facts.events.find((event) => event.kind === "recovery-probed") ?? {};
  const lacksOnlyEvents = failures.length > 0 && failures.every(({ shape }) => shape === "watch-event");
  if (symptom.kind === "liveness" && !lacksOnlyEvents) return undefined;
  if (logged(facts, "compacted", { member, untilNs: against?.startNs ?? Infinity }).length > 0) return undefined;
  return circumstantial("the plan watches from revision -1, and no compaction came before the missed event");
}

function negativeLeaseReloaded({ atNs }: Onset, facts: RunFacts): TriggerEvidence | undefined {
  const { edgeValues, mix = {} } = apiOf(facts);
  // The first wrong revision can be one that the others applied while the member was down.
  const restarts = restartsUntil(facts, Infinity)
    .filter(({ startNs }) => startNs <= atNs)
    .map(({ member, endNs }) => ({ member, atNs: endNs }));
  const reload = [...logged(facts, "snapshot-applying", { untilNs: atNs }), ...restarts].at(-1);
  if (edgeValues !== true || !mix["lease"] || reload === undefined) return undefined;
  return circumstantial(sentence(reload, "loaded its leases, in a plan that grants negative ids"));
}
