/** What `faultline pack` exports: a run's pack, with its applications' files if the user consents. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { packApps } from "../../apps/reproduce/files.ts";
import { readShrunkRun } from "../../run/pack/shrunk-run.ts";
import { packText } from "../../run/pack/text.ts";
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
  if (shrunk !== null) log("packing a failed run of the shrunk plan; --original packs the run itself");
  else if (!original && existsSync(join(folder, RUN_FILES.shrunkPlan)))
    log(`packing the original plan, because the folder has no run of ${RUN_FILES.shrunkPlan}`);
  return await packText(folder, { shrunk, log, ...(trust && { packApps }) });
}
