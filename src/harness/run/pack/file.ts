/** The pack that a failed run leaves beside its report. CI jobs upload only these two, which are redacted. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { RUN_FILES, readVerdict } from "../../stored/run-files.ts";
import { readShrunkRun } from "./shrunk-run.ts";

/** Older releases of Jenkins do not set CI. */
const CI_VARIABLES = ["CI", "GITHUB_ACTIONS", "JENKINS_URL"];

/**
 * Writes the pack of a run that has failed, or has been shrunk. An error is only logged, so that it cannot take the
 * place of that failure.
 */
export async function writePack(folder: string, log: (text: string) => void): Promise<void> {
  const path = join(folder, RUN_FILES.pack);
  try {
    const shrunk = readShrunkRun(folder);
    if (shrunk === null && readVerdict(folder).outcome.status !== "FAIL") return;
    const { packText } = await import("./text.ts");
    replaceFile(path, await packText(folder, { shrunk, log: () => undefined }));
  } catch (error) {
    log(`cannot write ${path}: ${(error as Error).message}`);
  }
}

/** In a CI job, the run's pack, which outlives the job while its folder does not. Null elsewhere, or without a pack. */
export function uploadedPack(folder: string): string | null {
  const isInCi = CI_VARIABLES.some((name) => !["", "false", "0"].includes(process.env[name] ?? ""));
  const path = join(folder, RUN_FILES.pack);
  return isInCi && folder !== "" && existsSync(path) ? path : null;
}

/** Like `uploadedPack`, but null unless the pack has that one of the run's plans. */
export function uploadedPackOf(folder: string, plan: "original" | "shrunk"): string | null {
  const pack = uploadedPack(folder);
  if (pack === null) return null;
  const packed = readShrunkRun(folder) === null ? "original" : "shrunk";
  return packed === plan ? pack : null;
}

/** A pattern for the uploaded packs of the runs in `parent`. Null if there is none. */
export function uploadedPacksIn(parent: string): string | null {
  const hasPack = existsSync(parent) && readdirSync(parent).some((name) => uploadedPack(join(parent, name)) !== null);
  return hasPack ? join(parent, "*", RUN_FILES.pack) : null;
}
