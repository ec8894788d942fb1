/** What a plugin exports, and how it is validated and added to a registry. */

import { z } from "zod";
import type { CheckKind } from "../checks/kind.ts";
import { withNemesis, withProfileCheck } from "../faults/catalogue.ts";
import type { FaultKind } from "../faults/fault.ts";
import type { WorkloadKind } from "../load/kind.ts";
import { MIX, WATCHERS } from "../model/account.ts";
import { ACTIONS } from "../model/roles.ts";
import { CLUSTER_NEEDS, KIND_IS_RESERVED } from "../plan/faults.ts";
import { jsonSchemaOf, propertyOf, schemaAt } from "../plan/json-schema.ts";
import { planSchemas } from "../plan/schema.ts";
import { BUILT_IN, type Registry } from "../registry.ts";
import type { TargetKind } from "../targets/target.ts";
import { PluginError } from "./error.ts";
import { guardCheck, guardFault, guardTarget, guardWorkload } from "./guard.ts";

/**
 * The default export of a plugin module. Its kinds implement the same interfaces as the built-in ones.
 *
 * A kind's `name` has at most 30 lower-case letters, digits and dashes. It must differ from those of the built-in
 * kinds, the keys of a plan and other plugins' kinds. A prefix, as in `acme-clock`, keeps it free in later releases.
 *
 * - A plugin that cannot be loaded is a usage error, with exit code 64.
 * - A failure of a target's `resolve` or a workload's `open` is an environment error, with exit code 69.
 * - The run is INCONCLUSIVE if another method throws, returns an invalid value, takes more than 60 s, or never yields
 *   to the event loop.
 * - If a promise that the plugin did not await rejects, the command ends with its stack trace.
 */
export interface Plugin {
  readonly targets?: readonly TargetKind[];
  /** Hunts draw these too, but a `nemesis` injects one only if its `kinds` names it. */
  readonly faults?: readonly FaultKind[];
  readonly workloads?: readonly WorkloadKind[];
  readonly checks?: readonly CheckKind[];
}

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
  faults: z
    .array(
      z.object({
        ...named,
        settings: faultSettings,
        clusterNeeds: z.array(z.enum(CLUSTER_NEEDS)).optional(),
        targetCommands: z.array(z.enum(ACTIONS)).optional(),
        inject: method,
      }),
    )
    .optional(),
  workloads: z.array(z.object({ ...named, settings, open: method })).optional(),
  checks: z
    .array(
      z.object({ ...named, label: z.string().min(1), subject: z.literal("application").optional(), check: method }),
    )
    .optional(),
});

/** Returns `registry` with the plugin's kinds added. `source` names the plugin in errors. Throws `PluginError`. */
export function withPlugin(registry: Registry, exported: unknown, source: string): Registry {
  const { targets = [], faults = [], workloads = [], checks = [] } = validated(exported, source);
  return {
    ...registry,
    targets: withKinds("target", registry.targets, targets.map(guardTarget), source),
    faults: withNemesis(withKinds("fault", registry.faults, faults.map(guardFault).map(withProfileCheck), source)),
    workloads: withKinds("workload", registry.workloads, workloads.map(guardWorkload), source),
    checks: withKinds("check", registry.checks, checks.map(guardCheck), source),
  };
}

/** The names that no kind has, but that would stand beside those of one type in a plan or a result. */
const RESERVED_NAMES = {
  target: () => [],
  fault: () => keysAt(["faults", 0]),
  workload: () => [...keysAt([]), MIX, WATCHERS],
  // Verdicts and `shrink --check` use these for outcomes that no registered check reports.
  check: () => ["liveness", "run", "crash"],
} as const;

function keysAt(path: readonly PropertyKey[]): readonly string[] {
  return Object.keys(schemaAt(planSchemas(BUILT_IN).json, path)?.properties ?? {});
}

/** Throws `PluginError` if the name of an added kind is taken. */
function withKinds<Kind extends { readonly name: string }>(
  type: keyof typeof RESERVED_NAMES,
  kinds: readonly Kind[],
  added: readonly NoInfer<Kind>[],
  source: string,
): readonly Kind[] {
  const all = [...kinds];
  for (const kind of added) {
    const { name } = kind;
    if ([...all.map((one) => one.name), ...RESERVED_NAMES[type]()].includes(name))
      throw new PluginError(
        `plugin ${source}: ${type} ${name}: the name is already in use; rename it in the plugin and in your plans, for example to my-${name}`,
      );
    all.push(kind);
  }
  return all;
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
