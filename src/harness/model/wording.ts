/**
 * Texts that have two wordings. Scripts rely on the sentences that a release wrote to JSON, so those keep their words.
 * Where people are to read others, the value has them in `shown`, under the same keys. Both are written from the same
 * facts, and neither is derived from the other.
 */

export type Wording = "stored" | "shown";

/** A part of a sentence, in each wording. */
export type Phrase = Readonly<Record<Wording, string>>;

/** `shown` has only the texts that differ, and is absent if none does. */
export type Worded<Texts> = Texts & { readonly shown?: Partial<Texts> };

interface HasShown {
  readonly shown?: object;
}

type TextsOf<Value extends HasShown> = NonNullable<Value["shown"]>;

export function phrase(write: (wording: Wording) => string): Phrase {
  return { stored: write("stored"), shown: write("shown") };
}

/** The value with its texts in one wording, and without the other. */
export function inWording<Value extends HasShown>(value: Value, wording: Wording): Value {
  if (value.shown === undefined) return value;
  const { shown, ...stored } = value;
  return (wording === "shown" ? { ...stored, ...shown } : stored) as Value;
}

/** The value as terminals and pages display it. It must not reach JSON. */
export function asShown<Value extends HasShown>(value: Value): Value {
  return inWording(value, "shown");
}

/** Writes texts once in each wording. */
export function worded<Texts extends object>(write: (wording: Wording) => Texts): Worded<Texts> {
  const stored = write("stored");
  const differing = Object.entries(write("shown")).filter(([key, text]) => !isSame(text, stored[key as keyof Texts]));
  return differing.length === 0 ? stored : { ...stored, shown: Object.fromEntries(differing) as Partial<Texts> };
}

/** Changes texts of a value in both wordings. A spread would change only the stored one. */
export function amended<Value extends HasShown>(
  value: Value,
  change: (own: Value, wording: Wording) => TextsOf<Value>,
): Value {
  return worded((wording): Value => {
    const own = inWording(value, wording);
    return { ...own, ...change(own, wording) };
  });
}

function isSame(a: unknown, b: unknown): boolean {
  return (
    a === b || (Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((one, i) => one === b[i]))
  );
}
