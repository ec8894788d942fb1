/** `faultline validate`: checks a plan, a suite with its plans, or a target file, without starting a cluster. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { displayName } from "../env/node/text-files.ts";
import { placeholderWarnings } from "../harness/apps/runtimes/role.ts";
import { comparedPlan } from "../harness/bench/compare/compared-plan.ts";
import { comparedMetrics, readLimits, withDefaultLimits } from "../harness/bench/compare/limits.ts";
import { comparedPhase } from "../harness/bench/compare/load.ts";
import { planMetrics } from "../harness/metrics/known.ts";
import { type MetricUnit, splitMetricName } from "../harness/model/metric.ts";
import { isDeclaredDisposable, isExternal, type Plan, roleOf } from "../harness/model/plan.ts";
import { fileKindsOf } from "../harness/plan/file-kind.ts";
import { noSuchPlan } from "../harness/plan/shipped.ts";
import { readPlanText } from "../harness/plan/text.ts";
import { accessOf } from "../harness/run/launch/access.ts";
import { refuseFlags } from "../harness/run/launch/extra-targets.ts";
import { refuseImpossible } from "../harness/run/launch/possible.ts";
import { findPlan, loadPlanFile, readInputFile } from "../harness/run/plan-file.ts";
import { planWarnings } from "../harness/run/plan-warnings.ts";
import { loadSuite } from "../harness/suite/load.ts";
import { LISTS } from "../harness/suite/schema.ts";
import { unknownClassWarnings } from "../harness/suite/validate.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { parseTargetFile } from "../harness/targets/file/parse.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { argument, option } from "./shared/option.ts";
import { jsonOption, SET } from "./shared/options.ts";
import { PLUGIN_OPTIONS, type PluginOptions, pluginsOf } from "./shared/plugin-options.ts";

interface Options extends PluginOptions {
  readonly target?: string;
  readonly set?: readonly string[];
  readonly thresholds?: string;
}

/** The result of a validation, as `--json` prints it. */
export interface Validated {
  readonly kind: "plan" | "suite" | "target";
  readonly name: string;
  /** The plan itself, or a suite's entries without its self-checks. Empty for a target file. */
  readonly plans: readonly ValidatedPlan[];
}

interface ValidatedPlan {
  readonly name: string;
  readonly checks: readonly string[];
  /** The plan's thresholds or, for a suite's comparison entry, its regression limits. */
  readonly thresholds: readonly string[];
  readonly metrics: readonly { readonly name: string; readonly unit: MetricUnit }[];
  /** What lets the plan run, but may keep it from ever passing. Absent if there is nothing. */
  readonly warnings?: readonly string[];
}

export const VALIDATE: Command = defineCommand({
  name: "validate",
  options: {
    file: argument("<file>", "a plan, suite or target file: a file, - for standard input, or a built-in name"),
    target: option("<target>", `the store to test (overrides the file): ${TARGET_FORMS}`),
    set: SET,
    thresholds: option("<file>", "also validate the thresholds in this file against the available metrics"),
    json: jsonOption("print the result as JSON"),
    ...PLUGIN_OPTIONS,
  },
  async run(options) {
    const validated = await validate(options.file, options);
    return { text: validatedText(validated), json: validated };
  },
});

/** Rejects with the same errors that `run` or `suite` would report for the file before starting anything. */
export async function validate(argument: string, options: Options): Promise<Validated> {
  const file = findPlan(argument);
  if (file === null) throw new CommandError(noSuchPlan(argument));
  // Read the file once and pass the text on, because it may be a pipe.
  const text = await readInputFile(file);
  const { value } = readPlanText(text, displayName(file));
  const keys = typeof value === "object" && value !== null ? Object.keys(value) : [];
  if (Array.isArray(value) || keys.join() === "thresholds")
    throw new CommandError(
      `${displayName(file)}: thresholds need their plan: faultline validate PLAN --thresholds FILE`,
    );
  const [kind] = fileKindsOf(value);
  if (options.set !== undefined && (kind === "suite" || kind === "target file"))
    throw new CommandError(`--set applies to a plan, and ${displayName(file)} is a ${kind}`);
  if (kind === "target file") return { kind: "target", name: parseTargetFile(text, displayName(file)).name, plans: [] };
  return kind === "suite" ? await validateSuite(file, text, keys, options) : await validatePlan(file, text, options);
}

async function validatePlan(file: string, text: string, options: Options): Promise<Validated> {
  const overrides = { target: options.target, set: options.set, seed: 0, thresholdFile: options.thresholds };
  const { plan, registry } = await loadPlanFile(file, { ...overrides, ...(await pluginsOf(options)), text });
  refuseImpossible({ plan, registry });
  // Validation sends no requests, so remote endpoints do not need the user's confirmation here.
  const disposable = isDeclaredDisposable(plan.target) ? plan.target.name : undefined;
  if (isExternal(plan.target)) accessOf({ plan, registry }, { yes: true, disposable });
  await refuseFlags(plan, registry);
  return { kind: "plan", name: plan.name, plans: [described(plan.name, plan, [], planWarnings(plan, registry))] };
}

