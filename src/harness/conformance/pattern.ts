/** Compares a protobuf message with the fields that a row expects, and renders both for people. */
import type { Codec } from "../../base/codec.ts";
import { type FieldInfo, type MessageCodec, nameOfValue, valueIn } from "../../proto/wire.ts";
import { clip } from "../model/format.ts";
import type { FieldDifference, Json } from "./result.ts";

const TEXT_MAX_CHARACTERS = 160;
const LIST_MAX_ITEMS = 24;

/** An expectation that more than one value meets. */
export class Matcher {
  readonly text: string;
  readonly holds: (value: never) => boolean;

  constructor(text: string, holds: (value: never) => boolean) {
    this.text = text;
    this.holds = holds;
  }
}

/** Part of a message. An absent field matches anything, and a list must have exactly the given length. */
export type Pattern<Value> =
  | Matcher
  | (Value extends Uint8Array
      ? string | Uint8Array
      : Value extends readonly (infer Item)[]
        ? readonly Pattern<Item>[]
        : Value extends object
          ? { readonly [Key in keyof Value]?: Pattern<Value[Key]> }
          : Value);

export function atLeast(min: number): Matcher {
  return new Matcher(`at least ${min}`, (value: number) => value >= min);
}

export function between(min: number, max: number): Matcher {
  return new Matcher(`${min} to ${max}`, (value: number) => value >= min && value <= max);
}

export const NOT_ZERO: Matcher = new Matcher("not 0", (value: number | bigint) => Number(value) !== 0);

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

interface Mismatch {
  readonly difference: FieldDifference;
  /** For example: kvs[1].value is "a", expected "b". */
  readonly text: string;
}

/** The first field in which `actual` differs from `pattern`. Null if none. */
export function firstDifference<Message>(codec: Codec<Message>, pattern: unknown, actual: Message): Mismatch | null {
  return messageDifference(codec as Codec<unknown>, pattern, actual, "");
}

function messageDifference(codec: Codec<unknown>, pattern: unknown, actual: unknown, path: string): Mismatch | null {
  // The header comes last: a difference in the content says more.
  const fields = fieldsOf(codec).toSorted((a, b) => Number(a.name === "header") - Number(b.name === "header"));
  for (const field of fields) {
    const expected = valueIn(field, pattern);
    if (expected === undefined) continue;
    const difference = fieldDifference(field, expected, valueIn(field, actual) ?? null, path + field.name);
    if (difference !== null) return difference;
  }
  return null;
}

function fieldDifference(field: FieldInfo, expected: unknown, actual: unknown, path: string): Mismatch | null {
  const shown = (value: unknown, isPattern: boolean): string =>
    value instanceof Matcher
      ? value.text
      : value === null
        ? "absent"
        : clip(JSON.stringify(viewOfField(field, value, isPattern)), TEXT_MAX_CHARACTERS);
  const differs = (): Mismatch => ({
    difference: {
      kind: expected instanceof Matcher ? "condition" : "value",
      path,
      actual: viewOfField(field, actual, false),
    },
    text: `${path} is ${shown(actual, false)}, expected ${shown(expected, true)}`,
  });
  if (expected instanceof Matcher) return expected.holds(actual as never) ? null : differs();
  if (expected === null || actual === null) return expected === actual ? null : differs();
  if (Array.isArray(expected)) {
    const items = actual as readonly unknown[];
    if (items.length !== expected.length)
      return {
        difference: { kind: "length", path, actual: items.length },
        text: `${path} has length ${items.length}, expected ${expected.length}`,
      };
    for (const [i, item] of expected.entries()) {
      const difference = fieldDifference(field, item, items[i], `${path}[${i}]`);
      if (difference !== null) return difference;
    }
    return null;
  }
  if (field.message !== undefined) return messageDifference(field.message, expected, actual, `${path}.`);
  if (field.type === "bytes") return Buffer.from(expected as string).equals(actual as Uint8Array) ? null : differs();
  return expected === actual ? null : differs();
}

/** A message as JSON, without fields that have their default value. Long texts and lists are shortened. */
export function viewOf<Message>(codec: Codec<Message>, message: unknown, isPattern = false): Json {
  const entries = fieldsOf(codec).flatMap((field) => {
    const value = valueIn(field, message);
    const isOmitted = value === undefined || (!isPattern && field.oneof === undefined && isDefault(value));
    return isOmitted ? [] : [[field.name, viewOfField(field, value, isPattern)] as const];
  });
  return Object.fromEntries(entries);
}

function viewOfField(field: FieldInfo, value: unknown, isPattern: boolean): Json {
  if (value === null) return null;
  if (value instanceof Matcher) return `(${value.text})`;
  if (Array.isArray(value)) {
    const shown = value.slice(0, LIST_MAX_ITEMS).map((item) => viewOfField(field, item, isPattern));
    return value.length > shown.length ? [...shown, `(${value.length - shown.length} more)`] : shown;
  }
  if (field.message !== undefined) return viewOf(field.message, value, isPattern);
  if (field.values !== undefined) return nameOfValue(field.values, value) ?? Number(value);
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number" || typeof value === "boolean") return value;
  const bytes = Buffer.from(value as string);
  if (bytes.length <= TEXT_MAX_CHARACTERS) return bytes.toString();
  return `${bytes.toString("utf8", 0, TEXT_MAX_CHARACTERS / 2)}… (${bytes.length} bytes)`;
}

export function isDefault(value: unknown): boolean {
  return !value || (value as { readonly length?: number }).length === 0;
}

/** Every generated method's codecs have reflection data, although `Method` does not say so. */
function fieldsOf<Message>(codec: Codec<Message>): readonly FieldInfo[] {
  return (codec as MessageCodec<Message>).fields();
}
