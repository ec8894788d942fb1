/** Parses, validates and writes plans. */

import { z } from "zod";
import { appErrors } from "../apps/plan/apps.ts";
import { readThresholds } from "../metrics/thresholds.ts";
import { FINAL_PHASE } from "../model/history.ts";
import { PLAN_POSITION } from "../model/old-spellings.ts";
import { memberCount, type Plan } from "../model/plan.ts";
import { checkErrors, defaultChecks, hasDefaultChecks, withAddedChecks } from "./checks.ts";
import { parseLeniently } from "./coerce.ts";
import { adviceSchema, ignoredSettingErrors } from "./costs.ts";
import { PlanError } from "./error.ts";
import { faultErrors, plannedFaults, withUpgradeTargets } from "./faults.ts";
import { refuseOtherKind } from "./file-kind.ts";
import { validationErrorsOf } from "./issues.ts";
import { forEditors, isFields, type JsonSchema, type SchemaNode, schemaAt } from "./json-schema.ts";
import { sequenceErrors } from "./phases.ts";
import { preloadErrors, resolvedKeys } from "./preload.ts";
import { fromStoredPlan, survivesStoring } from "./record.ts";
import { type PlanKinds, planSchemas, pluginPaths, type WrittenPlan } from "./schema.ts";
import { type AppliedSetting, applySettings, isSet, settingAt } from "./settings.ts";
import { whyNotLaunched } from "./target.ts";
import { type PlanText, readPlanText, standardized, type ValidationError } from "./text.ts";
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

/** Changes to a plan as it was written, before it is validated. */
interface PlanEdits {
  /** Values of `--set`. */
  readonly set?: readonly string[] | undefined;
  /** May replace the plan's `target`, which is undefined if absent. It is called after `set` has been applied. */
  readonly retarget?: ((named: string | undefined) => string | undefined) | undefined;
  /** May replace the target of each `upgrade` fault. */
  readonly locateUpgrade?: ((named: string) => string) | undefined;
}

/**
 * Parses a plan file, or the plan.json of a run. `file` is only named in errors. `randomSeed` is called if the plan has
 * no seed, and must return a safe integer. Throws `PlanError` with one "file:line:column path: message" line per error.
 */
export function parsePlan(
  text: string,
  file: string,
  randomSeed: () => number,
  kinds: PlanKinds,
  { set = [], retarget, locateUpgrade = (named) => named }: PlanEdits = {},
): Plan {
  const { parser, costParser, json } = planSchemas(kinds);
  const written = standardized(readPlanText(text, file), PLAN_POSITION);
  refuseOtherKind(written.value, file, "plan");
  const value = withoutExtensions(fromStoredPlan(written.value, json, kinds.targets));
  const isStored = isFields(written.value) && isFields(written.value["target"]);
  const base =
    isStored && set.length > 0
      ? withoutDerived(parsePlan(text, file, randomSeed, kinds, { retarget }), (value as SchemaNode)["target"], kinds)
      : value;
  const { value: edited, applied } = applySettings(base, set, json, (plan) => faultNames(plan, kinds));
  const final = retargeted(edited, retarget);
  const failure = (errors: readonly ValidationError[]): Error => locatedError(errors, applied, written);
  const workloads = kinds.workloads.map(({ name }) => name);
  const isCostPlan = isFields(final) && final["costs"] != null;
  const ignored = isCostPlan ? ignoredSettingErrors(final, json, workloads) : [];
  if (ignored.length > 0) throw failure(ignored);
  const parsed = parseLeniently(isCostPlan ? costParser : parser, final, (path) => {
    const setting = settingAt(applied, path);
    return setting === undefined ? written.source(path) : setting.source(path.slice(setting.path.length));
  });
  if (!parsed.success) throw failure(validationErrorsOf(parsed.error.issues, adviceSchema(final, json)));
  const seed = parsed.data.seed ?? randomSeed();
  const listed = parsed.data.checks;
  const withoutChecks = resolved(parsed.data, seed, kinds, locateUpgrade);
  const checksOf = (): readonly string[] => {
    if (listed === undefined) return defaultChecks(withoutChecks, kinds);
    if (set.length === 0 || isSet(set, "checks") || isCostPlan) return listed;
    const { data } = parseLeniently(
      parser,
      { ...(base as SchemaNode), target: (final as SchemaNode)["target"] },
      written.source,
    );
    const before = data === undefined ? null : resolved(data, seed, kinds, locateUpgrade);
    return withAddedChecks(listed, before, withoutChecks, kinds);
  };
  const plan: Plan = { ...withoutChecks, checks: checksOf() };
  const errors = [...validatePlan(plan, kinds), ...storageErrors(plan, kinds)];
  if (errors.length > 0) throw failure(errors);
  return plan;
}

