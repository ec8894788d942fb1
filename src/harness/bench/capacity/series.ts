/** Runs the steps of all searches within one budget, always refining the search whose bracket is widest. */

import type { RateStep } from "../../model/capacity.ts";
import { formatRate } from "../../model/format.ts";
import { type Evidence, isFailure, withDetails, withPrefix } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { requalified } from "../../model/qualifiers.ts";
import type { Environment } from "../../model/samples.ts";
import type { Progress } from "../../run/hooks.ts";
import { evidenceOfFailure, Series, type SeriesContext } from "../../run/series/series.ts";
import { median } from "../../stats/median.ts";
import type { Prepared, SearchSubject } from "./prepare.ts";
import { searchName, stepText } from "./report/text.ts";
import { Search } from "./search.ts";
import { checkReasons, type StepRun, stepOf } from "./step.ts";

/** Runs the plan of one step. Rejects as `runPlan` does. */
export type RunStep = (subject: SearchSubject, plan: Plan, progress: Progress) => Promise<StepRun>;

/** Everything that one search has found. */
export interface Searched extends SearchSubject {
  readonly steps: RateStep[];
  /** Violations, crashes and runs without a result. The first one ends the search. */
  readonly failures: Evidence[];
  /** The doubts of the steps, and what their runs waived. */
  readonly remarks: { readonly step: number; readonly evidence: Evidence }[];
  environment: Environment | null;
}

/** Resolves when every search has ended, no further step fits into the budget, or the series is stopped. */
export async function searchAll(
  prepared: Prepared,
  run: RunStep,
  context: SeriesContext,
): Promise<readonly Searched[]> {
  const { subjects, budgetMs } = prepared;
  const series = new Series(context, { budgetMs, firstSeed: subjects[0]?.target.plan.seed ?? 0 });
  const all: readonly Searched[] = subjects.map((one) => ({
    ...one,
    steps: [],
    failures: [],
    remarks: [],
    environment: null,
  }));
  const overheadsMs = [prepared.overheadMs];
  for (const _ of series.steps()) {
    const next = nextStep(all, series.leftMs - median(overheadsMs));
    if (next === undefined) break;
    const { searched, rate } = next;
    const name = searchName({ target: searched.target.name, cell: searched.cell });
    const label = `${name} at ${formatRate(rate)}`;
    const plan = searched.design.planAt(rate, series.nextSeed());
    const { result, error, tookMs } = await series.run(label, (progress) => run(searched, plan, progress));
    if (error !== null) {
      searched.failures.push(...evidenceOfFailure(name, error).filter(({ kind }) => kind !== context.interruption.by));
      continue;
    }
    const step = stepOf(rate, plan, result);
    // The measurements of an interrupted step are incomplete, but a violation in it is real.
    if (result.verdict.interrupted && step.checks !== "FAIL") break;
    const waived = result.verdict.outcome.notes.filter((note) => note.waived !== undefined);
    for (const { source: _source, ...found } of [...checkReasons(result.verdict), ...waived]) {
      const evidence = withPrefix(label, { ...found, subject: name });
      if (isFailure(found.kind)) searched.failures.push(withDetails(evidence, [`repeat: ${result.samples.command}`]));
      else if (found.cause === "near-quota") searched.failures.push(evidence);
      else searched.remarks.push({ step: searched.steps.length, evidence });
    }
    // A step that the quota guard has cut short says nothing about its rate, and the next would have no room either.
    if (step.checks !== "FAIL" && searched.failures.some(({ cause }) => cause === "near-quota")) continue;
    overheadsMs.push(tookMs - step.durationMs);
    searched.steps.push(step);
    searched.environment ??= environmentOfSearch(result.samples.environment);
    // A hidden quota shows only in the steps that reach it.
    const { hiddenCpuLimit } = result.samples.environment;
    if (hiddenCpuLimit !== undefined) searched.environment = { ...searched.environment, hiddenCpuLimit };
    context.progress.log(`${label}: ${stepText(step)}`);
  }
  return all;
}

/**
 * The widest bracket goes first, so that every search has a rough result early. Among equals, the searches take turns,
 * so that drift of the host affects them alike.
 */
function nextStep(
  all: readonly Searched[],
  leftMs: number,
): { readonly searched: Searched; readonly rate: number } | undefined {
  const searches = all.map(({ design, steps }) => new Search(design.range, steps));
  const candidates = all.flatMap((searched, index) => {
    const { design, target, failures } = searched;
    const search = searches[index] as Search;
    // The previous cell's limit is a better guess than the plan's rate.
    const neighbour = searches.findLast((_, i) => i < index && all[i]?.target.name === target.name);
    const rate = failures.length > 0 ? null : search.next(design.startRate(neighbour?.bracket.rate ?? null));
    return rate === null || design.durationMs(rate) > leftMs ? [] : [{ searched, rate, width: search.width }];
  });
  const unbounded = candidates.find(({ width }) => width === Infinity);
  return (
    unbounded ?? candidates.sort((a, b) => b.width - a.width || a.searched.steps.length - b.searched.steps.length)[0]
  );
}

/** A saturated load generator concerns only one step, whose limiter records it. */
function environmentOfSearch(ofStep: Environment): Environment {
  return requalified(ofStep, ofStep.qualifiers?.filter(({ kind }) => kind !== "generator-saturated") ?? []);
}
