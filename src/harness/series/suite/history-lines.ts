/** Turns a suite's attempts into the lines of its history, each with its evidence. */
import { buildText, isSameBuild } from "../../model/build.ts";
import { EXIT } from "../../model/exit.ts";
import { type Evidence, headlineOf } from "../../model/outcome.ts";
import type { Shard, SuiteEntry } from "../../model/suite-run.ts";
import { checkSubject, RUN_SUBJECT, thresholdSubject } from "../../model/verdict.ts";
import { type Attempt, lastingEvidence } from "./attempt.ts";
import { knownOf, knownText } from "./known.ts";
import { middleFigures } from "./metrics.ts";
import { outcomeOfLine } from "./outcome.ts";
import { commandLine, seedOf, wordsOf } from "./run-arguments.ts";
import { isFound, MEASURED_AGAIN, type Pair, pairsOf, trialsOf } from "./schedule.ts";
import type { Suite } from "./suite.ts";
import { trackedMetrics } from "./thresholds.ts";

export interface NightFacts {
  readonly suite: Suite;
  readonly seed: number;
  readonly shard: Shard;
  /** How faultline is called here. */
  readonly program: string;
  readonly attempts: readonly Attempt[];
  readonly isInterrupted: boolean;
  /** The path of a run's report; null when it is gone. */
  readonly reportOf: (attempt: Attempt) => string | null;
}

/** The dashboard follows the first line of a plan and target from run to run, so that is the worst. */
const WORST_OUTCOMES: readonly SuiteEntry["outcome"][] = ["failed", "known", "inconclusive", "passed"];
const MAJORITY = Math.ceil(MEASURED_AGAIN / 2);

/** A line for each measured plan on each target, and one for each way in which a search's runs ended. */
export function runsOfNight(facts: NightFacts): readonly SuiteEntry[] {
  return pairsOf(facts.suite, facts.attempts).flatMap((pair) => {
    // These measure the host, not a target.
    if (pair.part === "before" || pair.part === "after") return [];
    if (pair.ended.length === 0) return [skipped(pair, facts)];
    if (pair.part === "mustFail") return [mustFailed(pair, facts)];
    if (pair.part !== "search") return [withAbsentKnown(measured(pair, pair.ended, facts), facts.suite)];
    const lines = trialsOf(pair).map((trial) => measured(pair, trial, facts));
    return joinAlike(lines).toSorted((a, b) => WORST_OUTCOMES.indexOf(a.outcome) - WORST_OUTCOMES.indexOf(b.outcome));
  });
}

/** One line for all that ended alike. Lines with different kinds of evidence stay apart, so that none is lost. */
export function joinAlike(lines: readonly SuiteEntry[]): readonly SuiteEntry[] {
  const alike = new Map<string, [SuiteEntry, ...SuiteEntry[]]>();
  for (const line of lines) {
    const { plan, target, outcome, exitCode, broken, isTolerable, evidence = [] } = line;
    // The summary of a crash is its signature; other summaries differ in their numbers alone.
    const kinds = evidence.map(({ subject, kind, summary }) => [subject, kind, kind === "crash" ? summary : ""]);
    const key = JSON.stringify([plan, target, outcome, exitCode, broken, isTolerable, kinds]);
    const same = alike.get(key);
    if (same === undefined) alike.set(key, [line]);
    else same.push(line);
  }
  return [...alike.values()].map((same) => {
    const shown = same.find(({ report }) => report !== null) ?? same[0];
    if (same.length === 1 || shown.outcome === "skipped") return shown;
    const sum = (of: (line: SuiteEntry) => number): number => same.reduce((total, line) => total + of(line), 0);
    const [times, tookMs] = [sum(({ times = 1 }) => times), sum(({ tookMs = 0 }) => tookMs)];
    return { ...shown, figures: middleFigures(same), times, tookMs };
  });
}

/** `ended`: one run, and those that measured its missed thresholds again. */
function measured(pair: Pair, ended: readonly Attempt[], facts: NightFacts): SuiteEntry {
  const lasting = ended.flatMap((one) => [...lastingEvidence(one), ...replacedBuild(one, facts.attempts)]);
  const isNew = (one: Evidence, i: number): boolean =>
    lasting.findIndex(({ subject, kind }) => subject === one.subject && kind === one.kind) === i;
  const evidence = [...lasting.filter(isNew), ...thresholdEvidence(ended)];
  const [reason] = outcomeOfLine(evidence).reasons;
  const shown = ended.findLast((one) =>
    reason === undefined
      ? one.missed.length === 0
      : one.evidence.some(({ subject, kind }) => subject === reason.subject && kind === reason.kind),
  );
  const line = lineOf(pair, shown ?? (ended.at(-1) as Attempt), ended, evidence, facts);
  return pair.part === "search" && isTolerable(ended, evidence) ? { ...line, isTolerable: true } : line;
}

