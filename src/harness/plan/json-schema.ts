/** Navigates the JSON schema of a plan file, which drives aliases, suggestions and the writing of plans. */
import { z } from "zod";

/** The part of JSON Schema that faultline reads. The `x-` keywords are its own, and are not shown to editors. */
export interface JsonSchema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly deprecated?: boolean;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, JsonSchema>>;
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
  /** Maps each alias of a map's keys, or of an enum's values, to the standard spelling. */
  readonly "x-aliases"?: Readonly<Record<string, string>>;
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

/** The standard spelling of a key or enum value. A word that is not an alias is returned unchanged. */
export function standardWord(schema: JsonSchema | undefined, word: string): string {
  for (const { "x-aliases": aliases = {} } of alternativesOf(schema))
    if (Object.hasOwn(aliases, word)) return aliases[word] as string;
  return word;
}

/** The schema of a list's items, or undefined if `schema` allows no list. */
export function itemsOf(schema: JsonSchema | undefined): JsonSchema | undefined {
  return alternativesOf(schema).find(({ items }) => items !== undefined)?.items;
}

/** The schema of the value under `key`, which may be an alias. Undefined if the map does not allow the key. */
export function propertyOf(schema: JsonSchema | undefined, key: string): JsonSchema | undefined {
  const name = standardWord(schema, key);
  const alternatives = alternativesOf(schema);
  const declared = alternatives.find(({ properties = {} }) => Object.hasOwn(properties, name))?.properties?.[name];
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
