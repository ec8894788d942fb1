/**
 * The rules that hold for any store and any bug: which symptoms follow from an earlier one, and what a cause is called.
 * A name has only what one bug repeats from run to run, so it leaves out the request that happened to notice it.
 */

import { memberEvents } from "../checks/divergence.ts";
import { type Divergence, divergenceTitle, lastEventsText, oddMembers, showedNs } from "../model/divergence.ts";
import { type Failure, failureText, isLogged, type Violation } from "../model/failure.ts";
import { effectiveSettings } from "../plan/effective-settings.ts";
import { type AnomalyClass, STALE_READ_CLASSES, WRONG_STATE_CLASSES } from "../policy/anomaly-classes.ts";
import type { RunFacts } from "./facts.ts";
import type { Onset } from "./onsets.ts";
import { explainsOutage, isOfRequests, outageName } from "./outages.ts";
import { type Absence, leaderPauseBefore, logged, MOMENT_NS, restartsUntil, wasDefragmenting } from "./timeline.ts";

type Family =
  | "wrong state"
  | "stale read"
  | "premature expiry"
  | "progress notification out of order"
  | "repeated or reordered event"
  | "event before the start of its watch";

/** The classes of anomaly that one defect causes interchangeably. Each other class is a family of its own. */
const FAMILIES: Readonly<Record<Family, readonly AnomalyClass[]>> = {
  "wrong state": WRONG_STATE_CLASSES,
  "stale read": STALE_READ_CLASSES,
  "premature expiry": ["premature expiry"],
  "progress notification out of order": ["premature progress notification", "stale progress notification"],
  "repeated or reordered event": ["duplicate event", "reordered event"],
  "event before the start of its watch": ["early event"],
};

/** A watch stream contradicts itself in these, which no contents of the store explain. */
const OF_THE_STREAM: readonly AnomalyClass[] = [...FAMILIES["progress notification out of order"], "early event"];
const READ_CHECKS: readonly string[] = ["linearizable", "serializable", "lists", "converged"];
/** The checks whose guarantees rest on leases. */
const SESSION_CHECKS: readonly string[] = ["lock", "recipes"];

/** Files of findings store this name for any wrong state that is not traced to a restart or a snapshot. */
const WITHOUT_RECOVERY = "wrong state in normal operation";
const PLAIN_RESTART = "a restart";

/** How long after a snapshot a watch can receive what that made the member send. */
const SNAPSHOT_REACH_NS = 5e9;

/** `all` are the onsets of the same run. */
export function familyOf({ symptom }: Onset, all: readonly Onset[] = []): Family | null {
  if (symptom.kind !== "violation") return null;
  if (symptom.check === "hashes") return "wrong state";
  if (symptom.shape === "progress notification") return "progress notification out of order";
  const families = Object.keys(FAMILIES) as Family[];
  const family = families.find((name) => FAMILIES[name].some((member) => member === symptom.class)) ?? null;
  // A read is often the first to meet a wrong state, and only a later request proves that it lasts.
  const isRead = READ_CHECKS.includes(symptom.check) && family !== "premature expiry" && symptom.class !== undefined;
  return isRead && all.some((other) => familyOf(other) === "wrong state") ? "wrong state" : family;
}

/** Whether two symptoms are the same defect in other words. */
export function isAlike(root: Onset, later: Onset, all: readonly Onset[]): boolean {
  if (isOfRequests(root.symptom) && isOfRequests(later.symptom)) return true;
  if (root.symptom.kind !== "violation" || later.symptom.kind !== "violation") return false;
  // The checker gives a violation that follows from a finding that finding's class, and no time.
  if (later.atNs === Infinity && later.symptom.class !== undefined && later.symptom.class === root.symptom.class)
    return true;
  const family = familyOf(root, all);
  return family !== null && family === familyOf(later, all);
}

/** Whether `later` can be a consequence of `root`. */
export function explains(root: Onset, later: Onset, all: readonly Onset[]): boolean {
  const { symptom: cause } = root;
  const { symptom: effect } = later;
  const family = familyOf(root, all);
  // A crash has a stack trace, which says more about its cause than the order of events does.
  if (effect.kind === "crash") return false;
  // A member goes on after a data race, mostly without harm, so a frequent one would hide every other cause.
  if (isLogged(cause)) return false;
  if (effect.kind === "liveness" && cause.kind === "liveness") return explainsOutage(cause, effect, symptomsOf(all));
  // A change of members waits until the list has the roles that it expects.
  if (cause.kind === "violation" && cause.class === "changed member")
    return effect.kind === "liveness" ? effect.cause === "membership-timeout" : effect.class === "wrong member list";
  if (effect.kind === "liveness") return cause.kind === "crash" || family === "wrong state";
  if (cause.kind !== "violation") return false;
  if (family === "wrong state") return !OF_THE_STREAM.some((name) => name === effect.class);
  if (family === "premature expiry" && SESSION_CHECKS.includes(effect.check)) return true;
  if (isExplainedByChecker(effect, later)) return family === "premature expiry" || READ_CHECKS.includes(cause.check);
  return cause.check === effect.check && SESSION_CHECKS.includes(cause.check);
}

