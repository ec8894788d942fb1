/**
 * Aliases for plan keys and values that were renamed after a release. Schemas, messages and written plans use the
 * standard spelling. The released spelling stays valid in plan files, and it is what the parsed `Plan` holds, because
 * plan.json and generated fault names must not change.
 */
import { z } from "zod";
import { isFields, itemsOf, type JsonSchema, propertyOf, standardWord } from "./json-schema.ts";
import type { ValidationError } from "./text.ts";

/** Maps standard spellings to released ones. */
type Spellings = Readonly<Record<string, string>>;

type Renamed<Value, Keys extends Spellings> = {
  [Key in keyof Value as Key extends keyof Keys ? Keys[Key] : Key]: Value[Key];
};

/** Declares aliases for keys of `object`. Its output has the released keys, in unchanged order. */
export function withKeyAliases<Schema extends z.ZodObject, const Keys extends Spellings>(
  object: Schema,
  released: Keys,
): z.ZodType<Renamed<z.output<Schema>, Keys>> {
  return object.meta(aliasesOf(released)).transform((value) => {
    const entries = Object.entries(value).map(([key, field]) => [released[key] ?? key, field]);
    return Object.fromEntries(entries) as Renamed<z.output<Schema>, Keys>;
  });
}

/**
 * An enum of the keys of `released`, whose output is the corresponding released value. Random settings take one of the
 * `examples`, if there are any.
 */
export function enumWithAliases<const Values extends Spellings>(
  released: Values,
  examples?: readonly (keyof Values & string)[],
): z.ZodType<Values[keyof Values]> {
  return z
    .enum(Object.keys(released))
    .meta({ ...aliasesOf(released), ...(examples && { examples: [...examples] }) })
    .transform((word) => released[word] as Values[keyof Values]);
}

/** The standard spelling of a value that `enumWithAliases(released)` produced, for messages. */
export function standardValue(released: Spellings, value: string): string {
  return aliasesOf(released)["x-aliases"][value] ?? value;
}

function aliasesOf(released: Spellings): { "x-aliases": Record<string, string> } {
  const renamed = Object.entries(released).filter(([standard, alias]) => standard !== alias);
  return { "x-aliases": Object.fromEntries(renamed.map(([standard, alias]) => [alias, standard])) };
}

interface Standardized {
  readonly value: unknown;
  /** One error for each key that is given in both spellings. */
  readonly errors: readonly ValidationError[];
  /** Translates a path in `value` back to the spelling in the file, so that an error points at the right line. */
  asWritten(path: readonly PropertyKey[]): readonly PropertyKey[];
}

/** Returns a copy of `written` in which every alias is replaced by its standard spelling. */
export function standardize(written: unknown, schema: JsonSchema): Standardized {
  const errors: ValidationError[] = [];
  const aliasAt = new Map<string, string>();
  const visit = (value: unknown, at: JsonSchema | undefined, path: readonly PropertyKey[]): unknown => {
    if (at === undefined) return value;
    if (typeof value === "string") return standardWord(at, value);
    if (Array.isArray(value)) return value.map((item, i) => visit(item, itemsOf(at), [...path, i]));
    if (!isFields(value)) return value;
    // Where a list of maps is expected, a plan may give a single map instead.
    const map = itemsOf(at) ?? at;
    const entries = Object.entries(value).map(([key, field]) => {
      const name = standardWord(map, key);
      if (name !== key && Object.hasOwn(value, name))
        errors.push({ path: [...path, key], message: `an alias of ${name}, which is also set; remove one of them` });
      if (name !== key) aliasAt.set([...path, name].join("."), key);
      return [name, visit(field, propertyOf(map, name), [...path, name])];
    });
    return Object.fromEntries(entries);
  };
  return {
    value: visit(written, schema, []),
    errors,
    asWritten: (path) => path.map((step, i) => aliasAt.get(path.slice(0, i + 1).join(".")) ?? step),
  };
}

/**
 * Replaces faultline's own keywords by standard JSON Schema, in which aliases are valid but deprecated, and free text
 * in a list or a map needs no quotes.
 */
export function forEditors(schema: JsonSchema): JsonSchema {
  const { "x-aliases": aliases, "x-duration": _, "x-random": _random, ...plain } = schema;
  const { properties, propertyNames, items, additionalProperties: others, anyOf, oneOf } = plain;
  const converted: JsonSchema = {
    ...plain,
    ...(properties && { properties: mapValues(properties, forEditors) }),
    ...(propertyNames && { propertyNames: allowingUnquoted(propertyNames) }),
    ...(items && { items: forEditors(allowingUnquoted(items)) }),
    ...(typeof others === "object" && { additionalProperties: forEditors(allowingUnquoted(others)) }),
    ...(anyOf && { anyOf: anyOf.map(forEditors) }),
    ...(oneOf && { oneOf: oneOf.map(forEditors) }),
  };
  if (aliases === undefined) return converted;
  const deprecated = (name: string): JsonSchema => ({ deprecated: true, description: `Alias of \`${name}\`.` });
  const { enum: words, ...rest } = converted;
  if (words !== undefined) {
    const old = Object.entries(aliases).map(([alias, name]) => ({ enum: [alias], ...deprecated(name) }));
    return { ...rest, anyOf: [{ enum: words }, ...old] };
  }
  const old = mapValues(aliases, (name) => {
    const { default: _default, ...setting } = converted.properties?.[name] ?? {};
    return { ...setting, ...deprecated(name) };
  });
  return { ...converted, properties: { ...converted.properties, ...old } };
}

/** An editor sees numbers in `{ 100: 90 }`, `{ PORT: 80 }` and `[sleep, 5]`, where faultline reads them as text. */
function allowingUnquoted(schema: JsonSchema): JsonSchema {
  const isFreeText =
    schema.type === "string" && !["enum", "const", "pattern", "x-duration"].some((key) => key in schema);
  return isFreeText ? { anyOf: [schema, { type: "number" }, { type: "boolean" }] } : schema;
}

function mapValues<From, To>(map: Readonly<Record<string, From>>, convert: (value: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [key, convert(value)]));
}
