/** The result of `shrink`, as a document. The plan itself is printed before it. */

import { dirname, join } from "node:path";
import { sum } from "../../../base/sum.ts";
import type { Caveat } from "../../model/caveats.ts";
import type { StopSignal } from "../../model/events.ts";
import { formatDuration, plural } from "../../model/format.ts";
import { decideOutcome, interruptEvidence } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { loadDurationMs } from "../../model/plan.ts";
import type { Fact, ResultDocument } from "../../report/document/result.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { rateText } from "./shrink.ts";
import type { ShrinkResult } from "./shrink-run.ts";
import { stockText } from "./stock.ts";
import { controlText, measuredRateText } from "./threshold.ts";

const SUBJECT = "shrink";
/** The comment in the plan's file has the rates without the other faults. */
const FAULTS_MAX = 5;

/** `runCommand` runs the smaller plan. */
export function shrinkDocument(
  original: Plan,
  shrunk: ShrinkResult,
  runCommand: string,
  interruptedBy: StopSignal | null,
): ResultDocument {
  const { plan, failure, after, without, stock, threshold, stoppedBy, runs, file } = shrunk;
  const metric = threshold?.results[0]?.figure;
  const headline = `The smallest plan found in ${plural(runs, "run")} has ${plural(plan.faults.length, "fault")}, and the same failure: ${failure}`;
  const facts: readonly Fact[] = [
    ["before", sizeText(original)],
    [
      "after",
      `${sizeText(plan)}; ${after === null ? "its failure rate was not measured" : measuredRateText(after, threshold)}`,
    ],
    ...without.slice(0, FAULTS_MAX).map(({ fault, rate }): Fact => [`without ${fault}`, rateText(rate)]),
  ];
  return {
    name: SUBJECT,
    outcome: decideOutcome(
      [SUBJECT],
      [{ subject: SUBJECT, kind: "pass", summary: headline }, ...interruptEvidence(SUBJECT, interruptedBy)],
    ),
    headline,
    success: "REPRODUCED",
    proof: [
      { facts },
      threshold === undefined ? null : controlText(plan, threshold),
      stock === undefined ? null : stockText(stock),
    ],
    caveats: caveatsOf(shrunk),
    next: [
      ...(file === null
        ? [{ text: "Copy the plan above, because it could not be saved." }]
        : [
            { text: "Debug the failure with this plan:", command: runCommand },
            { text: "Attach the pack to a bug report. It has the plan and its evidence." },
          ]),
      ...(metric === undefined
        ? []
        : [{ text: `Give \`shrink\`, \`fixed\` or \`bisect\` the plan with \`--check ${metric}\`.` }]),
      ...(stoppedBy === null ? [] : [{ text: "Shrink the new plan to continue the search." }]),
    ],
    terminal: {
      lacksVerbose: true,
      footer:
        file === null
          ? []
          : [
              ["plan", file],
              ["pack", join(dirname(file), RUN_FILES.pack)],
            ],
    },
    json: shrunk,
    sections: [],
  };
}

function caveatsOf({ stoppedBy, doubt }: ShrinkResult): readonly Caveat[] {
  const effect = "A smaller plan may fail too";
  return [
    ...(stoppedBy === null ? [] : [{ effect, cause: stoppedBy, detail: `The plan may not be minimal: ${stoppedBy}.` }]),
    ...(doubt === undefined ? [] : [{ effect, cause: "some runs were inconclusive", detail: doubt }]),
  ];
}

function sizeText(plan: Plan): string {
  const load = formatDuration(loadDurationMs(plan) * 1e6);
  const instances = sum((plan.apps ?? []).map(({ count }) => count));
  const apps = instances === 0 ? "" : `, ${plural(instances, "instance")}`;
  return `${plural(plan.members, "member")}${apps}, ${plural(plan.faults.length, "fault")}, ${load} of load`;
}
