/** Runs plans in this process for `hunt`, `shrink` and `fixed`, which ask how often a plan fails. */

import { existsSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { buildText, testedStoreOf } from "../../model/build.ts";
import type { RunEvent } from "../../model/events.ts";
import { EnvironmentError, isFullDisk } from "../../model/exit.ts";
import { type Failure, failureText } from "../../model/failure.ts";
import { ABOUT_RUN } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { crashWith } from "../../policy/identify.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import type { Series } from "../../run/series/series.ts";
import { WriteError } from "../../run/write-error.ts";
import { runPlan } from "../../run-plan.ts";
import { RUN_FILES, readEvents, readVerdict } from "../../stored/run-files.ts";
import { coverageOfRun } from "./coverage.ts";
import { type Followed, hasFollowed } from "./followed.ts";
import { selectFailure } from "./selection.ts";
import { type Trial, type TrialRecord, trialOf } from "./trial.ts";

export interface TrialOptions {
  /** The registry that the plans were parsed with. */
  readonly registry: Registry;
  readonly reportsDir: string;
  /** Whether this crash decides a trial, which then ends at once. Default: every crash does. */
  readonly endsAt?: (crash: Failure) => boolean;
  /** Skips the HTML reports of failed runs too. Default: false. */
  readonly noPage?: boolean;
  /** Runs if the first plan cannot start. If this one can, the series goes on. Default: none. */
  readonly plainPlan?: Plan | undefined;
}

type Observer = (events: readonly RunEvent[], folder: string) => void;

/** Gives each run the next seed of the series, and keeps only the folders of runs with a failure or a doubt. */
export class TrialRunner {
  readonly series: Series;
  readonly options: TrialOptions;
  /** Set by a second signal, which requests an immediate stop. */
  #isForced = false;

  constructor(series: Series, options: TrialOptions) {
    this.series = series;
    this.options = options;
    void series.context.interruption.again.then(() => {
      this.#isForced = true;
    });
  }

  /**
   * `observe` gets the run's events, including snapshot transfers, before its folder is deleted.
   *
   * Rejects with `RunError` if the first run of the series cannot start and no `plainPlan` can, and after a second
   * signal. Any other run that cannot start counts as inconclusive. A full disk stops the series, and the run then has
   * no folder, but keeps its failures.
   */
  async run(planned: Plan, label = `run ${this.series.runs + 1}`, observe?: Observer): Promise<TrialRecord> {
    return await this.runSeeded({ ...planned, seed: this.series.nextSeed() }, label, observe);
  }

  /** Runs a plan of `Controls`. Its folder is kept only if a member crashed. Rejects as `run` does. */
  async runControl(plan: Plan): Promise<TrialRecord> {
    const label = `${plan.name} without faults`;
    const record = await this.runSeeded(plan, label);
    const { failures, folder } = record;
    const crash = failures.find(({ kind }) => kind === "crash");
    if (crash !== undefined) this.series.context.progress.log(`${label}: ${failureText(crash)}: ${folder}`);
    else if (folder !== "") rmSync(folder, { recursive: true, force: true });
    return record;
  }

  /** Like `run`, but with the plan's own seed, so that an extra run does not shift the seeds of the others. */
  async runSeeded(plan: Plan, label: string, observe?: Observer): Promise<TrialRecord> {
    const { series } = this;
    const { registry, reportsDir, endsAt = () => true, noPage = false } = this.options;
    const trial = { endsAt: (event: RunEvent): boolean => crashOf(event).some(endsAt) };
    const options = { plan, registry, reportsDir, trial, noPage, recordsSnapshots: observe !== undefined };
    const { result, error } = await series.run(label, (progress) =>
      runPlan({ ...series.context, ...options, progress, keep: false, noPageOfPass: true }),
    );
    if (error !== null) {
      const isFull = isFullDisk(error.cause);
      const isExpected = isFull || error.cause instanceof RunError || error.cause instanceof EnvironmentError;
      if (!isExpected || this.#isForced) throw error.cause;
      const unsaved = error.cause instanceof WriteError ? error.cause.verdict : null;
      if (unsaved?.outcome.status === "FAIL") return { plan, folder: "", ...trialOf(unsaved, [], true) };
      if (!isFull && series.runs === 1 && !(await this.#canStartPlainPlan())) throw error.cause;
      // An interrupted run is not a finding, and the results of the earlier runs must still be reported.
      const doubts = series.isStopped ? [] : [{ kind: "inconclusive", cause: "no-verdict" } as const];
      series.context.progress.log(`the run ended without a verdict: ${error.text}`);
      const summary = `The run ended without a verdict: ${error.text.split("\n")[0]}`;
      const evidence = [{ ...ABOUT_RUN, kind: "inconclusive", cause: "no-result", summary } as const];
      return { plan, folder: "", status: "INCONCLUSIVE", failures: [], doubts, evidence, unproven: [], idle: [] };
    }
    const folder = dirname(result.reportPath);
    // Read as `recordedTrial` reads it, so that a new run and a recorded one name a failure alike.
    const verdict = readVerdict(folder);
    const events = readEvents(folder);
    observe?.(events, folder);
    const record = { plan, folder, ...trialOf(verdict, events, series.isInterrupted || events.some(trial.endsAt)) };
    const isKept = record.status === "FAIL" || record.failures.length > 0 || record.doubts.length > 0;
    if (!isKept) rmSync(folder, { recursive: true, force: true });
    const { samples } = result;
    const others = (samples.environment.otherBuilds ?? []).map((build) => ({
      role: "upgrade",
      name: buildText(build),
    }));
    const stores = [testedStoreOf(samples.environment), ...others];
    return { ...record, stores, coverage: coverageOfRun({ plan, events, verdict, samples }, registry) };
  }

  /** Tells a plan that cannot be set up from a target that cannot start. Any verdict shows that it can. */
  async #canStartPlainPlan(): Promise<boolean> {
    const { series } = this;
    const { plainPlan: plan, registry, reportsDir } = this.options;
    if (plan === undefined || series.isInterrupted) return false;
    const { result } = await series.run("a plain plan", (progress) =>
      runPlan({
        ...series.context,
        plan,
        registry,
        reportsDir,
        progress,
        keep: false,
        noPage: true,
      }),
    );
    if (result === null) return false;
    rmSync(dirname(result.reportPath), { recursive: true, force: true });
    return true;
  }
}

/** The crash that the event reports, or nothing. */
export function crashOf(event: RunEvent): readonly Failure[] {
  return event.kind === "member-exited" && event.crashed ? [crashWith(event.reason)] : [];
}

/** Ends a trial only at `wanted`, which may still show after another crash. If null, at any crash of this `name`. */
export function endingAt(wanted: Followed | null, name?: string): NonNullable<TrialOptions["endsAt"]> {
  return (crash) =>
    wanted === null ? selectFailure([crash], name) !== null : hasFollowed({ failures: [crash] }, wanted);
}

/** The run in a folder. Null if `path` has no verdict, as a plan file has none. */
export function recordedTrial(path: string): Trial | null {
  if (!existsSync(join(path, RUN_FILES.verdict))) return null;
  const verdict = readVerdict(path);
  // Only the events say whether an unverified fault has waited in vain for the cluster, and in a run of an
  // earlier release, whether a member was killed from outside.
  const needsEvents = verdict.outcome.reasons.some(
    ({ kind, cause }) => cause === "fault-unverified" || kind === "threshold",
  );
  return trialOf(verdict, needsEvents ? readEvents(path) : []);
}
