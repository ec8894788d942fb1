/** Builds shell command lines that users can paste to run faultline again. */
import { relative } from "node:path";
import { shellLine } from "../../base/shell-word.ts";

/**
 * Returns how faultline was invoked, such as "node dist/src/main.js". In a pod of a fan-out, FAULTLINE_PROGRAM says how
 * it was invoked on the user's machine, which is where the commands are pasted.
 */
export function programText(): string {
  const { FAULTLINE_PROGRAM: outside } = process.env;
  if (outside !== undefined) return outside;
  return shellLine("node", [relative(".", process.argv[1] ?? "")]);
}

/** Returns a shell-quoted command line that invokes faultline with the arguments `words`. */
export function commandText(words: readonly string[]): string {
  return shellLine(programText(), words);
}
