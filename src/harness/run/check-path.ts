/** Checks a run folder or a history file again, with the plugins that its run had, or checks another tool's history. */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import { displayName, readBytes, STANDARD_INPUT } from "../../env/node/text-files.ts";
import { DEFAULT_STEPS } from "../checks/budget.ts";
import { checkImported } from "../checks/imported/check.ts";
import type { OnProgress } from "../checks/progress.ts";
import { excerpt, type ImportedHistory } from "../history/imported.ts";
import type { Plan } from "../model/plan.ts";
import type { Verdict } from "../model/verdict.ts";
import { isFields, type SchemaNode } from "../plan/json-schema.ts";
import { fromStoredPlan } from "../plan/record.ts";
import { planSchemas } from "../plan/schema.ts";
import { loadNamedPlugins } from "../plugins/load.ts";
import { BUILT_IN, type Registry } from "../registry.ts";
import { isInEpochs, readEpochFacts } from "../stored/epochs/files.ts";
import { scalarOf } from "../stored/import/edn.ts";
import { type HistoryFormat, importFile, jepsenFileIn, openSource } from "../stored/import/formats.ts";
import { importReportFolder, isRobustnessReport } from "../stored/import/robustness.ts";
import { addSecretsOfRun } from "../stored/quoted-secrets.ts";
import { HistoryError } from "../stored/reader.ts";
import { historyOf, RUN_FILES, readPlan, readVerdict } from "../stored/run-files.ts";
import { checkEpochAlone } from "./epochs/stored.ts";
import { RunError } from "./error.ts";
import { checkHistory } from "./evaluate/evaluate.ts";
import { checkRunFolder } from "./layouts.ts";

const SEARCH_TIMEOUT_MS = 60_000;
const MEMORY_POLL_MS = 10;
const HEAP_SHARE_MAX = 0.75;
/** Maximum memory outside the heap, where the searches keep their visited configurations. */
const EXTERNAL_MAX_BYTES = 2 ** 30;

interface HistoryOptions {
  /** Default: guessed from the content. */
  readonly format?: HistoryFormat | undefined;
  /** The initial value of the registers in a Jepsen history, in EDN or JSON. Default: nil. */
  readonly initial?: string | undefined;
  readonly onProgress?: OnProgress | undefined;
}

/** The files in which Jepsen stores a whole test, in binary formats. */
const JEPSEN_BINARY_FILES = ["test.jepsen", "test.fressian"];

/**
 * `path` is a run folder, whose verdict.json is rewritten, another tool's folder, a history file, or "-" for standard
 * input. `trust` allows the plugins that the folder's plan names. Rejects with `RunError` or `PluginError`
 * for input that cannot be checked.
 */
export async function checkPath(
  path: string,
  registry: Registry,
  trust: boolean,
  { format, initial, onProgress }: HistoryOptions = {},
): Promise<Verdict> {
  if (path !== STANDARD_INPUT && !existsSync(path))
    throw new RunError(`${path} does not exist: expected a run folder or a history file`, "usage");
  const value = initial === undefined ? null : scalarOf(initial);
  if (initial !== undefined && value === null)
    throw new RunError(
      `--initial: expected one scalar, such as 0, nil or "a", got ${JSON.stringify(excerpt(initial))}`,
      "usage",
    );
  const refuseInitial = (what: string): void => {
    if (value !== null)
      throw new HistoryError(`--initial applies only to Jepsen's plain registers, and ${displayName(path)} is ${what}`);
  };
  const checkOther = (history: ImportedHistory): Verdict => {
    if (history.model !== "register") refuseInitial(`a history of the ${history.model} model`);
    return checkWithinLimits(history, value, onProgress);
  };
  try {
    if ((format ?? "faultline") === "faultline" && (existsSync(historyOf(path)) || isInEpochs(path))) {
      refuseInitial("a run folder");
      return await checkOwnFolder(path, registry, trust, onProgress);
    }
    if (path !== STANDARD_INPUT && statSync(path).isDirectory())
      return checkOther(await importFolder(path, format, onProgress));
    const source = await openSource(path, format);
    if (source.format !== "faultline")
      return checkOther(await importFile(path, source.format, withProgress(source.bytes, onProgress)));
    const verdict = await checkHistory(path, registry, { content: source.bytes, onProgress });
    refuseInitial("one of faultline's histories");
    return verdict;
  } catch (error) {
    if (error instanceof HistoryError) throw new RunError(error.message, "usage");
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== undefined) throw new RunError(`cannot read ${path}: ${message}`, "usage");
    throw error;
  }
}

/** Checks the folder of a run, or of one of its epochs. */
async function checkOwnFolder(
  path: string,
  given: Registry,
  trust: boolean,
  onProgress?: OnProgress,
): Promise<Verdict> {
  const epoch = readEpochFacts(path);
  const folder = epoch === null ? path : join(path, "..", "..");
  if (epoch !== null && !isInEpochs(folder))
    throw new HistoryError(`${path} is an epoch outside its run folder, whose plan and events it needs`);
  addSecretsOfRun(folder);
  const registry = await registryOfRun(folder, given, trust);
  return epoch === null
    ? await checkRunFolder(folder, registry, onProgress)
    : await checkEpochAlone(folder, epoch, registry);
}

