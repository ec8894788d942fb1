/** Shell quoting for command lines that are printed for users to paste. */

/** Quotes `text` as one POSIX shell word, if it needs quoting. */
export function shellWord(text: string): string {
  return /^[\w.,/:@%+-][\w.,/:@%+=-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Joins quoted `args` to `program`, which is shell text such as "node dist/src/main.js". */
export function shellLine(program: string, args: readonly string[]): string {
  return [program, ...args.map(shellWord)].join(" ");
}
