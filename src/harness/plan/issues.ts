/** Turns a schema's issues into readable validation errors, with a suggestion for each misspelt key or value. */

import type { z } from "zod";
import { plural } from "../model/format.ts";
import { mapAdvice, suggestion, unknownKeyAdvice } from "./advice.ts";
import { narrowUnionIssue } from "./coerce.ts";
import { isDuration, type JsonSchema, schemaAt } from "./json-schema.ts";
import type { ValidationError } from "./text.ts";

const TYPE_NAMES: Readonly<Record<string, string>> = {
  number: "a number",
  int: "a whole number",
  string: "a string",
  boolean: "true or false",
  array: "a list",
  object: "a map of settings",
  record: "a map of settings",
};

/**
 * The number of validation errors that get a "did you mean" suggestion. Suggestions cost time, and only the first
 * errors are shown.
 */
const SUGGESTED_MAX = 20;

/**
 * Converts zod's issues, which must have been reported with their input, to validation errors. `schema` is the JSON
 * schema of the whole file.
 */
export function validationErrorsOf(issues: readonly z.core.$ZodIssue[], schema: object): readonly ValidationError[] {
  return issues.flatMap(narrowUnionIssue).flatMap((issue, index): readonly ValidationError[] => {
    if (issue.code !== "unrecognized_keys") return [{ path: issue.path, message: messageOf(issue, schema) }];
    // Points at each unknown key, not at the map around it.
    return issue.keys.map((key, i) => {
      const advice = index + i < SUGGESTED_MAX ? unknownKeyAdvice(schema, issue.path, issue.input, key) : "";
      return { path: [...issue.path, key], message: `unknown setting${advice}` };
    });
  });
}

function messageOf(issue: z.core.$ZodIssue, schema: JsonSchema): string {
  switch (issue.code) {
    case "invalid_value": {
      const values = issue.values.map(String);
      if (issue.input === undefined) return `required (one of ${values.join(", ")})`;
      const advice = typeof issue.input === "string" ? suggestion(issue.input, values) : "";
      return `${shown(issue.input)} is not one of ${values.join(", ")}${advice}`;
    }
    case "invalid_type": {
      const expected = typeName(issue, schema);
      if (issue.input === undefined) return `required (${expected})`;
      const isMap = issue.expected === "object" || issue.expected === "record";
      return `expected ${expected}, got ${shown(issue.input)}${isMap ? mapAdvice(schema, issue.path, issue.input) : ""}`;
    }
    case "invalid_key":
      return issue.issues[0]?.message ?? issue.message;
    case "too_small":
      return boundMessage(issue, issue.inclusive === false ? "above" : "at least", issue.minimum);
    case "too_big":
      return boundMessage(issue, issue.inclusive === false ? "below" : "at most", issue.maximum);
    default:
      return issue.message;
  }
}

function typeName({ expected, path }: z.core.$ZodIssueInvalidType, schema: JsonSchema): string {
  if (isDuration(schemaAt(schema, path))) return "a duration such as 5s";
  const key = String(path.at(-1));
  return expected === "array" && /^[a-z]+s$/.test(key) ? `a list of ${key}` : (TYPE_NAMES[expected] ?? expected);
}

/** Replaces zod's own wording for a violated limit. A message that the schema supplies is kept. */
function boundMessage(issue: { message: string; origin: string }, relation: string, limit: number | bigint): string {
  if (!/^Too (small|big)/.test(issue.message)) return issue.message;
  const unit = issue.origin === "string" ? "character" : issue.origin === "array" ? "item" : null;
  return unit === null ? `must be ${relation} ${limit}` : `must have ${relation} ${plural(Number(limit), unit)}`;
}

function shown(input: unknown): string {
  return JSON.stringify(input).slice(0, 60);
}
