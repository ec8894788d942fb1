/** Splits a shell script into its words. A misread script only yields longer words, of which more is withheld. */

interface ShellWord {
  /** As it is written, with its quotes. */
  readonly text: string;
  readonly start: number;
  /**
   * `program`: the first word of a command. `message`: a comment, or what `echo` prints to the application's output.
   * `delimiter`: either end of a here-document.
   * `opaque`: the text of a here-document, or all from an unmatched quote on.
   */
  readonly role: "program" | "argument" | "message" | "delimiter" | "opaque";
}

interface HereDocument {
  readonly delimiter: string;
  /** Whether tabs may precede the delimiter, as after `<<-`. */
  readonly isIndented: boolean;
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
  /** The operator of a here-document whose delimiter is the next word. */
  let opening: string | null = null;
  /** The here-documents whose texts begin on the next line. */
  const documents: HereDocument[] = [];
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
    else if (operator === undefined && opening !== null) {
      words.push({ text, start, role: "delimiter" });
      documents.push({ delimiter: text.replace(/["'\\]/g, ""), isIndented: opening === "<<-" });
      opening = null;
    } else if (operator === undefined) {
      const last = command.at(-1);
      const isProgram = last === undefined || (last.role === "program" && BEFORE_PROGRAM.test(last.text));
      command.push({ text, start, role: isProgram ? "program" : "argument" });
    } else if (ENDS_COMMAND.test(text)) {
      endCommand(text === "|" || text === "`");
      if (text.endsWith("(")) depth++;
      if (text === ")") depth = Math.max(0, depth - 1);
    } else {
      isRedirected ||= text === ">";
      if (/^<<-?$/.test(text)) opening = text;
    }
    start += text.length;
    for (const { delimiter, isIndented } of text === "\n" ? documents.splice(0) : []) {
      const lines = script.slice(start).split("\n");
      const count = lines.findIndex((line) => (isIndented ? line.replace(/^\t+/, "") : line) === delimiter);
      const body = (count < 0 ? lines : lines.slice(0, count)).join("\n");
      if (body !== "") words.push({ text: body, start, role: "opaque" });
      if (count < 0) start = script.length;
      else {
        start += lines.slice(0, count + 1).join("\n").length + 1;
        words.push({ text: delimiter, start: start - 1 - delimiter.length, role: "delimiter" });
      }
    }
  }
  endCommand(false);
  if (start < script.length) words.push({ text: script.slice(start), start, role: "opaque" });
  return words;
}
