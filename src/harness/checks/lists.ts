/** The check of multi-key and historical reads (ranges, pages, streams and counts), and of compaction. */
import { plural } from "../model/format.ts";
import { hasOperation, lacksWorkload } from "../plan/checks.ts";
import type { ModelCheckKind } from "./kind.ts";

export const LISTS: ModelCheckKind = {
  name: "lists",
  label: "Lists and compaction",
  description:
    "Every multi-key read returns a consistent snapshot, and only compacted revisions are rejected as compacted.",
  whenEmpty: "No list request succeeded",
  whyNotApplicable: (plan) => (hasOperation(plan, "look-back") ? null : lacksWorkload(plan, "kubernetes")),
  checksEpochs: true,
  check(_, options) {
    const analysis = options.analysis();
    const done = analysis.uses("lists", "compactions");
    return analysis.result(LISTS, {
      scope: `${plural(analysis.uses("lists"), "list")}, ${plural(done, "compaction")}`,
      success: "every list was a consistent snapshot, and only compacted revisions were rejected",
      features: ["historical reads", "limits", "sorting", "compacted errors"],
    });
  },
};
