/** Runs a hunt on real clusters of one target. */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { whyNoDiskFault } from "../../cluster/disks/process-disks.ts";
import { whyNoUpgrade } from "../../faults/members/upgrades.ts";
import type { RunEvent } from "../../model/events.ts";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import { planText } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { unlessInterrupted } from "../../run/hooks.ts";
import { Series, type SeriesContext } from "../../run/series.ts";
import { findProgram } from "../../targets/resolve.ts";
import type { KnownIssue, Program } from "../../targets/target.ts";
import type { ShrunkPlan } from "../shrink/shrink.ts";
import { SHRUNK_FILE, shrinkWith, shrunkText } from "../shrink/shrink-run.ts";
import { type Failure, failureName } from "../trials/failure.ts";
import { type TrialOptions, TrialRunner } from "../trials/runner.ts";
import type { TrialRecord } from "../trials/trial.ts";
import { type HuntResult, hunt } from "./hunt.ts";
import { PlanGenerator, VARIANT_NAME_PREFIX } from "./plan-source.ts";
import { type Avoided, randomKinds } from "./random-plan.ts";
import { reachedBy } from "./states.ts";

const SHRINK_RUNS_MAX = 200;

export interface HuntRequest {
  readonly target: LaunchedTarget;
  /** The target as the user wrote it. */
  readonly targetText: string;
  /** The seed of the first plan. Each further plan uses the next one. */
  readonly seed: number;
  /** The difference between the seeds of consecutive plans. Default: 1. */
  readonly seedStep?: number;
  /** The total time limit, including shrinking. */
  readonly budgetMs: number;
  /** The maximum number of plans. Default: unlimited. */
  readonly plansMax?: number | undefined;
  /** A second build, and how the user wrote it. Some plans upgrade to it. Default: none. */
  readonly upgrade?: { readonly target: LaunchedTarget; readonly text: string } | undefined;
  /** Whether plans may use the features that trigger the builds' known bugs. Default: false. */
  readonly includeKnownBugs?: boolean | undefined;
  /** Gets each result as it appears, instead of the progress log. Default: none. */
  readonly observer?: HuntObserver;
}

interface HuntObserver {
  /** `states` are those that no earlier run reached. */
  ran(run: TrialRecord, states: readonly string[]): void;
  /** `text` is the shrunk plan's file. */
  shrank(run: TrialRecord, failure: Failure, shrunk: ShrunkPlan, text: string): void;
}

export interface TargetHuntResult extends HuntResult {
  /** The states that the runs reached (states.ts), sorted. */
  readonly states: readonly string[];
}

/** Where the plan of a variant is saved if its run ended without a folder. */
export function savedPlanFile(reportsDir: string, { name }: Plan): string {
  return join(reportsDir, `${name}.yaml`);
}

/**
 * Runs random plans on one target and shrinks those that fail. Rejects with `RunError` if the target cannot be found or
 * upgraded, or the first run cannot start.
 */
export async function huntTarget(
  request: HuntRequest,
  options: TrialOptions,
  context: SeriesContext,
): Promise<TargetHuntResult> {
  const { target, targetText, seed, budgetMs, plansMax = Infinity, seedStep = 1, observer } = request;
  const { registry } = options;
  const avoided = await avoidedOn(request, registry, context);
  context.progress.log(`running random plans on ${targetText}, from seed ${seed}`);
  const kinds = randomKinds(registry);
  for (const note of kinds.notes) context.progress.log(note);
  const series = new Series(context, { budgetMs, firstSeed: seed, seedStep });
  const trials = new TrialRunner(series, options);
  const run = (plan: Plan, what: string, observe?: (events: readonly RunEvent[]) => void): Promise<TrialRecord> =>
    trials.run(plan, `${what}, ${Math.max(0, Math.ceil(series.leftMs / 60_000))} min left`, observe);
  const source = new PlanGenerator(avoided, kinds, registry);
  const result = await hunt(series, {
    plansMax,
    isQuiet: observer !== undefined,
    run: async (index) => {
      let events: readonly RunEvent[] = [];
      const drawn = { ...source.next(index, seed + index * seedStep), target };
      const record = await run(drawn, `plan ${index + 1}`, (all) => {
        events = all;
      });
      const { plan, folder, status, anomalies } = record;
      const fresh = source.learn(plan, reachedBy(plan, events), status === "PASS");
      if (observer !== undefined) observer.ran(record, fresh);
      else if (fresh.length > 0) context.progress.log(`${plan.name}: first to reach ${fresh.join("; ")}`);
      if (folder === "" && anomalies.length > 0 && plan.name.startsWith(VARIANT_NAME_PREFIX))
        writeFileSync(savedPlanFile(options.reportsDir, plan), planText(plan, registry));
      return record;
    },
    shrink: async (found, failure, budgetMs) => {
      const { plan, folder } = found;
      context.progress.log(`shrinking ${plan.name}: ${failureName(failure)}`);
      const shrunk = await shrinkWith(trials, { plan, failure, source: folder, runsMax: SHRINK_RUNS_MAX, budgetMs });
      if (shrunk === null) return null;
      const text = shrunkText(shrunk, failure, registry);
      writeFileSync(join(folder, SHRUNK_FILE), text);
      observer?.shrank(found, failure, shrunk, text);
      return shrunk;
    },
    discard: ({ folder }) => {
      if (folder !== "") rmSync(folder, { recursive: true, force: true });
    },
  });
  return { ...result, states: source.states };
}

/** What random plans must avoid on this target: its known bugs would otherwise be found again and again. */
async function avoidedOn(request: HuntRequest, registry: Registry, context: SeriesContext): Promise<Avoided> {
  const { progress, interruption, environment } = context;
  const options = { environment, log: (text: string) => progress.log(text), signal: interruption.signal };
  const { target, upgrade, includeKnownBugs = false } = request;
  const find = (one: LaunchedTarget): Promise<Program> =>
    unlessInterrupted(findProgram(one, registry.targets, options), interruption, "the first run");
  const program = await find(target);
  const other = upgrade === undefined ? undefined : { target: upgrade.text, build: await find(upgrade.target) };
  const whyNot = other === undefined ? null : whyNoUpgrade(program, other.build, false);
  if (whyNot !== null) throw new RunError(`--upgrade-to: ${whyNot}`, "usage");
  const builds = {
    initial: program,
    others: new Map(),
    whyNoDiskFault: (type: DiskFaultType) => whyNoDiskFault(program, type),
  };
  const has = (issue: KnownIssue): boolean =>
    // Serving corrupted data is a limitation of the design, which no fix is expected for.
    (!includeKnownBugs || issue === "no-checksums") &&
    [program, other?.build].some((each) => each?.knownIssues.includes(issue));
  const ifHas = <Name extends string>(issue: KnownIssue, name: Name): Name[] => (has(issue) ? [name] : []);
  return {
    progress: has("progress-overtakes-events"),
    starts: has("watch-start-revision"),
    locks: has("lock-without-lease"),
    operations: [...ifHas("compacted-read-in-txn", "look-back"), ...ifHas("compaction-loses-rewrite", "rewrite")],
    faults: [...ifHas("removed-member-panics", "grow"), ...ifHas("no-checksums", "corrupt")],
    shortLeases: includeKnownBugs,
    builds,
    other,
  };
}
