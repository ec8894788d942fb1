/** Keeps the values that applications have stored out of what is shared, unless a finding needs them. */
import type { App } from "../apps/model/app.ts";
import { type AppRecord, recordsOfKind, type ViewDifference } from "../apps/model/checks.ts";
import { clip } from "../model/format.ts";
import { Matcher } from "./matcher.ts";
import { DISTINCT_MIN_LENGTH, isWholeWord, type Span } from "./spans.ts";
import { isOrdinary, isPhrase, piecesOf, type Quotation } from "./withheld.ts";

/** A value is found by its start, because the records cut long values and lines at different places. */
const START_MAX_LENGTH = 24;
/** How much of a line on either side of a value identifies that line in a finding. */
const CONTEXT_LENGTH = 12;
const SHOWN_MAX_LENGTH = 300;
const CUT_END = /…( [\da-f]{16})?$/;
/** Matches the words that could be tokens, keys or addresses. */
const LONG_WORD = /[\p{L}\d][\p{L}\d+/_.@!#$%&*~^-]{6,}[\p{L}\d]/gu;
/** A number, a size or a duration. */
const QUANTITY = /^\d{1,13}(\.\d{1,9})?\p{L}{0,3}$/u;

export class StoredValues {
  readonly #records: readonly AppRecord[];
  readonly #instances: ReadonlySet<string>;
  readonly #otherSpansIn: (text: string) => readonly Span[];
  readonly #isWrittenByRun: (value: string) => boolean;
  readonly #isPublic: (text: string) => boolean;
  /** Whether the end of a value is unknown, so that any word of the output could come from it. */
  readonly #hasCutValue: boolean;
  readonly #starts = new Matcher();
  readonly #byStart = new Map<string, string>();

  /** `otherSpansIn` finds what else to replace in an application's output. `published` is the plan as it is shared. */
  constructor(
    apps: readonly App[],
    records: readonly AppRecord[],
    otherSpansIn: (text: string) => readonly Span[],
    published: string,
  ) {
    this.#records = records;
    this.#otherSpansIn = otherSpansIn;
    this.#instances = new Set(recordsOfKind(records, "started").map(({ instance }) => instance));
    const differences = recordsOfKind(records, "compared").flatMap((record) => record.differences);
    const changes = recordsOfKind(records, "key");
    const values = new Set([...changes.map(({ value }) => value), ...differences.flatMap(valuesOf)]);
    const names = new Set([...this.#instances, ...changes.map(({ key }) => key)]);
    const needed = new Set(this.#cited.filter(needsValues).flatMap(valuesOf));
    this.#isWrittenByRun = writtenByRun(apps);
    this.#isPublic = (text) =>
      isOrdinary(text) ||
      names.has(text) ||
      // Revisions, tokens and times would match a stored counter by chance.
      /^\d{1,5}$/.test(text) ||
      (published.includes(text) &&
        new Matcher([text]).wholeSpansIn(published).some((span) => isWholeWord(published, ...span)));
    this.#hasCutValue = changes.some(({ value }) => value?.endsWith("…") && !this.#isWrittenByRun(value));
    for (const value of values) {
      if (value === null || needed.has(value) || this.#isWrittenByRun(value)) continue;
      for (const piece of piecesOf(value.replace(CUT_END, ""))) {
        if (this.#isPublic(piece)) continue;
        this.#starts.add(piece.slice(0, START_MAX_LENGTH));
        this.#byStart.set(piece.slice(0, START_MAX_LENGTH), piece);
      }
    }
  }

  /**
   * The records for a report: an application's value is empty, unless it names an instance, and its echoes are
   * replaced.
   */
  sharedRecords(replace: (text: string, spans: readonly Span[]) => string): readonly AppRecord[] {
    const shared = (text: string): string => {
      const spans = this.#spansIn(text);
      return spans.length === 0 ? text : replace(text, spans);
    };
    return this.#records.map((record) => {
      if (record.kind === "key" && record.value !== null)
        return this.#instances.has(record.value) || this.#isWrittenByRun(record.value)
          ? { ...record, value: clip(record.value, SHOWN_MAX_LENGTH) }
          : { ...record, value: "" };
      if (record.kind === "verified") return { ...record, output: shared(record.output) };
      return "text" in record ? { ...record, text: shared(record.text) } : record;
    });
  }

  /** Whether a part of a value may be replaced in every text, because no sentence and no plan has it by chance. */
  isDistinctive(part: string): boolean {
    // A word that only might come from a cut value could as well be a message in the application's source.
    if (this.#hasCutValue && !this.#valueSpansIn(part).some(([start]) => start === 0)) return false;
    return part.length >= DISTINCT_MIN_LENGTH && !this.#isPublic(part) && !isPhrase(part);
  }

  /** The echoes and the unneeded values that a finding may quote, each with the text around it. */
  *quotations(): Generator<Quotation> {
    for (const { key, stored, viewed } of this.#cited.filter((difference) => !needsValues(difference))) {
      const value = JSON.stringify(stored ?? viewed).slice(1, -1);
      if (!this.#isWrittenByRun(value)) yield { before: `${JSON.stringify(key)} = "`, value, after: '"' };
    }
    const printed = this.#records.flatMap((record) => {
      if (record.kind === "verified") return record.output.split("\n");
      return "text" in record ? record.text : [];
    });
    for (const line of new Set(printed.map((text) => text.trim())))
      for (const [start, end] of this.#spansIn(line)) {
        const before = line.slice(Math.max(0, start - CONTEXT_LENGTH), start);
        yield { before, value: line.slice(start, end), after: start > 0 ? "" : line.slice(end, end + CONTEXT_LENGTH) };
      }
  }

  /** The finding of a stale view cites its first difference. */
  get #cited(): readonly ViewDifference[] {
    return recordsOfKind(this.#records, "compared").flatMap(({ differences }) => differences.slice(0, 1));
  }

  #spansIn(text: string): readonly Span[] {
    const spans = [...this.#otherSpansIn(text)];
    for (const { index, 0: word } of this.#hasCutValue ? text.matchAll(LONG_WORD) : [])
      if (!QUANTITY.test(word) && !isPhrase(word) && !word.split("/").every(isOrdinary) && !this.#isPublic(word))
        spans.push([index, index + word.length]);
    return [...spans, ...this.#valueSpansIn(text)];
  }

  /** Where the text has stored values. Of those that overlap, the first and longest stands for the others. */
  #valueSpansIn(text: string): readonly Span[] {
    const spans: Span[] = [];
    for (const [start, known] of this.#starts.spansIn(text).sort((a, b) => a[0] - b[0] || b[1] - a[1])) {
      if (start < (spans.at(-1)?.[1] ?? 0)) continue;
      const value = this.#byStart.get(text.slice(start, known));
      if (value === undefined) {
        if (text[known] === "…") spans.push([start, known]);
        continue;
      }
      let end = known;
      while (end < text.length && text[end] === value[end - start]) end++;
      // Another value may have the same start, and the record of a long one lacks its end.
      spans.push([start, value.length < START_MAX_LENGTH ? end : end + text.slice(end).search(/[\s"']|$/)]);
    }
    return spans;
  }
}

function valuesOf({ viewed, stored }: ViewDifference): readonly (string | null)[] {
  return [viewed, stored];
}

/** If the view or the store lacks the key, its name is the whole counterexample. */
function needsValues({ viewed, stored }: ViewDifference): boolean {
  return viewed !== null && stored !== null;
}

/** Recognizes the values of `view.writes`, and those of the load, which are numbers padded with dots. */
function writtenByRun(apps: readonly App[]): (value: string) => boolean {
  const withoutNumbers = (text: string): string => text.replace(/\{n\}|\d+/g, "0").replace(/0+/g, "0");
  const templates = new Set(apps.flatMap(({ view }) => view?.writes?.value ?? []).map(withoutNumbers));
  return (value) => templates.has(withoutNumbers(value)) || /^\d+\.+(…( [\da-f]{16})?)?$/.test(value);
}
