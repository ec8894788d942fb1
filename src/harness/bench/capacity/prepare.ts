/** Expands the targets and the grid into searches, and divides the time budget between them. Launches nothing. */

import type { Cell } from "../../model/capacity.ts";
import { isBatched, preloadMs } from "../../model/data-set.ts";
import { isExternal, type KeySpace } from "../../model/plan.ts";
import { PlanError } from "../../plan/error.ts";
import { CELLS_MAX, cellCount, cellsOf, type Varied } from "../../plan/grid.ts";
import { settingsOf } from "../../plan/workloads.ts";
import { RUN_OVERHEAD_MS } from "../../run/series/series.ts";
import type { BenchTarget } from "../target.ts";
import { choosePhase, Design, rampMs, warmUpsOf } from "./design.ts";
import { variedPaths, withCell } from "./parameters.ts";
import { cellText } from "./report/text.ts";

const DEFAULT_BUDGET_MS = 300_000;
/** The default budget grows with a large grid, so that each search gets this many steps. */
const DEFAULT_STEPS_MIN = 10;
/** The steps that a search needs for a first bracket, and for a confirmed one on a somewhat noisy host. */
const STEPS = { min: 5, planned: 22 } as const;
const STEP_MS = { min: 2000, max: 60_000 } as const;

export interface CapacityOptions {
  /** At least one: the plan on each target, for each `cell` of the varied paths if there are any. */
  readonly targets: readonly (BenchTarget & { readonly cell?: Cell })[];
  readonly varied: Varied;
  /** Thresholds in addition to the plan's. */
  readonly thresholds: readonly string[];
  readonly phase?: string | undefined;
  readonly budgetMs?: number | undefined;
  readonly stepMs?: number | undefined;
  readonly maxRate?: number | undefined;
}

/** What one search measures. */
export interface SearchSubject {
  readonly target: BenchTarget;
  readonly cell: Cell;
  readonly design: Design;
}

export interface Prepared {
  readonly subjects: readonly SearchSubject[];
  readonly varied: Varied;
  readonly phase: string;
  readonly budgetMs: number;
  readonly stepMs: number;
  readonly maxRate?: number | undefined;
  /** The estimated time of a step outside its measurement. */
  readonly overheadMs: number;
}

/** Throws `PlanError` if the plan, the thresholds, the grid and the budget do not fit together. */
export function prepareCapacity(options: CapacityOptions): Prepared {
  const { targets, varied, thresholds, maxRate } = options;
  if (maxRate !== undefined) targets.forEach(refuseUnlimited);
  const searches = (targets.length * cellCount(varied)) / cellCount(variedPaths(varied));
  if (searches > CELLS_MAX)
    throw new PlanError(`the targets and --vary make ${searches} searches; at most ${CELLS_MAX} are allowed`);
  const { plan } = targets[0] as BenchTarget;
  const phase = choosePhase(plan, options.phase, thresholds);
  const fixedMs = warmUpsOf({ plan, phase }).reduce(
    (sum, { durationMs }) => sum + durationMs,
    RUN_OVERHEAD_MS + Math.max(preloadMs(plan.keys), pacedPreloadMs(plan.keys, maxRate)),
  );
  const takesMs = (measuredMs: number): number => fixedMs + rampMs(measuredMs) + measuredMs;
  const shortestMs = takesMs(options.stepMs ?? STEP_MS.min);
  const { budgetMs = Math.max(DEFAULT_BUDGET_MS, searches * DEFAULT_STEPS_MIN * shortestMs) } = options;
  const neededMs = searches * STEPS.min * shortestMs;
  if (budgetMs < neededMs)
    throw new PlanError(
      `this benchmark needs at least ${Math.ceil(neededMs / 1000)}s: raise --budget, or use a shorter --step or fewer searches`,
    );
  const shareMs = budgetMs / searches;
  let fittingMs: number = STEP_MS.min;
  while (fittingMs < STEP_MS.max && takesMs(fittingMs + 1000) * STEPS.planned <= shareMs) fittingMs += 1000;
  const { stepMs = fittingMs } = options;
  const limits = { stepMs, stepMaxMs: Math.max(stepMs, Math.min(STEP_MS.max, shareMs / STEPS.min)), maxRate };
  const subjects = cellsOf(varied).flatMap((cell) =>
    targets.flatMap((target) => {
      if (Object.entries(target.cell ?? {}).some(([path, value]) => path in cell && cell[path] !== value)) return [];
      try {
        const load = { plan: target.plan, phase: choosePhase(target.plan, phase.name, thresholds) };
        const design = new Design(withCell(load, cell), thresholds, target.registry, limits);
        return { target, cell, design };
      } catch (error) {
        const isOfCell = error instanceof PlanError && Object.keys(cell).length > 0;
        throw isOfCell ? new PlanError(`with ${cellText(cell)}: ${error.message}`) : error;
      }
    }),
  );
  return { subjects, varied, phase: phase.name, budgetMs, stepMs, maxRate, overheadMs: takesMs(stepMs) - stepMs };
}

/** A batched preload needs a hundredth of the requests, which `preloadMs` covers at any useful limit. */
function pacedPreloadMs(keys: KeySpace, maxRate = Infinity): number {
  return keys.preload === true && !isBatched(keys) ? (1000 * keys.count) / maxRate : 0;
}

/**
 * Throws `PlanError` if a cluster that others use would get requests that `--max-rate` cannot limit. Their senders
 * have deadlines of their own, such as a lease's, which a delay would make the store miss.
 */
function refuseUnlimited({ plan, registry, access }: BenchTarget): void {
  if (!isExternal(plan.target) || access.disposable === true) return;
  const paths = [
    ...registry.workloads.flatMap((kind) => (settingsOf(plan, kind) === null ? [] : kind.name)),
    ...(plan.apps === undefined ? [] : ["apps"]),
    ...(plan.clients.progressEveryMs == null ? [] : ["clients.progressEvery"]),
    ...(plan.clients.rewatchEveryMs == null ? [] : ["clients.rewatchEvery"]),
  ];
  if (paths.length > 0)
    throw new PlanError(
      `--max-rate cannot limit the requests of ${paths.join(" and ")} in the plan ${plan.name}; add ${paths.map((path) => `--set ${path}=null`).join(" ")}`,
    );
}
