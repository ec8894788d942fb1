/** Executes a bisection: builds and runs what the search asks for, within a budget, and records each run. */

import { createHash } from "node:crypto";
import { join } from "node:path";
import { sum } from "../../../base/sum.ts";
import { comparedPlan } from "../../bench/compare/compared-plan.ts";
import type { NamedTarget } from "../../bench/compare/options.ts";
import { findBuild, type ResolvedBuild } from "../../bench/compare/qualify.ts";
import { withRaisedLoad } from "../../bench/compare/raised-load.ts";
import { findCostBuild } from "../../bench/costs/builds.ts";
import { ORIGIN_TEXTS } from "../../model/build.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import { EnvironmentError, isFullDisk } from "../../model/exit.ts";
import { plural } from "../../model/format.ts";
import { hashedForms, inOldSpelling, PHASE_POSITION } from "../../model/old-spellings.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import { withTarget } from "../../plan/overrides.ts";
import { hashedPlan } from "../../plan/record.ts";
import { formatTarget } from "../../plan/target.ts";
import { noSpaceError } from "../../run/disk-watch.ts";
import { exitCodeOfError, RunError } from "../../run/error.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { unlessForced, unlessInterrupted } from "../../run/hooks.ts";
import { refuseImpossible } from "../../run/launch/possible.ts";
import type { LoadedPlan } from "../../run/plan-file.ts";
import { seedAfter } from "../../run/series/seeds.ts";
import { Series, type SeriesContext } from "../../run/series/series.ts";
import { type Lineage, lineageOf } from "../../targets/lineage.ts";
import { asWritten, withOneOrigin } from "../../targets/one-origin.ts";
import type { Revision } from "../../targets/revision.ts";
import type { ResolveContext } from "../../targets/target.ts";
import { unfollowedText } from "../trials/thresholds.ts";
import { type CostQuestion, CostSymptom } from "./cost.ts";
import { type FailureQuestion, FailureSymptom } from "./failure.ts";
import { type BisectionRecord, type Observation, observationsOf, resumeRecord, saveRecord } from "./record.ts";
import { type RegressionQuestion, RegressionSymptom } from "./regression.ts";
import { goodToBad, type SearchResult } from "./search.ts";
import { type Explanation, resultText, type Session, type Symptom, searchFor } from "./symptom.ts";

interface BisectOptions extends LoadedPlan, SeriesContext {
  readonly good: LaunchedTarget;
  readonly bad: LaunchedTarget;
  readonly question: FailureQuestion | RegressionQuestion | CostQuestion;
  /** The search starts no run or build after this time. */
  readonly budgetMs: number;
  readonly reportsDir: string;
  /** The folder of the bisection to continue. */
  readonly resume: string | undefined;
}

export interface Bisection {
  readonly session: Session;
  readonly lineage: Lineage;
  readonly symptom: Symptom;
  readonly result: SearchResult;
  readonly explanation: Explanation | undefined;
  /** Warnings about the parts of the plan that did not run. Default: none. */
  readonly dropped?: readonly Evidence[];
}

/**
 * Resolves with what is known when the search ends, the budget is spent or the series is stopped. Rejects as
 * `lineageOf` and `resumeRecord` do, if an end cannot be built or its first run cannot start, and at a second signal.
 */
export async function bisect(options: BisectOptions): Promise<Bisection> {
  return await unlessForced(execute(options), options.interruption);
}

async function execute(options: BisectOptions): Promise<Bisection> {
  const { environment, progress, interruption } = options;
  const { plan, question, dropped = [] } = narrowed(options);
  checkReportsDir(options.reportsDir);
  const context = { environment, log: (text: string) => progress.log(text), signal: interruption.signal };
  const written = await unlessInterrupted(lineageOf(options.good, options.bad, context), interruption, "the first run");
  if (written.divergedGood !== undefined)
    progress.log(`--good and --bad diverge, so their merge base is tested as the good end: ${written.line[0]?.title}`);
  const { session, lineage } = await unlessInterrupted(
    openSession(written, plan, options, context),
    interruption,
    "the first run",
  );
  const { series, folder, record } = session;
  progress.log(`bisecting ${plural(lineage.line.length - 1, lineage.unit)}; --resume ${folder} continues after a stop`);
  for (const { summary } of dropped) progress.log(`warning: ${summary}`);
  const symptom = symptomOf(session, question);
  const run = async (revision: Revision): Promise<boolean> => {
    if (series.isStopped || series.leftMs <= 0) return false;
    const observation = await observe(revision, symptom, session).catch((error: unknown) => {
      if (!series.isInterrupted) series.stopAtFullDisk(error);
    });
    // A run that was cut short would count as clean.
    if (observation === undefined || series.isStopped) return false;
    const observations = [...observationsOf(record, revision.id), observation];
    const wasMissed = Boolean(symptom.onlyMissed);
    record.builds[revision.id] = { title: revision.title, observations };
    series.save(() => saveRecord(folder, record));
    const reason = "reason" in observation ? ` (${observation.reason})` : "";
    progress.log(`${revision.title}: ${resultText(observations, symptom)}${reason}`);
    if (symptom.onlyMissed && !wasMissed) progress.log(unfollowedText(symptom.onlyMissed));
    return true;
  };
  const result = await searchFor(symptom, lineage, record, run);
  const explanation =
    result.kind === "found"
      ? await symptom.explain?.(result).catch((error: unknown) => void series.stopAtFullDisk(error))
      : undefined;
  return { session, lineage, symptom, result, explanation, dropped };
}

