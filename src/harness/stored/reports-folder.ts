/** The files that have a fixed name in a reports folder, which may be any folder of the user's. */

import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { RunFileError } from "./run-file-error.ts";
import { SUITE_HISTORY_FILE } from "./suite-history.ts";

export const DASHBOARD_FILE = "index.html";
export const CARRY_OVER_FILE = "carry-over.txt";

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
    const text = statSync(path, { throwIfNoEntry: false })?.isFile() ? readFileSync(path, "utf8") : "";
    if (text.trim() !== "" && !OWN_CONTENT[name]?.test(text))
      throw new RunFileError(
        `${path} was not written by faultline, and would be replaced; move it, or use another folder`,
      );
  }
}
