/** Shrinks a plan on real clusters: picks the failure to preserve, runs the search, and writes the smaller plan. */

import { existsSync, readdirSync, renameSync, rmdirSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { isSystemError } from "../../model/exit.ts";
import { failureName, failureText } from "../../model/failure.ts";
import { capitalize, plural } from "../../model/format.ts";
import { type Evidence, statusOf } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Threshold } from "../../model/threshold.ts";
import { defaultChecks } from "../../plan/checks.ts";
import { PlanError } from "../../plan/error.ts";
import { parsePlan, planText, validatePlan } from "../../plan/plan.ts";
import { evaluateSeries, type SeriesRun } from "../../policy/series.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { makeFolder } from "../../run/folder.ts";
import { refuseImpossible, whyImpossible } from "../../run/launch/possible.ts";
import { writePack } from "../../run/pack/file.ts";
import { keepShrunkRun } from "../../run/pack/shrunk-run.ts";
import type { Series } from "../../run/series/series.ts";
import { buildRepeatedSource } from "../../run/tested-source.ts";
import { addSecretsOfRun } from "../../stored/quoted-secrets.ts";
import { RUN_FILES, unredactedMode } from "../../stored/run-files.ts";
import { Controls, isOfVerify } from "../trials/controls.ts";
import { chooseFollowed, type Followed, hasFollowed, isFollowedLimit, nameOf, narrowedTo } from "../trials/followed.ts";
import { endingAt, recordedTrial, TrialRunner } from "../trials/runner.ts";
import { selectFailure } from "../trials/selection.ts";
import { RunTally, summarizeSeries } from "../trials/tally.ts";
import { limitsText, onlyMissedIn, unfollowedText } from "../trials/thresholds.ts";
import type { TrialRecord } from "../trials/trial.ts";
import { keepingAllowances } from "./allowances.ts";
import { KeptRuns } from "./kept-runs.ts";
import { rateText, type ShrinkOptions, type ShrunkPlan, shrinkPlan } from "./shrink.ts";
import { readSighting } from "./sighting.ts";
import type { Sighting } from "./steps.ts";
import { stockPlan, stockText, tryOnStock } from "./stock.ts";
import { controlText, measuredRateText, ThresholdMeter } from "./threshold.ts";
import { respectingVerify } from "./verify.ts";

/** A plan without a recorded verdict must fail within this many runs. */
const FIRST_RUNS = 20;
/** The share of the time that is left for the runs on the stock build of an instrumented target. */
const STOCK_SHARE = 0.15;
const PLAN_OF_DEFAULTS = "name: a\nphases: [{ name: a, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";

export interface ShrinkRequest extends Pick<ShrinkOptions, "plan" | "runsMax" | "budgetMs"> {
  /** The folder of a run of `plan` that has the failure. */
  readonly source: string;
  readonly failure: Followed;
  /** The parent of the folder for the search's runs. Default: that of `source`. */
  readonly out?: string | undefined;
  /** Gets the folder of each run that the search has kept, and whether it is the last one with `failure`. */
  readonly onKept?: (folder: string, hasFailure: boolean) => void;
}

/** What `shrink --json` prints. `text` is the smaller plan as YAML, and `file` is its path, if it was saved. */
export type ShrinkResult = ShrunkPlan & {
  readonly failure: string;
  readonly text: string;
  readonly file: string | null;
};

type SightedRun = TrialRecord & { readonly sighting: Sighting | null };

interface RunRequest extends Omit<ShrinkRequest, "failure"> {
  /** The value of `--check`; see `chooseFollowed`. */
  readonly wanted?: string | undefined;
  /** The command line of this search with another value of `--check`. Default: only that option. */
  readonly commandWith?: (check: string) => string;
}

/**
 * Shrinks the run in `source`, or else the first failed run of the plan in that file. Returns null if it is interrupted
 * before any new run has failed. Rejects with `RunError` if the plan does not fail in the wanted way.
 */