/** A threshold fails when most measurements miss it. One that refers to the baseline is judged with the history. */
function thresholdEvidence(ended: readonly Attempt[]): readonly Evidence[] {
  return [...new Set(ended.flatMap(({ missed }) => missed))].flatMap((text): readonly Evidence[] => {
    const subject = thresholdSubject(text);
    const misses = ended.filter(({ missed }) => missed.includes(text));
    const details = misses.flatMap(({ evidence }) =>
      evidence.flatMap((one) => (one.subject === subject ? [one.summary] : [])),
    );
    const summary = `${text}: missed in ${misses.length} of ${ended.length} runs`;
    if (misses.length >= MAJORITY) return details.length > 0 ? [{ subject, kind: "threshold", summary, details }] : [];
    if (ended.length >= MEASURED_AGAIN) return [{ subject, kind: "warning", summary, details }];
    return [{ subject, kind: "inconclusive", summary: `${summary}, and not measured again`, details }];
  });
}

/** A suite run that is resumed after a rebuild has tested only part of its plans on the new build. */
function replacedBuild({ target, build }: Attempt, attempts: readonly Attempt[]): readonly Evidence[] {
  if (build === null) return [];
  const latest = attempts.findLast((one) => one.target === target && one.build !== null)?.build ?? build;
  const summary = `Ran on ${buildText(build)}, but the target was then replaced by ${buildText(latest)}`;
  return isSameBuild(build, latest) ? [] : [{ subject: "build", kind: "inconclusive", summary }];
}

/** Inconclusive without a sign of a bad build: a fault had no effect, or a check or a threshold had too little data. */
function isTolerable(ended: readonly Attempt[], evidence: readonly Evidence[]): boolean {
  const { reasons } = outcomeOfLine(evidence);
  const isHarmless = ({ kind, subject }: Evidence): boolean =>
    kind === "inconclusive" &&
    (subject === RUN_SUBJECT || [checkSubject(""), thresholdSubject("")].some((prefix) => subject.startsWith(prefix)));
  return reasons.length > 0 && reasons.every(isHarmless) && ended.every(({ missed }) => missed.length === 0);
}

function lineOf(
  { part, entry }: Pair,
  shown: Attempt,
  ended: readonly Attempt[],
  evidence: readonly Evidence[],
  { reportOf }: NightFacts,
): SuiteEntry {
  const { plan, target, version, build, seed, command, broken } = shown;
  const outcome = outcomeOfLine(evidence);
  const known = evidence.filter(({ kind }) => kind === "known").map(({ summary }) => summary);
  const passed = known.length > 0 ? "known" : "passed";
  const figures = middleFigures(ended);
  const unmeasured = trackedMetrics(entry).filter((name) => !figures.some((one) => one.name === name));
  return {
    plan,
    target,
    part,
    version,
    ...(build === null ? {} : { build }),
    seed,
    command,
    outcome: ({ PASS: passed, FAIL: "failed", INCONCLUSIVE: "inconclusive" } as const)[outcome.status],
    exitCode: outcome.status === "PASS" && known.length > 0 ? shown.exitCode : outcome.exitCode,
    headline: headlineOf(outcome, known.join("; ") || shown.headline),
    evidence,
    broken,
    report: reportOf(shown),
    figures,
    ...(unmeasured.length > 0 ? { unmeasured } : {}),
    tookMs: ended.reduce((sum, { tookMs }) => sum + tookMs, 0),
    ...(ended.length > 1 ? { times: ended.length } : {}),
  };
}

function skipped(pair: Pair, { suite, seed: nightSeed, shard, program, isInterrupted }: NightFacts): SuiteEntry {
  const seed = seedOf(nightSeed, pair, shard);
  return {
    plan: pair.entry.name,
    target: pair.target,
    part: pair.part,
    version: null,
    seed,
    outcome: "skipped",
    exitCode: EXIT.inconclusive,
    headline: isInterrupted ? "Not run: the suite was interrupted" : "Not run: it did not fit into the time budget",
    command: commandLine(program, wordsOf(pair, suite, seed)),
    report: null,
    broken: [],
    figures: [],
  };
}

/** A deliberately broken server passes when a run finds its violation. */
function mustFailed(pair: Pair, facts: NightFacts): SuiteEntry {
  const { ended } = pair;
  const found = ended.find(isFound);
  const summary = `Broken on purpose, and not found in ${ended.length} runs: the suite proves nothing`;
  const evidence = found === undefined ? [{ subject: RUN_SUBJECT, kind: "inconclusive", summary } as const] : [];
  const line = lineOf(pair, found ?? (ended.at(-1) as Attempt), ended, evidence, facts);
  return { ...line, broken: [], headline: found ? `Broken on purpose, and found: ${found.headline}` : summary };
}

/** Says which known failure did not occur: if that goes on, its entry in the suite is out of date. */
function withAbsentKnown(line: SuiteEntry, { known }: Suite): SuiteEntry {
  const absent = line.outcome === "passed" ? knownOf(known, line) : [];
  if (absent.length === 0) return line;
  return { ...line, headline: `${line.headline} (known failure not seen: ${absent.map(knownText).join("; ")})` };
}
