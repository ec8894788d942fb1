/** The comment that leads a pack. It answers the questions of etcd's template for bug reports. */

import { commitText } from "../../model/build.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Failure, LivenessCause } from "../../model/failure.ts";
import { precedingFault, precedingText } from "../../model/fault-spans.ts";
import { clip, formatTimestamp } from "../../model/format.ts";
import { failuresIn, isFailure } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Environment } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { asShown } from "../../model/wording.ts";
import { BUILT_IN } from "../../registry.ts";
import { knownBugText, verdictHead } from "../../report/run/verdict-head.ts";
import { redact } from "../../secrets/known.ts";
import { modificationsOf } from "../../targets/modifications.ts";

const SECTION_LINES_MAX = 20;
const LINE_MAX_CHARACTERS = 600;
/** A parser may take any of these for the end of the comment, and what follows for a part of the plan. */
const LINE_BREAKING = /[\p{Cc}\u2028\u2029]/gu;

const EXPECTED_LIVENESS: Readonly<Record<LivenessCause, string>> = {
  unavailable: "Members that no fault affects keep serving while they have a quorum, and all do after the faults.",
  "restart-timeout": "A member that is restarted serves again.",
  "membership-timeout": "A membership change completes while the cluster has a quorum.",
};

interface PackedRun {
  readonly plan: Plan;
  readonly verdict: Verdict;
  readonly events: readonly RunEvent[];
  readonly environment: Environment;
  /** What `shrink` has measured. Empty if the plan was not shrunk. */
  readonly rates: readonly string[];
  readonly needsTrust: boolean;
}

/** Returns the comment without its hash signs and secrets. */
export function packComment({ plan, verdict, events, environment, rates, needsTrust }: PackedRun): string {
  const { headline, proof } = verdictHead(withoutDoubts(verdict), "see x-evidence");
  const bugs = (verdict.knownBugs ?? []).map((bug) => knownBugText(bug, verdict));
  const expected = new Set(failuresIn(verdict.outcome.reasons).map(expectation));
  const lines = [
    headline,
    ...section("What happened", [...crashLines(events), ...proof, ...bugs, "The details are under x-evidence."]),
    ...section("What was expected", [...expected]),
    ...section("Version", versionLines(plan, environment)),
    ...section("How to reproduce it", [
      `\`faultline run FILE${needsTrust ? " --trust" : ""}\` runs the plan below. \`--target\` selects another build.`,
      ...rates,
    ]),
  ];
  // A secret that was cut could no longer be redacted.
  return lines.map((line) => clip(redact(line).replace(LINE_BREAKING, " "), LINE_MAX_CHARACTERS)).join("\n");
}

function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : ["", `${title}:`, ...lines.slice(0, SECTION_LINES_MAX).map((line) => `  ${line}`)];
}

/** Beside a failure, doubts mostly say that it has ended the run early, which is nothing to report. */
function withoutDoubts(verdict: Verdict): Verdict {
  const reasons = verdict.outcome.reasons.filter(({ kind }) => isFailure(kind));
  return reasons.length === 0 ? verdict : { ...verdict, outcome: { ...verdict.outcome, reasons } };
}

/** The circumstances of the first crash. The proof of any other failure has its own. */
function crashLines(events: readonly RunEvent[]): readonly string[] {
  const inOrder = events.toSorted((a, b) => a.atNs - b.atNs);
  const crash = inOrder.filter((event) => event.kind === "member-exited").find(({ crashed }) => crashed);
  if (crash === undefined) return [];
  const fault = precedingFault(inOrder, crash.atNs);
  return [`${crash.member} crashed at ${formatTimestamp(crash.atNs)}${fault ? `, ${precedingText(fault)}` : ""}.`];
}

function expectation(failure: Failure): string {
  if (failure.kind === "liveness") return EXPECTED_LIVENESS[failure.cause];
  if (failure.kind === "crash")
    return failure.isLogged ? "No member logs such a failure." : "No member exits, unless a fault stops it.";
  const check = BUILT_IN.checks.find(({ name }) => name === failure.check);
  return check?.description ?? `The check ${failure.check} passes.`;
}

function versionLines({ target }: Plan, environment: Environment): readonly string[] {
  const { build, platform } = environment;
  const commit = build === undefined ? null : commitText(build);
  const modifications = modificationsOf(target, build);
  return [
    `${asShown(environment).target}, on ${platform}${commit === null ? "" : `; commit ${commit}`}`,
    modifications.length === 0
      ? "faultline did not modify the build."
      : `The build is modified: it has ${modifications.join("; ")}.`,
  ];
}