export async function shrinkRun(request: RunRequest, trials: TrialRunner): Promise<ShrinkResult | null> {
  const { source, plan, wanted } = request;
  const { series, options } = trials;
  addSecretsOfRun(source);
  refuseImpossible({ plan, registry: options.registry });
  const recorded = recordedTrial(source);
  const chosen = chooseFollowed(source, recorded, plan, wanted);
  if (recorded !== null && chosen === null)
    throw new RunError(
      `${source} has no consistency violation, crash, liveness failure or missed threshold: there is nothing to shrink`,
      "usage",
    );
  await buildRepeatedSource(plan, options.registry, series.context);
  const isRecorded = recorded !== null && chosen !== null && hasFollowed(recorded, chosen);
  const original = isRecorded ? { source, failure: chosen } : await firstFailure(request, chosen, trials);
  if (series.isInterrupted) return null;
  if (original === null || series.fullDisk !== null) throw fullDiskEnding(series);
  const name = nameOf(original.failure);
  series.context.progress.log(`looking for the smallest plan with this failure: ${name}`);
  const found = await shrinkWith(trials, { ...request, ...original });
  if (found === null && series.isInterrupted) return null;
  if (found === null && series.fullDisk !== null) throw fullDiskEnding(series);
  if (found === null)
    throw new RunError(`${source}: ${name}: not reproduced by any new run of this plan`, "inconclusive");
  const { shrunk, text, file } = found;
  return { failure: name, ...shrunk, text, file };
}

function fullDiskEnding({ fullDisk }: Series): RunError {
  return new RunError(`the disk is full, so the search ends before it has found a plan: ${fullDisk}`, "environment");
}

/**
 * Runs `shrinkPlan` on real clusters, in a new folder that keeps one run of each failure that they show. The original
 * run's folder gets the smaller plan, a failed run of it, and that run's pack. A full disk ends the search, and costs
 * only the files that it has no room for.
 */
