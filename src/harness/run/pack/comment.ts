/** The comment that leads a pack. It answers the questions of etcd's template for bug reports. */

import { BY_NAME, commandText } from "../../invocation.ts";
import { commitText } from "../../model/build.ts";
import type { Divergence } from "../../model/divergence.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Failure, LivenessCause } from "../../model/failure.ts";
import { clip } from "../../model/format.ts";
import { failuresIn, isFailure } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Environment } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { BUILT_IN } from "../../registry.ts";
import { consentAdvice } from "../../report/run/repeat.ts";
import { knownBugText, verdictHead } from "../../report/run/verdict-head.ts";
import { redact } from "../../secrets/known.ts";
import { modificationsOf } from "../../targets/modifications.ts";

const SECTION_LINES_MAX = 30;
const LINE_MAX_CHARACTERS = 600;
/** A parser may take any of these for the end of the comment, and what follows for a part of the plan. */
const LINE_BREAKING = /[\p{Cc}\u2028\u2029]/gu;

const EXPECTED_LIVENESS: Readonly<Record<LivenessCause, string>> = {
  unavailable: "Members that no fault affects keep serving while they have a quorum, and all do after the faults.",
  "restart-timeout": "A member that is restarted serves again.",
  "membership-timeout": "A membership change completes while the cluster has a quorum.",
};

const POWER_LOSS =
  "A power loss here kills the member and stops its ext4 without a flush, which undoes unsynced writes and also the " +
  'creations, renames and removals of files that the journal had not committed; "unsynced data lost" counts only the writes.';

interface PackedRun {
  readonly plan: Plan;
  readonly verdict: Verdict;
  /** The verdict's, with what the members' logs add. */
  readonly divergence: Divergence | undefined;
  /** What led up to a crash or an outage. */
  readonly circumstances: readonly string[];
  readonly events: readonly RunEvent[];
  readonly environment: Environment;
  /** What `shrink` has measured. Empty if the plan was not shrunk. */
  readonly rates: readonly string[];
  /** The options that the plan needs. The command lacks them, because only its reader can give consent. */
  readonly consent: string | null;
}

/** Returns the comment without its hash signs and secrets. */
export function packComment(run: PackedRun): string {
  const { plan, verdict, divergence, circumstances, events, environment, rates, consent } = run;
  const reported = withoutDoubts(verdict);
  const { proof } = verdictHead({ ...reported, ...(divergence && { divergence }) }, "see x-evidence");
  const bugs = (verdict.knownBugs ?? []).map((bug) => knownBugText(bug, verdict));
  const expected = new Set(failuresIn(verdict.outcome.reasons).map(expectation));
  const missed = (verdict.thresholds ?? []).filter((threshold) => threshold.verdict === "missed");
  const lines = [
    verdict.headline,
    ...section("What happened", [
      // Not every headline implies this status.
      ...(verdict.outcome.status === "INCONCLUSIVE" ? ["The run neither passed nor failed."] : []),
      ...proof,
      ...circumstances,
      ...(events.some(isPowerLoss) ? [POWER_LOSS] : []),
      ...bugs,
      "The details are under x-evidence.",
    ]),
    ...section("What was expected", [...expected, ...missed.map(({ text }) => `The run meets the threshold ${text}.`)]),
    ...section("Version", versionLines(plan, environment)),
    ...section("How to reproduce it", [
      `\`${commandText(BY_NAME, ["run", "FILE"])}\` runs the plan below. \`--target\` selects another build.`,
      ...(consent === null ? [] : [consentAdvice(consent)]),
      ...missed
        .slice(0, 1)
        .map(({ figure }) => `With \`--check ${figure}\`, \`shrink\`, \`fixed\` and \`bisect\` follow the threshold.`),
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

function isPowerLoss(event: RunEvent): boolean {
  return event.kind === "fault-injected" && (event.powerLoss ?? "never") !== "never";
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
    `${environment.target}, on ${platform}${commit === null ? "" : `; commit ${commit}`}`,
    modifications.length === 0
      ? "faultline did not modify the build."
      : `The build is modified: it has ${modifications.join("; ")}.`,
  ];
}
