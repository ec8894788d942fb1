/** Warns when the lists of Kubernetes' API servers have not tested what the plan asked for. */

import { sum } from "../../../base/sum.ts";
import type { KnownShape } from "../../model/account.ts";
import { formatCount, formatDuration, plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { FULL_LIST_KEYS_MAX, mayRelist, type Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";

const NONE =
  "No relist arose: no watch stayed cancelled for kubernetes.relistAfter, or the load ended before its member had a leader again";
const UNMEASURED = "The relist was not measured: it arose outside the measured phases";
const INCOMPLETE =
  "No list of the relist completed: each failed, had a page that exceeded clients.deadline, or outlasted the load";
const UNPAGINATED: readonly string[] = ["range", "range-stream"] satisfies KnownShape[];

export function relistWarnings(plan: Plan, { relists, stretches = [] }: Samples): readonly Evidence[] {
  if (relists?.completed === 0) return [{ subject: "relist", kind: "warning", summary: INCOMPLETE }];
  if (!mayRelist(plan) || stretches.some(({ isRelist }) => isRelist)) return [];
  return [{ subject: "relist", kind: "warning", summary: relists === undefined ? NONE : UNMEASURED }];
}

/** Large lists are too rare for the limit on the error rate, and one without a response is not checked. */
export function unansweredListWarnings(
  { keys, clients }: Pick<Plan, "keys" | "clients">,
  { account = [] }: Pick<Samples, "account">,
): readonly Evidence[] {
  const totals = account.filter(({ workload, shape }) => workload === "kubernetes" && UNPAGINATED.includes(shape));
  const unanswered = sum(totals.map(({ outcomes }) => outcomes.unknown));
  if (keys.count <= FULL_LIST_KEYS_MAX || unanswered === 0) return [];
  const sent = unanswered + sum(totals.map(({ outcomes }) => outcomes.ok + outcomes.failed));
  const deadline = formatDuration(clients.deadlineMs * 1e6);
  const summary =
    `${formatCount(unanswered)} of ${plural(sent, "unpaginated list")} timed out or broke off, and went unchecked; ` +
    `${plural(keys.count, "key")} may need a clients.deadline above ${deadline}`;
  return [{ subject: "lists", kind: "warning", summary }];
}
