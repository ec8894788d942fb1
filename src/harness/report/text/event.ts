/** Describes run events for the report's timeline and the terminal. */

import { adminFailureText } from "../../model/admin.ts";
import { slowPatternText } from "../../model/doubts.ts";

import type { RunEvent } from "../../model/events.ts";
import { emptyLogText, loggedText, refusalText, stopTimeoutText } from "../../model/exit-texts.ts";
import { formatCounts, formatDuration, formatFaultMetric, formatRoughDuration, plural } from "../../model/format.ts";
import { mismatchText } from "../../model/metadata.ts";
import type { RestoreCost } from "../../model/restore.ts";
import { testResultText } from "../../model/tests.ts";
import { faultMetricLabel } from "./fault-metric-labels.ts";

/** Several sites are named only if that takes at most this many characters. */
const NAMED_SITES_MAX_LENGTH = 200;

function sitesText(sites: readonly string[]): string {
  const names = sites.join(", ");
  return sites.length > 1 && names.length > NAMED_SITES_MAX_LENGTH ? plural(sites.length, "site") : names;
}

/** A one-line description of an event. */
export function eventText(event: RunEvent): string {
  switch (event.kind) {
    case "preloaded":
      return preloadText(event);
    case "phase-started":
      return `phase "${event.phase}" begins`;
    case "phase-ended":
      return `phase "${event.phase}" ends`;
    case "slice-started":
      return `a slice of phase "${event.phase}" begins`;
    case "slice-ended":
      return `a slice of phase "${event.phase}" ends`;
    case "cluster-lost":
      return event.sinceNs === undefined
        ? "the cluster is lost"
        : `the cluster is lost; its downtime began ${formatDuration(event.atNs - event.sinceNs)} earlier`;
    case "cluster-restored":
      return `the cluster is restored at revision ${event.revision}: ${restoreCostText(event)}`;
    case "interrupted":
      return `interrupted by ${event.signal}`;
    case "converged":
      return convergedText(event);
    case "watchers-waited":
      return event.caughtUp ? "every watcher has caught up" : "a watcher has not caught up";
    case "recovery-probed":
      return recoveryProbeText(event);
    case "health-probed":
      return event.mismatches.length === 0
        ? "the health endpoints agree with the reads"
        : `the health endpoint of ${event.mismatches.map(({ member }) => member).join(", ")} disagrees with the reads`;
    case "log-unchecked":
      return `the logs are not checked in full: ${event.reason}`;
    case "log-empty":
      return emptyLogText(event);
    case "pattern-timed-out":
      return slowPatternText(event);
    case "leases-revoked":
      return `expired leases revoked, from the members' counters: ${formatCounts(event.counts)}`;
    case "relist-started":
    case "relist-ended":
    case "lists-timed-out":
      return listsText(event);
    case "metadata-compared":
      return event.mismatches.map(mismatchText)[0] ?? "no mismatch in the members' metadata";
    case "audited":
      return `the audit's ${event.part} took ${formatDuration(event.atNs - event.startNs)}`;
    case "audit-skipped":
      return `the audit's ${event.part} were left out`;
    case "observed":
    case "note":
    case "test-event":
      return event.text;
    case "test-ended":
      return testResultText(event);
    case "check-denied":
      return `the check ${event.check} ${event.isDefault ? "is left out" : "will be INCONCLUSIVE"}: ${event.reason}`;
    case "ended-early":
      return `the run ends early: ${event.reason}`;
    case "harness-broke":
      return event.reason;
    default:
      return isOfMember(event) ? memberEventText(event) : faultEventText(event);
  }
}

/** The events of a fault's own requests name a member too. */
type MemberEvent = Exclude<Extract<RunEvent, { member: string }>, { fault: string }>;

function isOfMember(event: RunEvent): event is MemberEvent {
  return event.kind === "member-refused" || ("member" in event && !("fault" in event));
}

function memberEventText(event: MemberEvent): string {
  switch (event.kind) {
    case "member-started":
      return `${event.member} started (pid ${event.pid})`;
    case "member-exited":
      return exitText(event);
    case "member-refused":
      return refusalText(event);
    case "failure-logged":
      return loggedText(event);
    case "stop-timed-out":
      return stopTimeoutText(event);
    case "goroutines-dumped":
      return `${event.member} was stopped with SIGQUIT, so its log ends with a goroutine dump`;
    case "member-added":
      return `${event.member} was added as a ${event.isLearner ? "learner" : "voter"}`;
    case "member-promoted":
      return `${event.member} was promoted to a voter`;
    case "member-removed":
      return `${event.member} was removed from the cluster`;
    case "member-replaced":
      return `${event.member} was replaced: the member list has ${event.memberId} in place of ${event.formerId}`;
    case "leader":
      return `${event.member} leads term ${event.term}`;
    case "election":
      return `${event.member} is in term ${event.term} without a leader`;
    case "list-unanswered":
      return `${event.member} did not answer an unpaginated list`;
    case "snapshot-sent":
      return `${event.member} is sending a snapshot to ${event.to ?? "a peer"}`;
  }
}

