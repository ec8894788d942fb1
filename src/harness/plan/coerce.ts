import type { z } from "zod";
import type { PlanText } from "./text.ts";

const NUMBER = /^[+-]?\d[\d_]*(\.\d+)?$/;
const YES = /^(yes|on|true)$/i;
const NO = /^(no|off|false)$/i;

type Container = Record<PropertyKey, unknown>;

/**
 * YAML has to guess whether 1_000 is a number, 2024 a name and `no` an answer; a schema knows what it wants in that place. So what it
 * refuses for its type alone is read again as what it wants, one thing is a list of one, and
 * text or a list that was left empty counts as left out.
 */
export function parseAsWanted<Schema extends z.ZodType>(
  schema: Schema,
  given: unknown,
  source: PlanText["source"],
): z.ZodSafeParseResult<z.output<Schema>> {
  const first = schema.safeParse(given, { reportInput: true });
  if (first.success) return first;
  const value: unknown = structuredClone(given);
  let changed = false;
  for (const issue of first.error.issues.flatMap(nearest)) {
    if (issue.code !== "invalid_type") continue;
    const key = issue.path.at(-1);
    const parent = issue.path.slice(0, -1).reduce((at, step) => (at as Container)[step], value) as Container;
    if (key === undefined) continue;
    const wanted = readAs(issue.expected, parent[key], () => source(issue.path));
    if (wanted === undefined) continue;
    if (wanted === null) delete parent[key];
    else parent[key] = wanted;
    changed = true;
  }
  return changed ? schema.safeParse(value, { reportInput: true }) : first;
}

/**
 * What was refused where one of several things may stand: what the first of them says that takes this type, or else the first of all.
 * Everything else is returned as it is.
 */
export function nearest(issue: z.core.$ZodIssue): readonly z.core.$ZodIssue[] {
  if (issue.code !== "invalid_union") return [issue];
  const isOtherType = (one: z.core.$ZodIssue): boolean => one.code === "invalid_type" && one.path.length === 0;
  const chosen = issue.errors.find((issues) => !issues.some(isOtherType)) ?? issue.errors[0] ?? [];
  return chosen.flatMap((one) => nearest({ ...one, path: [...issue.path, ...one.path] }));
}

/** Undefined: it is none; null: nothing was said. */
function readAs(expected: string, given: unknown, source: () => string | undefined): unknown {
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
