/** Parses, validates and writes plans. */

import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { readThresholds } from "../metrics/thresholds.ts";
import { FINAL_PHASE } from "../model/history.ts";
import { isExternal, memberCount, type Plan } from "../model/plan.ts";
import { forEditors, standardize } from "./aliases.ts";
import { checkErrors, defaultChecks } from "./checks.ts";
import { parseLeniently } from "./coerce.ts";
import { faultErrors, plannedFaults } from "./faults.ts";
import { refuseOtherKind } from "./file-kind.ts";
import { validationErrorsOf } from "./issues.ts";
import { isFields, type SchemaNode, schemaAt } from "./json-schema.ts";
import { sequenceErrors } from "./phases.ts";
import { fromStoredPlan, survivesStoring } from "./record.ts";
import { type PlanKinds, planSchemas, pluginPaths } from "./schema.ts";
import { whyNotLaunched } from "./target.ts";
import { readPlanText, type ValidationError } from "./text.ts";
import { topologyErrors } from "./topology.ts";
import { settingsOf, workloadErrors } from "./workloads.ts";
import { type PlanYamlOptions, planYaml } from "./write.ts";

/** The plan's `plugins` as written: they must be loaded before the rest can be parsed. Throws `PlanError`. */
export function pluginsNamedIn(text: string, file: string): readonly string[] {
  const written = readPlanText(text, file);
  const schema = z.object({ plugins: pluginPaths.optional() });
  const { plugins } = (written.value ?? {}) as { readonly plugins?: unknown };
  const parsed = parseLeniently(schema, { plugins }, written.source);
  if (parsed.success) return parsed.data.plugins ?? [];
  throw written.toError([{ path: ["plugins"], message: "expected a list of at most 20 file paths" }]);
}

/**
 * Parses a plan file, or the plan.json of a run. `file` is only named in errors. `randomSeed` is called if the plan has
 * no seed, and must return a safe integer. Throws `PlanError` with one "file:line:column path: message" line per error.
 * `retarget` may replace the plan's `target`, which is undefined if absent, before that is parsed.
 */
export function parsePlan(
  text: string,
  file: string,
  randomSeed: () => number,
  kinds: PlanKinds,
  retarget?: (named: string | undefined) => string | undefined,
): Plan {
  const { parser, json } = planSchemas(kinds);
  const written = readPlanText(text, file);
  refuseOtherKind(written.value, file, "plan");
  const value = withoutExtensions(fromStoredPlan(written.value, json, kinds.targets));
  const standard = standardize(retargeted(value, retarget), json);
  const failure = (errors: readonly ValidationError[]): Error =>
    written.toError(errors.map(({ path, message }) => ({ path: standard.asWritten(path), message })));
  if (standard.errors.length > 0) throw failure(standard.errors);
  const parsed = parseLeniently(parser, standard.value, written.source);
  if (!parsed.success) throw failure(validationErrorsOf(parsed.error.issues, json));
  const { seed, faults, checks, plugins: _named, ...rest } = parsed.data;
  const { pluginFiles: plugins = [] } = kinds;
  const withoutChecks = {
    ...rest,
    members: memberCount(rest.target, rest.members),
    ...(plugins.length === 0 ? {} : { plugins }),
    faults: plannedFaults(faults, rest.phases),
    seed: seed ?? randomSeed(),
    checks: [],
  };
  const plan: Plan = { ...withoutChecks, checks: checks ?? defaultChecks(withoutChecks, kinds) };
  const errors = [...validatePlan(plan, kinds), ...storageErrors(plan, kinds)];
  if (errors.length > 0) throw failure(errors);
  return plan;
}

function retargeted(plan: unknown, retarget?: (named: string | undefined) => string | undefined): unknown {
  if (retarget === undefined || !isFields(plan)) return plan;
  const named = plan["target"] ?? undefined;
  return named === undefined || typeof named === "string" ? { ...plan, target: retarget(named) } : plan;
}

/** Checks the constraints between settings, which the schema cannot express. */
export function validatePlan(plan: Plan, kinds: PlanKinds): readonly ValidationError[] {
  return [
    ...crossChecks(plan),
    ...topologyErrors(plan),
    ...sequenceErrors(plan),
    ...workloadErrors(plan, kinds.workloads),
    ...checkErrors(plan, kinds),
    ...faultErrors(plan, kinds.faults),
    ...faultTargetErrors(plan, kinds),
  ];
}

