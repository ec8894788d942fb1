/** The result of a bisection, for the terminal, as JSON and as a page. */
import { shellWord } from "../../../base/shell-word.ts";
import { diagnosisJson, diagnosisSections } from "../../bench/compare/document.ts";
import { ORIGIN_TEXTS } from "../../model/build.ts";
import type { DoubtCause } from "../../model/doubts.ts";
import { capitalize, clip, plural } from "../../model/format.ts";
import {
  type Classification,
  decideOutcome,
  type Evidence,
  fullDiskEvidence,
  interruptEvidence,
} from "../../model/outcome.ts";
import type { Threshold } from "../../model/threshold.ts";
import { formatTarget } from "../../plan/target.ts";
import { FLAME_STYLE } from "../../report/difference/flame.ts";
import type { Fact, NextStep, PagedDocument, ResultDocument, ResultSection } from "../../report/document/result.ts";
import { saveResult } from "../../run/series/save-result.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { type Revision, testedAs } from "../../targets/revision.ts";
import type { Bisection } from "./bisect.ts";
import { isSkipped, type Tally } from "./policy.ts";
import { type Observation, observationsOf } from "./record.ts";
import type { Location, SearchResult } from "./search.ts";
import { resultText, type Symptom, tallyOf } from "./symptom.ts";
import { discardedRuns, waivedInCleanRuns } from "./waived.ts";

const SUBJECT = "bisection";
const TITLE_MAX_CHARACTERS = 72;

const CAUSES: Readonly<Record<Exclude<SearchResult["kind"], "found">, DoubtCause>> = {
  skipped: "no-result",
  unfinished: "too-few-runs",
  "ends-undecided": "too-few-runs",
  "good-is-bad": "not-comparable",
  "bad-is-good": "bug-undetected",
  "good-untestable": "no-result",
  "bad-untestable": "no-result",
};

/** Gives the command line of this bisection with some of its options replaced. */
type Repeat = (changes: {
  readonly good: string;
  readonly bad: string;
  readonly resume: readonly string[];
  readonly check?: string;
}) => string;

interface TriedBuild extends Revision {
  readonly observations: readonly Observation[];
}

/** Writes the page and the JSON into the bisection's folder, as `saveResult` does. */
export function saveBisection(bisection: Bisection, repeat: Repeat): Promise<ResultDocument> {
  const document = bisectionDocument(bisection, repeat);
  const json = ["bisect.json", { ...document.json, outcome: document.outcome }] as const;
  return saveResult(document, { folder: () => bisection.session.folder, page: "bisect.html", json });
}

export function bisectionDocument(bisection: Bisection, repeat: Repeat): PagedDocument {
  const { session, result, explanation } = bisection;
  const { folder, series } = session;
  const builds = triedBuilds(bisection);
  const headline = headlineOf(bisection);
  const answer: Classification =
    result.kind === "found" ? { kind: "pass" } : { kind: "inconclusive", cause: CAUSES[result.kind] };
  const evidence = [
    ...interruptEvidence(SUBJECT, series.context.interruption.by),
    ...fullDiskEvidence(series.fullDisk),
    ...waivedEvidence(builds, bisection),
    ...(bisection.dropped ?? []),
  ];
  const outcome = decideOutcome([SUBJECT], [{ subject: SUBJECT, ...answer, summary: headline }, ...evidence]);
  // A branch may have moved by the time that the command is used.
  const ends = {
    good: targetText(bisection.lineage.divergedGood ?? session.good, bisection),
    bad: targetText(session.bad, bisection),
  };
  const stores = Object.entries(ends).map(([end, name]) => ({ role: `${end} end`, name }));
  const resume = repeat({ ...ends, resume: [folder] });
  const footer: Fact[] = answer.cause === "too-few-runs" ? [["resume", resume]] : [];
  const missed = unfollowedOf(bisection);
  const follow = missed && {
    text: "Bisect that threshold:",
    command: repeat({ ...ends, resume: [], check: missed.figure }),
  };
  const next = [follow ?? [], follow && result.kind === "bad-is-good" ? [] : stepAfter(bisection, resume)].flat();
  const json = jsonOf(bisection, builds, headline);
  const sections = [buildsSection(builds, bisection), ...diagnosisSections(explanation?.diagnosis)];
  return {
    name: "bisect",
    outcome,
    headline: capitalize(headline),
    success: "FOUND",
    proof: [{ facts: [...factsOf(bisection), ...originFacts(bisection)] }, explanation?.text ?? null],
    explainsDoubts: true,
    next,
    command: repeat({ ...ends, resume: [] }),
    json,
    evidence,
    sections,
    terminal: { footer },
    page: { provenance: { stores, about: "bisection" }, style: FLAME_STYLE },
  };
}