export async function shrinkWith(
  { series, options }: TrialRunner,
  request: ShrinkRequest,
): Promise<(Pick<ShrinkResult, "text" | "file"> & { readonly shrunk: ShrunkPlan }) | null> {
  const { plan, failure, source, out = join(source, "..") } = request;
  const { registry } = options;
  const seen = readSighting(source, plan, failure, registry);
  const folder = join(out, makeFolder(out, `${basename(resolve(source))}-shrink`));
  const trials = new TrialRunner(series, { ...options, reportsDir: folder, endsAt: endingAt(failure), noPage: true });
  const kept = new KeptRuns(failure);
  const log = (text: string): void => series.context.progress.log(text);
  const tally = new RunTally();
  const controls = new Controls((control) => trials.runControl(control));
  const meter = failure.kind === "threshold" ? new ThresholdMeter(failure, request.runsMax, series) : null;
  const run = async (candidate: Plan, label: string, isControl = false): Promise<SightedRun> => {
    const ran = await trials.run(candidate, label);
    const record = failure.kind !== "threshold" && isOfVerify(failure) ? await controls.confirm(ran, plan) : ran;
    // The search reads a failure's details from its folder.
    if (record.folder === "" && record.status === "FAIL") return { ...record, sighting: null };
    const hasFailed = hasFollowed(record, failure);
    // A run with the failure has answered the question, whatever else it left open.
    if (!series.isStopped) tally.add(hasFailed ? [] : record.evidence);
    if (hasFailed || !series.isStopped) meter?.add(record);
    const sighting = hasFailed ? readSighting(record.folder, candidate, failure, registry) : null;
    // A miss without faults is not the one that the user is to be shown.
    for (const other of kept.add(isControl ? { ...record, thresholds: [] } : record))
      log(`another failure: ${other}: ${record.folder}`);
    return { ...record, sighting };
  };
  const saveAnswer = async (shrunk: ShrunkPlan) => {
    const text = shrunkText(shrunk, failure, registry);
    const save = (): boolean => series.save(() => saveShrunkPlan(source, text));
    try {
      if (!save()) {
        kept.removeData();
        if (!save()) return { shrunk, text, file: null };
      }
    } catch (error) {
      // The run's folder may be another user's.
      if (!isSystemError(error)) throw error;
      log(`cannot save the plan in ${source}: ${error.message}`);
      return { shrunk, text, file: null };
    }
    keepShrunkRun(source, kept.failedRunOf(shrunk.plan), log);
    await writePack(source, log);
    return { shrunk, text, file: join(source, RUN_FILES.shrunkPlan) };
  };
  const share = stockPlan(plan, registry) === null ? 1 : 1 - STOCK_SHARE;
  try {
    const search = respectingVerify({
      ...request,
      budgetMs: share * Math.min(request.budgetMs ?? Infinity, series.leftMs),
      ...searchOptionsOf(registry),
      check: failure.kind === "violation" ? failure.check : null,
      seen,
      run: async (candidate, label) => (await run(candidate, label)).sighting,
    });
    const limited = meter?.limit(search) ?? (failure.kind === "liveness" ? keepingAllowances(search) : search);
    const found = await shrinkPlan(series, limited);
    const doubt = doubtOfSearch(tally.runs);
    if (doubt !== null) log(doubt.summary);
    const shrunk = found && meter ? await meter.complete(found, (control, label) => run(control, label, true)) : found;
    const onStock = shrunk && stockPlan(shrunk.plan, registry);
    const stock = onStock && (await tryOnStock(onStock, failure, { series, registry, run }));
    const result = shrunk && { ...shrunk, ...(stock && { stock }), ...(doubt && { doubt: doubt.summary }) };
    const saved = result && (await saveAnswer(result));
    const { writeOwnRunReport } = await import("../../run/report.ts");
    for (const keptFolder of kept.folders) {
      await writeOwnRunReport(keptFolder, series.context.invocation).catch((error: unknown) =>
        series.stopAtFullDisk(error),
      );
      await writePack(keptFolder, log);
      request.onKept?.(keptFolder, keptFolder === kept.latest);
    }
    if (kept.folders.size > 0) log(`the last run with the failure is in ${folder}`);
    return saved;
  } finally {
    kept.removeSpares();
    if (readdirSync(folder).length === 0) rmdirSync(folder);
  }
}

/** A search may have taken hours, so the result of an earlier one is kept too. */
function saveShrunkPlan(folder: string, text: string): void {
  const file = join(folder, RUN_FILES.shrunkPlan);
  // The earlier plan keeps its place until the disk has taken the new one.
  const next = `${file}.new`;
  replaceFile(next, text, unredactedMode(folder));
  if (existsSync(file)) renameSync(file, join(folder, `previous-${RUN_FILES.shrunkPlan}`));
  renameSync(next, file);
}

/** An inconclusive run rejects a candidate as a pass does. Returns why that cannot be trusted, or null if it can. */
export function doubtOfSearch(runs: readonly SeriesRun[]): Evidence | null {
  const evidence = summarizeSeries(evaluateSeries("generated-plans", runs));
  return evidence.find(({ kind }) => statusOf(kind) === "INCONCLUSIVE") ?? null;
}

/** What the search needs to know about plans with the kinds of this registry. */
export function searchOptionsOf(
  registry: Registry,
): Pick<ShrinkOptions, "defaults" | "workloads" | "checksOf" | "linesOf"> {
  return {
    defaults: parsePlan(PLAN_OF_DEFAULTS, "defaults", () => 0, registry),
    workloads: registry.workloads.map(({ name }) => name),
    checksOf: (plan) => defaultChecks(plan, registry),
    linesOf(plan) {
      if (plan.phases.length === 0 || validatePlan(plan, registry).length > 0) return null;
      const text = planText(plan, registry, { comment: "", seeded: false });
      // The search does not know the limits of each setting. Parsing applies them.
      try {
        parsePlan(text, plan.name, () => plan.seed, registry);
      } catch (error) {
        if (error instanceof PlanError) return null;
        throw error;
      }
      if (whyImpossible({ plan, registry }) !== null) return null;
      return text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).length;
    },
  };
}

