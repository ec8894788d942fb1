/** Runs the capacity search on real clusters, and writes its folder. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { commandText } from "../../invocation.ts";
import type { CapacityResult } from "../../model/capacity.ts";
import { formatDuration, formatRate, plural } from "../../model/format.ts";
import { statusOf } from "../../model/outcome.ts";
import { isExternal } from "../../model/plan.ts";
import { onSamePath } from "../../model/proxies.ts";
import type { ResultDocument } from "../../report/document/result.ts";
import { writtenBytesOf } from "../../run/external/written-bytes.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { writePack } from "../../run/pack/file.ts";
import { writeOwnRunReport } from "../../run/report.ts";
import { saveResult } from "../../run/series/save-result.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { runPlan } from "../../run-plan.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { findTargets } from "../target.ts";
import { conclude } from "./conclude.ts";
import type { Prepared, SearchSubject } from "./prepare.ts";
import { CAPACITY_PAGE, capacityDocument } from "./report/document.ts";
import { isGridded } from "./report/text.ts";
import { ResourceMeter } from "./resources.ts";
import { type RunStep, searchAll } from "./series.ts";
import { checkReasons } from "./step.ts";

interface BenchmarkOptions {
  readonly reportsDir: string;
  /** The command line that repeats the benchmark. */
  readonly command: string;
  /** The options that give the repeat of a run access to an external cluster. */
  readonly accessArguments: readonly string[];
}

/**
 * Writes capacity.html, capacity.json and the folders of the runs that they refer to. Rejects with `RunError` before
 * the first step if a target is missing or the folder cannot be created.
 */
export async function benchmarkCapacity(
  prepared: Prepared,
  { reportsDir, command, accessArguments }: BenchmarkOptions,
  context: SeriesContext,
): Promise<ResultDocument> {
  const { subjects, varied, phase } = prepared;
  const [{ target }] = subjects as [SearchSubject];
  checkReportsDir(reportsDir);
  const steps = new Map(
    subjects.map(({ target, design }) => [target, { ...target, plan: design.planAt(design.range.min, 0) }]),
  );
  await findTargets([...steps.values()], reportsDir, context);
  const load =
    prepared.maxRate === undefined
      ? "overloads the external cluster on purpose"
      : `sends up to ${formatRate(prepared.maxRate)}`;
  if (subjects.some((one) => isExternal(one.target.plan.target)))
    context.progress.log(`the search ${load}, and its writes use space until the cluster is compacted`);
  const startedAt = new Date();
  const folder = join(reportsDir, makeRunFolder(reportsDir, "capacity", startedAt));
  announce(prepared, context);
  const compared = [...steps.values()].map(({ plan }) => plan);
  const runs: string[] = [];
  const remove = (...path: readonly string[]): void => rmSync(join(folder, ...path), { recursive: true, force: true });
  const run: RunStep = async (subject, plan, progress) => {
    const meter = new ResourceMeter(phase);
    const { samples, server, verdict } = await runPlan({
      ...context,
      ...subject.target,
      plan: onSamePath(plan, compared),
      progress,
      command: (runFolder, invocation) =>
        commandText(invocation, ["run", runFolder, ...(isExternal(plan.target) ? accessArguments : [])]),
      reportsDir: folder,
      keep: false,
      noPage: true,
      maxRate: prepared.maxRate,
      seriesBytes: seriesBytesOf(subject, prepared),
      onEvent: meter.onEvent,
    });
    runs.push(samples.run);
    const hasFailed = checkReasons(verdict).some(({ kind }) => statusOf(kind) === "FAIL");
    if (!hasFailed) remove(samples.run, isGridded(subject) ? "" : RUN_FILES.data);
    return { samples, verdict, resources: meter.resources(server) };
  };
  const searched = await searchAll(prepared, run, context);
  const result: CapacityResult = {
    command,
    plan: target.plan.name,
    phase,
    thresholds: [...new Set(subjects.flatMap((one) => one.design.thresholds))],
    leftOut: leftOutOf(subjects),
    varied,
    startedAt: startedAt.toISOString(),
    tookMs: Date.now() - startedAt.getTime(),
    ...conclude(searched, context.interruption.by),
  };
  const kept = result.searches.flatMap(({ steps }) => steps.flatMap((step) => step.run ?? []));
  return await saveResult(capacityDocument(result, folder), {
    folder: () => {
      for (const name of runs) if (!kept.includes(name)) remove(name);
      return folder;
    },
    page: CAPACITY_PAGE,
    json: ["capacity.json", result],
    linked: async () => {
      for (const name of kept) {
        await writeOwnRunReport(join(folder, name), context.invocation);
        await writePack(join(folder, name), (text) => context.progress.log(text));
      }
    },
  });
}

/** What the steps may write if they fill the budget at the highest rate. */
function seriesBytesOf({ target, design }: SearchSubject, { budgetMs, stepMs, overheadMs }: Prepared): number {
  const steps = Math.ceil(budgetMs / (stepMs + overheadMs));
  return steps * writtenBytesOf({ ...target, plan: design.planAt(design.range.max, 0) });
}

function announce({ subjects, phase, stepMs, budgetMs }: Prepared, { progress }: SeriesContext): void {
  const [{ design }] = subjects as [SearchSubject];
  const searches = plural(subjects.length, "search", "searches");
  progress.log(
    `${searches} of phase "${phase}" in steps of ${formatDuration(stepMs * 1e6)}, within ${Math.round(budgetMs / 1000)} s`,
  );
  progress.log(`thresholds: ${design.thresholds.join("; ")}`);
  for (const warning of design.warnings) progress.log(`warning: ${warning}`);
  const leftOut = leftOutOf(subjects);
  if (leftOut.length > 0) progress.log(`left out of the plan: ${leftOut.join("; ")}`);
}

/** With `--vary`, each search may have another plan. */
function leftOutOf(subjects: readonly SearchSubject[]): readonly string[] {
  return [...new Set(subjects.flatMap(({ design }) => design.leftOut))];
}