/** Reads a folder that is not a run folder: a report of etcd's robustness tests, or a Jepsen run. */
async function importFolder(
  folder: string,
  format: HistoryFormat | undefined,
  onProgress?: OnProgress,
): Promise<ImportedHistory> {
  if (format === "etcd-robustness" || (format === undefined && isRobustnessReport(folder)))
    return await importReportFolder(folder);
  const jepsen = jepsenFileIn(folder, format);
  if (jepsen !== null)
    return await importFile(jepsen.file, jepsen.format, withProgress(readBytes(jepsen.file), onProgress));
  const binary = JEPSEN_BINARY_FILES.find((name) => existsSync(join(folder, name)));
  if (binary !== undefined && format === undefined)
    throw new HistoryError(`${folder} is a Jepsen run without history.edn, and its ${binary} is unsupported`);
  if (format === undefined && existsSync(join(folder, RUN_FILES.epochs)))
    throw new HistoryError(`${folder} is a run in epochs, but its ${RUN_FILES.epochResults} is missing`);
  if (format === undefined || format === "faultline")
    throw new HistoryError(
      `${folder} has no ${RUN_FILES.history}: expected the folder of a run whose load started, or of a Jepsen run with history.edn`,
    );
  throw new HistoryError(`${folder} is a folder: expected a file for the format ${format}`);
}

async function* withProgress(content: AsyncIterable<Uint8Array>, onProgress?: OnProgress): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of content) {
    bytes += piece.length;
    onProgress?.(`reading the history: ${Math.ceil(bytes / 1e6)} MB`);
    yield piece;
  }
}

/**
 * Loads the plugins that the run's plan names. Rejects if one of the run's checks is not available, since the stored
 * verdict would be replaced by one without it.
 */
async function registryOfRun(folder: string, given: Registry, trust: boolean): Promise<Registry> {
  if (!existsSync(join(folder, RUN_FILES.plan))) return given;
  const plan = readPlan(folder);
  const { plugins: paths = [], checks } = plan;
  const replaced = paths.length === 0 ? undefined : replacedCheckOf(folder);
  if (replaced !== undefined)
    throw new RunError(
      `${folder}: its check ${replaced} was a plugin's, and that name is now faultline's; rename it in the plugin, and check ${historyOf(folder)} with --plugin`,
      "usage",
    );
  const registry = await loadNamedPlugins(given, { paths, folder, source: folder, trust });
  const unknown = checks.find((check) => !registry.checks.some(({ name }) => name === check));
  if (unknown === undefined) return paths.length === 0 ? registry : withoutReplacedFaults(registry, plan);
  throw new RunError(`${folder}: unknown check ${unknown}; pass the plugin that defines it with --plugin`, "usage");
}

/** Up to 0.10.0, a plugin's check could replace a built-in one. Only the result of a plugin's check has a label. */
function replacedCheckOf(folder: string): string | undefined {
  const { checks = [] } = existsSync(join(folder, RUN_FILES.verdict)) ? readVerdict(folder) : {};
  const ofPlugins = checks.flatMap(({ check, label }) => (label === undefined ? [] : check));
  return ofPlugins.find((check) => BUILT_IN.checks.some(({ name }) => name === check));
}

/**
 * Up to 0.10.0, a plugin's fault could replace a built-in one. If a built-in kind rejects the settings that were stored
 * under its name, they were a plugin's, and the kind is left out so that no check reads them as its own.
 */
function withoutReplacedFaults(registry: Registry, plan: Plan): Registry {
  const { faults } = fromStoredPlan(plan, planSchemas(BUILT_IN).json, registry.targets) as { faults: SchemaNode[] };
  const replaced = BUILT_IN.faults.filter(({ name, settings }) =>
    faults.some((written) => isFields(written[name]) && !settings.safeParse(written[name]).success),
  );
  return { ...registry, faults: registry.faults.filter((kind) => !replaced.includes(kind)) };
}

/** `initial` is as for `checkImported`. */
function checkWithinLimits(history: ImportedHistory, initial: string | null, onProgress?: OnProgress): Verdict {
  const nowMs = (): number => performance.now();
  const deadlineMs = nowMs() + SEARCH_TIMEOUT_MS;
  const externalBefore = getHeapStatistics().external_memory;
  let nextPollMs = 0;
  let isExpired = false;
  const expired = (): boolean => {
    const atMs = nowMs();
    if (isExpired || atMs < nextPollMs) return isExpired;
    nextPollMs = atMs + MEMORY_POLL_MS;
    onProgress?.(`searching for a linearization, for at most ${SEARCH_TIMEOUT_MS / 1000} s`);
    const heap = getHeapStatistics();
    isExpired =
      atMs > deadlineMs ||
      heap.used_heap_size > HEAP_SHARE_MAX * heap.heap_size_limit ||
      heap.external_memory - externalBefore > EXTERNAL_MAX_BYTES;
    return isExpired;
  };
  return checkImported(history, { steps: DEFAULT_STEPS, expired }, nowMs, initial);
}