/** Checks the other targets that faults start members with. */
function faultTargetErrors({ faults }: Plan, kinds: PlanKinds): readonly ValidationError[] {
  return faults.flatMap(({ fault }, i) => {
    const texts = kinds.faults.find(({ name }) => name === fault.kind)?.programs?.(fault) ?? [];
    return texts.flatMap((text) => {
      const message = whyNotLaunched(text, kinds.targets);
      const keys = Object.entries(fault).flatMap(([key, value]) => (value === text ? [key] : []));
      return message === null ? [] : [{ path: ["faults", i, fault.kind, ...keys.slice(0, 1)], message }];
    });
  });
}

/** Rejects settings that would leave a run folder from which the run cannot be repeated. */
function storageErrors(plan: Plan, kinds: PlanKinds): readonly ValidationError[] {
  const { json } = planSchemas(kinds);
  const message =
    "these settings cannot be read back from plan.json, so the run could not be repeated; remove the .transform from the plugin's schema";
  const check = (path: readonly PropertyKey[], settings: unknown, parser: z.ZodType | undefined): ValidationError[] =>
    settings === null ||
    parser === undefined ||
    survivesStoring(settings as SchemaNode, parser, schemaAt(json, path) ?? {})
      ? []
      : [{ path, message }];
  return [
    ...kinds.workloads.flatMap((kind) => check([kind.name], settingsOf(plan, kind), kind.settings)),
    ...plan.faults.flatMap(({ fault: { kind, ...settings } }, i) =>
      check(["faults", i, kind], settings, kinds.faults.find(({ name }) => name === kind)?.settings),
    ),
  ];
}

/** Removes top-level `x-` keys, which hold YAML anchors for reuse, as in Compose files. */
export function withoutExtensions(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([key]) => !key.startsWith("x-")));
}

function crossChecks(plan: Plan): ValidationError[] {
  const errors: ValidationError[] = readThresholds(plan).errors.map(({ index, message }) => ({
    path: ["thresholds", index],
    message,
  }));
  const names = plan.phases.map((phase) => phase.name);
  plan.phases.forEach((phase, i) => {
    if (names.indexOf(phase.name) !== i)
      errors.push({ path: ["phases", i, "name"], message: `duplicate phase name "${phase.name}"` });
    const recipients = typeof phase.ask === "object" ? Object.values(phase.ask) : [phase.ask];
    if (plan.members === 1 && recipients.includes("follower"))
      errors.push({ path: ["phases", i, "via"], message: "a single member has no followers" });
    if (phase.name === FINAL_PHASE)
      errors.push({
        path: ["phases", i, "name"],
        message: `"${FINAL_PHASE}" is reserved for the reads after the load`,
      });
  });
  for (const key of isExternal(plan.target) ? startSettingsOf(plan) : [])
    errors.push({ path: [key], message: "cannot be set for an external cluster, which is already running" });
  return errors;
}

/** The keys with which the plan changes how members are started. */
function startSettingsOf({ flags = {}, env = {}, peerTls = false }: Plan): readonly string[] {
  const isSet = { flags: Object.keys(flags).length > 0, env: Object.keys(env).length > 0, peerTls };
  return Object.entries(isSet).flatMap(([key, set]) => (set ? [key] : []));
}

/** The JSON schema of a plan file, for editors. It accepts aliases, and marks them as deprecated. */
export function planJsonSchema(kinds: PlanKinds): object {
  return { ...forEditors(planSchemas(kinds).json), patternProperties: { "^x-": {} } };
}

/** The plan as concise YAML in standard spellings, which parses back to the same plan. */
export function planText(plan: Plan, kinds: PlanKinds, options?: PlanYamlOptions): string {
  const hasDefaultChecks = isDeepStrictEqual(plan.checks, defaultChecks(plan, kinds));
  return planYaml(hasDefaultChecks ? { ...plan, checks: [] } : plan, planSchemas(kinds).json, kinds.targets, options);
}
