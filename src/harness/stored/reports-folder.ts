/** The files that have a fixed name in a reports folder, which may be any folder of the user's. */

import { closeSync, openSync, statSync } from "node:fs";
import { join } from "node:path";
import { bytesAt } from "../../env/node/lines-from-end.ts";
import { RunFileError } from "./run-file-error.ts";
import { SUITE_HISTORY_FILE } from "./suite-history.ts";

export const DASHBOARD_FILE = "index.html";
export const CARRY_OVER_FILE = "carry-over.txt";

const CHUNK_BYTES = 64 * 1024;

/** What each file has contained in every release. A history may hold nothing but the start of a torn line. */
const OWN_CONTENT: Readonly<Record<string, RegExp>> = {
  [DASHBOARD_FILE]: /<title>faultline: (runs|nights|trend dashboard)<\/title>/,
  [CARRY_OVER_FILE]: /^\.\/carry-over\.txt\n/,
  [SUITE_HISTORY_FILE]: /"night":|^\{"format":/m,
};

/** Throws `RunFileError` if faultline would change a file that it did not write. Default: all that a suite writes. */
export function refuseForeignFiles(reportsDir: string, names: readonly string[] = Object.keys(OWN_CONTENT)): void {
  for (const name of names) {
    const path = join(reportsDir, name);
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isFile() && isForeign(path, stats.size, OWN_CONTENT[name]))
      throw new RunFileError(
        `${path} was not written by faultline, and would be replaced; move it, or use another folder`,
      );
  }
}

/** Reads no further than to the first sign of faultline, because a history may be too long for a string. */
function isForeign(path: string, size: number, ownContent: RegExp | undefined): boolean {
  const file = openSync(path, "r");
  try {
    let isBlank = true;
    for (let start = 0; start < size; start += CHUNK_BYTES) {
      const text = bytesAt(file, start, start + CHUNK_BYTES).toString();
      if (ownContent?.test(text)) return false;
      isBlank &&= text.trim() === "";
    }
    return !isBlank;
  } finally {
    closeSync(file);
  }
}
