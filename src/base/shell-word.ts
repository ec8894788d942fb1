/** Shell quoting for command lines that are printed for users to paste. */

/** Quotes `text` as one POSIX shell word, if it needs quoting. */
export function shellWord(text: string): string {
  return /^[\w.,/:@%+-][\w.,/:@%+=-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Joins quoted `args` to `program`, which is shell text such as "node dist/src/main.js". */
export function shellLine(program: string, args: readonly string[]): string {
  return [program, ...args.map(shellWord)].join(" ");
}

/** The words of a line that `shellLine` wrote. Null for any other line, to which a shell may give another meaning. */
export function shellWords(line: string): readonly string[] | null {
  const quoted = line.match(/(?:'[^']*'|\\'|[^ '\\]+)+/g) ?? [];
  const words = quoted.map((word) => word.replace(/'([^']*)'|\\(')/g, "$1$2"));
  return words.map(shellWord).join(" ") === line ? words : null;
}

/** A path in a form that no program takes for an option. */
export function pathArgument(path: string): string {
  return path.startsWith("-") ? `./${path}` : path;
}