/** The threshold that is all that has failed on the bad end, if the search has ended for want of a failure there. */
function unfollowedOf({ result, symptom }: Bisection): Threshold | null {
  return result.kind === "bad-is-good" || result.kind === "ends-undecided" ? (symptom.onlyMissed ?? null) : null;
}

function headlineOf(bisection: Bisection): string {
  const { session, lineage, symptom, result } = bisection;
  const endText = (name: string, { id, title }: Revision): string =>
    `the ${name} (${title}: ${resultText(observationsOf(session.record, id), symptom) || "not run"})`;
  const good = endText(lineage.divergedGood === undefined ? "good end" : "merge base", session.good);
  const bad = endText("bad end", session.bad);
  const tallyAt = ({ id }: Revision): Tally => tallyOf(observationsOf(session.record, id), symptom);
  const otherBranch = `to search the branch of --good for a fix, use --bad ${shellWord(targetText(session.good, bisection))}`;
  const missed = unfollowedOf(bisection);
  if (missed !== null)
    return `only the threshold ${missed.text} failed on the bad end (${session.bad.title}), and --check does not name it`;
  switch (result.kind) {
    case "good-is-bad":
      if (lineage.divergedGood !== undefined) return `${good} is bad; ${otherBranch}`;
      return tallyAt(session.bad).shown === 0 && tallyAt(session.bad).clean > 0
        ? `${good} is bad, unlike ${bad}; try swapping --good and --bad`
        : `${good} is bad; choose another with --good`;
    case "bad-is-good":
      if (lineage.divergedGood !== undefined && symptom.kind === "regression")
        return `${bad} does not exceed the limit against the merge base; ${otherBranch}`;
      return `the ${symptom.kind} does not reproduce on ${bad}`;
    case "good-untestable":
      return `${good} cannot be tested with this plan`;
    case "bad-untestable":
      return `${bad} cannot be tested with this plan`;
    case "ends-undecided":
      return `stopped before the ${symptom.kind} was reproduced on ${bad}`;
    default: {
      // For a regression, the good end runs in every pair, and has no runs of its own.
      const isUntested =
        symptom.kind === "failure" && result.kind === "unfinished" && tallyAt(session.good).clean === 0;
      const caveat = isUntested ? ", and the good end has no clean run yet" : "";
      return `the first ${lineage.isFix ? "fixed" : "bad"} ${lineage.unit} is ${locationText(result)}${caveat}`;
    }
  }
}

function stepAfter({ result, lineage, symptom }: Bisection, resume: string): NextStep {
  switch (result.kind) {
    case "found": {
      if (lineage.isFix) return { text: `Upgrade to this ${lineage.unit}, or backport its fix.` };
      const test = symptom.kind === "failure" ? "fixed" : "compare";
      return { text: `Read what this ${lineage.unit} changed. Test a fix with \`faultline ${test}\`.` };
    }
    case "unfinished":
    case "ends-undecided":
      return {
        text: "Resume the search, which keeps the runs so far.",
        command: resume,
      };
    case "skipped":
      return { text: "Read the changes in this range, or use a plan that the skipped builds can run." };
    case "good-is-bad":
      return { text: `Pass a build without the ${symptom.kind} as \`--good\`, and one with it as \`--bad\`.` };
    case "bad-is-good":
      return { text: `Check that \`--bad\` has the ${symptom.kind}, and use a plan that shows it more clearly.` };
    case "good-untestable":
    case "bad-untestable":
      return {
        text: "Choose another build for that end, or change the plan with `--set`. The report says what went wrong.",
      };
  }
}

function locationText({ kind, candidates, confidence }: Location): string {
  // Rounded down and capped, because no number of runs makes it certain.
  const certainty = `${Math.min(99.9, Math.floor(confidence * 1000) / 10)} % confidence`;
  const oldest = candidates[0]?.title;
  if (kind === "found") return `${oldest} (${certainty})`;
  const why = kind === "skipped" ? "skipped builds hide which" : "the search is unfinished";
  if (candidates.length === 1) return `probably ${oldest} (${certainty}); ${why}`;
  return `one of ${candidates.length}, from ${oldest} to ${candidates.at(-1)?.title} (${certainty}); ${why}`;
}

