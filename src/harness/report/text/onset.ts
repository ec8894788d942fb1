/** Tells when a failure began: the last build that passed, the commits since, and how to find the one at fault. */

import { shellLine } from "../../../base/shell-word.ts";
import { formatDuration, plainLine, plural } from "../../model/format.ts";
import type { CommitRange, Onset, TestedCommit } from "../../model/onset.ts";
import { evidenceOf } from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import type { NextStep } from "../document/result.ts";

/** As in the result of `bisect`, so that a reader finds its commit in the list. */
const HASH_DIGITS = 10;
/** Longer than a displayed hash, so that it stays unique in a large repository. */
const COMMAND_HASH_DIGITS = 12;

interface EntryOnset {
  readonly run: SuiteEntry;
  readonly onset: Onset;
}

/** The onsets of a suite run, in the order of its evidence. */
export function onsetsOf({ runs, outcome }: Pick<SuiteRun, "runs" | "outcome">): readonly EntryOnset[] {
  const subjects = outcome === undefined ? [] : evidenceOf(outcome).map(({ subject }) => subject);
  const rank = ({ onset }: EntryOnset): number => subjects.indexOf(onset.subject);
  return runs.flatMap((run) => (run.onsets ?? []).map((onset) => ({ run, onset }))).sort((a, b) => rank(a) - rank(b));
}

/** The steps for all failures but the limits of comparisons. Failures that began together share their list. */
export function onsetSteps(suiteRun: Pick<SuiteRun, "runs" | "outcome">): readonly NextStep[] {
  const unpaired = onsetsOf(suiteRun).filter(({ onset }) => !onset.isPaired);
  const keyOf = ({ run, onset }: EntryOnset): string => JSON.stringify([run.target, rangeStep(onset)]);
  return [...Map.groupBy(unpaired, keyOf).values()].flatMap((group) => {
    const { run, onset } = group[0] as EntryOnset;
    const nameOf = (one: EntryOnset): string => (one.onset.metric ? `${one.onset.metric} of ` : "") + one.run.plan;
    const range = rangeStep(onset);
    const subject = runSubject({ plan: [...new Set(group.map(nameOf))].join(", "), target: run.target });
    const searches = group.flatMap((one) => searchSteps(one.onset, group.length > 1 ? ` for ${nameOf(one)}` : ""));
    return [{ ...range, text: `${subject}: ${range.text}` }, ...searches];
  });
}

/** All steps for one failure, for an output that shows it apart from the others. */
export function ownSteps({ run, onset }: EntryOnset): readonly NextStep[] {
  return [rangeStep(onset), ...(onset.isPaired ? slowerFunctionSteps(run) : []), ...searchSteps(onset, "")];
}

/** The steps for a limit whose comparison has already been explained by another. */
export function otherLimitSteps(onset: Onset): readonly NextStep[] {
  const range = rangeStep(onset);
  return [
    { ...range, text: `The limit on ${onset.metric} failed at another time. ${range.text}` },
    ...searchSteps(onset, ""),
  ];
}

/** Explains why the `bisect` command of a limit has another good end than the list of commits. Else empty. */
export function searchStartText({ bisect, good, isPaired }: Onset): string {
  const startsEarlier = isPaired && bisect !== undefined && good?.startedAt !== undefined;
  return startsEarlier ? "The search starts at the previous build, because the limit refers to it. " : "";
}

function searchSteps(onset: Onset, forWhat: string): readonly NextStep[] {
  const { bisect, range, isPaired } = onset;
  if (bisect !== undefined) return [{ text: `${searchStartText(onset)}Find the commit${forWhat}:`, command: bisect }];
  if (isPaired || range === undefined || !("count" in range) || range.count < 2) return [];
  return [{ text: `To find the commit${forWhat}, repeat the run with each of these commits in \`--target\`.` }];
}

/** The function whose CPU time grew the most in the entry's comparison. Empty if the profiles show none. */
export function slowerFunctionSteps({ comparison }: SuiteEntry): readonly NextStep[] {
  if (comparison?.slowerFunction === undefined) return [];
  const { name, place, caller, aNs, bNs } = comparison.slowerFunction;
  const where = `${name}${place === "" ? "" : ` (${place})`}${caller === null ? "" : `, under ${caller}`}`;
  const line = `${where}: from ${formatDuration(aNs)} to ${formatDuration(bNs)} of CPU time per request`;
  return [{ text: "The function that got slower the most, against the previous build:", details: [plainLine(line)] }];
}

/** Whether the failure is new, the two builds, what limits the answer, and the commits. */
export function rangeStep(onset: Onset): NextStep {
  const step = buildsStep(onset);
  return onset.isReported ? { ...step, text: `This failure is not new. ${step.text}` } : step;
}

