/**
 * Translates the plan's JSON schema into TypeScript declarations. Each map becomes an interface that is named after its
 * place, such as `FaultPartitionInput`, because the compiler prints that name in its messages. Limits and patterns are
 * left to the parser.
 */
import assert from "node:assert/strict";
import { allowingUnquoted, type JsonSchema } from "./json-schema.ts";

/** The interfaces by their names. */
type Interfaces = Map<string, string>;

const SCALARS: Readonly<Record<string, string>> = {
  string: "string",
  number: "number",
  integer: "number",
  boolean: "boolean",
  null: "null",
};

/** Matches the pattern of a link, such as "n1/n2". As a plain string, a link would hide a misspelt choice beside it. */
const LINK = /^[^(|]*\\\/[^(|]*$/;

const HEAD = [
  "// The build generates this file from the plan's JSON schema.",
  'import type { Duration } from "../base/duration.ts";\n',
];

/** The text of library/plan-input.d.ts. Throws if the schema has a form without a translation. */
export function planDeclarations(plan: JsonSchema): string {
  const interfaces: Interfaces = new Map();
  declareInterface({ description: "A plan, with the keys and values of a plan file.", ...plan }, [], interfaces);
  return [...HEAD, ...interfaces.values()].join("\n");
}

/** `path` has the keys that lead to the schema from the top of the plan. */
function typeOf(schema: JsonSchema, path: readonly string[], interfaces: Interfaces): string {
  const { type = "", items, properties, anyOf = schema.oneOf } = schema;
  if (schema["x-duration"]) return "Duration";
  if (schema.enum !== undefined) return schema.enum.map(literal).join(" | ");
  if (anyOf !== undefined) return anyOf.map((one) => typeOf(one, path, interfaces)).join(" | ");
  if (items !== undefined) return `readonly (${typeOf(items, singular(path), interfaces)})[]`;
  if (type === "object")
    return properties !== undefined || schema.propertyNames?.enum !== undefined
      ? declareInterface(schema, path, interfaces)
      : `{ readonly [key: string]: ${typeOf(mapValueOf(schema, path), path, interfaces)} | undefined }`;
  if (LINK.test(schema.pattern ?? "")) return `\`\${string}/\${string}\``;
  const scalar = SCALARS[type];
  assert(scalar !== undefined, `${path.join(".")}: no TypeScript type for ${JSON.stringify(schema)}`);
  return scalar;
}

/** Returns the interface's name. */
function declareInterface(schema: JsonSchema, path: readonly string[], interfaces: Interfaces): string {
  const name = `${(path.length === 0 ? ["plan"] : path).map(pascalCase).join("")}Input`;
  assert(!interfaces.has(name), `${path.join(".")}: another map is already named ${name}`);
  // Reserves the place, so that an interface precedes those of its values.
  interfaces.set(name, "");
  const enumerated = (schema.propertyNames?.enum ?? []).map((key) => [String(key), mapValueOf(schema, path)] as const);
  const members = [...Object.entries(schema.properties ?? {}), ...enumerated].map(([key, value]) => {
    const type = typeOf(value, [...path, key], interfaces);
    const rest = schema.required?.includes(key) ? `: ${type}` : `?: ${type} | undefined`;
    return `${comment(value, "  ")}  readonly ${/^\w+$/.test(key) ? key : literal(key)}${rest};\n`;
  });
  for (const pattern of Object.keys(schema.patternProperties ?? {})) {
    assert(/^\^[\w-]+$/.test(pattern), `${name}: the pattern ${pattern} is not a plain prefix`);
    members.push(`  readonly [key: \`${pattern.slice(1)}\${string}\`]: unknown;\n`);
  }
  // An empty interface would accept every value.
  const body = members.join("") || "  readonly [key: string]: never;\n";
  interfaces.set(name, `${comment(schema, "")}export interface ${name} {\n${body}}\n`);
  return name;
}

function mapValueOf({ additionalProperties: value }: JsonSchema, path: readonly string[]): JsonSchema {
  assert(typeof value === "object", `${path.join(".")}: the map has no schema for its values`);
  return allowingUnquoted(value);
}

function comment({ description, default: fallback }: JsonSchema, indent: string): string {
  // The links lead to sections of the manual, which an editor cannot resolve.
  const text = description?.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1");
  const hasDefault = fallback !== undefined && typeof fallback !== "object" && fallback !== "";
  const parts = [text, hasDefault ? `Default: ${literal(fallback)}.` : undefined].filter((part) => part !== undefined);
  return parts.length === 0 ? "" : `${indent}/** ${parts.join(" ").replaceAll("*/", "*\\/")} */\n`;
}

/** An item of `faults` is a `fault`. */
function singular(path: readonly string[]): readonly string[] {
  return path.map((key, i) => (i === path.length - 1 ? key.replace(/s$/, "") : key));
}

function pascalCase(key: string): string {
  return key.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase());
}

function literal(value: unknown): string {
  return JSON.stringify(value);
}