type FailedRun = Pick<ShrinkRequest, "source" | "failure">;

/**
 * Runs the plan until it misses the `chosen` threshold or, without one, fails in the wanted way. Returns null if the
 * series is stopped. Rejects with `RunError` if that does not happen within `FIRST_RUNS` runs.
 */
async function firstFailure(
  { source, plan, wanted, commandWith = (check) => `--check ${check}` }: RunRequest,
  chosen: Followed | null,
  { series, options }: TrialRunner,
): Promise<FailedRun | null> {
  const { progress } = series.context;
  const trials = new TrialRunner(series, { ...options, endsAt: endingAt(chosen, wanted) });
  let missed: Threshold | null = null;
  let hasOthers = false;
  for (const _ of series.steps(FIRST_RUNS)) {
    const trial = await trials.run(plan);
    const { failures, folder } = trial;
    const failure = chosen?.kind === "threshold" ? chosen : selectFailure(failures, wanted);
    if (failure !== null && hasFollowed(trial, failure))
      return { source: folder, failure: failure.kind === "threshold" ? narrowedTo(trial, failure) : failure };
    hasOthers ||= failures.length > 0;
    if (failures.length > 0) progress.log(`another failure: ${failures.map(failureText).join("; ")}: ${folder}`);
    const only = onlyMissedIn(trial);
    if (missed !== null || only === null || isFollowedLimit(chosen, only.text)) continue;
    missed = only;
    progress.log(unfollowedText(missed));
  }
  if (series.isStopped) return null;
  const runs = plural(series.runs, "run");
  if (missed === null || hasOthers) {
    const result =
      wanted === undefined && chosen === null ? "nothing failed" : `no failure "${chosen ? nameOf(chosen) : wanted}"`;
    throw new RunError(`${source}: ${result} in ${runs}`, "inconclusive");
  }
  throw new RunError(
    `${source}: only the threshold ${missed.text} failed in ${runs}; to follow it, run ${commandWith(missed.figure)}`,
    "inconclusive",
  );
}

/** The shrunk plan as YAML, with its failure rates in a leading comment. */
export function shrunkText(shrunk: ShrunkPlan, failure: Followed, registry: Registry): string {
  const { plan, runs, after, without, stock, threshold, doubt, stoppedBy } = shrunk;
  const lines = [
    `${titleOf(failure)}.`,
    after === null
      ? "This plan failed, but its failure rate was not measured."
      : `This plan ${measuredRateText(after, threshold)}.`,
    ...without.map(({ fault, rate }) => `Without ${fault}: ${rateText(rate)}.`),
    ...(threshold === undefined ? [] : [controlText(plan, threshold)]),
    ...(stock === undefined ? [] : [stockText(stock)]),
    ...(stoppedBy === null ? [] : [`It may not be minimal: ${stoppedBy}.`]),
    ...(doubt === undefined ? [] : ["Inconclusive runs may have hidden the failure in smaller plans."]),
    `Found with ${plural(runs, "run")}.`,
  ];
  return planText(plan, registry, { comment: lines.join("\n"), seeded: false });
}

function titleOf(failure: Followed): string {
  if (failure.kind === "threshold") return `Threshold missed: ${limitsText(failure)}`;
  if (failure.kind === "liveness") return capitalize(failureText(failure));
  if (failure.kind === "crash" && failure.isLogged) return `A member logs a failure: ${failure.site}`;
  return `${failure.kind === "crash" ? "A member crashes" : "Consistency violation"}: ${failureName(failure)}`;
}
