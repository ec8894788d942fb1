/** Searches lines for the regular expressions of `failOnLog`, any of which may backtrack for ever. */
import { type Context, createContext, Script } from "node:vm";

/** An ordinary pattern needs less than a millisecond for one chunk of a log. */
const TIMEOUT_MS = 2000;

interface PatternMatch {
  readonly pattern: string;
  /** The part of `line` that matches. */
  readonly text: string;
  readonly line: string;
}

export class LogPatterns {
  /** The patterns that have not timed out. */
  readonly #expressions: Map<string, RegExp>;
  readonly #onSlow: (pattern: string) => void;
  readonly #timeoutMs: number;
  /** Only the timeout of a script can interrupt a regular expression. */
  readonly #script = new Script("search()");
  #context: Context | null = null;

  /** `onSlow` is called for a pattern that has timed out. It is not tried again. */
  constructor(patterns: readonly string[], onSlow: (pattern: string) => void, timeoutMs: number = TIMEOUT_MS) {
    this.#expressions = new Map(patterns.map((pattern) => [pattern, new RegExp(pattern)]));
    this.#onSlow = onSlow;
    this.#timeoutMs = timeoutMs;
  }

  matchesIn(lines: readonly string[]): readonly PatternMatch[] {
    const matches: PatternMatch[] = [];
    for (const [pattern, expression] of this.#expressions) {
      const search = (): void => {
        for (const line of lines) {
          const match = expression.exec(line);
          if (match !== null) matches.push({ pattern, text: match[0], line });
        }
      };
      if (this.#endsInTime(search)) continue;
      this.#expressions.delete(pattern);
      this.#onSlow(pattern);
    }
    return matches;
  }

  #endsInTime(search: () => void): boolean {
    this.#context ??= createContext();
    this.#context["search"] = search;
    try {
      this.#script.runInContext(this.#context, { timeout: this.#timeoutMs });
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return false;
      throw error;
    }
  }
}
