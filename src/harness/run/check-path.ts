/** Checks a run folder or a history file again, with the plugins that its run had, or checks another tool's history. */
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { STANDARD_INPUT } from "../../env/node/text-files.ts";
import { type HistoryFormat, importFile, openSource } from "../history/import/formats.ts";
import { importReportFolder, isRobustnessReport } from "../history/import/robustness.ts";
import { HistoryError } from "../history/reader.ts";
import { historyOf, RUN_FILES, readPlan } from "../history/run-files.ts";
import type { Verdict } from "../model/verdict.ts";
import { loadNamedPlugins } from "../plugins/load.ts";
import type { Registry } from "../registry.ts";
import { checkWithinLimits } from "./check-imported.ts";
import { RunError } from "./error.ts";
import { checkHistory, checkRunFolder } from "./evaluate.ts";

/**
 * `path` is a run folder, whose verdict.json is rewritten, a history file, or "-" for standard input. `trust` allows
 * the plugins that the folder's plan names. Without `format`, it is guessed. Rejects with `RunError` or `PluginError`
 * for input that cannot be checked.
 */
export async function checkPath(
  path: string,
  registry: Registry,
  trust: boolean,
  format?: HistoryFormat,
): Promise<Verdict> {
  if (path !== STANDARD_INPUT && !existsSync(path))
    throw new RunError(`${path} does not exist: expected a run folder or a history file`, "usage");
  try {
    if ((format ?? "faultline") === "faultline" && existsSync(historyOf(path)))
      return await checkRunFolder(path, await registryOfRun(path, registry, trust));
    if (path !== STANDARD_INPUT && statSync(path).isDirectory()) return await checkOtherFolder(path, format);
    const source = await openSource(path, format);
    if (source.format === "faultline") return await checkHistory(path, registry, undefined, source.bytes);
    return checkWithinLimits(await importFile(path, source.format, source.bytes));
  } catch (error) {
    if (error instanceof HistoryError) throw new RunError(error.message, "usage");
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== undefined) throw new RunError(`cannot read ${path}: ${message}`, "usage");
    throw error;
  }
}

/** Checks a folder that is not a run folder. Only etcd's robustness reports are folders. */
async function checkOtherFolder(folder: string, format: HistoryFormat | undefined): Promise<Verdict> {
  if (format === "etcd-robustness" || (format === undefined && isRobustnessReport(folder)))
    return checkWithinLimits(await importReportFolder(folder));
  if (format === undefined || format === "faultline")
    throw new HistoryError(`${folder} has no ${RUN_FILES.history}: expected the folder of a run whose load started`);
  throw new HistoryError(`${folder} is a folder: expected a file for the format ${format}`);
}

/**
 * Loads the plugins that the run's plan names. Rejects if a check is still unknown, since the stored verdict would be
 * replaced by an inconclusive one.
 */
async function registryOfRun(folder: string, given: Registry, trust: boolean): Promise<Registry> {
  if (!existsSync(join(folder, RUN_FILES.plan))) return given;
  const { plugins: paths = [], checks } = readPlan(folder);
  const registry = await loadNamedPlugins(given, { paths, folder, source: folder, trust });
  const unknown = checks.find((check) => !registry.checks.some(({ name }) => name === check));
  if (unknown === undefined) return registry;
  throw new RunError(`${folder}: unknown check ${unknown}; pass the plugin that defines it with --plugin`, "usage");
}
