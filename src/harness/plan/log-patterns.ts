/** The key `failOnLog`, which plans and target files share. */
import { z } from "zod";
import { isExternal, isFileTarget, type Plan } from "../model/plan.ts";

const PATTERNS_MAX = 20;
const PATTERN_MAX_LENGTH = 500;

/** Slashes alone may be those of a path, so only the usual flags or an anchor between them show a literal. */
const LITERAL = /^\/(?:.+\/(?:i|g|m|gi|ig|gm|im|gim)|\^.*\/[a-z]*|.*[^\\]\$\/[a-z]*)$/;
/** An escape, a character class or a single character. */
const ATOM = /\\(?:x[\da-f]{2}|u[\da-f]{4}|0\d\d|.)|\[(?:\\.|[^\\\]])*\]|./gis;
const POSIX_CLASS = /\[:(?:alnum|alpha|ascii|blank|cntrl|digit|graph|lower|print|punct|space|upper|word|xdigit):\]$/;
const NEWLINES = ["\n", "\\n"];
const COLOUR_ESCAPES = ["\x1b", "\\x1b", "\\u001b", "\\033"];
/** An escape. The group is a letter that the backslash does not change in JavaScript, unlike in Go or Perl. */
const ESCAPE = /\\(?:[bBdDsSwWfnrtv]|c[a-zA-Z]|k<|x[\da-fA-F]{2}|u[\da-fA-F]{4}|([a-zA-Z])|.)/gs;
const REPLACEMENTS: Readonly<Record<string, string>> = {
  A: "^",
  z: "$",
  Z: "$",
  p: "a class such as [A-Za-z]",
  P: "a class such as [^A-Za-z]",
};

const pattern = z
  .string()
  .max(PATTERN_MAX_LENGTH)
  .superRefine((source, context) => {
    const message = whyInvalid(source) ?? whyMistaken(source);
    if (message !== null) context.addIssue({ code: "custom", message });
  });

export const logPatterns: z.ZodType<string[]> = z
  .array(pattern)
  .max(PATTERNS_MAX)
  .describe("Regular expressions. A line in the store's logs that matches one fails the run, as a crash does.");

/** The patterns of the plan and of its target file. */
export function logPatternsOf({ target, failOnLog = [] }: Pick<Plan, "target" | "failOnLog">): readonly string[] {
  return [...new Set([...failOnLog, ...((isFileTarget(target) && target.failOnLog) || [])])];
}

/** Why no run can search for the plan's patterns. Null if one can, or if the plan has none. */
export function whyLogsUnread({ target, failOnLog = [] }: Pick<Plan, "target" | "failOnLog">): string | null {
  if (failOnLog.length === 0 || !isExternal(target)) return null;
  return "failOnLog needs the members' logs, which faultline does not have of a cluster that is already running";
}

/**
 * One line for each escape of another syntax. The plans of earlier releases may have them and must still load, so they
 * are no errors, but a run with one cannot pass.
 */
export function misreadEscapes(patterns: readonly string[]): readonly string[] {
  return patterns.flatMap((source) => {
    const letters = new Set([...source.matchAll(ESCAPE)].flatMap(([, letter]) => letter ?? []));
    return [...letters].map((letter) => {
      const replacement = REPLACEMENTS[letter] ?? "it in JavaScript's syntax";
      return `\`failOnLog\` reads \\${letter} in ${source} as the letter ${letter}: write ${replacement}`;
    });
  });
}

function whyInvalid(source: string): string | null {
  try {
    return new RegExp(source).test("") ? "matches an empty line, so it would fail every run" : null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** A valid expression that cannot match what its author meant would let every run pass. */
function whyMistaken(source: string): string | null {
  if (LITERAL.test(source))
    return "takes no enclosing slashes or flags: write [Ll]eader for /leader/i, or start a path with \\/";
  for (const atom of source.match(ATOM) ?? []) {
    if (NEWLINES.includes(atom)) return "has a newline, but each line is searched on its own";
    if (COLOUR_ESCAPES.includes(atom.toLowerCase())) return "has an ANSI escape, but lines are searched without those";
    if (POSIX_CLASS.test(atom)) return "has a POSIX class, which JavaScript lacks: write a range such as [0-9]";
  }
  return null;
}
