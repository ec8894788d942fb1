/** Navigates the JSON schema of a plan file, which drives suggestions, editors and the writing of plans. */
import { z } from "zod";

/** The part of JSON Schema that faultline reads. The `x-` keywords are its own, and are not shown to editors. */
export interface JsonSchema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly pattern?: string;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly patternProperties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly propertyNames?: JsonSchema;
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  /** Marks a string that is parsed into milliseconds. */
  readonly "x-duration"?: true;
  /** Whether random settings always or never have this optional one. */
  readonly "x-random"?: boolean;
}

export type SchemaNode = Readonly<Record<string, unknown>>;

/** Whether the value is a plain map, as opposed to a list, a scalar, or a YAML set or timestamp. */
export function isFields(value: unknown): value is SchemaNode {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** The JSON schema of the input that `schema` accepts. */
export function jsonSchemaOf(schema: z.ZodType): JsonSchema {
  return z.toJSONSchema(schema, { io: "input" }) as JsonSchema;
}

/** The schema itself, followed by all alternatives of its unions. */
export function alternativesOf(schema: JsonSchema | undefined): readonly JsonSchema[] {
  return schema === undefined ? [] : [schema, ...(schema.anyOf ?? schema.oneOf ?? []).flatMap(alternativesOf)];
}

/** The schema of a list's items, or undefined if `schema` allows no list. */
export function itemsOf(schema: JsonSchema | undefined): JsonSchema | undefined {
  return alternativesOf(schema).find(({ items }) => items !== undefined)?.items;
}

/** The schema of the value under `key`. Undefined if the map does not allow the key. */
export function propertyOf(schema: JsonSchema | undefined, key: string): JsonSchema | undefined {
  const alternatives = alternativesOf(schema);
  const declared = alternatives.find(({ properties = {} }) => Object.hasOwn(properties, key))?.properties?.[key];
  return declared ?? alternatives.map((one) => one.additionalProperties).find((other) => typeof other === "object");
}

/** The schema of the value at `path`. A single map may stand in the place of a list of one. */
export function schemaAt(schema: JsonSchema | undefined, path: readonly PropertyKey[]): JsonSchema | undefined {
  return path.reduce(
    (parent, step) =>
      typeof step === "number" ? itemsOf(parent) : propertyOf(itemsOf(parent) ?? parent, String(step)),
    schema,
  );
}

/** Whether the setting is written as a duration, and a bare number is not valid in its place. */
export function isDuration(schema: JsonSchema | undefined): boolean {
  const alternatives = alternativesOf(schema);
  const takesNumbers = alternatives.some(({ type }) => type === "number" || type === "integer");
  return !takesNumbers && alternatives.some((one) => one["x-duration"] === true);
}

/** Removes faultline's own keywords, and lets free text in a list or a map go without quotes. */
export function forEditors(schema: JsonSchema): JsonSchema {
  const { "x-duration": _, "x-random": _random, ...plain } = schema;
  const { properties, propertyNames, items, additionalProperties: others, anyOf, oneOf } = plain;
  return {
    ...plain,
    ...(properties && { properties: mapValues(properties, forEditors) }),
    ...(propertyNames && { propertyNames: allowingUnquoted(propertyNames) }),
    ...(items && { items: forEditors(allowingUnquoted(items)) }),
    ...(typeof others === "object" && { additionalProperties: forEditors(allowingUnquoted(others)) }),
    ...(anyOf && { anyOf: anyOf.map(forEditors) }),
    ...(oneOf && { oneOf: oneOf.map(forEditors) }),
  };
}

/** An editor sees numbers in `{ 100: 90 }`, `{ PORT: 80 }` and `[sleep, 5]`, where faultline reads them as text. */
export function allowingUnquoted(schema: JsonSchema): JsonSchema {
  const isFreeText =
    schema.type === "string" && !["enum", "const", "pattern", "x-duration"].some((key) => key in schema);
  return isFreeText ? { anyOf: [schema, { type: "number" }, { type: "boolean" }] } : schema;
}

function mapValues<From, To>(map: Readonly<Record<string, From>>, convert: (value: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [key, convert(value)]));
}