async function validateSuite(
  file: string,
  text: string,
  keys: readonly string[],
  options: Options,
): Promise<Validated> {
  // The baseline build usually comes from `suite --against`, and its absence is no error of the file.
  const lacksBaseline = !keys.includes("against") && (keys.includes("upgrades") || keys.includes("compare"));
  const overrides = {
    ...(await pluginsOf(options)),
    ...(options.target === undefined ? {} : { target: [options.target] }),
    ...(options.thresholds === undefined ? {} : { thresholds: options.thresholds }),
    ...(lacksBaseline ? { against: "ts", isAgainstUnknown: true } : {}),
    refusesImpossible: true,
  };
  const { name, entries, known } = await loadSuite(file, overrides, text);
  for (const { plan, registry } of entries) await refuseFlags(plan, registry);
  const plans = entries.flatMap(({ name, part, plan, registry, thresholds, limits }) => {
    const phase = part === "compare" ? comparedPhase(plan) : null;
    if (phase === null)
      return LISTS.some((one) => one === part)
        ? [described(name, plan, thresholds, [...planWarnings(plan, registry), ...unknownClassWarnings(known, name)])]
        : [];
    const all = withDefaultLimits(plan, phase, readLimits(limits, plan, phase).limits).map(({ text }) => text);
    const { checks } = comparedPlan(plan, phase, registry).plan;
    return [{ name, checks, thresholds: all, metrics: listed(comparedMetrics(plan, phase, planMetrics)) }];
  });
  return { kind: "suite", name, plans };
}

function described(name: string, plan: Plan, more: readonly string[], others: readonly string[] = []): ValidatedPlan {
  const thresholds = [...(plan.thresholds ?? []), ...more];
  const warnings = [...leaderWarnings(plan, thresholds), ...appWarnings(plan), ...others];
  return {
    name,
    checks: plan.checks,
    thresholds,
    metrics: listed(planMetrics(plan)),
    ...(warnings.length === 0 ? {} : { warnings }),
  };
}

/** These are no errors, because the plan is still of use to commands that do not gate on its thresholds. */
function leaderWarnings({ target }: Plan, thresholds: readonly string[]): readonly string[] {
  const role = roleOf(target);
  if (role?.hasLeader !== false) return [];
  return thresholds
    .filter((text) => text.trim().startsWith("cluster."))
    .map((text) => `${text} is always INCONCLUSIVE, because ${role.name} has no leader`);
}

/** These are no errors: braces may belong to a script, only `pack` needs `files`, and released plans must load. */
function appWarnings(plan: Plan): readonly string[] {
  return (plan.apps ?? []).flatMap((app) => {
    const { name, dir, files = [], leads } = app;
    const missing = files.filter((file) => !existsSync(resolve(dir, file)));
    const warnings = [
      ...placeholderWarnings(app, plan),
      ...missing.map((file) => `${file} in \`files\` was not found`),
    ];
    if (leads !== undefined && isDeepStrictEqual(leads.from, leads.until))
      warnings.push("`leads.from` equals `leads.until`, so no line can begin a hold");
    return warnings.map((warning) => `application ${name}: ${warning}`);
  });
}

function listed(metrics: ReadonlyMap<string, MetricUnit>): ValidatedPlan["metrics"] {
  return [...metrics].map(([name, unit]) => ({ name, unit }));
}

function validatedText({ kind, name, plans }: Validated): string {
  if (kind === "target") return `target file ${name} has no errors`;
  const list = (title: string, lines: readonly string[]): readonly string[] =>
    lines.map((line, i) => `  ${(i === 0 ? title : "").padEnd(10)}  ${line}`);
  return [
    `${kind} ${name} has no errors`,
    ...plans.flatMap(({ name, checks, thresholds, metrics, warnings = [] }) => [
      ...(kind === "suite" ? ["", name] : []),
      ...list("checks", checks.length === 0 ? [] : [checks.join(", ")]),
      ...list("thresholds", thresholds),
      ...list("warnings", warnings),
      ...list("metrics", metricLines(metrics.map((one) => one.name))),
    ]),
    "",
    "Where p50 is listed, a threshold can name any percentile, such as p99.5.",
    "With several members, a threshold on requests can name one, or a site, as in put@n2.run.errors.",
  ].join("\n");
}

/** Groups metric names into one line per WHAT.WHERE prefix, such as "put.steady.{throughput,errors,p50}". */
function metricLines(names: readonly string[]): readonly string[] {
  const measures = new Map<string, string[]>();
  for (const { what, where, measure } of names.flatMap((name) => splitMetricName(name) ?? []))
    measures.set(`${what}.${where}`, [...(measures.get(`${what}.${where}`) ?? []), measure]);
  return [...measures].map(([start, all]) => `${start}.${all.length === 1 ? all[0] : `{${all.join(",")}}`}`);
}
