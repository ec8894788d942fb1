/** Searches lines for the patterns of a plan or a target file. A run does that on its `PatternThread`. */
import { stripVTControlCharacters } from "node:util";
import { getOrAdd } from "../../base/get-or-add.ts";
import type { LinePattern } from "../apps/model/checks.ts";
import { compile } from "./compile.ts";
import { fieldOf, objectOf, scalarText } from "./fields.ts";

export interface Pattern {
  /** The application, if the pattern belongs to one. */
  readonly app?: string;
  /** The setting that has the pattern, such as `leads.from`. */
  readonly key: string;
  readonly source: LinePattern;
}

export interface Search {
  /** A line that matches one of them is not searched for the later ones. */
  readonly patterns: readonly Pattern[];
  /** A null is skipped. */
  readonly lines: readonly (string | null)[];
  /**
   * `first-match` ends at the first match. `uncoloured` searches the lines without their ANSI escapes. It yields only a
   * hint, so it has a budget of its own, and its timeouts are not reported.
   */
  readonly mode?: "first-match" | "uncoloured";
}

export interface Batch {
  readonly searches: readonly Search[];
  /** The time from the arrival of the first line to that of the last. */
  readonly spanMs: number;
}

interface Match {
  /** The key of the pattern. */
  readonly key: string;
  /** The part of a plain line that matches, or a whole JSON line. */
  readonly text: string;
  readonly groups: Readonly<Record<string, string | undefined>> | undefined;
}

export interface Found {
  /** By the index of the line. */
  readonly matches: ReadonlyMap<number, Match>;
  /** The number of lines that were searched. Nothing is known about the later ones. */
  readonly searched: number;
  /** The patterns that have timed out, in this search or in an earlier one. */
  readonly timedOut: readonly Pattern[];
}

/** The result of a search that did not take place. */
export const UNSEARCHED: Found = { matches: new Map(), searched: 0, timedOut: [] };

/** Runs one pattern's part of a search, and returns false if it times out. It may interrupt `work` and begin again. */
export type TimeLimit = (id: string, lines: Search["lines"], work: () => void) => boolean;

type Matcher = (line: string) => Match | null;

export class Searcher {
  readonly #matchers = new Map<string, Matcher>();

  search({ patterns, lines: given, mode }: Search, limit: TimeLimit): Found {
    const isHint = mode === "uncoloured";
    const lines = isHint ? given.map(uncoloured) : given;
    const matches = new Map<number, Match>();
    const timedOut: Pattern[] = [];
    let searched = lines.length;
    if (lines.every((line) => line === null)) return { matches, searched, timedOut };
    for (const pattern of patterns) {
      const id = JSON.stringify(pattern);
      const matcher = getOrAdd(this.#matchers, id, () => matcherOf(pattern));
      let index = 0;
      const work = (): void => {
        for (index = 0; index < searched; index++) {
          const line = lines[index] ?? null;
          const match = line === null || matches.has(index) ? null : matcher(line);
          if (match !== null) matches.set(index, match);
          if (mode === "first-match" && matches.size > 0) break;
        }
        index = searched;
      };
      if (!limit(isHint ? `${mode} ${id}` : id, lines, work) && !isHint) timedOut.push(pattern);
      searched = index;
    }
    return { matches, searched, timedOut };
  }
}

function uncoloured(line: string | null): string | null {
  return line && stripVTControlCharacters(line);
}

function matcherOf({ key, source }: Pattern): Matcher {
  if (typeof source === "string") {
    const expression = compile(source);
    return (line) => {
      const match = expression.exec(line);
      return match && { key, text: match[0], groups: match.groups };
    };
  }
  const expressions = Object.entries(source).map(([field, each]) => [field, compile(each)] as const);
  return (line) => {
    const object = objectOf(line);
    let groups: Match["groups"];
    for (const [field, expression] of expressions) {
      const text = scalarText(fieldOf(object, field));
      const match = text === undefined ? null : expression.exec(text);
      if (match === null) return null;
      groups = { ...groups, ...match.groups };
    }
    return { key, text: line, groups };
  };
}
