/** Turns a schema's issues into validation errors for people, with a suggestion for each misspelt key or value. */
import type { z } from "zod";
import { nearest as nearestWord } from "../../base/nearest.ts";
import { nearest } from "./coerce.ts";
import type { ValidationError } from "./text.ts";

/** The part of JSON Schema that says which keys a map may have. */
interface JsonSchema {
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly propertyNames?: { readonly enum?: readonly string[] };
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
}

const WANTED: Readonly<Record<string, string>> = {
  number: "a number",
  int: "a whole number",
  string: "a text",
  boolean: "yes or no",
  array: "a list",
  object: "a map of settings",
  record: "a map of settings",
};

/** Suggestions cost time, and only the first validation errors are shown. */
const SUGGESTED_MAX = 20;

/** `schema` is the JSON schema of the whole file; the issues were reported with their input. */
export function mistakesOf(issues: readonly z.core.$ZodIssue[], schema: object): readonly ValidationError[] {
  return issues.flatMap(nearest).flatMap((issue, place): readonly ValidationError[] => {
    if (issue.code !== "unrecognized_keys") return [{ path: issue.path, message: messageOf(issue) }];
    const keys = place < SUGGESTED_MAX ? keysAt(schema, issue.path) : [];
    // Points at each unknown key, not at the map around it.
    return issue.keys.map((key, i) => {
      const meant = i < SUGGESTED_MAX ? meantBy(key, keys) : null;
      const advice = meant === null ? "remove or correct it" : `did you mean ${meant}?`;
      return { path: [...issue.path, key], message: `unknown setting; ${advice}` };
    });
  });
}

/** "; did you mean steady?", or nothing if no candidate is close to `word`. */
export function suggestion(word: string, candidates: readonly string[]): string {
  const meant = meantBy(word, candidates);
  return meant === null ? "" : `; did you mean ${meant}?`;
}

/** The only candidate that `word` abbreviates (`rate` for `ratePerSecond`), or else the one it is a typo of. */
function meantBy(word: string, candidates: readonly string[]): string | null {
  const plain = (text: string): string => text.toLowerCase().replaceAll(/[-_]/g, "");
  const begun = word.length < 3 ? [] : candidates.filter((one) => plain(one).startsWith(plain(word)));
  return begun.length === 1 ? (begun[0] as string) : nearestWord(word, candidates);
}

function messageOf(issue: z.core.$ZodIssue): string {
  if (issue.code === "invalid_value" && typeof issue.input === "string") {
    const values = issue.values.map(String);
    return `${shown(issue.input)} is not one of ${values.join(", ")}${suggestion(issue.input, values)}`;
  }
  if (issue.code !== "invalid_type") return issue.message;
  const wanted = WANTED[issue.expected] ?? issue.expected;
  return issue.input === undefined ? `is missing (${wanted})` : `${wanted} is wanted, not ${shown(issue.input)}`;
}

function shown(input: unknown): string {
  return JSON.stringify(input).slice(0, 60);
}

/** The keys that any alternative of the schema allows in the map at `path`. */
function keysAt(schema: JsonSchema, path: readonly PropertyKey[]): readonly string[] {
  const alternatives = schema.anyOf ?? schema.oneOf;
  if (alternatives !== undefined) return [...new Set(alternatives.flatMap((one) => keysAt(one, path)))];
  const [step, ...rest] = path;
  if (step === undefined) return [...Object.keys(schema.properties ?? {}), ...(schema.propertyNames?.enum ?? [])];
  const next =
    typeof step === "number" ? schema.items : (schema.properties?.[String(step)] ?? schema.additionalProperties);
  if (typeof next === "object") return keysAt(next, rest);
  // One map may be written in the place of a list of one.
  return schema.items === undefined ? [] : keysAt(schema.items, path);
}
