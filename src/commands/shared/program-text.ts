import { relative } from "node:path";
import { shellWord } from "../../base/shell-word.ts";

/** How faultline was called, for commands that people paste: "node dist/src/main.js". */
export function programText(): string {
  return ["node", relative(".", process.argv[1] ?? "")].map(shellWord).join(" ");
}

/** A command for people to paste; `words` are what comes behind the program. */
export function commandText(words: readonly string[]): string {
  return [programText(), ...words.map(shellWord)].join(" ");
}
