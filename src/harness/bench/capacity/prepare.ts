/** Expands the targets and the grid into searches, and divides the time budget between them. Launches nothing. */

import type { Cell } from "../../model/capacity.ts";
import { preloadMs } from "../../model/data-set.ts";
import { RATE_MAX } from "../../model/plan.ts";
import { PlanError } from "../../plan/error.ts";
import { CELLS_MAX, cellCount, cellsOf, type Varied } from "../../plan/grid.ts";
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
  /** The estimated time of a step outside its measurement. */
  readonly overheadMs: number;
}

/** Throws `PlanError` if the plan, the thresholds, the grid and the budget do not fit together. */
export function prepareCapacity(options: CapacityOptions): Prepared {
  const { targets, varied, thresholds, maxRate = RATE_MAX } = options;
  const searches = (targets.length * cellCount(varied)) / cellCount(variedPaths(varied));
  if (searches > CELLS_MAX)
    throw new PlanError(`the targets and --vary make ${searches} searches; at most ${CELLS_MAX} are allowed`);
  const { plan } = targets[0] as BenchTarget;
  const phase = choosePhase(plan, options.phase, thresholds);
  const fixedMs = warmUpsOf({ plan, phase }).reduce(
    (sum, { durationMs }) => sum + durationMs,
    RUN_OVERHEAD_MS + preloadMs(plan.keys),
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
  return { subjects, varied, phase: phase.name, budgetMs, stepMs, overheadMs: takesMs(stepMs) - stepMs };
}
