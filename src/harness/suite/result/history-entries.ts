/** Turns a suite run's attempts into the entries that its history records, each with its evidence. */

import { assert } from "../../../base/assert.ts";
import { commandText } from "../../invocation.ts";
import { isReplaceable } from "../../metrics/trends/successions.ts";
import { hashedBuildText } from "../../model/build.ts";
import { EXIT } from "../../model/exit.ts";
import { fitWarning, unfitText } from "../../model/fit.ts";
import { ABOUT_RUN, about, type Evidence, headlineOf, sourceName } from "../../model/outcome.ts";
import { requalified } from "../../model/qualifiers.ts";
import type { Shard, SuiteEntry, SupersededRun } from "../../model/suite-run.ts";
import { evidenceKey, mergeEvidence } from "../../policy/series.ts";
import { covers, WAIVER_LIMITS, waive } from "../../policy/waivers.ts";
import { isSourceTarget } from "../../targets/source/spec.ts";
import { commandAtCommit } from "../../targets/source/tested.ts";
import { type Attempt, hasMissedWidely, lastingEvidence } from "../attempt.ts";
import { comparesPrevious, isBugPlan, isRequired, skipsIfUnsupported } from "../entry.ts";
import { isTimed } from "../kinds/catalogue.ts";
import { bisectArguments } from "../kinds/compare.ts";
import { bisectField } from "../onset/bisect-commands.ts";
import { lostSettingEvidence } from "../previous/lost-settings.ts";
import { previousBuildOf, previousEvidence, previousRemark } from "../previous/previous-evidence.ts";
import { sameBuildWarnings } from "../previous/same-build.ts";
import { planDigestOf } from "../run/digest.ts";
import { replacementOf } from "../run/replaced-builds.ts";
import { argumentsOf, seedOf } from "../run/run-arguments.ts";
import { detectedBug, type Job, listedJobs, MEASUREMENTS_MAX, trialsOf } from "../schedule.ts";
import type { Suite } from "../suite.ts";
import { acceptedByField, acceptingEntries } from "./accepting.ts";
import { knownOf, knownText } from "./known.ts";
import { outcomeOfEntry } from "./outcome.ts";
import { asLost, lossEvidence, unmeasuredEvidence } from "./requests.ts";
import { medianMetrics, trackedMetrics } from "./tracked.ts";

interface SuiteRunFacts {
  readonly suite: Suite;
  readonly seed: number;
  readonly shard: Shard;
  /** The command that starts faultline, for printed command lines. */
  readonly program: string;
  readonly attempts: readonly Attempt[];
  /** Why a plan without a run has none, such as "the suite was interrupted". */
  readonly whyNotRun: string;
  /** The path of a run's report, or null if it has been deleted. */
  readonly reportOf: (attempt: Attempt) => string | null;
}

/** Why a plan has no run in a suite run that ended normally. */
export const OUT_OF_TIME = "it did not fit into the time budget";
const BUDGET_ADVICE = "Raise `--budget`. `--list` shows how long each entry takes.";

/** Entry outcomes ordered worst first, because the dashboard shows the first entry of each plan and target. */
const WORST_OUTCOMES: readonly SuiteEntry["outcome"][] = ["failed", "known", "inconclusive", "passed"];
const MAJORITY = Math.ceil(MEASUREMENTS_MAX / 2);

/** One entry for each measured plan on each target, and one for each distinct way in which a search's runs ended. */
export function historyEntries(facts: SuiteRunFacts): readonly SuiteEntry[] {
  const jobs = listedJobs(facts.suite, facts.attempts);
  const warnings = sameBuildWarnings(jobs, facts.suite.against);
  return jobs.flatMap((job) => {
    const warning = warnings.get(job);
    const entries = entriesOfJob(job, facts);
    return warning === undefined
      ? entries
      : entries.map((one) => ({ ...one, evidence: [...(one.evidence ?? []), warning] }));
  });
}

