/** Chooses between a whole history and epochs: by the plan for a new run, and by its files for a stored one. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { OnProgress } from "../checks/progress.ts";
import { amendVerdict } from "../checks/verdict.ts";
import { withKnownBugs } from "../diagnosis/known-bugs.ts";
import { withUnusedRepairs } from "../diagnosis/unused-repairs.ts";
import { isSystemError } from "../model/exit.ts";
import type { Verdict } from "../model/verdict.ts";
import { BUILT_IN, type Registry } from "../registry.ts";
import { isInEpochs } from "../stored/epochs/files.ts";
import { isUnfinished, RUN_FILES, writeEvents, writeSamples, writeVerdict } from "../stored/run-files.ts";
import { IN_EPOCHS } from "./epochs/layout.ts";
import { refuseReadOnly } from "./folder.ts";
import { epochsOf } from "./history-size.ts";
import type { CheckedRun, HistoryLayout, Recording, RecordingOptions } from "./layout.ts";
import { WHOLE } from "./whole/layout.ts";
import { toWriteError } from "./write-error.ts";

/** See `HistoryLayout.record`. */
export function startRecording(options: RecordingOptions): Recording {
  const layout = epochsOf(options.plan, options.registry) === null ? WHOLE : IN_EPOCHS;
  return layout.record(options);
}

/**
 * Checks a stored run again, and stores the verdict. If the folder does not take it, the verdict has a warning that
 * `wasNotStored` finds. Rejects as `HistoryLayout.check` does.
 */
export async function checkRunFolder(folder: string, registry: Registry, onProgress?: OnProgress): Promise<Verdict> {
  const checked = await layoutOf(folder).check(folder, registry, onProgress);
  if (checked.isPartial) return checked.verdict;
  // The diagnosis reads the events and the samples from the folder.
  const refusal = refusalOf(() => writeRemains(folder, checked));
  const verdict = await withUnusedRepairs(folder, await withKnownBugs(folder, checked.verdict));
  const error = refusal ?? refusalOf(() => writeVerdict(folder, verdict));
  if (error === null) return verdict;
  const summary = `This verdict was not stored: ${error.message}`;
  return amendVerdict(verdict, [{ subject: RUN_FILES.verdict, kind: "warning", summary }]);
}

/** Whether `checkRunFolder` could not store this verdict. */
export function wasNotStored({ outcome }: Verdict): boolean {
  return outcome.notes.some(({ subject }) => subject === RUN_FILES.verdict);
}

/** Gives a killed run a verdict if it has none, and leaves any other folder as it is. Loads no plugin. */
export async function concludeIfKilled(folder: string): Promise<void> {
  if (!isUnfinished(folder) || existsSync(join(folder, RUN_FILES.verdict))) return;
  const checked = await layoutOf(folder).checkKilled(folder, BUILT_IN);
  refuseReadOnly(folder, "the run was killed before it stored its verdict");
  try {
    writeRemains(folder, checked);
    writeVerdict(folder, checked.verdict);
  } catch (error) {
    throw toWriteError(error, folder, checked.verdict);
  }
}

function writeRemains(folder: string, { remains }: CheckedRun): void {
  if (remains === undefined) return;
  writeEvents(folder, remains.events);
  writeSamples(folder, remains.samples);
}

/** Calls `write`, and returns its system error, or null. */
function refusalOf(write: () => void): Error | null {
  try {
    write();
    return null;
  } catch (error) {
    if (isSystemError(error)) return error;
    throw error;
  }
}

function layoutOf(folder: string): HistoryLayout {
  return isInEpochs(folder) ? IN_EPOCHS : WHOLE;
}
