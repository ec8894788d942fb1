/** `faultline validate`: checks a plan, a suite with its plans, a target file or a `--known` file, and runs nothing. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { displayName } from "../env/node/text-files.ts";
import { comparedPlan } from "../harness/bench/compare/compared-plan.ts";
import { comparedMetrics, readLimits, withDefaultLimits } from "../harness/bench/compare/limits.ts";
import { comparedPhase } from "../harness/bench/compare/load.ts";
import { measuresOfCase } from "../harness/bench/costs/cases/catalogue.ts";
import { COST_EXCEPTIONS, COST_MEASURES } from "../harness/metrics/cost-measures.ts";
import { planMetrics } from "../harness/metrics/known.ts";
import {
  COST_MEASURE_NAMES,
  type CostSettings,
  casesOf,
  costMetricName,
  splitCostMetric,
} from "../harness/model/costs.ts";
import { plural } from "../harness/model/format.ts";
import { type MetricUnit, splitMetricName } from "../harness/model/metric.ts";
import { isDeclaredDisposable, isExternal, type Plan, type Runtime } from "../harness/model/plan.ts";
import { fileKindsOf } from "../harness/plan/file-kind.ts";
import { scaleOf } from "../harness/plan/scale.ts";
import { noSuchPlan } from "../harness/plan/shipped.ts";
import { readPlanText } from "../harness/plan/text.ts";
import { accessOf } from "../harness/run/launch/access.ts";
import { refuseFlags } from "../harness/run/launch/extra-targets.ts";
import { refuseImpossible } from "../harness/run/launch/possible.ts";
import { findPlan, readInputFile } from "../harness/run/plan-file.ts";
import { planWarnings } from "../harness/run/plan-warnings.ts";
import { loadPlanOrAdvise } from "../harness/run/target-remedy.ts";
import { readSuiteHistory } from "../harness/stored/suite-history.ts";
import { entryGroups, isBugPlan, limitsOf } from "../harness/suite/entry.ts";
import { validateKnownFile } from "../harness/suite/file/known-file.ts";
import { asksForPrevious, LISTS } from "../harness/suite/file/schema.ts";
import { loadSuite } from "../harness/suite/load.ts";
import { budgetWarnings, coverageWarnings, entryWarnings, missingTargets } from "../harness/suite/start/warnings.ts";
import type { Suite } from "../harness/suite/suite.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { parseTargetFile } from "../harness/targets/file/parse.ts";
import { whyTargetMissing } from "../harness/targets/missing.ts";
import { isSameTarget } from "../harness/targets/same-target.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { argument, option, repeatable } from "./shared/option.ts";
import { DEFAULT_REPORTS_DIR, imposedRuntime, jsonOption, runtimeOption, SET } from "./shared/options.ts";
import { PLUGIN_OPTIONS, type PluginOptions, pluginsOf } from "./shared/plugin-options.ts";
import { DURATION, RATE } from "./shared/scale-options.ts";

interface Options extends PluginOptions {
  readonly target?: string;
  readonly runtime?: Runtime;
  readonly set?: readonly string[];
  readonly rate?: number;
  readonly duration?: string;
  readonly threshold?: readonly string[];
  readonly thresholds?: string;
  readonly known?: readonly string[];
}

/** The result of a validation, as `--json` prints it. */
export interface Validated {
  readonly kind: "plan" | "suite" | "target" | "known";
  readonly name: string;
  /** The plan itself, or a suite's entries without its self-checks. Empty for other files. */
  readonly plans: readonly ValidatedPlan[];
  /** The targets that this machine lacks, and a suite's budget if it is too short. Absent if there is nothing. */
  readonly warnings?: readonly string[];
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

const THRESHOLD_HINTS = [
  "Where p50 is listed, a threshold can name any percentile, such as p99.5.",
  "With several members, a threshold on requests can name one, or a site, as in put@n2.run.errors.",
];
const VALIDATE_KNOWN = "faultline validate SUITE --target TARGET --known FILE";
const COSTS_HINT = "cost.CASE.MEASURE; `faultline validate costs` lists them";

export const VALIDATE: Command = defineCommand({
  name: "validate",
  options: {
    file: argument(
      "<file>",
      "the plan, suite, target file or file of known failures to validate: a path, a built-in name, or - for standard input",
    ),
    target: option("<target>", `the store to test (overrides the file): ${TARGET_FORMS}`),
    runtime: runtimeOption("faultline validates the file for a run in pods"),
    set: SET,
    rate: RATE,
    duration: DURATION,
    threshold: repeatable("<text>", "also validate this threshold, such as 'put.steady.p99 < 50ms'; repeatable"),
    thresholds: option("<file>", "also validate the thresholds in this file against the available metrics"),
    known: repeatable("<file>", "also validate the known failures in this file against the suite; repeatable"),
    json: jsonOption("print the result as JSON"),
    ...PLUGIN_OPTIONS,
  },
  async run(options) {
    const validated = await validate(options.file, options);
    return { text: validatedText(validated, options), json: validated };
  },
});

/** Rejects with the same errors that `run` or `suite` would report for the file before starting anything. */
export async function validate(argument: string, options: Options): Promise<Validated> {
  const file = findPlan(argument);
  if (file === null) throw new CommandError(noSuchPlan(argument));
  // Read the file once and pass the text on, because it may be a pipe.
  const text = await readInputFile(file);
  const { value } = readPlanText(text, displayName(file));
  const [kind] = fileKindsOf(value);
  if (options.known !== undefined && kind !== "suite")
    throw new CommandError(`--known applies to a suite: ${VALIDATE_KNOWN}`);
  const isEmptyList = Array.isArray(value) && value.length === 0;
  if (kind === "list of known failures" || isEmptyList) return await validateKnown(displayName(file), text, options);
  const keys = typeof value === "object" && value !== null ? Object.keys(value) : [];
  if (Array.isArray(value) || keys.join() === "thresholds")
    throw new CommandError(
      `${displayName(file)}: thresholds need their plan: faultline validate PLAN --thresholds FILE`,
    );
  const planOption = (["set", "rate", "duration", "threshold"] as const).find((name) => options[name] !== undefined);
  if (planOption !== undefined && (kind === "suite" || kind === "target file"))
    throw new CommandError(`--${planOption} applies to a plan, and ${displayName(file)} is a ${kind}`);
  if (options.runtime !== undefined && kind === "target file")
    throw new CommandError("--runtime needs a plan: faultline validate PLAN --target FILE --runtime RUNTIME");
  if (kind === "target file") return { kind: "target", name: parseTargetFile(text, displayName(file)).name, plans: [] };
  return kind === "suite"
    ? await validateSuite(file, text, value as object, options)
    : await validatePlan(file, text, options);
}

async function validateKnown(name: string, text: string, options: Options): Promise<Validated> {
  const others = ["target", "runtime", "set", "rate", "duration", "threshold", "thresholds"] as const;
  const given = others.find((one) => options[one] !== undefined);
  if (given !== undefined)
    throw new CommandError(`--${given} does not apply to known failures alone: ${VALIDATE_KNOWN}`);
  const { registry } = await pluginsOf(options);
  const warnings = validateKnownFile(text, name, registry);
  return { kind: "known", name, plans: [], ...(warnings.length > 0 && { warnings }) };
}

async function validatePlan(file: string, text: string, options: Options): Promise<Validated> {
  const { target, runtime, set, threshold: thresholds, thresholds: thresholdFile } = options;
  const overrides = { target, runtime, set, scale: scaleOf(options), seed: 0, thresholds, thresholdFile };
  const { plan, registry } = await loadPlanOrAdvise(file, {
    ...overrides,
    ...(await pluginsOf(options)),
    text,
    acceptsCosts: true,
  });
  refuseImpossible({ plan, registry });
  // Validation sends no requests, so remote endpoints do not need the user's confirmation here.
  const disposable = isDeclaredDisposable(plan.target) ? plan.target.name : undefined;
  if (isExternal(plan.target)) accessOf({ plan, registry }, { yes: true, disposable, runtime });
  await refuseFlags([{ plan, registry }]);
  const warnings = planWarnings(plan, registry);
  const plans = [
    plan.costs === undefined
      ? described(plan.name, plan, [], warnings)
      : describedCosts(plan.name, plan.costs, [], warnings),
  ];
  const missing = await whyTargetMissing(plan, registry.targets, process.env);
  return {
    kind: "plan",
    name: plan.name,
    plans,
    ...(missing !== null && { warnings: [`the target is missing: ${missing}`] }),
  };
}

async function validateSuite(file: string, text: string, written: object, options: Options): Promise<Validated> {
  // The baseline build usually comes from `suite --against`, and its absence is no error of the file.
  const lacksBaseline = !("against" in written) && asksForPrevious(written);
  const overrides = {
    ...(await pluginsOf(options)),
    ...(options.target === undefined ? {} : { target: [options.target] }),
    ...(options.thresholds === undefined ? {} : { thresholds: options.thresholds }),
    known: options.known ?? [],
    ...(lacksBaseline ? { against: "ts", isAgainstUnknown: true } : {}),
    runtime: imposedRuntime(options),
    refusesImpossible: true,
    sendsNothing: true,
    history: () => readSuiteHistory(DEFAULT_REPORTS_DIR).suiteRuns,
  };
  const suite = await loadSuite(file, overrides, text);
  const { name, leftOut } = suite;
  const entries = suite.entries.filter((entry) => !isBugPlan(entry));
  await refuseFlags(entries);
  const plans = entryGroups([...entries, ...leftOut]).flatMap((group) => {
    const [entry] = group;
    const { name, part, plan, registry, thresholds } = entry;
    const limits = limitsOf(entry);
    const isListed = LISTS.some((one) => one === part);
    const warnings = isListed ? [...new Set(group.flatMap((one) => entryWarnings(one, suite)))] : [];
    if (entry.whyUnfit !== undefined) return [{ name, checks: [], thresholds: [], metrics: [], warnings }];
    if (plan.costs !== undefined) return [describedCosts(name, plan.costs, limits, warnings)];
    const phase = part === "compare" ? comparedPhase(plan) : null;
    if (phase === null) return isListed ? [described(name, plan, thresholds, warnings)] : [];
    const all = withDefaultLimits(plan, phase, readLimits(limits, plan, phase).limits).map(({ text }) => text);
    const { checks } = comparedPlan(plan, phase, registry).plan;
    const metrics = listed(comparedMetrics(plan, phase, planMetrics));
    return [{ name, checks, thresholds: all, metrics, ...(warnings.length > 0 && { warnings }) }];
  });
  const missing = await missingTargets(suite, process.env);
  const warnings = [
    ...missing.map(({ text }) => text),
    ...budgetWarnings(suite),
    ...(suite.concessions ?? []),
    ...coverageWarnings(suite),
    ...(options.known === undefined || options.target === undefined ? [] : ignoredKnown(suite, options.target)),
  ];
  return { kind: "suite", name, plans, ...(warnings.length > 0 && { warnings }) };
}

function ignoredKnown({ known }: Suite, target: string): readonly string[] {
  return [...new Set(known.map((one) => one.target))]
    .filter((other) => !isSameTarget(other, target))
    .map((other) => `the known failures of ${other} are ignored, because the target is ${target}`);
}

function described(name: string, plan: Plan, more: readonly string[], others: readonly string[]): ValidatedPlan {
  const thresholds = [...(plan.thresholds ?? []), ...more];
  const warnings = [...others, ...missingFiles(plan)];
  return {
    name,
    checks: plan.checks,
    thresholds,
    metrics: listed(planMetrics(plan)),
    ...(warnings.length === 0 ? {} : { warnings }),
  };
}

/** Each default limit is listed once for all cases, after the `limits` and the exceptions that override it. */
function describedCosts(
  name: string,
  settings: CostSettings,
  limits: readonly string[],
  warnings: readonly string[],
): ValidatedPlan {
  const cases = casesOf(settings);
  const measures = COST_MEASURE_NAMES.filter((measure) => cases.some((one) => measuresOfCase(one).includes(measure)));
  const defaults = measures.map((measure) => `cost.CASE.${measure} ${COST_MEASURES[measure].factor}x`);
  const exceptions = COST_EXCEPTIONS.flatMap(({ pattern, appliesTo, measures, factor }) =>
    factor !== undefined && cases.some(appliesTo) ? measures.map((one) => `cost.${pattern}.${one} ${factor}x`) : [],
  );
  const metrics = cases.flatMap((costCase) =>
    measuresOfCase(costCase).map((measure) => ({
      name: costMetricName(costCase, measure),
      unit: COST_MEASURES[measure].unit,
    })),
  );
  const thresholds = [...limits, ...exceptions, ...defaults];
  return { name, checks: [], thresholds, metrics, ...(warnings.length > 0 && { warnings }) };
}

/** Missing files are only warnings, because only `pack` needs an application's `files`. */
function missingFiles({ apps = [] }: Plan): readonly string[] {
  return apps.flatMap(({ name, dir, files = [] }) =>
    files
      .filter((file) => !existsSync(resolve(dir, file)))
      .map((file) => `application ${name}: ${file} in \`files\` was not found`),
  );
}

function listed(metrics: ReadonlyMap<string, MetricUnit>): ValidatedPlan["metrics"] {
  return [...metrics].map(([name, unit]) => ({ name, unit }));
}

function validatedText({ kind, name, plans, warnings: general = [] }: Validated, { known }: Options): string {
  if (kind === "target") return `target file ${name} has no errors`;
  if (kind === "known")
    return [
      `list of known failures ${name} has no errors`,
      `To check its plans against their suite: ${VALIDATE_KNOWN}`,
      ...general.map((warning) => `warning: ${warning}`),
    ].join("\n");
  const list = (title: string, lines: readonly string[]): readonly string[] =>
    lines.map((line, i) => `  ${(i === 0 ? title : "").padEnd(10)}  ${line}`);
  const warnings = [
    ...general,
    ...plans.flatMap((plan) =>
      (plan.warnings ?? []).map((text) => (kind === "suite" ? `${plan.name}: ${text}` : text)),
    ),
  ];
  const conclusion = (subject: string): readonly string[] => [
    `${subject} valid${warnings.length === 0 ? "" : `, with ${plural(warnings.length, "warning")}`}.`,
    ...warnings.flatMap((warning) => ["", `warning: ${warning}`]),
  ];
  // The suite's metrics would bury the answer about the files.
  if (known !== undefined)
    return conclusion(`The suite ${name} and the known failures in ${known.map(displayName).join(", ")} are`).join(
      "\n",
    );
  return [
    ...conclusion(`The ${kind} ${name} is`),
    ...plans.flatMap(({ name, checks, thresholds, metrics }) => {
      const names = metrics.flatMap((one) => splitMetricName(one.name) ?? []);
      const intervals = areCosts(metrics) ? [] : [...new Set(names.map(({ where }) => where))];
      return [
        "",
        ...(kind === "suite" ? [name] : []),
        ...list("checks", checks.length === 0 ? [] : [checks.join(", ")]),
        ...list("thresholds", thresholds),
        ...list("intervals", intervals.length < 2 ? [] : [intervals.join(", ")]),
        ...list("metrics", kind === "suite" && areCosts(metrics) ? [COSTS_HINT] : metricLines(names, intervals)),
      ];
    }),
    ...(plans.length > 0 && plans.every(({ metrics }) => areCosts(metrics)) ? [] : ["", ...THRESHOLD_HINTS]),
  ].join("\n");
}

function areCosts(metrics: ValidatedPlan["metrics"]): boolean {
  return metrics.some(({ name }) => splitCostMetric(name) !== null);
}

type MetricName = NonNullable<ReturnType<typeof splitMetricName>>;

/**
 * One line for the measures that a subject has in the same intervals, such as "put.{steady,run}.{errors,p50}". The word
 * INTERVAL stands for all of `intervals`. Costs have none, and get a line for each case.
 */
function metricLines(names: readonly MetricName[], intervals: readonly string[]): readonly string[] {
  const braced = (words: readonly string[]): string => (words.length === 1 ? words.join() : `{${words.join()}}`);
  const subjects = Map.groupBy(names, ({ what, where }) => (intervals.length === 0 ? `${what}.${where}` : what));
  return [...subjects.values()].flatMap((own) => {
    const measures = [...Map.groupBy(own, ({ measure }) => measure)].map(([measure, all]) => {
      const isInAll = all.length > 1 && all.length === intervals.length;
      return { measure, start: `${own[0]?.what}.${isInAll ? "INTERVAL" : braced(all.map(({ where }) => where))}` };
    });
    const lines = Map.groupBy(measures, ({ start }) => start);
    return [...lines].map(([start, all]) => `${start}.${braced(all.map(({ measure }) => measure))}`);
  });
}