function entriesOfJob(job: Job, facts: SuiteRunFacts): readonly SuiteEntry[] {
  // The reference runs measure the host, not a target.
  if (job.part === "before" || job.part === "after") return [];
  // No suite run is expected to get through all bug plans, unless `--only` has chosen them.
  if (isBugPlan(job.entry) && job.entry.isOptional && job.ended.length === 0) return [];
  const whyUnfit = job.entry.whyUnfit ?? whyUnsupported(job);
  if (whyUnfit !== undefined) return [unfit(job, whyUnfit, facts)];
  if (job.ended.length === 0) return [skipped(job, facts)];
  if (job.part === "mustFail") return [selfCheckEntry(job, facts)];
  if (job.settingLoss === "confirmed") return [measuredEntry(job, job.ended, facts, [lostSettingEvidence(job)])];
  if (comparesPrevious(job.entry)) return [withAbsentKnown(comparedEntry(job, facts), facts.suite)];
  if (job.part !== "search") return [withAbsentKnown(measuredEntry(job, job.ended, facts), facts.suite)];
  const lines = trialsOf(job).map((trial) => measuredEntry(job, trial, facts));
  return mergeSimilarEntries(lines).toSorted(
    (a, b) => WORST_OUTCOMES.indexOf(a.outcome) - WORST_OUTCOMES.indexOf(b.outcome),
  );
}

/** Merges entries that ended in the same way. Entries with different kinds of evidence stay apart, so none is lost. */
export function mergeSimilarEntries(lines: readonly SuiteEntry[]): readonly SuiteEntry[] {
  const alike = new Map<string | SuiteEntry, [SuiteEntry, ...SuiteEntry[]]>();
  for (const line of lines) {
    const { plan, target, outcome, exitCode, broken, isTolerable, evidence = [] } = line;
    // A crash's summary is its signature. Other summaries differ only in their numbers.
    const kinds = evidence.map((piece) => [evidenceKey(piece), piece.kind === "crash" ? piece.summary : ""]);
    const key = JSON.stringify([plan, target, outcome, exitCode, broken, isTolerable, kinds]);
    // An entry with retries stays apart, so that each of its attempts is reported.
    const group = line.superseded === undefined ? key : line;
    const same = alike.get(group);
    if (same === undefined) alike.set(group, [line]);
    else same.push(line);
  }
  return [...alike.values()].map((same) => {
    const shown = same.find(({ report }) => report !== null) ?? same[0];
    if (same.length === 1 || shown.outcome === "skipped") return shown;
    const sum = (of: (line: SuiteEntry) => number): number => same.reduce((total, line) => total + of(line), 0);
    const [times, tookMs] = [sum(({ times = 1 }) => times), sum(({ tookMs = 0 }) => tookMs)];
    const ofRuns = [shown, ...same.filter((line) => line !== shown)].map(({ evidence = [] }) => evidence);
    const evidence = shown.evidence === undefined ? {} : { evidence: mergeRuns(ofRuns) };
    const accepting = acceptedByField(same.flatMap(({ acceptedBy = [] }) => acceptedBy));
    return { ...shown, ...evidence, ...accepting, figures: medianMetrics(same), times, tookMs };
  });
}

/** The evidence of several runs. What a later run repeats is left out, but still counted if it was waived. */
function mergeRuns(runs: readonly (readonly Evidence[])[]): readonly Evidence[] {
  // One run can have several pieces with the same key, such as two unverified faults, and they all stay.
  const ranked = runs.flatMap((evidence) =>
    [...Map.groupBy(evidence, evidenceKey).values()].flatMap((alike) => alike.map((piece, rank) => ({ piece, rank }))),
  );
  return [...Map.groupBy(ranked, ({ rank }) => rank).values()].flatMap((same) =>
    mergeEvidence(same.map(({ piece }) => piece)),
  );
}

/** The entry for a plan that is also compared with the previous build. */
function comparedEntry(job: Job, facts: SuiteRunFacts): SuiteEntry {
  const { against } = facts.suite;
  assert(against !== null, "a suite that compares with the previous build has one");
  const replaced = job.previous.flatMap((one) => replacedBuild(one, facts.attempts)).slice(0, 1);
  const line = measuredEntry(job, job.ended, facts, [...previousEvidence(job, against, facts.whyNotRun), ...replaced]);
  const remark = line.outcome === "passed" ? previousRemark(job, against) : "";
  return {
    ...line,
    headline: line.headline + remark,
    previous: previousBuildOf(job, against, facts.reportOf),
  };
}

