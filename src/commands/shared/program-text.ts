/** Builds shell command lines that users can paste to run faultline again. */
import { relative } from "node:path";
import { shellWord } from "../../base/shell-word.ts";

/**
 * Returns how faultline was invoked, such as "node dist/src/main.js". In a pod of a fan-out, FAULTLINE_PROGRAM says how
 * it was invoked on the user's machine, which is where the commands are pasted.
 */
export function programText(): string {
  const { FAULTLINE_PROGRAM: outside } = process.env;
  if (outside !== undefined) return outside;
  return ["node", relative(".", process.argv[1] ?? "")].map(shellWord).join(" ");
}

/** Returns a shell-quoted command line that invokes faultline with the arguments `words`. */
export function commandText(words: readonly string[]): string {
  return [programText(), ...words.map(shellWord)].join(" ");
}
