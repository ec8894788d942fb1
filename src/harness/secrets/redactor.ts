/** Replaces secrets and withheld values in texts and in data. */

import { getOrAdd } from "../../base/get-or-add.ts";
import { withFields, withItems } from "../model/copy-on-write.ts";
import { assignmentsIn, credentialsIn, isCode, namedWord, PRIVATE_KEY, REDACTED, secretOf } from "./find.ts";
import { Matcher } from "./matcher.ts";
import { type Span, spellingsOf, WORD_MIN_LENGTH, withoutSpans } from "./spans.ts";
import { WithheldValues } from "./withheld.ts";

const SECRETS_MAX = 100_000;

/** The fields that have an application's variables, or the words of a command. */
const SUPPLIED_FIELDS = new Set(["env", "command", "prepare", "verify"]);
/** The fields that quote users and their programs. In any other, a single word is an identifier or a path. */
const QUOTING_FIELDS = new Set(["text", "output", "details", "key", "value", "viewed", "stored", ...SUPPLIED_FIELDS]);
const IDENTIFIER = /^[\w./@=+:,-]*$/;
/** The fields by which a stored record is matched with its baseline and its folder. Folder names show them anyway. */
const IDENTITY_FIELDS = new Set(["plan", "target", "suite", "night", "folder", "report"]);
/** A name, a path or a built-in target. A plugin's target, `NAME=ARGUMENT`, may hold a real secret. */
const IDENTITY_VALUE = /^((etcd|ts)=)?[\w./@+-]+$/;
/** Matches the names whose values are replaced even if they are unknown. A log's `token=7` is a fencing token. */
const CERTAIN_NAME = /^--|(^|\.)[A-Z][A-Z\d_]*$/;

export class Redactor {
  readonly withheld: WithheldValues = new WithheldValues();
  /** What applications have printed of the values in their files. It stays in those files, and in their plan. */
  readonly printed: WithheldValues = new WithheldValues();
  readonly #secrets = new Set<string>();
  readonly #spellings = new Matcher();

  /** Throws `RangeError` beyond `SECRETS_MAX`, because to forget a secret would be to publish it. */
  add(secret: string): void {
    if (this.#secrets.has(secret) || secret.trim() === "" || secret.includes(REDACTED)) return;
    if (this.#secrets.size >= SECRETS_MAX) throw new RangeError(`cannot redact more than ${SECRETS_MAX} secrets`);
    this.#secrets.add(secret);
    if (secret.length >= WORD_MIN_LENGTH) for (const spelling of spellingsOf(secret)) this.#spellings.add(spelling);
  }

  /** The parts of `text` that are added secrets or pieces of them. */
  quotedIn(text: string): readonly string[] {
    return this.#knownSpans(text, false).map((span) => text.slice(...span));
  }

  /** Replaces the withheld values, the added secrets, and those that the text itself shows to be such. */
  text(text: string, isIdentifier = false, isInput = false): string {
    return withoutSpans(text, this.#spansIn(text, isIdentifier, isInput));
  }

  /** Also replaces `spans`, in the same step: a secret that had lost a part to them would no longer be recognized. */
  textWithout(text: string, spans: readonly Span[]): string {
    return withoutSpans(text, [...spans, ...this.#spansIn(text, false, false)]);
  }

  #spansIn(text: string, isIdentifier: boolean, isInput: boolean): readonly Span[] {
    return [
      ...this.#secretSpans(text, isIdentifier),
      ...this.withheld.spansIn(text, isIdentifier),
      ...this.withheld.settingSpansIn(text),
      ...(isInput ? [] : this.printed.spansIn(text, isIdentifier)),
    ];
  }

  #secretSpans(text: string, isIdentifier: boolean): readonly Span[] {
    const spans = this.#knownSpans(text, isIdentifier);
    for (const { index, 0: key } of text.matchAll(PRIVATE_KEY)) spans.push([index, index + key.length]);
    for (const { value, start } of credentialsIn(text)) spans.push([start, start + value.length]);
    for (const { name, value, start } of assignmentsIn(text)) {
      const isCertain =
        CERTAIN_NAME.test(name) && text[start - 1] === "=" && !/^\d+$/.test(value) && !isCode({ name, value });
      if (isCertain || this.#secrets.has(value)) spans.push([start, start + value.length]);
    }
    return spans;
  }

  /**
   * Plain data with its texts redacted. The parts without a secret are not copied. Numbers and identifiers keep their
   * values, so that the password "pass" cannot change an outcome. An object that occurs twice is copied at most once.
   * `isInput` says that the data is a plan or an application's file, from which the run is to be repeated.
   */
  data<Value>(value: Value, isInput = false): Value {
    const copies = new Map<object, unknown>();
    const words = new Map<string, string>();
    const unquoted = (text: string): string =>
      getOrAdd(words, text, () => this.text(text, IDENTIFIER.test(text), isInput));
    const keys = new Map<string, string>();
    // Code reads the keys, so a word of an inline script, such as exitCode, must not change one.
    const keyOf = (key: string): string =>
      getOrAdd(keys, key, () =>
        IDENTIFIER.test(key) ? withoutSpans(key, this.#secretSpans(key, true)) : unquoted(key),
      );
    const redacted = (node: unknown, isQuote: boolean): unknown => {
      if (typeof node === "string") return isQuote ? this.text(node, false, isInput) : unquoted(node);
      if (typeof node !== "object" || node === null) return node;
      const result = copies.get(node) ?? redactedObject(node, isQuote);
      if (result !== node) copies.set(node, result);
      return result;
    };
    const redactedObject = (node: object, isQuote: boolean): unknown => {
      if (node instanceof Map) return new Map(redacted([...node], isQuote) as [unknown, unknown][]);
      if (Array.isArray(node))
        return withItems(node, (item, i) =>
          redacted(typeof item === "string" ? this.#named(item, ...namedWord(node, i)) : item, isQuote),
        );
      if (![Object.prototype, null].includes(Object.getPrototypeOf(node))) return node;
      return withFields(node, keyOf, (field, key) => {
        if (!isQuote && isIdentity(key, field)) return field;
        const isScalar = typeof field === "string" || typeof field === "number";
        const allowed = SUPPLIED_FIELDS.has(key) ? this.withheld.shownIn(field) : this.withheld.shownAt(key, field);
        const shown = isScalar && allowed === field ? this.#named(field, key, String(field)) : allowed;
        return redacted(shown, isQuote || QUOTING_FIELDS.has(key));
      });
    };
    return redacted(value, false) as Value;
  }

  /** Replaces the `value` at the end of `item`, however short it is, if it is a secret beside its name. */
  #named(item: string | number, name: string, value: string): string | number {
    if (this.#secrets.size === 0) return item;
    const mayBeSecret = this.#secrets.has(value) || value.includes(":");
    const secret = mayBeSecret ? secretOf(name, value) : null;
    return secret !== null && this.#secrets.has(secret) ? String(item).slice(0, -secret.length) + REDACTED : item;
  }

  #knownSpans(text: string, isIdentifier: boolean): Span[] {
    return this.#spellings.spansIn(text).filter((span) => !isIdentifier || !isPlainWord(text.slice(...span)));
  }
}

function isIdentity(key: string, field: unknown): boolean {
  return typeof field === "string" && IDENTITY_FIELDS.has(key) && IDENTITY_VALUE.test(field);
}

/** Whether one of our own identifiers could contain the secret by chance. */
function isPlainWord(secret: string): boolean {
  return /^([a-z-]{1,16}|[A-Z]{1,12}|\d{1,8})$/.test(secret);
}