/** The entry for one run. `ended` holds that run and the reruns that measured it again. */
function measuredEntry(
  job: Job,
  ended: readonly Attempt[],
  facts: SuiteRunFacts,
  more: readonly Evidence[] = [],
): SuiteEntry {
  const lasting = ended.map((one) => [...lastingEvidence(one), ...replacedBuild(one, facts.attempts)]);
  const found = [...mergeRuns(lasting), ...thresholdEvidence(ended), ...more];
  // A failure, a doubt or a shared node already explains why a metric has no value.
  const isComplete =
    found.every(({ kind }) => kind === "warning" || kind === "pass") && !ended.some(({ isNoisy }) => isNoisy);
  const measured = medianMetrics(ended).map(({ name }) => name);
  const evidence = [
    ...found,
    ...(isComplete ? unmeasuredEvidence(job.entry, measured, facts.suite) : []),
    ...lossEvidence(job.entry),
    ...fitWarning("the plan", job.entry.changes ?? []),
  ];
  const [reason] = outcomeOfEntry(evidence).reasons;
  const shown = ended.findLast((one) =>
    reason === undefined
      ? one.missed.length === 0
      : one.evidence.some(
          ({ subject, kind, harm }) => subject === reason.subject && kind === reason.kind && harm === reason.harm,
        ),
  );
  const line = {
    ...entryOf(job, shown ?? (ended.at(-1) as Attempt), ended, evidence, facts),
    ...acceptedByField(ended.flatMap((one) => acceptingEntries(one, facts.suite.known, job.entry.registry))),
  };
  return {
    ...line,
    ...(isSourceTarget(line.target) && { planDigest: planDigestOf(job.entry) }),
    ...bisectField(line, job.entry, ended, facts),
    ...(job.part === "search" && isTolerable(evidence) && { isTolerable: true }),
  };
}

/**
 * A threshold fails if most measurements miss it, or one misses it widely. Baseline thresholds are decided later,
 * against the history.
 */
function thresholdEvidence(ended: readonly Attempt[]): readonly Evidence[] {
  return [...new Set(ended.flatMap(({ missed }) => missed))].flatMap((text): readonly Evidence[] => {
    const misses = ended.filter(({ missed }) => missed.includes(text));
    const results = misses.flatMap(({ evidence }) => evidence.filter((one) => sourceName(one, "threshold") === text));
    const qualifiers = results.flatMap((one) => one.qualifiers ?? []);
    const topic = requalified({ ...about("threshold", text), details: results.map((one) => one.summary) }, qualifiers);
    const summary = `${text}: missed in ${misses.length} of ${ended.length} runs`;
    if (misses.length >= MAJORITY) return results.length > 0 ? [{ ...topic, kind: "threshold", summary }] : [];
    if (misses.some((one) => hasMissedWidely(one, text))) {
      const widely = `${text}: missed by a factor of ${WAIVER_LIMITS.remeasuredFactor} or more, which no repeat makes up for`;
      return results.length > 0 ? [{ ...topic, kind: "threshold", summary: widely }] : [];
    }
    if (ended.length >= MEASUREMENTS_MAX) return [waive("measured-again", { ...topic, kind: "threshold", summary })];
    return [{ ...topic, kind: "inconclusive", cause: "too-few-runs", summary: `${summary}, and not measured again` }];
  });
}

/** Flags a run whose target was rebuilt later in the suite run: it did not test the new build. */
function replacedBuild(attempt: Attempt, attempts: readonly Attempt[]): readonly Evidence[] {
  const replacement = replacementOf(attempt, attempts);
  if (attempt.build === null || replacement === null) return [];
  const summary = `Ran on ${hashedBuildText(attempt.build)}, but the target was then replaced by ${hashedBuildText(replacement)}`;
  return [{ subject: "build", kind: "inconclusive", cause: "not-comparable", summary }];
}

