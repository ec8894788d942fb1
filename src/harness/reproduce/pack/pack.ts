/** What `faultline pack` exports: a run's pack, with its applications' files if the user consents. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { packApps } from "../../apps/reproduce/files.ts";
import { isSystemError } from "../../model/exit.ts";
import { readShrunkRun } from "../../run/pack/shrunk-run.ts";
import { packText } from "../../run/pack/text.ts";
import { redact } from "../../secrets/known.ts";
import { RunFileError } from "../../stored/run-file-error.ts";
import { RUN_FILES } from "../../stored/run-files.ts";

/**
 * Packs the failed run of the shrunk plan if there is one, and otherwise, or with `original`, the run itself. The
 * applications' files are read only with `trust`, because someone else's run folder could name any file.
 */
export async function packRun(
  folder: string,
  trust: boolean,
  log: (text: string) => void,
  { original = false }: { readonly original?: boolean } = {},
): Promise<string> {
  const shrunk = original ? null : readShrunkRun(folder);
  const options = { log, ...(trust && { packApps }) };
  if (shrunk !== null) {
    try {
      const text = await packText(folder, { ...options, shrunk });
      log("packed a failed run of the shrunk plan; --original packs the run itself");
      return text;
    } catch (error) {
      // To stay within its limits, a suite may have deleted the history of only one of the two runs.
      if (!(error instanceof RunFileError || isSystemError(error))) throw error;
      log(`packing the original plan, because ${RUN_FILES.shrunkRun} cannot be read: ${redact(error.message)}`);
    }
  } else if (!original && existsSync(join(folder, RUN_FILES.shrunkPlan)))
    log(`packing the original plan, because the folder has no run of ${RUN_FILES.shrunkPlan}`);
  return await packText(folder, { ...options, shrunk: null });
}
