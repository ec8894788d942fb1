/** What a plugin exports, and how it is validated and added to a registry. */

import { z } from "zod";
import { APP_CHECKS } from "../checks/catalogue.ts";
import type { CheckKind } from "../checks/kind.ts";
import { LATER_KINDS, withFaults } from "../faults/catalogue.ts";
import type { FaultKind } from "../faults/fault.ts";
import type { WorkloadKind } from "../load/kind.ts";
import { KIND_IS_RESERVED } from "../plan/faults.ts";
import { jsonSchemaOf, propertyOf } from "../plan/json-schema.ts";
import { planJsonSchema } from "../plan/plan.ts";
import type { Registry } from "../registry.ts";
import type { TargetKind } from "../targets/target.ts";
import { PluginError } from "./error.ts";
import { guardCheck, guardFault, guardTarget, guardWorkload } from "./guard.ts";

/** The default export of a plugin module. Its kinds implement the same interfaces as the built-in ones. */
export interface Plugin {
  readonly targets?: readonly TargetKind[];
  readonly faults?: readonly FaultKind[];
  readonly workloads?: readonly WorkloadKind[];
  readonly checks?: readonly CheckKind[];
}

/** Verdicts and `shrink --check` use these names for outcomes that no registered check reports. */
const RESERVED_CHECK_NAMES = ["liveness", "run", "crash"];

const method = z.custom((value) => typeof value === "function", "expected a function");
const named = {
  name: z
    .string()
    .regex(/^[a-z][a-z0-9-]{0,29}$/, "expected lower-case letters, digits and dashes, at most 30")
    .regex(/^(?!x-|constructor$)/, '"constructor" and names that start with "x-" are reserved'),
  description: z.string().min(1),
};
const settings = z.custom(
  (value) => value instanceof z.ZodType && jsonTypeOf(value) === "object",
  'expected an object schema such as z.strictObject({}), with `z` imported from "faultline"',
);
const faultSettings = settings.refine(
  (schema) => propertyOf({ ...jsonSchemaOf(schema as z.ZodType), additionalProperties: false }, "kind") === undefined,
  KIND_IS_RESERVED,
);
const pluginSchema = z.strictObject({
  targets: z.array(z.object({ ...named, resolve: method })).optional(),
  faults: z.array(z.object({ ...named, settings: faultSettings, inject: method })).optional(),
  workloads: z.array(z.object({ ...named, settings, open: method })).optional(),
  checks: z
    .array(
      z.object({ ...named, label: z.string().min(1), subject: z.literal("application").optional(), check: method }),
    )
    .optional(),
});

/** Returns `registry` with the plugin's kinds added. `source` names the plugin in errors. Throws `PluginError`. */
export function withPlugin(given: Registry, exported: unknown, source: string): Registry {
  const { targets = [], faults = [], workloads = [], checks = [] } = validated(exported, source);
  const registry = {
    ...given,
    faults: withFaults(withoutReplaced(given.faults, LATER_KINDS, faults), []),
    checks: withoutReplaced(given.checks, APP_CHECKS, checks),
  };
  const keys = planJsonSchema(registry) as PlanKeys;
  requireFree(
    source,
    "target",
    targets,
    registry.targets.map(({ name }) => name),
  );
  const faultKeys = Object.keys(keys.properties.faults.items.properties).filter((key) => key !== "until");
  requireFree(source, "fault", faults, [...faultKeys, ...registry.faults.map(({ name }) => name)]);
  requireFree(source, "workload", workloads, Object.keys(keys.properties));
  requireFree(source, "check", checks, [...RESERVED_CHECK_NAMES, ...registry.checks.map(({ name }) => name)]);
  return {
    ...registry,
    targets: [...registry.targets, ...targets.map(guardTarget)],
    faults: withFaults(registry.faults, faults.map(guardFault)),
    workloads: [...registry.workloads, ...workloads.map(guardWorkload)],
    checks: [...registry.checks, ...checks.map(guardCheck)],
  };
}

/** A plugin for an earlier release may have taken the name of a `later` built-in kind, and must keep working. */
function withoutReplaced<Kind extends { readonly name: string }>(
  kinds: readonly Kind[],
  later: readonly Kind[],
  added: readonly { readonly name: string }[],
): readonly Kind[] {
  return kinds.filter((kind) => !later.includes(kind) || added.every(({ name }) => name !== kind.name));
}

/** The part of the plan's JSON schema that lists the keys in use. */
interface PlanKeys {
  readonly properties: { readonly faults: { readonly items: { readonly properties: object } } };
}

function validated(exported: unknown, source: string): Plugin {
  const shape = `expected a default export with some of ${Object.keys(pluginSchema.shape).join(", ")}`;
  if (typeof exported !== "object" || exported === null) throw new PluginError(`plugin ${source}: ${shape}`);
  const [issue] = pluginSchema.safeParse(exported).error?.issues ?? [];
  if (issue !== undefined) {
    const problem = issue.path.length > 0 ? `${issue.path.join(".")}: ${issue.message}` : `${issue.message}; ${shape}`;
    throw new PluginError(`plugin ${source}: ${problem}`);
  }
  if (Object.values(exported).every((kinds) => !kinds?.length)) throw new PluginError(`plugin ${source}: ${shape}`);
  return exported;
}

function requireFree(source: string, what: string, kinds: readonly { name: string }[], used: readonly string[]): void {
  const taken = new Set(used);
  for (const { name } of kinds) {
    if (taken.has(name)) throw new PluginError(`plugin ${source}: ${what} ${name}: the name is already in use`);
    taken.add(name);
  }
}

/**
 * The JSON type of a plugin's settings. They need a JSON schema, because editors, validation messages and `hunt` work
 * from it.
 */
function jsonTypeOf(schema: z.ZodType): unknown {
  try {
    return jsonSchemaOf(schema).type;
  } catch {
    return undefined;
  }
}
