/** Chooses between a whole history and epochs: by the plan for a new run, and by its files for a stored one. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { OnProgress } from "../checks/progress.ts";
import { withKnownBugs } from "../diagnosis/known-bugs.ts";
import { withUnusedRepairs } from "../diagnosis/unused-repairs.ts";
import type { Verdict } from "../model/verdict.ts";
import { BUILT_IN, type Registry } from "../registry.ts";
import { isInEpochs } from "../stored/epochs/files.ts";
import { isUnfinished, RUN_FILES, writeVerdict } from "../stored/run-files.ts";
import { IN_EPOCHS } from "./epochs/layout.ts";
import { epochsOf } from "./history-size.ts";
import type { HistoryLayout, Recording, RecordingOptions } from "./layout.ts";
import { WHOLE } from "./whole/layout.ts";
import { toWriteError } from "./write-error.ts";

/** See `HistoryLayout.record`. */
export function startRecording(options: RecordingOptions): Recording {
  const layout = epochsOf(options.plan, options.registry) === null ? WHOLE : IN_EPOCHS;
  return layout.record(options);
}

/** See `HistoryLayout.check`. */
export async function checkRunFolder(folder: string, registry: Registry, onProgress?: OnProgress): Promise<Verdict> {
  const checked = await layoutOf(folder).check(folder, registry, onProgress);
  const verdict = await withUnusedRepairs(folder, await withKnownBugs(folder, checked));
  try {
    if (verdict !== checked) writeVerdict(folder, verdict);
  } catch (error) {
    throw toWriteError(error, folder, verdict);
  }
  return verdict;
}

/** Gives a killed run a verdict if it has none, and leaves any other folder as it is. Loads no plugin. */
export async function concludeIfKilled(folder: string): Promise<void> {
  if (!isUnfinished(folder) || existsSync(join(folder, RUN_FILES.verdict))) return;
  await layoutOf(folder).concludeKilled(folder, BUILT_IN);
}

function layoutOf(folder: string): HistoryLayout {
  return isInEpochs(folder) ? IN_EPOCHS : WHOLE;
}
