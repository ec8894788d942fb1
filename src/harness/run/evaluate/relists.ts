/** Warns when a plan has asked for a relist, and its run has measured none. */

import type { Evidence } from "../../model/outcome.ts";
import { mayRelist, type Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";

const NONE =
  "No relist arose: no watch stayed cancelled for kubernetes.relistAfter, or the load ended before its member had a leader again";
const UNMEASURED = "The relist was not measured: it arose outside the measured phases";

export function relistWarnings(plan: Plan, { relists, stretches = [] }: Samples): readonly Evidence[] {
  if (!mayRelist(plan) || stretches.some(({ isRelist }) => isRelist)) return [];
  return [{ subject: "relist", kind: "warning", summary: relists === undefined ? NONE : UNMEASURED }];
}
