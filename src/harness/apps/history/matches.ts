/** Turns an application's lines into searches for its patterns, and the results into what each line says. */
import { fieldOf, objectOf } from "../../patterns/fields.ts";
import type { Found, Pattern, Search } from "../../patterns/search.ts";
import type { AppChecks, LinePattern } from "../model/checks.ts";

/** Looks up a named group of the match, or else a field of the JSON line. A dot leads into a nested object. */
export type Fields = (name: string) => unknown;

/** One start of an instance. */
export interface AppProcess {
  /** Whether it has printed `ready.line`. */
  isReady: boolean;
}

export interface Line {
  readonly text: string;
  /** What has printed the line. Null for a line of a probe. */
  readonly process: AppProcess | null;
  /** For which settings it is still worth finding out whether colour codes keep the line from matching. */
  readonly wantsHint: Readonly<Record<"leads" | "view", boolean>>;
}

interface Hinted {
  /** What in the format of the line kept it from matching, if anything. */
  readonly formatHint: string | undefined;
}

export interface LeadsMatch extends Hinted {
  readonly from: Fields | null;
  readonly until: Fields | null;
}

/** At most one of the patterns matches. */
export interface ViewMatch extends Hinted {
  readonly snapshot: Fields | null;
  readonly delete: Fields | null;
  readonly put: Fields | null;
}

/** `leads` and `view` are null if the line could not be searched for them. */
export interface MatchedLine {
  readonly text: string;
  readonly isReady: boolean;
  readonly leads: LeadsMatch | null;
  readonly view: ViewMatch | null;
}

/** The searches for some lines of one application. */
export class LineSearches {
  readonly searches: Search[] = [];
  readonly #lines: readonly Line[];
  /** The following are indexes into `searches`, and undefined where there is nothing to search for. */
  readonly #ready = new Map<AppProcess | null, number | undefined>();
  readonly #from: number | undefined;
  readonly #until: number | undefined;
  readonly #view: number | undefined;
  readonly #uncolouredFrom: number | undefined;
  readonly #uncolouredView: number | undefined;

  constructor({ name, ready, leads, view, probe }: AppChecks & { readonly name: string }, lines: readonly Line[]) {
    this.#lines = lines;
    const textsOf = (isWanted: (line: Line) => boolean): Search["lines"] =>
      lines.map((line) => (isWanted(line) ? line.text : null));
    const add = (sources: Record<string, LinePattern | undefined>, search: Omit<Search, "patterns">) => {
      const patterns = Object.entries(sources).flatMap(([key, source]): Pattern[] =>
        source === undefined ? [] : [{ app: name, key, source }],
      );
      const isEmpty = patterns.length === 0 || search.lines.every((line) => line === null);
      return isEmpty ? undefined : this.searches.push({ ...search, patterns }) - 1;
    };
    for (const process of new Set(lines.map((line) => line.process))) {
      if (process === null || process.isReady) continue;
      const printed = textsOf((line) => line.process === process);
      this.#ready.set(process, add({ "ready.line": ready?.line }, { lines: printed, mode: "first-match" }));
    }
    const isReport = ({ process }: Line): boolean => probe === undefined || process === null;
    const reports = { lines: textsOf(isReport) };
    const uncoloured = (setting: keyof Line["wantsHint"]): Omit<Search, "patterns"> => ({
      lines: textsOf((line) => isReport(line) && line.wantsHint[setting] && line.text.includes("\x1b")),
      mode: "uncoloured",
    });
    const from = { "leads.from": leads?.from };
    const ofView = { "view.snapshot": view?.snapshot, "view.delete": view?.delete, "view.put": view?.put };
    this.#from = add(from, reports);
    this.#until = add({ "leads.until": leads?.until }, reports);
    this.#view = add(ofView, reports);
    this.#uncolouredFrom = add(from, uncoloured("leads"));
    this.#uncolouredView = add(ofView, uncoloured("view"));
  }

  /** `found` has a result for each of `searches`. */
  matchedLines(found: readonly Found[]): readonly MatchedLine[] {
    return this.#lines.map(({ text, process }, index) => {
      const isSearched = (at: number | undefined): boolean => at === undefined || index < (found[at] as Found).searched;
      const matchOf = (at: number | undefined) => (at === undefined ? undefined : found[at]?.matches.get(index));
      const patternsOf = (at: number | undefined) => (at === undefined ? [] : (this.searches[at] as Search).patterns);
      const fieldsOf = (at: number | undefined, key: string): Fields | null => {
        const match = matchOf(at);
        if (match?.key !== key) return null;
        const isJson = patternsOf(at).some((pattern) => pattern.key === key && typeof pattern.source === "object");
        const object = isJson ? objectOf(text) : null;
        const { groups = {} } = match;
        return (name) => (Object.hasOwn(groups, name) ? groups[name] : undefined) ?? fieldOf(object, name);
      };
      const hintOf = (at: number | undefined, uncoloured: number | undefined): string | undefined => {
        if (text === "{" && patternsOf(at).some(({ source }) => typeof source === "object"))
          return "the output has indented JSON, and an object must be on one line";
        return matchOf(uncoloured) === undefined ? undefined : "a line would match without its colour codes";
      };
      const leads = {
        from: fieldsOf(this.#from, "leads.from"),
        until: fieldsOf(this.#until, "leads.until"),
        formatHint: hintOf(this.#from, this.#uncolouredFrom),
      };
      const view = {
        snapshot: fieldsOf(this.#view, "view.snapshot"),
        delete: fieldsOf(this.#view, "view.delete"),
        put: fieldsOf(this.#view, "view.put"),
        formatHint: hintOf(this.#view, this.#uncolouredView),
      };
      return {
        text,
        isReady: matchOf(this.#ready.get(process)) !== undefined,
        leads: isSearched(this.#from) && isSearched(this.#until) ? leads : null,
        view: isSearched(this.#view) ? view : null,
      };
    });
  }
}
