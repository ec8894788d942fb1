/**
 * The values of applications' .env and configuration files that the allow-list does not cover. A file may have
 * thousands, such as the texts of errors to retry, so one is withheld only once an application has printed it.
 */
import { getOrAdd } from "../../base/get-or-add.ts";
import type { Setting } from "./formats.ts";
import { Fragments } from "./fragments.ts";
import { Matcher } from "./matcher.ts";
import { DISTINCT_MIN_LENGTH, type Span } from "./spans.ts";
import { WithheldValues } from "./withheld.ts";

const VALUES_MAX = 500_000;
/** Once this many values with the same part are screened, such as "https://", another adds nothing to that part. */
const SCREENED_PER_PART_MAX = 32;
/** A file's value may be a password such as "Sesame". One in upper case is likelier a level, which each line has. */
const WORDS = /^(?=.*[a-z])\w[\w ./:-]{4,}$/;
/** Matches a key and what separates it from its value, as JSON, logfmt, Node, Python, Go and Ruby print them. */
const KEY_BEFORE = /([\w.-]+)(?:\\*["'])?(?: ?(?:=>|[:=]) ?| )(?:\\*["'])?$/;
const KEY_MAX_LENGTH = 100;

/** What an application has printed of a value. With `before`, it is replaced only after that text, which is its key. */
export interface PrintedValue {
  readonly value: string;
  readonly before?: string | undefined;
}

/** Decides about the values of one application's files. */
interface Screen<Value extends Setting> {
  /** The texts that reports show anyway. */
  readonly published: string;
  /** What must be withheld of a value: all of it, the secrets in it, or nothing. */
  withheldOf(setting: Value): readonly string[];
}

export class FileValues {
  /** Screening and spelling a value is slow, so each waits here, with what does so, until an output may quote it. */
  readonly #waiting = new Map<string, { readonly value: string; screen(): void }>();
  readonly #screenedPerPart = new Map<string, number>();
  readonly #added = new Set<string>();
  readonly #values = new WithheldValues(Number.POSITIVE_INFINITY);
  /** The values that are too short to be replaced without their keys. */
  readonly #short = new Matcher();
  readonly #keysOfShort = new Map<string, Set<string>>();

  /** Throws `RangeError` beyond `VALUES_MAX` keys. Each run of a series adds the same keys again. */
  add<Value extends Setting>(key: string, setting: Value, { published, withheldOf }: Screen<Value>): void {
    if (this.#added.add(key).size > VALUES_MAX) throw new RangeError(`cannot withhold more than ${VALUES_MAX} values`);
    const screen = (): void => {
      for (const value of withheldOf(setting)) this.#withhold({ name: setting.name, value }, published);
    };
    this.#waiting.set(key, { value: setting.value, screen });
  }

  #screenFor(outputs: readonly string[]): void {
    if (this.#waiting.size === 0) return;
    const fragments = new Fragments(outputs);
    const countOf = (part: string): number => this.#screenedPerPart.get(part) ?? 0;
    for (const [key, { value, screen }] of this.#waiting) {
      const parts = fragments.partsOf(value);
      if (parts?.every((part) => countOf(part) >= SCREENED_PER_PART_MAX)) continue;
      for (const part of new Set(parts)) this.#screenedPerPart.set(part, countOf(part) + 1);
      this.#waiting.delete(key);
      screen();
    }
  }

  #withhold({ value, name }: Setting, published: string): void {
    const withheld = [{ text: value, start: 0 }];
    this.#values.add({ value, name: "", position: "variable", path: ["apps"], withheld }, published);
    if (WORDS.test(value) && !published.includes(value)) this.#values.addWord(value);
    if (value.length >= DISTINCT_MIN_LENGTH || lettersOf(name) === "") return;
    this.#short.add(value);
    getOrAdd(this.#keysOfShort, value, () => new Set()).add(lettersOf(name));
  }

  /** Where an application's output has values. */
  spansIn(output: string): readonly Span[] {
    this.#screenFor([output]);
    return this.#matchesIn(output).map(({ span }) => span);
  }

  printedIn(outputs: readonly string[]): readonly PrintedValue[] {
    this.#screenFor(outputs);
    return outputs.flatMap((output) =>
      this.#matchesIn(output).map(({ span, before }) => ({ value: output.slice(...span), before })),
    );
  }

  #matchesIn(output: string): readonly { readonly span: Span; readonly before?: string }[] {
    const anywhere = [...this.#values.distinctiveSpansIn(output), ...this.#values.wordSpansIn(output)];
    const afterKeys = this.#short.wholeSpansIn(output).flatMap((span) => {
      const [start, end] = span;
      if (/\w/.test(output[end] ?? "") || /\w/.test(output[start - 1] ?? "")) return [];
      const [before, key = ""] = KEY_BEFORE.exec(output.slice(Math.max(0, start - KEY_MAX_LENGTH), start)) ?? [];
      const keys = this.#keysOfShort.get(output.slice(start, end)) as ReadonlySet<string>;
      const printed = lettersOf(key);
      // A program prints DB_PIN as `dbPin`, or as `Pin` inside `DB`, and the `pin` of the section `db` as `db.pin`.
      const isItsKey =
        printed.length > 1 && keys.values().some((own) => own.endsWith(printed) || printed.endsWith(own));
      return before !== undefined && isItsKey ? { span, before } : [];
    });
    return [...anywhere.map((span) => ({ span })), ...afterKeys];
  }
}

function lettersOf(key: string): string {
  return key.toLowerCase().replace(/[^a-z\d]/g, "");
}