function faultEventText(event: Extract<RunEvent, { fault: string } | { kind: "caught-up" }>): string {
  switch (event.kind) {
    case "fault-injected":
      return `fault ${event.fault}: ${event.description}`;
    case "fault-unproven":
      return `fault ${event.fault} could not be verified: ${event.reason}`;
    case "admin-unserved":
    case "backup-corrupt":
    case "admin-violation":
      return `fault ${event.fault}: ${adminFailureText(event)}`;
    case "calls-started":
      return `fault ${event.fault} begins maintenance calls`;
    case "calls-ended":
      return `fault ${event.fault} has no maintenance call under way`;
    case "fault-stepped":
      return `${event.fault}: ${event.member} is ${event.standing}`;
    case "caught-up":
      return `${event.members.join(", ")} caught up`;
    case "fault-healed":
      return event.silenceNs === undefined
        ? `fault ${event.fault} healed`
        : `fault ${event.fault} healed; TCP may take ${formatRoughDuration(event.silenceNs)} to retransmit`;
    case "fault-unhealed":
      return `fault ${event.fault} could not be healed: ${event.reason}`;
    case "alarm-disarmed":
      return `fault ${event.fault} disarmed the NOSPACE alarm${event.isKept ? ", but the store kept it" : ""}`;
    case "fault-measured":
      return `fault ${event.fault}: ${event.figures.map((each) => `${faultMetricLabel(each.name)} ${formatFaultMetric(each)}`).join(", ")}`;
    case "lock-sites":
      return `fault ${event.fault} acted at ${sitesText(event.sites)}`;
    case "round-trips": {
      const trips = Object.entries(event.membersNs).map(
        ([name, ns]) => `${name} ${ns === null ? "no response" : formatDuration(ns)}`,
      );
      return `round-trip times ${event.when} ${event.fault}: ${trips.join(", ")}`;
    }
  }
}

export function restoreCostText({ lostWrites, lostRevisions, downtimeNs }: RestoreCost): string {
  const lost = `${plural(lostWrites, "acknowledged write")} lost (${plural(lostRevisions, "revision")})`;
  return `${lost}, ${formatDuration(downtimeNs)} of downtime`;
}

function exitText(event: Extract<RunEvent, { kind: "member-exited" }>): string {
  if (event.refusal !== undefined) return `${event.member} did not start: ${event.refusal}`;
  const ended = event.signal === null ? `exited with code ${event.code}` : `was terminated by ${event.signal}`;
  const reason = event.reason === undefined ? "" : ` (${event.reason})`;
  return `${event.member} ${ended}${event.crashed ? `: crashed${reason}` : event.planned ? reason : " (not planned)"}`;
}

function listsText(event: Extract<RunEvent, { apiServers: number } | { lists: number }>): string {
  if (event.kind === "lists-timed-out") return `${event.timeouts} of ${plural(event.lists, "list")} timed out`;
  if (event.kind === "relist-started") return `relist by ${plural(event.apiServers, "API server")} begins`;
  return `relist ends: ${event.completed} of ${plural(event.apiServers + (event.laterLists ?? 0), "list")} completed`;
}

function preloadText({ keys, startNs, atNs, failure }: Extract<RunEvent, { kind: "preloaded" }>): string {
  const done = `preloaded ${plural(keys, "key")} in ${formatDuration(atNs - startNs)}`;
  return failure === undefined ? done : `${done}, and gave up (${failure})`;
}

function recoveryProbeText(event: Extract<RunEvent, { kind: "recovery-probed" }>): string {
  const [failure] = event.failures;
  if (failure !== undefined) return `recovery probe: ${failure.shape} failed on ${failure.member}: ${failure.reason}`;
  if (event.members.length === 0) return "recovery probe: skipped, because not every member serves";
  const state = event.finalRevision === undefined ? "" : `; revision ${event.finalRevision} has the final state`;
  if (event.noSpaceErrors !== undefined) return `recovery probe: writes were rejected for lack of space${state}`;
  return `recovery probe: every kind of request (${event.shapes.length}) succeeded on ${event.members.join(", ")}${state}`;
}

function convergedText(event: Extract<RunEvent, { kind: "converged" }>): string {
  const all = Object.entries(event.revisions).map(([member, revision]) => `${member} ${revision}`);
  const agree = event.converged ? "all members converged" : "the members did not converge";
  const reached = `${event.converged ? "every member has" : "not every member has"} reached revision ${event.needed}`;
  // A run without recorded requests has no revision for the members to reach.
  if (event.needed === 0)
    return `${event.converged ? "every" : "not every"} member has responded: revision ${all.join(", ")}`;
  return `${event.needed === undefined ? agree : reached}: revision ${all.join(", ")}`;
}
