/** Validates the fields of a history's parsed JSON lines. Each reader throws `RecordError`. */
import type { RecordedKeyValue } from "../model/calls.ts";
import type { ObservedKeyValue } from "../model/history.ts";

/** A line is valid JSON but not a valid record. The message names the field and what was expected. */
export class RecordError extends Error {
  override readonly name = "RecordError";
}

export type Fields = Readonly<Record<string, unknown>>;

export function readKeyValue(fields: Fields): ObservedKeyValue {
  return {
    value: text(fields, "value"),
    createRevision: integer(fields, "createRevision"),
    modRevision: integer(fields, "modRevision"),
    version: integer(fields, "version"),
    ...optional(fields, "lease", text),
  };
}

export function readKeyedValue(fields: Fields): RecordedKeyValue {
  return { key: text(fields, "key"), ...readKeyValue(fields) };
}

/** The outcome of a request that did not succeed. */
export function readUnsuccessful(fields: Fields): { readonly kind: "failed" | "unknown"; readonly reason: string } {
  const { kind } = fields;
  if (kind !== "failed" && kind !== "unknown") throw invalidField(fields, "kind", '"ok", "failed" or "unknown"');
  return { kind, reason: text(fields, "reason", "") };
}

/** An object with just the field `name`, or null if that is absent; to be spread into a record. */
export function optional<Name extends string, Value>(
  fields: Fields,
  name: Name,
  read: (fields: Fields, name: Name) => Value,
): { readonly [Key in Name]?: Value } | null {
  return fields[name] === undefined ? null : ({ [name]: read(fields, name) } as { [Key in Name]: Value });
}

/** Reads a list of objects. An absent list is empty unless it is `required`. */
export function listOf<Item>(fields: Fields, name: string, read: (item: Fields) => Item, required = false): Item[] {
  const items = fields[name] ?? (required ? undefined : []);
  if (!Array.isArray(items)) throw invalidField(fields, name, "a list");
  return items.map((item) => read(object(item, name)));
}

export function oneOf<const Choice extends string>(fields: Fields, name: string, choices: readonly Choice[]): Choice {
  const choice = fields[name] as Choice;
  if (choices.includes(choice)) return choice;
  const quoted = choices.map((one) => `"${one}"`);
  throw invalidField(fields, name, `${quoted.slice(0, -1).join(", ")} or ${quoted.at(-1)}`);
}

export function readTimes(fields: Fields): { readonly startNs: number; readonly endNs: number } {
  const startNs = nonNegative(fields, "startNs");
  const endNs = nonNegative(fields, "endNs");
  if (endNs < startNs) throw new RecordError("endNs: must not be before startNs");
  return { startNs, endNs };
}

// Reads a boolean field. Here and in the other field readers, `fallback` is the default of an optional field.

export function boolean(fields: Fields, name: string, fallback?: boolean): boolean {
  const value = fields[name] ?? fallback;
  if (typeof value !== "boolean") throw invalidField(fields, name, "true or false");
  return value;
}

export function object(input: unknown, what: string): Fields {
  if (typeof input !== "object" || input === null || Array.isArray(input))
    throw new RecordError(`${what}: expected an object, got ${show(input)}`);
  return input as Fields;
}

export function text(fields: Fields, name: string, fallback?: string): string {
  const value = fields[name] ?? fallback;
  if (typeof value !== "string") throw invalidField(fields, name, "a string");
  return value;
}

/**
 * Reads an integer field. Negative numbers are accepted: a store may return nonsense, and the checks need to see it.
 */
export function integer(fields: Fields, name: string, fallback?: number): number {
  const value = fields[name] ?? fallback;
  if (!Number.isSafeInteger(value))
    throw Number.isInteger(value)
      ? new RecordError(
          `${name}: ${value} is too large to represent exactly; times must be relative to the start of the run`,
        )
      : invalidField(fields, name, "an integer");
  return value as number;
}

export function nonNegative(fields: Fields, name: string, fallback?: number): number {
  const value = integer(fields, name, fallback);
  if (value < 0) throw invalidField(fields, name, "a non-negative integer");
  return value;
}

export function invalidField(fields: Fields, name: string, expected: string): RecordError {
  return new RecordError(`${name}: expected ${expected}, got ${show(fields[name])}`);
}

export function show(value: unknown): string {
  if (value === undefined) return "nothing";
  const shown = JSON.stringify(value);
  return shown.length > 60 ? `${shown.slice(0, 60)}...` : shown;
}
