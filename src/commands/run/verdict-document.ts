/** The result of one run or history, as far as its verdict tells it: the proof, the warnings and the next steps. */

import { join } from "node:path";
import { findingLines } from "../../harness/checks/findings.ts";
import type { Invocation } from "../../harness/invocation.ts";
import { commandText } from "../../harness/invocation.ts";
import { DOUBTS } from "../../harness/model/doubts.ts";
import { plural } from "../../harness/model/format.ts";
import { hasOnlyMissedAfterKill } from "../../harness/model/outside-kills.ts";
import { traitNotes, traitsOf } from "../../harness/model/store-traits.ts";
import type { Verdict } from "../../harness/model/verdict.ts";
import { nextStepsOf } from "../../harness/report/document/head.ts";
import type { NextStep, ResultDocument, ResultSection } from "../../harness/report/document/result.ts";
import { checkCaveats } from "../../harness/report/run/caveats.ts";
import {
  appSteps,
  checkText,
  fixSteps,
  followingOptions,
  knownBugLines,
  verdictHead,
} from "../../harness/report/run/verdict-head.ts";
import { missedRepairsText, repairText } from "../../harness/report/text/log-repairs.ts";
import { uploadedPack } from "../../harness/run/pack/file.ts";
import { RUN_FILES } from "../../harness/stored/run-files.ts";
import { thisInvocation } from "../shared/this-invocation.ts";

interface VerdictContext {
  /** The run folder; null for a history on its own. */
  readonly folder: string | null;
  /** The proof of a pass. */
  readonly ifPassed: readonly string[];
  /** For the command that shrinks the run. Absent if `shrink` cannot launch the run's store. */
  readonly shrinkAs?: Invocation;
  /** Set if the cluster is external, so that the report has none of its logs. */
  readonly lacksLogs?: true;
}

export function verdictDocument(verdict: Verdict, context: VerdictContext): ResultDocument {
  const head = verdictHead(verdict, "--verbose lists all results");
  const bugs = knownBugLines(verdict);
  const ofPass = [...context.ifPassed, ...metLines(verdict), missedRepairsText([verdict.unusedRepairs])];
  return {
    ...head,
    name: verdict.run,
    proof: verdict.outcome.status === "PASS" ? ofPass : [...head.proof, ...bugs],
    next: [...fixSteps(verdict), ...stepsOf(verdict, context), ...appSteps(verdict)],
    caveats: checkCaveats(verdict),
    json: verdict,
    sections: limitSections(verdict),
    terminal: { isVerdict: true },
  };
}

/** The result of `faultline check`. `folder` is null for a history on its own. A report shows only a stored verdict. */
export function checkDocument(verdict: Verdict, folder: string | null, isStored = true): ResultDocument {
  const document = verdictDocument(verdict, { folder, ifPassed: verdict.checks.map(checkText) });
  const blocks = verdict.checks.flatMap(({ check, findings }) =>
    findings.map((finding) => `${check}: ${findingLines(finding).join("\n")}`),
  );
  const findings: ResultSection = { title: "Findings", only: ["terminal"], verbose: true, blocks };
  const steps =
    folder === null || !isStored || verdict.outcome.status !== "FAIL"
      ? []
      : [{ text: "Write the report for this verdict:", command: commandText(thisInvocation(), ["report", folder]) }];
  return { ...document, next: [...steps, ...(document.next ?? [])], sections: [findings, ...document.sections] };
}

function metLines({ thresholds = [] }: Verdict): readonly string[] {
  const met = thresholds.filter(({ verdict }) => verdict === "met").length;
  return met === 0 ? [] : [`${met} of ${plural(thresholds.length, "threshold")} met`];
}

/** What the checks could not cover. */
function limitSections(verdict: Verdict): readonly ResultSection[] {
  const { checks, outcome, unusedRepairs = [] } = verdict;
  const ofChecks = checks.flatMap(({ check, notExercised }) =>
    notExercised ? `${check} (${notExercised.join(", ")})` : [],
  );
  // The head of a pass has the repairs that follow a fault.
  const repairs = unusedRepairs.filter(({ followsFault }) => !followsFault || outcome.status !== "PASS");
  const idle = [...ofChecks, ...repairs.map(repairText)];
  const traits = traitNotes(traitsOf(verdict)).filter((note) => !outcome.notes.some(({ summary }) => summary === note));
  return [
    { verbose: true, blocks: [idle.length === 0 ? null : `Not exercised: ${idle.join("; ")}.`] },
    { blocks: traits },
  ];
}

function stepsOf(verdict: Verdict, { folder, shrinkAs, lacksLogs }: VerdictContext): readonly NextStep[] {
  const kind = verdict.outcome.reasons[0]?.kind;
  if (hasOnlyMissedAfterKill(verdict.outcome)) return [{ text: DOUBTS["outside-kill"].advice }];
  if (folder === null)
    return kind === "violation"
      ? [
          { text: "Look up these requests in the store's logs." },
          { text: "`--verbose` lists every finding.", verbose: false },
        ]
      : nextStepsOf(verdict.outcome);
  const pack = uploadedPack(folder);
  const logs = pack === null ? join(folder, RUN_FILES.logs) : "the pack";
  const download = pack === null ? "" : "download the pack, and ";
  const shrink = shrinkAs
    ? [
        {
          text: `${kind === "threshold" ? "Otherwise," : "Then"} ${download}find the smallest plan that fails in this way:`,
          command: commandText(shrinkAs, ["shrink", pack ?? folder, ...followingOptions(verdict)]),
        },
      ]
    : [];
  if (lacksLogs && (kind === "violation" || kind === "liveness")) {
    const evidence = kind === "violation" ? "the counterexample" : "the errors";
    return [{ text: `Open the report for ${evidence}, and read your cluster's own logs from that time.` }];
  }
  switch (kind) {
    case "violation":
      return [{ text: "Open the report for the counterexample and the logs around it." }, ...shrink];
    case "crash":
      return [{ text: `Read the member's log, in the report or in ${logs}` }, ...shrink];
    case "liveness":
      return [{ text: "Open the report for the errors and the members' logs at that time." }, ...shrink];
    case "threshold":
      return [{ text: "Look for the cause in the report's charts, or change the threshold." }, ...shrink];
    default:
      return nextStepsOf(verdict.outcome);
  }
}
