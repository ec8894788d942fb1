/** Splits a shell script into its words. A misread script only yields longer words, of which more is withheld. */

interface ShellWord {
  /** As it is written, with its quotes. */
  readonly text: string;
  readonly start: number;
  /**
   * `program`: the first word of a command. `message`: a comment, or what `echo` prints to the application's output.
   * `opaque`: the rest of a script from the text of a here-document or from an unmatched quote on.
   */
  readonly role: "program" | "argument" | "message" | "opaque";
}

const WORD = /(?:\$\(\([^()\n]*\)\)|\$\{[^{}\s]*\}|"(?:[^"\\]|\\.)*"|'[^']*'|\\[^\n]|(?!\$\()[^\s"'`\\;&|<>()])+/sy;
const OPERATOR = /\\\n|[^\S\n]+|\$\(|&&|\|\||<<<|<<-?|[<>]&?|[\n;&|()`]/y;
const COMMENT = /#.*/y;
const ENDS_COMMAND = /^(\$\(|&&|\|\||[\n;&|()`])$/;
/** The word after one of these is a program too. */
const BEFORE_PROGRAM = /^(if|then|elif|else|while|until|do|exec|env|sudo|nohup|time|!|\{|\w+=.*)$/s;

export function shellWordsOf(script: string): readonly ShellWord[] {
  const words: ShellWord[] = [];
  let command: ShellWord[] = [];
  let isRedirected = false;
  let hasHereDocument = false;
  /** How many subshells and command substitutions are open. What they print may be captured. */
  let depth = 0;
  const endCommand = (isPiped: boolean): void => {
    const program = command.findLast(({ role }) => role === "program")?.text ?? "";
    const prints = /^(echo|printf)$/.test(program) && !isPiped && !isRedirected && depth === 0;
    for (const word of command) words.push(prints && word.role === "argument" ? { ...word, role: "message" } : word);
    command = [];
    isRedirected = false;
  };
  const matchAt = (pattern: RegExp, index: number): string | undefined => {
    pattern.lastIndex = index;
    return pattern.exec(script)?.[0];
  };
  let start = 0;
  while (start < script.length) {
    const comment = matchAt(COMMENT, start);
    const operator = matchAt(OPERATOR, start);
    const text = comment ?? operator ?? matchAt(WORD, start);
    if (text === undefined) break;
    if (comment !== undefined) words.push({ text: text.slice(1), start: start + 1, role: "message" });
    else if (operator === undefined) {
      const last = command.at(-1);
      const isProgram = last === undefined || (last.role === "program" && BEFORE_PROGRAM.test(last.text));
      command.push({ text, start, role: isProgram ? "program" : "argument" });
    } else if (ENDS_COMMAND.test(text)) {
      endCommand(text === "|" || text === "`");
      if (text.endsWith("(")) depth++;
      if (text === ")") depth = Math.max(0, depth - 1);
    } else {
      isRedirected ||= text === ">";
      hasHereDocument ||= /^<<-?$/.test(text);
    }
    start += text.length;
    if (hasHereDocument && text === "\n") break;
  }
  endCommand(false);
  if (start < script.length) words.push({ text: script.slice(start), start, role: "opaque" });
  return words;
}
