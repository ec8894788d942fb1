/** Locates recorded Jepsen and Porcupine histories with known verdicts. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";

/** The path of a recorded history. They are kept next to the repository, and tests skip if they are absent. */
export function recorded(path: string): string {
  return resolve("../shared/data", path);
}

export const RECORDED_ABSENT: string | false = existsSync(recorded("."))
  ? false
  : "recorded histories are absent: no ../shared/data beside the repository";
