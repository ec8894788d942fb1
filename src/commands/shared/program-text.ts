/** Builds shell command lines that users can paste to run faultline again. */
import { relative } from "node:path";
import { shellWord } from "../../base/shell-word.ts";

/** Returns how faultline was invoked, such as "node dist/src/main.js". */
export function programText(): string {
  return ["node", relative(".", process.argv[1] ?? "")].map(shellWord).join(" ");
}

/** Returns a shell-quoted command line that invokes faultline with the arguments `words`. */
export function commandText(words: readonly string[]): string {
  return [programText(), ...words.map(shellWord)].join(" ");
}