function buildsStep(onset: Onset): NextStep {
  const { good, bad, range, hasPlanChanged } = onset;
  const first = `the first bad one is ${buildOf(bad)}`;
  if (good === undefined)
    return {
      text: `The first bad build is ${buildOf(bad)}. No earlier suite run has passed this entry, so no commit is known to be good.`,
    };
  if (range?.kind === "same") {
    const cause = hasPlanChanged
      ? "the entry or its plan has changed since"
      : "the failure depends on chance, or the plan or the host has changed";
    const why =
      good.dirtyTree === bad.dirtyTree
        ? `so no commit is to blame: ${cause}`
        : "with other uncommitted changes, so look for the cause in those";
    const when = good.startedAt === undefined ? "is the previous build" : `passed on ${good.startedAt.slice(0, 10)}`;
    return { text: `The first bad build is ${buildOf(bad)}. The same commit ${when}, ${why}.` };
  }
  const sentences = [
    good.startedAt === undefined
      ? `No earlier suite run has passed this entry. The previous build is ${buildOf(good)}, and ${first}.`
      : `The last good build is ${buildOf(good)}, and ${first}.`,
    ...doubtSentences(onset),
    ...dirtySentences(onset),
    rangeSentence(onset, good),
  ];
  return { text: sentences.join(" "), details: rangeLines(onset, good.commit, range) };
}

/** The strongest reason why the good build may have the bug too. */
function doubtSentences({ seenBefore, hasPlanChanged, mayBeOlder }: Onset): readonly string[] {
  if (seenBefore !== undefined)
    return [`The same failure occurred on ${seenBefore.slice(0, 10)}, so the bug is older, or it has returned.`];
  if (hasPlanChanged)
    return ["The entry or its plan has changed since the good build passed, so the bug may be older."];
  return mayBeOlder ? ["The runs have random seeds, so the bug may be older."] : [];
}

function dirtySentences({ good, bad }: Onset): readonly string[] {
  if ((good?.dirtyTree ?? bad.dirtyTree) === undefined) return [];
  return ["The cause may also be among the uncommitted changes, which `bisect` does not search."];
}

function rangeSentence({ range }: Onset, good: TestedCommit): string {
  switch (range?.kind) {
    case "older":
      return "The bad build is the older one, so it lacks a fix. The commits that it lacks:";
    case "gone":
      return "The repository has no history that leads from one to the other, as after a force push.";
    case "shallow":
      return "The clone is too shallow to list or bisect the commits between them. Deepen it:";
    case "ancestor":
    case "diverged": {
      const count = `${range.isCut ? "at least " : ""}${plural(range.count, "commit")}`;
      const order = range.count > 1 ? ", newest first" : "";
      const from = shortHash(range.from);
      if (range.from !== good.commit)
        return `The good build is not in the history of the bad one, as after a force push or a rollback. The bad build adds ${count} to ${from}, which passed earlier${order}:`;
      return range.kind === "diverged"
        ? `Their histories diverge, as after a force push. Only the bad build has ${count}${order}:`
        : `The bad build adds ${count}${order}:`;
    }
    default:
      return "List the commits between them:";
  }
}

function rangeLines({ repository, bad }: Onset, good: string, range: CommitRange | undefined): readonly string[] {
  const git = (...args: readonly string[]): string =>
    plainLine(shellLine("git", [...(repository === "." ? [] : ["-C", repository]), ...args]));
  const log = (from: string, to: string): string =>
    git("log", `${from.slice(0, COMMAND_HASH_DIGITS)}..${to.slice(0, COMMAND_HASH_DIGITS)}`);
  if (range === undefined || range.kind === "distant") return [log(good, bad.commit)];
  if (range.kind === "older") return [log(bad.commit, good)];
  if (range.kind === "shallow") return [git("fetch", "--unshallow")];
  if (!("commits" in range)) return [];
  const lines = range.commits.map(({ id, subject, author }) =>
    plainLine(`${id.slice(0, HASH_DIGITS)} ${subject} (${author})`),
  );
  return range.count > lines.length || range.isCut ? [...lines, `all of them: ${log(range.from, bad.commit)}`] : lines;
}

function buildOf({ commit, startedAt, dirtyTree }: TestedCommit): string {
  return `${shortHash(commit)}${dirtyTree === undefined ? "" : "-dirty"}${startedAt === undefined ? "" : ` of ${startedAt.slice(0, 10)}`}`;
}

function shortHash(commit: string): string {
  return commit.slice(0, HASH_DIGITS);
}
