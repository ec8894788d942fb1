/** Adds to a failed suite run when each failure began, the commits of that time, and the command that finds the one. */
import { shellWords } from "../../../base/shell-word.ts";
import type { CommitLog, CommitRange, Onset, SuiteBisection, TestedCommit } from "../../model/onset.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { causeStep } from "../../report/text/paired-steps.ts";
import { sourceInText, targetAtRevision } from "../../targets/source/tested.ts";
import type { DecidedSuiteRun } from "../result/outcome.ts";
import { bisectCommand } from "./bisect-commands.ts";
import { commitRange } from "./commit-range.ts";
import { type Point, type Suspect, suspectsOf, testedCommit } from "./suspects.ts";

/** `history` has the earlier suite runs. The outcome stays as it is. */
export function withOnsets(
  current: DecidedSuiteRun,
  history: readonly SuiteRun[],
  logs: readonly CommitLog[],
): DecidedSuiteRun {
  const found = new Map<string, { readonly run: SuiteEntry; readonly onset: Onset }>();
  for (const suspect of suspectsOf(current, history)) {
    const { run, symptom, firstBad } = suspect;
    // Of an entry's failures that began together, the gravest stands for all.
    const key = JSON.stringify([runSubject(run), firstBad.suiteRun.startedAt, symptom.kind === "limit"]);
    const log = logs.find(({ target }) => target === run.target);
    const onset = found.has(key) ? null : onsetOf(suspect, current, log);
    if (onset !== null)
      found.set(key, { run, onset: isNew(onset, run, history) ? onset : { ...onset, isReported: true } });
  }
  const all = [...found.values()];
  const runs = current.runs.map((run) => {
    const onsets = all.filter((one) => one.run === run).map(({ onset }) => onset);
    return onsets.length === 0 ? run : { ...run, onsets };
  });
  const [bisect] = all
    .filter(({ onset }) => current.outcome.reasons.some(({ subject }) => subject === onset.subject))
    .flatMap(({ onset }) => (onset.isReported ? [] : bisectionOf(onset)));
  return { ...current, runs, ...(bisect && { bisect }) };
}

/** Whether no earlier suite run has reported it. A regression against the baseline is confirmed only after some. */
function isNew(onset: Onset, run: SuiteEntry, history: readonly SuiteRun[]): boolean {
  // A drift has another bad build every night.
  const startOf = ({ good, bad, metric, isPaired }: Onset): string =>
    metric === undefined || isPaired ? `${isPaired} ${bad.startedAt}` : `${metric} ${(good ?? bad).startedAt}`;
  const reported = history.flatMap(({ runs }) =>
    runs.flatMap(({ plan, onsets = [] }) => (plan === run.plan ? onsets : [])),
  );
  return !reported.some((one) => startOf(one) === startOf(onset));
}

function bisectionOf({ subject, bisect: command }: Onset): readonly SuiteBisection[] {
  // The program before the subcommand may be any text of a shell.
  const args = command === undefined ? null : shellWords(command.slice(command.indexOf(" bisect ") + 1));
  return command === undefined || args === null ? [] : [{ subject, command, args }];
}

function onsetOf(suspect: Suspect, current: SuiteRun, log: CommitLog | undefined): Onset | null {
  const { run, reason, symptom, passed, firstBad, seenBefore } = suspect;
  const source = sourceInText(run.target);
  const bad = testedCommit(firstBad);
  if (source === null || bad === null) return null;
  const tested = passed.flatMap((point) => testedCommit(point) ?? []);
  // After a rollback, the commit that fails may have passed before later ones did.
  const same = tested.filter(({ commit }) => commit === bad.commit);
  const [good, ...earlier] =
    [same, tested].find(({ length }) => length > 0) ?? previousCommit({ suiteRun: current, run }, log);
  const goods = good && ([good.commit, ...earlier.map(({ commit }) => commit)] as const);
  const range = goods && rangeOf(goods, bad.commit, firstBad, log);
  const bisect = commandOf(suspect, good, bad, range);
  const isRandom = run.part === "search" || run.part === "hunts" || passed[0]?.run.seed !== firstBad.run.seed;
  // Any change to the server gives the simulator's seeds other runs, even if the seeds are fixed.
  const dependsOnChance = run.part === "simulation" || (symptom.kind === "failure" && isRandom);
  // Up to 0.9.0, a history has no digests.
  const before = passed.find(({ suiteRun }) => suiteRun.startedAt === good?.startedAt)?.run.planDigest;
  const after = firstBad.run.planDigest;
  return {
    subject: reason.subject,
    ...(symptom.kind === "limit" && { metric: symptom.open.firstBad.change.metric, isPaired: true }),
    ...(symptom.kind === "metric" && { metric: symptom.after.name }),
    repository: source.repository,
    ...(good && { good }),
    bad,
    ...(range && { range }),
    ...(tested.length > 0 && dependsOnChance && { mayBeOlder: true }),
    ...(before !== undefined && after !== undefined && before !== after && { hasPlanChanged: true }),
    ...(seenBefore && { seenBefore: seenBefore.suiteRun.startedAt }),
    ...(bisect !== null && { bisect }),
  };
}

/** The previous build, if a comparison has recorded it as a commit of the target's repository. */
function previousCommit({ suiteRun, run }: Point, log: CommitLog | undefined): readonly TestedCommit[] {
  const { commit } =
    suiteRun.runs.find((one) => one.target === run.target && one.comparison)?.comparison?.pinned.build ?? {};
  const known = commit == null ? undefined : log?.commits.find(({ id }) => id.startsWith(commit));
  return known === undefined ? [] : [{ commit: known.id }];
}

/** A failure that goes on keeps the list of its first suite run, whatever has become of those commits since. */
function rangeOf(
  goods: readonly [string, ...string[]],
  bad: string,
  firstBad: Point,
  log: CommitLog | undefined,
): CommitRange | undefined {
  if (goods[0] === bad) return { kind: "same" };
  const stored = firstBad.run.onsets?.find((one) => one.good?.commit === goods[0] && one.bad.commit === bad)?.range;
  return log === undefined || (stored !== undefined && "commits" in stored) ? stored : commitRange(log, goods, bad);
}

function commandOf(
  suspect: Suspect,
  good: TestedCommit | undefined,
  bad: TestedCommit,
  range: CommitRange | undefined,
): string | null {
  const { run, symptom } = suspect;
  if (symptom.kind === "limit") {
    const { change, comparison } = symptom.open.firstBad;
    return causeStep(change, comparison).command ?? null;
  }
  if (good === undefined || range?.kind === "same" || range?.kind === "older" || range?.kind === "gone") return null;
  const from = range !== undefined && "from" in range ? range.from : good.commit;
  return bisectCommand(suspect, {
    good: targetAtRevision(run.target, from),
    bad: targetAtRevision(run.target, bad.commit),
  });
}