/** Whether a run is inconclusive only for causes that a search may waive. */
function isTolerable(evidence: readonly Evidence[]): boolean {
  const { reasons } = outcomeOfEntry(evidence);
  return reasons.length > 0 && reasons.every((reason) => covers("unlucky-seeds", reason));
}

function entryOf(
  job: Job,
  shown: Attempt,
  ended: readonly Attempt[],
  evidence: readonly Evidence[],
  facts: SuiteRunFacts,
): SuiteEntry {
  const { reportOf } = facts;
  const { part, entry } = job;
  const { plan, target, version, build, seed, command, broken, shrinkCommand } = shown;
  const outcome = outcomeOfEntry(evidence);
  const known = evidence.filter(({ kind }) => kind === "known");
  const ifPassed = known.map((one) => one.summary).join("; ") || shown.headline;
  const quoted = outcome.status === "PASS" ? known : outcome.reasons.slice(0, 1);
  const issues = [...new Set(quoted.flatMap((one) => one.issues ?? []))];
  const passed = known.length > 0 ? "known" : "passed";
  const superseded = job.superseded.filter((attempt) => part !== "search" || attempt.seed === seed);
  const figures = medianMetrics(ended);
  const isNoisy = isTimed(entry) && ended.some((one) => one.isNoisy === true);
  const unmeasured = trackedMetrics(entry).filter((name) => !figures.some((one) => one.name === name));
  const stalled = medianMetrics(ended.map(({ stalledFigures = [] }) => ({ figures: stalledFigures })));
  const stalledFigures = stalled.filter(({ name }) => unmeasured.includes(name));
  return {
    plan,
    target,
    part,
    ...(isBugPlan(entry) && { isBugPlan: true }),
    ...fingerprintField(job),
    ...(job.entry.changes && { changes: job.entry.changes }),
    ...(isReplaceable(target) ? { isReplaceable: true } : {}),
    version,
    ...(build === null ? {} : { build }),
    seed,
    command: commandAtCommit(command, target, build ?? undefined),
    ...(shrinkCommand !== undefined && { shrinkCommand }),
    outcome: ({ PASS: passed, FAIL: "failed", INCONCLUSIVE: "inconclusive" } as const)[outcome.status],
    exitCode: outcome.status === "PASS" && known.length > 0 ? shown.exitCode : outcome.exitCode,
    headline: headlineOf(outcome, ifPassed),
    evidence: [...evidence, ...superseded.flatMap((attempt) => attempt.evidence)],
    ...(issues.length > 0 && { issues }),
    broken,
    report: reportOf(shown),
    ...(isNoisy ? { figures: [], noisyFigures: figures } : { figures }),
    ...(stalledFigures.length > 0 && { stalledFigures }),
    ...(isNoisy ? {} : comparisonField(job, shown, facts)),
    ...(unmeasured.length > 0 && !isNoisy ? { unmeasured } : {}),
    tookMs: [...ended, ...superseded].reduce((sum, { tookMs }) => sum + tookMs, 0),
    ...(ended.length > 1 ? { times: ended.length } : {}),
    ...(superseded.length > 0
      ? { superseded: superseded.map((attempt) => supersededRun(attempt, reportOf(attempt))) }
      : {}),
  };
}

function comparisonField(
  { entry, target }: Job,
  { comparison, bisectEnds }: Attempt,
  { suite, program }: SuiteRunFacts,
): Pick<SuiteEntry, "comparison"> {
  if (comparison === undefined) return {};
  if (bisectEnds === undefined || entry.kind !== "compare") return { comparison };
  const bisect = commandText({ program }, bisectArguments(entry, bisectEnds, suite));
  // The user's own binary may be compiled with other options than faultline's build of its commit.
  const canBeNamedAgain = isSourceTarget(target) || bisectEnds.bad === target;
  return { comparison: { ...comparison, bisect, ...(canBeNamedAgain && { newPin: bisectEnds.bad }) } };
}

