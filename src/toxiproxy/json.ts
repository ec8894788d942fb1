/**
 * Decodes request bodies. As with Go's encoding/json, on which clients rely, field names are case-insensitive, unknown
 * fields are ignored, null means absent, and a wrong type is an error.
 */
import { badRequestBody } from "./errors.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

/** Throws ApiError 400. */
export function decode(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw badRequestBody((error as Error).message);
  }
}

export function decodeObject(text: string): JsonObject {
  return asObject(decode(text));
}

/** Returns `value` as an object. Treats null as an empty object, since in Go it leaves the struct unchanged. */
export function asObject(value: unknown): JsonObject {
  if (value === null || value === undefined) return {};
  if (typeof value === "object" && !Array.isArray(value)) return value as JsonObject;
  throw badRequestBody(`json: cannot unmarshal ${typeName(value)} into an object`);
}

export function asArray(value: unknown): readonly unknown[] {
  if (value === null) return [];
  if (Array.isArray(value)) return value;
  throw badRequestBody(`json: cannot unmarshal ${typeName(value)} into an array`);
}

export function stringField(object: JsonObject, name: string): string | undefined {
  return typedField(object, name, "string", (value) => (typeof value === "string" ? value : undefined));
}

export function booleanField(object: JsonObject, name: string): boolean | undefined {
  return typedField(object, name, "bool", (value) => (typeof value === "boolean" ? value : undefined));
}

/** Rounds to a 32-bit float and returns its shortest decimal form, so that 0.3 is echoed as 0.3. */
export function floatField(object: JsonObject, name: string): number | undefined {
  return typedField(object, name, "float32", (value) => {
    if (typeof value !== "number") return undefined;
    const rounded = Math.fround(value);
    return Number.isFinite(rounded) ? shortestFloat32(rounded) : undefined;
  });
}

/** Accepts any 64-bit integer, and clamps it to the safe integer range. */
export function integerField(object: JsonObject, name: string): number | undefined {
  return typedField(object, name, "int64", (value) => {
    if (typeof value !== "number" || !Number.isInteger(value) || Math.abs(value) > 2 ** 63) return undefined;
    return Math.min(Number.MAX_SAFE_INTEGER, Math.max(Number.MIN_SAFE_INTEGER, value));
  });
}

export function objectField(object: JsonObject, name: string): JsonObject {
  return asObject(field(object, name));
}

/** Encodes like Go, which also escapes HTML special characters. */
export function encode(value: unknown): string {
  return JSON.stringify(value).replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function typedField<T>(
  object: JsonObject,
  name: string,
  type: string,
  read: (value: unknown) => T | undefined,
): T | undefined {
  const value = field(object, name);
  if (value === undefined || value === null) return undefined;
  const result = read(value);
  if (result !== undefined) return result;
  const shown = type !== "string" && typeof value === "number" ? `number ${value}` : typeName(value);
  throw badRequestBody(`json: cannot unmarshal ${shown} into Go struct field .${name} of type ${type}`);
}

function field(object: JsonObject, name: string): unknown {
  let found: unknown;
  for (const [key, value] of Object.entries(object)) if (key.toLowerCase() === name) found = value;
  return found;
}

function typeName(value: unknown): string {
  if (Array.isArray(value)) return "array";
  return typeof value === "boolean" ? "bool" : typeof value;
}

function shortestFloat32(rounded: number): number {
  for (let digits = 1; digits < 9; digits++) {
    const candidate = Number(rounded.toPrecision(digits));
    if (Math.fround(candidate) === rounded) return candidate;
  }
  return Number(rounded.toPrecision(9));
}