/** `resultText` after the measured values, if there are any. */
function runsText(observations: readonly Observation[], symptom: Symptom): string {
  const levels = symptom.levels?.(observations) ?? null;
  const result = resultText(observations, symptom);
  return levels === null ? result : `${levels}, ${result}`;
}

function originFacts({ session: { record } }: Bisection): readonly Fact[] {
  return record.origin === undefined ? [] : [["origin", ORIGIN_TEXTS[record.origin]]];
}

function factsOf(bisection: Bisection): readonly Fact[] {
  const { symptom, result, session } = bisection;
  const side = (revision: Revision): string => {
    const runs = runsText(observationsOf(session.record, testedAs(revision).id), symptom);
    return `${targetText(revision, bisection)}${runs === "" ? "" : ` (${runs})`}`;
  };
  const followed: Fact[] = symptom.name === null ? [] : [[symptom.kind, symptom.name]];
  if (!("candidates" in result))
    return symptom.kind === "regression" ? [...followed, ["bad end", side(session.bad)]] : followed;
  return [
    ...followed,
    ...result.merges.map(({ title }): Fact => ["merged by", title]),
    ["good side", side(result.good)],
    ["bad side", side(result.bad)],
  ];
}

/** The builds of the main line, oldest first, and then those of merged branches. */
function triedBuilds({ session, lineage }: Bisection): readonly TriedBuild[] {
  const positions = new Map(lineage.line.map(({ id }, position) => [id, position]));
  const positionOf = ({ id }: Revision): number => positions.get(id) ?? positions.size;
  return Object.entries(session.record.builds)
    .map(([id, { title, observations }]) => ({ id, title, observations }))
    .filter(({ observations }) => observations.length > 0)
    .sort((a, b) => positionOf(a) - positionOf(b));
}

function buildsSection(builds: readonly TriedBuild[], { lineage, symptom, result }: Bisection): ResultSection {
  const change = result.kind === "found" ? result.candidates[0] : undefined;
  const first = `first ${lineage.isFix ? "fixed" : "bad"}`;
  const mark = change?.sameBuildAs === undefined ? first : `same build as the ${first}`;
  const rows = builds.map(({ id, title, observations }) => {
    const run = observations.find((observation) => observation.kind === "failed")?.run;
    return [
      clip(title, TITLE_MAX_CHARACTERS),
      { text: runsText(observations, symptom), ...(run !== undefined && { link: `${run}/${RUN_FILES.report}` }) },
      change !== undefined && id === testedAs(change).id ? mark : "",
    ];
  });
  const columns = [
    { title: lineage.unit, kind: "name" },
    { title: "result", kind: "text" },
    { title: "", kind: "text" },
  ] as const;
  return { title: `${plural(builds.length, "build")} tried`, blocks: [{ columns, rows }] };
}

function waivedEvidence(builds: readonly TriedBuild[], { symptom }: Bisection): readonly Evidence[] {
  const discarded = builds.flatMap(({ title, observations }) =>
    discardedRuns(title, observations, isSkipped(tallyOf(observations, symptom))),
  );
  return [...discarded, ...waivedInCleanRuns(builds)];
}

function jsonOf(bisection: Bisection, builds: readonly TriedBuild[], text: string): object {
  const { session, lineage, symptom, result, explanation } = bisection;
  const location = "candidates" in result ? result : null;
  return {
    kind: result.kind,
    text,
    sought: lineage.isFix ? "first-fixed" : "first-bad",
    symptom: symptom.name,
    candidates: location?.candidates ?? [],
    confidence: location?.confidence ?? null,
    merges: location?.merges ?? [],
    good: location && targetText(location.good, bisection),
    bad: location && targetText(location.bad, bisection),
    ...(lineage.divergedGood && { mergeBase: session.good }),
    ...(session.record.origin && { origin: session.record.origin }),
    builds,
    ...(explanation && { diagnosis: diagnosisJson(explanation.diagnosis) }),
    folder: session.folder,
  };
}

function targetText(revision: Revision, { lineage, session }: Bisection): string {
  return formatTarget(lineage.targetOf(revision), session.registry.targets);
}