function supersededRun({ seed, tookMs, headline }: Attempt, report: string | null): SupersededRun {
  return { seed, tookMs, headline, report };
}

function fingerprintField({ part, entry }: Job): Pick<SuiteEntry, "fingerprint"> {
  const hasSeries = part === "compare" || (part !== "search" && trackedMetrics(entry).length > 0);
  return hasSeries ? { fingerprint: entry.fingerprint } : {};
}

function skipped(job: Job, { suite, seed: suiteSeed, shard, program, whyNotRun }: SuiteRunFacts): SuiteEntry {
  const seed = seedOf(suiteSeed, job, shard);
  const headline = `Not run: ${whyNotRun}`;
  const doubt: Evidence = { ...ABOUT_RUN, kind: "inconclusive", cause: "no-result", summary: headline };
  const isOutOfTime = whyNotRun === OUT_OF_TIME;
  const isWaived = !isRequired(job.entry) && isOutOfTime;
  const advice = isOutOfTime ? { advice: BUDGET_ADVICE } : {};
  return {
    plan: job.entry.name,
    target: job.target,
    part: job.part,
    ...(isBugPlan(job.entry) && { isBugPlan: true }),
    ...fingerprintField(job),
    ...(job.entry.changes && { changes: job.entry.changes }),
    version: null,
    seed,
    outcome: "skipped",
    exitCode: isWaived ? EXIT.pass : EXIT.inconclusive,
    headline,
    evidence: [isWaived ? waive("optional-entry", doubt) : { ...doubt, ...advice }],
    command: commandText({ program }, argumentsOf(job, suite, seed)),
    report: null,
    broken: [],
    figures: [],
  };
}

/**
 * Only a run finds out whether this machine has the program that restores a build's backups, or the privileges for a
 * bug plan's faults.
 */
function whyUnsupported({ entry, ended }: Job): string | undefined {
  const [first] = ended;
  if (isBugPlan(entry) && first?.exitCode === EXIT.usage)
    return first.evidence.find(({ kind }) => kind === "usage")?.summary;
  if (!skipsIfUnsupported(entry) || first?.exitCode !== EXIT.environment) return undefined;
  return first.evidence.find(({ missing }) => missing === "restore-program")?.summary;
}

/** The entry for a job that does not fit its target. Its command runs the plan as written, and so shows the reason. */
function unfit(job: Job, reason: string, facts: SuiteRunFacts): SuiteEntry {
  const headline = `Skipped: ${unfitText(reason, job.entry.changes)}`;
  const doubt: Evidence = { ...ABOUT_RUN, kind: "inconclusive", cause: "no-result", summary: headline };
  const line = { ...skipped(job, facts), headline, isUnfit: true } as const;
  if (job.entry.isLost) return { ...line, exitCode: EXIT.inconclusive, evidence: [asLost(doubt)] };
  return { ...line, exitCode: EXIT.pass, evidence: [waive("unfit-entry", doubt)] };
}

/** The entry for the self-check with a deliberately buggy server. It passes if a run detects the violation. */
function selfCheckEntry(job: Job, facts: SuiteRunFacts): SuiteEntry {
  const { ended } = job;
  const found = ended.find(detectedBug);
  const summary = `The deliberate bug was not detected in ${ended.length} runs, so a pass would prove nothing`;
  const evidence =
    found === undefined ? [{ ...ABOUT_RUN, kind: "inconclusive", cause: "bug-undetected", summary } as const] : [];
  const line = entryOf(job, found ?? (ended.at(-1) as Attempt), ended, evidence, facts);
  return { ...line, broken: [], headline: found ? `The deliberate bug was detected: ${found.headline}` : summary };
}

/** Notes each known failure that did not occur, because its entry in the suite file may be out of date. */
function withAbsentKnown(line: SuiteEntry, { known }: Suite): SuiteEntry {
  const absent = line.outcome === "passed" ? knownOf(known, line) : [];
  if (absent.length === 0) return line;
  return { ...line, headline: `${line.headline} (known failure not seen: ${absent.map(knownText).join("; ")})` };
}
