/** Tells the lines that a user may paste by their syntax, whatever words introduce them. */

export function holdsCommand(line: string): boolean {
  return /\bfaultline [a-z]| --[a-z]/.test(line);
}

/** Whether a line break would spoil the line: it holds a command, an entry for a file, or the path of a page. */
export function isToPaste(line: string): boolean {
  return holdsCommand(line) || /\{|\.html$/.test(line);
}