function symptomsOf(onsets: readonly Onset[]): readonly Failure[] {
  return onsets.map(({ symptom }) => symptom);
}

/** A check of the reference model lists no finding for what follows from the finding of another. */
function isExplainedByChecker({ check, class: name }: Violation, { atNs }: Onset): boolean {
  return name === undefined && atNs === Infinity && (check === "watch" || READ_CHECKS.includes(check));
}

/** Names the cause of `root`, which is the earliest of `onsets`, the symptoms that it has caused. */
export function causeName(root: Onset, onsets: readonly Onset[], facts: RunFacts): string {
  const { symptom, atNs, member, frames = [] } = root;
  if (symptom.kind === "crash") return failureText(symptom) + (frames.length > 0 ? ` in ${frames.join(" < ")}` : "");
  if (symptom.kind === "liveness") return outageName(symptom, symptomsOf(onsets), facts.events);
  const family = familyOf(root, onsets);
  if (family === "wrong state") return wrongStateName(symptom, atNs, onsets, facts);
  const name = family ?? failureText({ ...symptom, shape: undefined });
  if (family === "premature expiry" && leaderPauseBefore(facts, atNs) !== undefined)
    return `${name} after a pause of the leader`;
  const snapshots = logged(facts, "snapshot-applying", { member, fromNs: atNs - SNAPSHOT_REACH_NS, untilNs: atNs });
  return symptom.check === "watch" && snapshots.length > 0 ? `${name} after a snapshot` : name;
}

/** Which request meets a wrong state first is chance. What tells such bugs apart is how the state came about. */
function wrongStateName(first: Violation, atNs: number, onsets: readonly Onset[], facts: RunFacts): string {
  const violations = symptomsOf(onsets).filter((symptom) => symptom.kind === "violation");
  if (violations.every(({ check }) => check === "hashes")) return "different hashes";
  const classes = new Set(violations.flatMap(({ check, class: name }) => name ?? (check === "hashes" ? check : [])));
  // A rejected write that took effect points to how requests are applied, even if a restart came before it.
  const recovery = classes.has("failed write applied") ? null : lastRecovery(facts, atNs);
  if (recovery !== null) return `wrong state after ${recovery}`;
  // Members that agree, and are wrong in a single way, have a mistake in one kind of request.
  const isSingleMistake = classes.size === 1 && !classes.has("diverged members");
  return isSingleMistake ? (first.class ?? first.check) : WITHOUT_RECOVERY;
}

/** A title for a cause whose stored name would deny the run's faults; undefined for any other. */
export function correctedName(
  cause: string,
  { member, atNs, against }: Onset,
  { events }: RunFacts,
): string | undefined {
  if (cause !== WITHOUT_RECOVERY) return undefined;
  const own = member === undefined ? [] : memberEvents(events, member, Math.max(atNs, against?.endNs ?? 0));
  if (own.length > 0) return `wrong state after ${lastEventsText(own)}`;
  return events.some(({ kind }) => kind === "fault-injected") ? "wrong state" : undefined;
}

/** Names the odd member and what last happened to it. Its log may tell more than the run's events. */
export function divergenceName(divergence: Divergence, facts: RunFacts): string {
  const [odd, ...others] = oddMembers(divergence);
  if (odd === undefined || others.length > 0) return divergenceTitle(divergence);
  const events = facts.events.filter((event) => !("member" in event) || event.member === odd.member);
  const log = facts.log.filter(({ member }) => member === odd.member);
  const recovery = lastRecovery({ ...facts, events, log }, showedNs(divergence));
  return divergenceTitle(divergence, recovery === null || recovery === PLAIN_RESTART ? undefined : recovery);
}

/** How a member last rebuilt its state before `untilNs`; null if none has. */
function lastRecovery(facts: RunFacts, untilNs: number): string | null {
  const restarts = restartsUntil(facts, untilNs);
  const last = restarts.at(-1);
  if (logged(facts, "snapshot-applying", { fromNs: last?.endNs ?? 0, untilNs }).length > 0) return "a snapshot";
  if (last === undefined) return null;
  const together = restarts.filter(({ endNs }) => endNs >= last.startNs);
  if (together.some((restart) => followsDefragment(facts, restart))) return "a defragmentation and a restart";
  const resumed = logged(facts, "compaction-resumed", { fromNs: last.startNs, untilNs });
  return resumed.length > 0 ? "a restart during a compaction" : PLAIN_RESTART;
}

/** Whether the member went down during a defragmentation, or before its next periodic commit after one. */
export function followsDefragment(facts: RunFacts, { member, startNs, endNs }: Absence): boolean {
  const batchMs = effectiveSettings(facts.plan).batchIntervalMs;
  return wasDefragmenting(facts, member, startNs - batchMs * 1e6 - MOMENT_NS, endNs);
}
