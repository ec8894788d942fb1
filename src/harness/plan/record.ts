/** Converts a parsed plan, as plan.json stores it, back to the syntax of a plan file, as the schema directs. */

import { isDeepStrictEqual } from "node:util";
import type { z } from "zod";
import { parseDurationMs } from "../../base/duration.ts";
import { fixedWithinMs } from "../apps/model/checks.ts";
import { inOldSpelling, PLAN_POSITION } from "../model/old-spellings.ts";
import { IDLE, isFileTarget, type Plan, type Target } from "../model/plan.ts";
import { isDuration, isFields, itemsOf, type JsonSchema, propertyOf, type SchemaNode } from "./json-schema.ts";
import { formatTarget, type TargetSpecs } from "./target.ts";

/**
 * Returns a stored `Plan` in plan syntax. Any other value is returned unchanged; a stored plan is recognized by its
 * `target`, which is a map. It need not be valid: that is for the schema to decide.
 */
export function fromStoredPlan(value: unknown, schema: JsonSchema, targets: TargetSpecs): unknown {
  if (!isFields(value) || !isFields(value["target"])) return value;
  const tagged = Object.entries(value).map(([key, field]) => {
    // A plan with `costs` has no phases.
    if (key === "phases" && isDeepStrictEqual(field, [])) return [key, undefined];
    if (key === "phases") return [key, keyedByKind(withoutIdleLoad(field), "loop")];
    // The list can be empty, as in a plan whose phases are all idle. Plan syntax then omits the key.
    if (key === "checks" && isDeepStrictEqual(field, [])) return [key, undefined];
    if (key === "apps" && Array.isArray(field)) return [key, field.map(withoutDefaultWithin)];
    if (key === "faults") return [key, keyedByKind(field, "fault")];
    return [key, key === "target" ? targetText(field, targets) : field];
  });
  return fromStored(Object.fromEntries(tagged), schema);
}

/**
 * The plan as bisections and suites hash it: in the old spellings, and without the fields that only restate a default
 * or a target file. The hashes that 0.3.0 stored lack these fields, and depend on the order of the others.
 */
export function hashedPlan(plan: Plan): object {
  const { apps, target } = plan;
  const roles = isFileTarget(target) && target.roles.map(({ settings: _, ...role }) => role);
  return {
    ...(inOldSpelling(plan, PLAN_POSITION) as object),
    ...(apps && { apps: apps.map(withoutDefaultWithin) }),
    ...(roles && { target: { ...target, roles } }),
  };
}

/** Omits a default `leads.within`. That default depends on the TTL, so no fixed duration can express it. */
function withoutDefaultWithin(app: unknown): unknown {
  if (!isFields(app) || !isFields(app["leads"])) return app;
  const { withinAddsTtl: _, ...leads } = app["leads"];
  const { withinMs: _withinMs, ...withoutLimit } = leads;
  return { ...app, leads: fixedWithinMs(app["leads"]) === undefined ? withoutLimit : leads };
}

/** An idle phase is written without a loop and a mix. */
function withoutIdleLoad(phases: unknown): unknown {
  if (!Array.isArray(phases)) return phases;
  return phases.map((phase: unknown) => {
    if (!isFields(phase)) return phase;
    const { loop, mix, ...rest } = phase;
    return isDeepStrictEqual({ loop, mix }, IDLE) ? rest : phase;
  });
}

/** Turns `fault: { kind: pause, ... }` into `pause: { ... }` in each item of a list, where `tag` is "fault". */
function keyedByKind(list: unknown, tag: string): unknown {
  if (!Array.isArray(list)) return list;
  return list.map((item: unknown) => {
    if (!isFields(item)) return item;
    const entries = Object.entries(item).map(([key, field]) => {
      if (key !== tag || !isFields(field)) return [key, field];
      const { kind, ...settings } = field;
      return [String(kind), settings];
    });
    return Object.fromEntries(entries);
  });
}

/** Formats a stored target as plans write it. A malformed one is returned unchanged, for the schema to reject. */
function targetText(stored: unknown, targets: TargetSpecs): unknown {
  try {
    return formatTarget(stored as Target, targets);
  } catch {
    return stored;
  }
}

/**
 * Turns numbers back into text wherever the schema has a duration. Such a setting may be stored under its own name, or
 * with the suffix `Ms` or `Seconds`: `ttlSeconds: 3` becomes `ttl: 3s`, unless the schema has a key `ttlSeconds`.
 */
function fromStored(value: unknown, schema: JsonSchema | undefined): unknown {
  if (schema === undefined) return value;
  if (typeof value === "number") return isDuration(schema) ? durationText(value) : value;
  if (Array.isArray(value)) return value.map((item) => fromStored(item, itemsOf(schema)));
  if (!isFields(value)) return value;
  const entries = Object.entries(value).map(([key, field]) => {
    const declared = propertyOf(schema, key);
    const [, name, unit] = /^(.+)(Ms|Seconds)$/.exec(key) ?? [];
    if (declared !== undefined || name === undefined || !isDuration(propertyOf(schema, name)))
      return [key, fromStored(field, declared)];
    return [name, typeof field === "number" ? durationText(unit === "Ms" ? field : field * 1000) : field];
  });
  return Object.fromEntries(entries);
}

const UNITS = [
  [3_600_000, "h"],
  [60_000, "m"],
  [1000, "s"],
] as const;

/** Formats a duration in the largest unit that divides it: "2s", "1500ms". */
function durationText(ms: number): string {
  const [size, unit] = UNITS.find(([size]) => ms % size === 0 && ms > 0) ?? [1, "ms"];
  return `${ms / size}${unit}`;
}

/** Returns a value in plan syntax without the settings that equal their default, in any unit. */
export function withoutDefaults(value: unknown, schema: JsonSchema | undefined): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutDefaults(item, itemsOf(schema)));
  if (!isFields(value)) return value;
  const entries = Object.entries(value).flatMap(([key, field]) => {
    const setting = propertyOf(schema, key);
    const meaning = (one: unknown): unknown => {
      if (typeof one !== "string") return withoutDefaults(one, setting);
      return isDuration(setting) ? parseDurationMs(one) : one;
    };
    const isDefault = field === undefined || isDeepStrictEqual(meaning(field), meaning(setting?.default));
    return isDefault ? [] : [[key, withoutDefaults(field, setting)]];
  });
  return Object.fromEntries(entries);
}

/**
 * Whether the parsed `settings` of a fault or workload come back unchanged from plan.json and from plan.yaml. They do
 * not if the `parser` has a transform that cannot be inferred from its JSON `schema`.
 */
export function survivesStoring(settings: SchemaNode, parser: z.ZodType, schema: JsonSchema): boolean {
  try {
    const value = fromStored(JSON.parse(JSON.stringify(settings)), schema);
    return [value, withoutDefaults(value, schema)].every((each) => isDeepStrictEqual(parser.parse(each), settings));
  } catch {
    return false;
  }
}