function symptomOf(session: Session, question: BisectOptions["question"]): Symptom {
  if ("costCase" in question) return new CostSymptom(session, question);
  if ("phase" in question) return new RegressionSymptom(session, question);
  return new FailureSymptom(session, question);
}

/** The metric of a phase is followed with the part of the plan that `compare` would run. */
function narrowed({
  plan,
  question,
  registry,
}: BisectOptions): Pick<BisectOptions & Bisection, "plan" | "question" | "dropped"> {
  if (!("phase" in question)) return { plan, question };
  const written = comparedPlan(plan, question.phase, registry, question.keepFaults);
  const { phase, ...compared } = withRaisedLoad(written, [question.limit], question.durationMs);
  return { ...compared, question: { ...question, phase } };
}

/** What `--resume` compares with a record: the hash to store, then those that an earlier release may have stored. */
export function questionHashes(
  goodId: string,
  badId: string,
  { question, plan, good }: Pick<BisectOptions, "question" | "plan" | "good">,
): readonly string[] {
  // The path of the repository may be written in another way next time.
  const hashed = { ...hashedPlan(plan), seed: 0, target: { ...good, source: null } };
  const asked = inOldSpelling(question, { under: { phase: PHASE_POSITION } });
  const forms = hashedForms(JSON.stringify([goodId, badId, asked, hashed]));
  return forms.map((form) => createHash("sha256").update(form).digest("hex"));
}

/** Builds both ends before it creates a folder, so that a mistaken command leaves nothing behind. */
async function openSession(
  written: Lineage,
  plan: Plan,
  options: BisectOptions,
  context: ResolveContext,
): Promise<Pick<Bisection, "session" | "lineage">> {
  const { registry, resume, reportsDir, budgetMs } = options;
  const line = goodToBad(written);
  const good = line[0] as Revision;
  const bad = line.at(-1) as Revision;
  const hashes = questionHashes(good.id, bad.id, options);
  const question = hashes[0] as string;
  const record: BisectionRecord =
    resume === undefined ? { version: 1, question, seed: plan.seed, builds: {} } : resumeRecord(resume, hashes);
  // When bisecting a failure, each run prepares its own faults and applications, so only the server is resolved here.
  const launched = "limit" in options.question ? plan : { ...plan, faults: [], apps: undefined };
  // An impossible plan is refused before the ends take minutes to build.
  if (plan.costs === undefined)
    refuseImpossible({ plan: withTarget(launched, written.targetOf(bad), registry), registry });
  const earlier = resume === undefined ? null : (record.origin ?? "source");
  // Containers run the images of releases, which need no choice of a binary.
  const { lineage, origin, prepare } =
    plan.runtime === "process" ? await withOneOrigin(written, earlier, context) : asWritten(written);
  if (origin !== undefined && earlier !== null && origin !== earlier)
    throw new RunError(
      `--resume: the releases in ${resume} have another origin (${ORIGIN_TEXTS[earlier]}) than these (${ORIGIN_TEXTS[origin]}): start a new bisection`,
      "usage",
    );
  if (origin !== undefined) record.origin = origin;
  const earlierRuns = sum(Object.values(record.builds).map(({ observations }) => observations.length));
  // One run at a time: a failure rate depends on the load of the host, which must be the same for all builds.
  const series = new Series(options, { budgetMs, firstSeed: seedAfter(record.seed, earlierRuns) });
  const ends = [good, bad].map((end) => lineage.targetOf(end));
  const find = (named: NamedTarget): Promise<ResolvedBuild> =>
    plan.costs === undefined ? findBuild(named, { ...options, plan: launched }) : findCostBuild(named, ends, options);
  const builds = new Map<string, ResolvedBuild>();
  const build = async (revision: Revision): Promise<ResolvedBuild> => {
    const target = lineage.targetOf(revision);
    const text = formatTarget(target, registry.targets);
    if (!builds.has(revision.id)) await prepare(revision);
    const found = builds.get(revision.id) ?? (await find({ text, target }));
    builds.set(revision.id, found);
    return found;
  };
  for (const end of [bad, good]) await build(end);
  const folder = resume ?? join(reportsDir, makeRunFolder(reportsDir, `bisect-${plan.name}`, new Date()));
  saveRecord(folder, record);
  return { session: { plan, registry, series, folder, record, good, bad, build }, lineage };
}

async function observe(revision: Revision, symptom: Symptom, session: Session): Promise<Observation> {
  try {
    await session.build(revision);
  } catch (error) {
    if (!(error instanceof EnvironmentError)) throw error;
    // The record is permanent, and a build that lacked room may succeed when the bisection is resumed.
    if (isFullDisk(error) || classifyError(error.message) === "disk-full") throw noSpaceError();
    return { kind: "unbuildable", reason: error.message };
  }
  try {
    return await symptom.observe(revision);
  } catch (error) {
    // Once any run has started, one that cannot is the problem of its build, and not of the plan or the host.
    if (exitCodeOfError(error) === null || isFullDisk(error) || Object.keys(session.record.builds).length === 0)
      throw error;
    return { kind: "inconclusive", reason: (error as Error).message.split("\n", 1)[0] as string };
  }
}
