/** Runs a hunt on real clusters of one target. */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { whyNoDiskFault } from "../../cluster/disks/process-disks.ts";
import { findProgram } from "../../cluster/targets/resolve.ts";
import type { KnownIssue } from "../../cluster/targets/target.ts";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import { traitsOf } from "../../model/store-traits.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { withinKubernetes } from "../../run/requirements.ts";
import { isEnvironmentError } from "../../run/runtime.ts";
import { Series, type SeriesContext } from "../series.ts";
import { SHRUNK_FILE, shrinkWith, shrunkText } from "../shrink/shrink-run.ts";
import { type TrialOptions, TrialRunner } from "../trials/runner.ts";
import type { TrialRecord } from "../trials/trial.ts";
import { type HuntResult, hunt } from "./hunt.ts";
import { type Avoided, randomKinds, randomPlan } from "./random-plan.ts";

/** A random plan's name is this prefix followed by its seed. */
export const PLAN_NAME_PREFIX = "drawn-";
const SHRINK_RUNS_MAX = 200;

export interface HuntRequest {
  readonly target: LaunchedTarget;
  /** The target as the user wrote it. */
  readonly targetText: string;
  /** The seed of the first plan. Each further plan uses the next one. */
  readonly seed: number;
  /** The total time limit, including shrinking. */
  readonly budgetMs: number;
  /** The maximum number of plans. Default: unlimited. */
  readonly plansMax?: number | undefined;
}

/**
 * Runs random plans on one target and shrinks those that fail. Rejects with `RunError` if the target cannot be found or
 * the first run cannot start.
 */
export async function huntTarget(
  request: HuntRequest,
  options: TrialOptions,
  context: SeriesContext,
): Promise<HuntResult> {
  const { target, targetText, seed, budgetMs, plansMax = Infinity } = request;
  const { registry } = options;
  const avoided = await avoidedOn(target, registry, context);
  context.progress.log(`running random plans on ${targetText}, from seed ${seed}`);
  const kinds = randomKinds(registry);
  for (const note of kinds.notes) context.progress.log(note);
  const series = new Series(context, { budgetMs, firstSeed: seed });
  const trials = new TrialRunner(series, options);
  const run = (plan: Plan, what: string): Promise<TrialRecord> =>
    trials.run(plan, `${what}, ${Math.max(0, Math.ceil(series.leftMs / 60_000))} min left`);
  return await hunt(series, {
    plansMax,
    run: (index) => {
      const name = `${PLAN_NAME_PREFIX}${seed + index}`;
      const plan = { ...randomPlan(seed + index, name, avoided, kinds, registry), target };
      return run(traitsOf(target).profile === "etcd" ? plan : withinKubernetes(plan, registry), `plan ${index + 1}`);
    },
    shrink: async ({ plan, folder }, failure, stopped) => {
      context.progress.log(`shrinking ${plan.name}: ${failure}`);
      const runCandidate = (candidate: Plan): Promise<TrialRecord> => run(candidate, plan.name);
      const shrunk = await shrinkWith(trials, { plan, failure, runsMax: SHRINK_RUNS_MAX, stopped, run: runCandidate });
      // If time ran out before the original failure rate was measured, nothing has been shrunk.
      if (shrunk === null || shrunk.before.runs === 0) return null;
      writeFileSync(join(folder, SHRUNK_FILE), shrunkText(shrunk, failure, registry));
      return shrunk;
    },
    discard: ({ folder }) => {
      if (folder !== "") rmSync(folder, { recursive: true, force: true });
    },
  });
}

/** What random plans must avoid on this target: its known bugs would otherwise be found again and again. */
async function avoidedOn(target: LaunchedTarget, registry: Registry, context: SeriesContext): Promise<Avoided> {
  const { progress, interruption, environment } = context;
  const options = { environment, log: (text: string) => progress.log(text), signal: interruption.signal };
  const program = await findProgram(target, registry.targets, options).catch((error: unknown) => {
    if (interruption.by !== null) throw new RunError("interrupted before the first run", interruption.by);
    throw isEnvironmentError(error) ? new RunError(error.message, "environment") : error;
  });
  const builds = {
    initial: program,
    others: new Map(),
    whyNoDiskFault: (type: DiskFaultType) => whyNoDiskFault(program, type),
  };
  const has = (issue: KnownIssue): boolean => program.knownIssues.includes(issue);
  const ifHas = <Name extends string>(issue: KnownIssue, name: Name): Name[] => (has(issue) ? [name] : []);
  return {
    progress: has("progress-overtakes-events"),
    starts: has("watch-start-revision"),
    locks: has("lock-without-lease"),
    operations: [...ifHas("compacted-read-in-txn", "look-back"), ...ifHas("compaction-loses-rewrite", "rewrite")],
    faults: [...ifHas("removed-member-panics", "grow"), ...ifHas("no-checksums", "corrupt")],
    builds,
  };
}
