/** Warns when the lists of Kubernetes' API servers have not tested what the plan asked for, and says what to change. */

import { LISTS } from "../../checks/lists.ts";
import { type RunEvent, wasCutShort } from "../../model/events.ts";
import { formatCount, formatDuration, plural } from "../../model/format.ts";
import { type Evidence, mapEvidence, sourceName } from "../../model/outcome.ts";
import { LIST_DEADLINE_MAX_MS, listDeadlineMsOf, mayRelist, type Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";

const NONE =
  "No relist arose: no watch stayed cancelled for kubernetes.relistAfter, or the load ended before its member had a leader again";
const UNMEASURED = "The relist was not measured: it arose outside the measured phases";
const INCOMPLETE = "No list of the relist completed: each failed, timed out, or outlasted the load";
const OUTLASTED = "The load ended before the relist did: lengthen the last phase to measure all of it";
/** The default of kube-apiserver's `--request-timeout`. */
const KUBERNETES_DEADLINE_MS = 60_000;

export function relistWarnings(plan: Plan, samples: Samples, events: readonly RunEvent[]): readonly Evidence[] {
  const { relists, stretches = [] } = samples;
  const warnings: Evidence[] = [];
  if (relists?.completed === 0) warnings.push(warning("relist", INCOMPLETE));
  else if (mayRelist(plan) && !stretches.some(({ isRelist }) => isRelist))
    warnings.push(warning("relist", relists === undefined ? NONE : UNMEASURED));
  const hasOutlasted = events.some((event) => event.kind === "relist-ended" && event.stoppedNs !== undefined);
  // Lists that keep timing out would outlast any load.
  if (hasOutlasted && !wasCutShort(events) && timeoutsIn(events) === undefined)
    warnings.push(warning("relist", OUTLASTED));
  return warnings;
}

/**
 * Large lists are too rare for the limit on the error rate, and one without a response is not checked. Faults make some
 * periodic lists time out under any deadline, so those draw a warning only if they are no minority.
 */
export function unansweredListWarnings(
  plan: Plan,
  { relists }: Samples,
  events: readonly RunEvent[],
): readonly Evidence[] {
  const deadline = formatDuration(listDeadlineMsOf(plan) * 1e6);
  const { timeouts = 0, lists = 0 } = timeoutsIn(events) ?? {};
  const hasFailedRelist = relists !== undefined && relists.completed < relists.started;
  if (timeouts > 0 && (hasFailedRelist || timeouts >= lists / 2)) {
    const share = `${formatCount(timeouts)} of ${plural(lists, "list")}`;
    return [warning("lists", `${share} of the run exceeded the deadline of ${deadline}: ${remedyOf(plan)}`)];
  }
  const unanswered = events.filter(({ kind }) => kind === "list-unanswered").length;
  if (unanswered === 0) return [];
  const summary =
    `${plural(unanswered, "unpaginated list")} timed out or broke off, and went unchecked; ` +
    `${plural(plan.keys.count, "key")} may need a kubernetes.listDeadline above ${deadline}`;
  return [warning("lists", summary)];
}

function warning(subject: string, summary: string): Evidence {
  return { subject, kind: "warning", summary };
}

/**
 * Replaces the general advice for the doubts that timed-out lists cause. More load would leave the check `lists` even
 * less, and a store is not suspect for missing a deadline that is too short for its pages.
 */
export function withListAdvice(verdict: Verdict, plan: Plan, events: readonly RunEvent[]): Verdict {
  const counts = timeoutsIn(events);
  if (counts === undefined) return verdict;
  const advice = `The lists timed out: ${remedyOf(plan)}.`;
  const outcome = mapEvidence(verdict.outcome, (evidence) => {
    if (evidence.cause === "unresponsive" && counts.timeouts >= counts.lists / 2)
      return { ...evidence, advice: `${advice} If requests still fail, suspect the store.` };
    const isEmpty = evidence.cause === "nothing-to-check" && sourceName(evidence, "check") === LISTS.name;
    return isEmpty ? { ...evidence, advice } : evidence;
  });
  return { ...verdict, outcome };
}

function timeoutsIn(events: readonly RunEvent[]): Extract<RunEvent, { kind: "lists-timed-out" }> | undefined {
  return events.find((event) => event.kind === "lists-timed-out");
}

function remedyOf(plan: Plan): string {
  const deadlineMs = listDeadlineMsOf(plan);
  if (deadlineMs >= LIST_DEADLINE_MAX_MS) return "lower `keys.count`, since `kubernetes.listDeadline` can be no longer";
  const longerMs = Math.min(LIST_DEADLINE_MAX_MS, Math.max(KUBERNETES_DEADLINE_MS, 2 * deadlineMs));
  return `add \`--set kubernetes.listDeadline=${Math.ceil(longerMs / 1000)}s\`, or lower \`keys.count\``;
}