/** The plan with everything that its file leaves to be derived, except its checks. */
function resolved(
  written: WrittenPlan,
  seed: number,
  kinds: PlanKinds,
  locateUpgrade: (named: string) => string,
): Plan {
  const { seed: _seed, faults, checks: _checks, plugins: _named, ...rest } = written;
  const { pluginFiles: plugins = [] } = kinds;
  return {
    ...rest,
    keys: resolvedKeys(rest.keys, rest),
    members: memberCount(rest.target, rest.members),
    ...(plugins.length === 0 ? {} : { plugins }),
    faults: withUpgradeTargets(plannedFaults(faults, rest.phases), locateUpgrade),
    seed,
    checks: [],
  };
}

/** Reports each error at the setting that caused it, or else at its line in the file. */
function locatedError(
  errors: readonly ValidationError[],
  applied: readonly AppliedSetting[],
  written: PlanText,
): PlanError {
  const lines = errors.flatMap(({ path, message }) => {
    const setting = settingAt(applied, path);
    if (setting === undefined) return [];
    return `${setting.text}: ${path.length === setting.path.length ? "" : `${path.join(".")}: `}${message}`;
  });
  const context = applied.length === 0 ? "" : ` (with ${applied.map(({ text }) => text).join(", ")})`;
  const others = errors
    .filter(({ path }) => settingAt(applied, path) === undefined)
    .map(({ path, message }) => ({ path, message: message + context }));
  return new PlanError([...lines, ...(others.length === 0 ? [] : [written.toError(others).message])].join("\n"));
}

/** The names of the faults of a plan in plan syntax. Null if its phases or faults are invalid. */
function faultNames(plan: unknown, kinds: PlanKinds): readonly string[] | null {
  const { phases, faults } = plan as SchemaNode;
  const { data } = parseLeniently(planSchemas(kinds).parser, { name: "plan", phases, faults }, () => undefined);
  return data === undefined ? null : plannedFaults(data.faults, data.phases).map(({ name }) => name);
}

/**
 * A plan.json in plan syntax without what its parser had derived, which must follow the settings: a new workload needs
 * its check, and a fault that lasts for its whole phase grows with it.
 */
function withoutDerived(stored: Plan, target: unknown, kinds: PlanKinds): unknown {
  return { ...(readPlanText(planText(stored, kinds), "plan").value as SchemaNode), target };
}

function retargeted(plan: unknown, retarget: PlanEdits["retarget"]): unknown {
  if (retarget === undefined || !isFields(plan)) return plan;
  const named = plan["target"] ?? undefined;
  return named === undefined || typeof named === "string" ? { ...plan, target: retarget(named) } : plan;
}

/** Checks the constraints between settings, which the schema cannot express. */
export function validatePlan(plan: Plan, kinds: PlanKinds): readonly ValidationError[] {
  return [
    ...crossChecks(plan),
    ...topologyErrors(plan),
    ...appErrors(plan),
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
    const recipients = typeof phase.via === "object" ? Object.values(phase.via) : [phase.via];
    if (plan.members === 1 && recipients.includes("follower"))
      errors.push({ path: ["phases", i, "via"], message: "a single member has no followers" });
    if (phase.name === FINAL_PHASE)
      errors.push({
        path: ["phases", i, "name"],
        message: `"${FINAL_PHASE}" is reserved for the reads after the load`,
      });
  });
  return [...errors, ...preloadErrors(plan)];
}

/** The JSON schema of a plan file, for editors. */
export function planJsonSchema(kinds: PlanKinds): object {
  return forEditors(planFileSchema(kinds));
}

/** The JSON schema of a plan file, with faultline's own keywords. */
export function planFileSchema(kinds: PlanKinds): JsonSchema {
  const { json } = planSchemas(kinds);
  return {
    ...json,
    required: (json.required ?? []).filter((key) => key !== "phases"),
    anyOf: [{ required: ["phases"] }, { required: ["costs"] }],
    patternProperties: { "^x-": {} },
  };
}

/** The plan as concise YAML, which parses back to the same plan. */
export function planText(plan: Plan, kinds: PlanKinds, options?: PlanYamlOptions): string {
  return planYaml(
    hasDefaultChecks(plan, kinds) ? { ...plan, checks: [] } : plan,
    planSchemas(kinds).json,
    kinds.targets,
    options,
  );
}
