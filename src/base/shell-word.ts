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
  const words = looseWords(line);
  return words.map(shellWord).join(" ") === line ? words : null;
}

/** Splits any line at the spaces outside single quotes. No other character has a meaning. */
export function looseWords(line: string): readonly string[] {
  const quoted = line.match(/(?:'[^']*'|\\'|[^ '\\]+)+/g) ?? [];
  return quoted.map((word) => word.replace(/'([^']*)'|\\(')/g, "$1$2"));
}

/** A path in a form that no program takes for an option. */
export function pathArgument(path: string): string {
  return path.startsWith("-") ? `./${path}` : path;
}
