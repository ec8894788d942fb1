/** Warns when the lists of Kubernetes' API servers have not tested what the plan asked for. */

import type { RunEvent } from "../../model/events.ts";
import { formatDuration, plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { mayRelist, type Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";

const NONE =
  "No relist arose: no watch stayed cancelled for kubernetes.relistAfter, or the load ended before its member had a leader again";
const UNMEASURED = "The relist was not measured: it arose outside the measured phases";
const INCOMPLETE =
  "No list of the relist completed: each failed, had a page that exceeded clients.deadline, or outlasted the load";

export function relistWarnings(plan: Plan, { relists, stretches = [] }: Samples): readonly Evidence[] {
  if (relists?.completed === 0) return [{ subject: "relist", kind: "warning", summary: INCOMPLETE }];
  if (!mayRelist(plan) || stretches.some(({ isRelist }) => isRelist)) return [];
  return [{ subject: "relist", kind: "warning", summary: relists === undefined ? NONE : UNMEASURED }];
}

/** Large lists are too rare for the limit on the error rate, and one without a response is not checked. */
export function unansweredListWarnings(
  { keys, clients }: Pick<Plan, "keys" | "clients">,
  events: readonly RunEvent[],
): readonly Evidence[] {
  const unanswered = events.filter(({ kind }) => kind === "list-unanswered").length;
  if (unanswered === 0) return [];
  const deadline = formatDuration(clients.deadlineMs * 1e6);
  const summary =
    `${plural(unanswered, "unpaginated list")} timed out or broke off, and went unchecked; ` +
    `${plural(keys.count, "key")} may need a clients.deadline above ${deadline}`;
  return [{ subject: "lists", kind: "warning", summary }];
}
