/** Runs `run --vary` on real clusters, and writes its folder. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { plural } from "../../model/format.ts";
import { formatTarget } from "../../plan/target.ts";
import { chartsImage } from "../../report/document/chart.ts";
import { provenanceText } from "../../report/document/provenance.ts";
import type { ResultDocument } from "../../report/document/result.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { Progress } from "../../run/hooks.ts";
import type { RunOptions, RunResult } from "../../run/options.ts";
import type { LoadedPlan } from "../../run/plan-file.ts";
import { dated, saveResult } from "../../run/series/save-result.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { numberWithheld, redact } from "../../secrets/known.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { findTargets } from "../target.ts";
import { conclude } from "./conclude.ts";
import { varyCharts, varyDocument } from "./document.ts";
import { runRounds, type Schedule, type Variant, withoutThresholds } from "./rounds.ts";

interface VaryOptions<One> extends Schedule, Pick<RunOptions, "reportsDir" | "keep"> {
  readonly metrics: readonly string[];
  /** The command line that repeats the series. */
  readonly command: string;
  /** Runs the variant's plan once, in a new folder under `reportsDir`. Rejects as `runPlan` does. */
  readonly run: (variant: One, seed: number, reportsDir: string, progress: Progress) => Promise<RunResult>;
}

/**
 * Writes vary.html, vary.json, charts.svg and the folders of the runs. Rejects before the first run if a target is
 * missing or the folder cannot be created.
 */
export async function varyRuns<One extends Variant & LoadedPlan>(
  given: readonly One[],
  options: VaryOptions<One>,
  context: SeriesContext,
): Promise<ResultDocument> {
  const { reportsDir, budgetMs, rounds } = options;
  const cells = numberWithheld(given.map(({ cell }) => cell));
  const variants = given.map((variant, i): One => ({ ...variant, cell: cells[i] }));
  const { name } = (variants[0] as One).plan;
  checkReportsDir(reportsDir);
  await findTargets(variants, reportsDir, context);
  const folder = join(reportsDir, makeRunFolder(reportsDir, `vary-${name}`, new Date()));
  const limit = rounds === null ? `within ${Math.round(budgetMs / 1000)} s` : `in ${plural(rounds, "round")}`;
  context.progress.log(`${plural(variants.length, "combination")} of ${name} ${limit}`);
  const run = async (variant: One, seed: number, progress: Progress): Promise<RunResult> => {
    const result = await options.run(given[variants.indexOf(variant)] as One, seed, folder, progress);
    // The members' data says nothing about a missed threshold, which many of these runs are expected to have.
    if (!options.keep && withoutThresholds(result).verdict.outcome.reasons.length === 0)
      rmSync(join(folder, result.samples.run, RUN_FILES.data), { recursive: true, force: true });
    return result;
  };
  const result = conclude(variants, await runRounds(variants, options, run, context), options, context.interruption.by);
  const targets = variants.map(({ plan, registry }) => formatTarget(plan.target, registry.targets));
  const document = dated(varyDocument(name, result, options.command, targets));
  return await saveResult(document, {
    folder: () => folder,
    page: "vary.html",
    json: ["vary.json", document.json],
    linked: async () => {
      const concat = varyCharts(result).map(({ title, spec }) => ({ ...spec, title }));
      const { about = name, ...tested } = document.page.provenance;
      const title = { text: about, subtitle: provenanceText(tested), offset: 16 };
      if (concat.length > 0)
        replaceFile(join(folder, "charts.svg"), await chartsImage(redact({ title, concat, columns: 3 })));
    },
  });
}
