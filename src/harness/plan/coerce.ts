/** Parses YAML values leniently, by the type that the schema expects in their place. */
import type { z } from "zod";
import type { PlanText } from "./text.ts";

const NUMBER = /^[+-]?\d[\d_]*(\.\d+)?$/;
const YES = /^(yes|on|true)$/i;
const NO = /^(no|off|false)$/i;

type Container = Record<PropertyKey, unknown>;

/**
 * Parses `given`, and retries once after coercing the values that had only the wrong type: `1_000` to a number, `2024`
 * to a string, `no` to a boolean, a single value to a list of one. An empty value counts as omitted, unless a number or
 * boolean is expected.
 */
export function parseLeniently<Schema extends z.ZodType>(
  schema: Schema,
  given: unknown,
  source: PlanText["source"],
): z.ZodSafeParseResult<z.output<Schema>> {
  const first = schema.safeParse(given, { reportInput: true });
  if (first.success) return first;
  const value: unknown = structuredClone(given);
  let changed = false;
  for (const issue of first.error.issues.flatMap(narrowUnionIssue)) {
    const expected = expectedType(issue);
    if (expected === null) continue;
    const key = issue.path.at(-1);
    const parent = issue.path.slice(0, -1).reduce((at, step) => (at as Container)[step], value) as Container;
    if (key === undefined) continue;
    const coerced = coerce(expected, parent[key], () => source(issue.path));
    if (coerced === undefined) continue;
    if (coerced === null) delete parent[key];
    else parent[key] = coerced;
    changed = true;
  }
  return changed ? schema.safeParse(value, { reportInput: true }) : first;
}

/**
 * Reduces a union's issue to the issues of its first alternative that accepts the input's type, or else of its first
 * alternative. Other issues are returned unchanged.
 */
export function narrowUnionIssue(issue: z.core.$ZodIssue): readonly z.core.$ZodIssue[] {
  if (issue.code !== "invalid_union") return [issue];
  const isOtherType = (one: z.core.$ZodIssue): boolean => one.code === "invalid_type" && one.path.length === 0;
  const chosen = issue.errors.find((issues) => !issues.some(isOtherType)) ?? issue.errors[0] ?? [];
  return chosen.flatMap((one) => narrowUnionIssue({ ...one, path: [...issue.path, ...one.path] }));
}

/** The type to which an issue's input may be coerced, if any. A choice that includes `true` takes `yes` for it. */
function expectedType(issue: z.core.$ZodIssue): string | null {
  if (issue.code === "invalid_type") return issue.expected;
  return issue.code === "invalid_value" && issue.values.includes(true) ? "boolean" : null;
}

/** Returns the coerced value, null if the setting counts as omitted, or undefined if it cannot be coerced. */
function coerce(expected: string, given: unknown, source: () => string | undefined): unknown {
  if (given === null) return expected === "number" || expected === "boolean" ? undefined : null;
  if (expected === "string" && (typeof given === "number" || typeof given === "boolean"))
    return source() ?? String(given);
  if (given === undefined) return undefined;
  if (expected === "array") return [given];
  if (typeof given !== "string") return undefined;
  if (expected === "number" && NUMBER.test(given)) return Number(given.replaceAll("_", ""));
  if (expected === "boolean" && YES.test(given)) return true;
  return expected === "boolean" && NO.test(given) ? false : undefined;
}
