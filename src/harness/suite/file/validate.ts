/** Validates a suite against its loaded plans: names, metrics, thresholds, known failures and accepted regressions. */

import { nearest as nearestWord } from "../../../base/nearest.ts";
import { NO_COMPARED_PHASE } from "../../bench/compare/load.ts";
import { BUDGET_MAX_MS, BUDGET_MIN_MS, BUDGET_RANGE, COST_BUDGET_MIN_MS } from "../../bench/compare/schedule.ts";
import { withDefaultCostLimits } from "../../bench/costs/limits.ts";
import { STORE_CHECKS } from "../../checks/catalogue.ts";
import { ROWS_WITH_GATEWAY } from "../../conformance/catalogue.ts";
import { knownMetrics } from "../../metrics/known.ts";
import { canReplace } from "../../metrics/trends/successions.ts";
import { CONFORMANCE_CHECKS, ROW_CHECK, ROW_CLASSES, shapeInRowClass } from "../../model/failure.ts";
import type { Plan } from "../../model/plan.ts";
import type { ValidationError } from "../../plan/text.ts";
import { ANOMALY_CLASSES } from "../../policy/anomaly-classes.ts";
import { BUGS } from "../../policy/known-issues.ts";
import { bugPlanName } from "../kinds/bug-plans.ts";
import { ANY_GO_ETCD, LIVENESS, rulesOfCheck } from "../result/known.ts";
import { ownBudgetMs } from "../schedule.ts";
import { type KnownFailure, plansOf, type Suite, type SuiteOverrides, type SuitePlan, usesPrevious } from "../suite.ts";
import { limitErrors } from "./limits.ts";
import { LISTS, listedMetrics, METRICS_MAX, type SuiteSettings } from "./schema.ts";
import { thresholdError, trackedMetrics } from "./thresholds.ts";

/** The errors that the schema cannot find, because they depend on the plans. */
export function validateSuite(
  data: SuiteSettings,
  suite: Suite,
  overrides: SuiteOverrides,
): readonly ValidationError[] {
  const listed = LISTS.map((part) => ({
    part,
    entries: suite.entries.filter((entry) => entry.part === part && !entry.isBugPlan),
  }));
  const all = listed.flatMap(({ entries }) => entries);
  const conformance = suite.entries.filter(({ part }) => part === "conformance");
  const tests = [...conformance, ...all];
  if (tests.length === 0) return [{ path: [], message: "nothing to run: list plans under `plans` or `search`" }];
  const bugPlans = suite.entries.filter(({ isBugPlan }) => isBugPlan);
  const names = new Set(conformance.map(({ name }) => name));
  return [
    ...optionalErrors([...tests, ...bugPlans]),
    ...coreErrors(data.core, tests),
    ...bugPlanErrors(data.bugs, tests),
    ...untestedErrors(data, tests, overrides),
    ...listed.flatMap(({ part, entries }) =>
      entries.flatMap((entry, i): readonly ValidationError[] => {
        const { name, thresholds } = entry;
        const twice = names.has(name);
        names.add(name);
        return [
          ...(twice ? [{ path: [part, i], message: `${name} is listed twice: give one of them a \`name\`` }] : []),
          ...thresholds.flatMap((text, index) => {
            const message = thresholdError(text, [entry]);
            return message === null ? [] : [{ path: [part, i, "thresholds", index], message }];
          }),
        ];
      }),
    ),
    ...all.filter(({ part }) => part === "compare").flatMap(comparisonErrors),
    ...againstErrors(tests, suite.against, overrides.against !== null),
    ...metricErrors(
      data,
      all.filter(({ part }) => part === "plans"),
    ),
    ...knownErrors(asListed([...tests, ...bugPlans], data), suite, overrides.targets !== null),
    ...acceptedErrors(asListed(all, data), suite, overrides.targets !== null),
  ];
}

/** Gives comparisons the targets that `skipWithoutAgainst` took, so that a file is valid whatever `--against` is. */
function asListed(entries: readonly SuitePlan[], data: SuiteSettings): readonly SuitePlan[] {
  const comparisons = entries.filter(({ part }) => part === "compare");
  return entries.map((entry) => {
    const written = data.compare[comparisons.indexOf(entry)];
    return written?.skipWithoutAgainst ? { ...entry, targets: written.targets ?? data.targets } : entry;
  });
}

/** A suite must not pass without having tested one of its targets. */
function optionalErrors(all: readonly SuitePlan[]): readonly ValidationError[] {
  const tested = all.flatMap(({ isOptional, targets }) => (isOptional ? [] : targets));
  const untested = new Set(all.flatMap(({ targets }) => targets).filter((target) => !tested.includes(target)));
  return [...untested].map((target) => ({
    path: [],
    message: `every entry for ${target} is optional, so the suite could pass without testing it`,
  }));
}

/** Nor may `skipWithoutAgainst` leave a target without any entry. */
function untestedErrors(
  data: SuiteSettings,
  all: readonly SuitePlan[],
  overrides: SuiteOverrides,
): readonly ValidationError[] {
  const tested = all.flatMap(({ targets }) => targets);
  return data.compare.flatMap((entry, i) =>
    (overrides.targets ?? entry.targets ?? data.targets)
      .filter((target) => !tested.includes(target))
      .map((target) => ({
        path: ["compare", i, "skipWithoutAgainst"],
        message: `leaves no entry for ${target}: pass --against with a build of that store`,
      })),
  );
}

/** Under a small budget only the core is required, so it must test every target. */
function coreErrors(core: readonly string[], all: readonly SuitePlan[]): readonly ValidationError[] {
  const names = all.filter(({ isOptional, part }) => !isOptional && part !== "search").map(({ name }) => name);
  const unknown = core.flatMap((name, i) => notOneOf(["core", i], "required entry outside the search", name, names));
  if (core.length === 0 || unknown.length > 0) return unknown;
  const tested = all.flatMap(({ name, targets }) => (core.includes(name) ? targets : []));
  const untested = new Set(all.flatMap(({ targets }) => targets).filter((target) => !tested.includes(target)));
  return [...untested].map((target) => ({ path: ["core"], message: `has no entry for ${target}` }));
}

function bugPlanErrors(plans: readonly string[], others: readonly SuitePlan[]): readonly ValidationError[] {
  const catalogued = BUGS.flatMap((bug) => bug.plans);
  return plans.flatMap((plan, i) =>
    plans.indexOf(plan) < i || others.some(({ name }) => name === bugPlanName(plan))
      ? [{ path: ["bugs", i], message: `${plan} is listed twice` }]
      : notOneOf(["bugs", i], "plan of a catalogued bug", plan, catalogued),
  );
}

function comparisonErrors(entry: SuitePlan, i: number): readonly ValidationError[] {
  const { plan, limits } = entry;
  const errors = limitErrors(limits, plan);
  if (errors === null) return [{ path: ["compare", i], message: NO_COMPARED_PHASE }];
  const isInvalidOn = (one: Plan, index: number): boolean =>
    (limitErrors(limits, one) ?? errors).some((error) => error.index === index);
  const ofLimits = errors
    .filter(({ index }) => plansOf(entry).every((one) => isInvalidOn(one, index)))
    .map(({ index, message }) => ({ path: ["compare", i, "limits", index], message }));
  const range = budgetError(entry);
  return [
    ...(range === null ? [] : [{ path: ["compare", i, "budget"], message: range }]),
    ...(entry.keepFaults && plan.costs !== undefined
      ? [{ path: ["compare", i, "keepFaults"], message: "does not apply to a plan with `costs`" }]
      : []),
    ...ofLimits,
  ];
}

/** Why `faultline compare` would reject the entry's budget, or null if it is valid. */
function budgetError(entry: SuitePlan): string | null {
  const budgetMs = ownBudgetMs(entry) ?? 0;
  const isFrom = (minMs: number): boolean => budgetMs >= minMs && budgetMs <= BUDGET_MAX_MS;
  if (entry.plan.costs === undefined) return isFrom(BUDGET_MIN_MS) ? null : BUDGET_RANGE;
  return isFrom(COST_BUDGET_MIN_MS) ? null : "must be between 1m and 24h";
}

function againstErrors(
  all: readonly SuitePlan[],
  against: string | null,
  isFromFlag: boolean,
): readonly ValidationError[] {
  const first = all.find((entry) => usesPrevious(entry) && entry.targets.length > 0);
  if (first !== undefined && against === null) {
    const index = all.filter(({ part }) => part === first.part).indexOf(first);
    const path = first.comparesPrevious ? [first.part, index, "comparePrevious"] : [first.part];
    return [{ path, message: "requires the previous build: pass --against, or set `against`" }];
  }
  if (first !== undefined || !isFromFlag || all.some(({ part }) => part === "conformance")) return [];
  if (all.some(usesPrevious))
    return [
      {
        path: ["compare"],
        message: `no target is a build of the same store as ${against}, so --against would have no effect`,
      },
    ];
  return [{ path: [], message: "has no entry that uses the previous build, so --against would have no effect" }];
}

function metricErrors(data: SuiteSettings, plans: readonly SuitePlan[]): readonly ValidationError[] {
  const known = plans.map((entry) => plansOf(entry).flatMap((plan) => [...knownMetrics(plan).keys()]));
  const count = plans.reduce((sum, { metrics }) => sum + metrics.length, 0);
  const isIdleGate =
    data.regressions === "fail" &&
    data.compare.length === 0 &&
    plans.every((entry) => trackedMetrics(entry).length === 0);
  const { key, names } = listedMetrics(data);
  const tooMany = `${count} metrics over all plans, but at most ${METRICS_MAX} can be tracked: list some under individual plans instead`;
  return [
    ...names.flatMap((name, i) => notOneOf([key, i], "metric of these plans", name, known.flat())),
    ...data.plans
      .map(listedMetrics)
      .flatMap((own, i) =>
        own.names.flatMap((name, index) =>
          notOneOf(["plans", i, own.key, index], "metric of this plan", name, known[i] as readonly string[]),
        ),
      ),
    ...(count > METRICS_MAX ? [{ path: [key], message: tooMany }] : []),
    ...(isIdleGate
      ? [{ path: ["regressions"], message: "no metric is tracked, so nothing could fail: list some under `metrics`" }]
      : []),
  ];
}

/**
 * Finds entries of `known` that can never match. Such an entry is probably a typo, and would not cover the failure that
 * it is meant to.
 */
export function knownErrors(
  all: readonly SuitePlan[],
  { known }: Suite,
  otherTargets: boolean,
): readonly ValidationError[] {
  const names = all.map(({ name }) => name);
  return known.flatMap(({ target, plan, check, rules, crash, class: classes, stuck }, i) => {
    const entry = all.find(({ name }) => name === plan);
    if (entry === undefined) return notOneOf(["known", i, "plan"], "plan", plan, names);
    if ((check === null) === (crash === null))
      return [{ path: ["known", i], message: "specify either the `check` that fails or a `crash` signature" }];
    const isHunt = entry.part === "hunts";
    if (classes !== undefined && check === null)
      return [{ path: ["known", i, "class"], message: "applies only to the violations of a `check`" }];
    if (stuck !== undefined && check !== LIVENESS)
      return [{ path: ["known", i, "stuck"], message: "applies only to `check: liveness`" }];
    const ofTarget =
      otherTargets || target === ANY_GO_ETCD
        ? []
        : notOneOf(["known", i, "target"], "target of that plan", target, entry.targets);
    if (entry.part === "conformance") return [...ofTarget, ...conformanceErrors({ check, rules, class: classes }, i)];
    const checks = isHunt ? [...entry.registry.checks.map(({ name }) => name), LIVENESS] : entry.plan.checks;
    // A plan whose store may serve nothing at all would test nothing.
    if (check === LIVENESS && !checks.includes(check) && stuck === undefined)
      return [{ path: ["known", i, "check"], message: "for a plan, `liveness` needs `stuck`, such as `stuck: put`" }];
    const what = check === null ? "rule of a crash" : `rule of the check ${check}`;
    return [
      ...ofTarget,
      ...(check === null || check === LIVENESS
        ? []
        : notOneOf(["known", i, "check"], "check of that plan", check, checks)),
      ...rules.flatMap((rule) => notOneOf(["known", i, "rule"], what, rule, rulesOfCheck(check ?? "", entry.registry))),
    ];
  });
}

function conformanceErrors(
  { check, rules, class: classes = [] }: Pick<KnownFailure, "check" | "rules" | "class">,
  i: number,
): readonly ValidationError[] {
  if (check === null) return rules.flatMap((rule) => notOneOf(["known", i, "rule"], "rule of a crash", rule, []));
  if (!CONFORMANCE_CHECKS.includes(check))
    return [{ path: ["known", i, "check"], message: `for conformance, expected ${CONFORMANCE_CHECKS.join(" or ")}` }];
  if (rules.length === 0)
    return [{ path: ["known", i], message: `\`check: ${check}\` needs \`rule\`, or it would accept every failure` }];
  if (check !== ROW_CHECK) return [];
  const ids = ROWS_WITH_GATEWAY.map(({ id }) => id);
  return [
    ...rules.flatMap((rule) => notOneOf(["known", i, "rule"], "row", rule, ids)),
    ...classes
      .filter((name) => shapeInRowClass(name) === undefined)
      .flatMap((name) =>
        notOneOf(["known", i, "class"], `class of a row (${ROW_CLASSES.join(", ")})`, name, ROW_CLASSES),
      ),
  ];
}

/** The classes in a plan's known failures that no check reports. They are no errors, since releases accepted them. */
export function unknownClassWarnings(known: Suite["known"], planName: string): readonly string[] {
  return known
    .filter(({ plan, check }) => plan === planName && STORE_CHECKS.some(({ name }) => name === check))
    .flatMap((entry) => entry.class ?? [])
    .filter((name) => name !== "")
    .flatMap((name) => notOneOf([], "class of anomaly", name, ANOMALY_CLASSES))
    .map(({ message }) => `known: ${message}`);
}

/** Finds entries of `accepted` that match no metric, and so would silently accept nothing. */
function acceptedErrors(
  all: readonly SuitePlan[],
  { accepted }: Suite,
  otherTargets: boolean,
): readonly ValidationError[] {
  return accepted.flatMap(({ plan, target, metric }, i) => {
    const entries = all.filter(({ name }) => name === (plan ?? name));
    const oneOf = (key: string, what: string, word: string | undefined, words: readonly string[]) =>
      word === undefined ? [] : notOneOf(["accepted", i, key], what, word, words);
    if (entries.length === 0)
      return oneOf(
        "plan",
        "plan",
        plan,
        all.map(({ name }) => name),
      );
    const of = plan === undefined ? "of these plans" : "of that plan";
    const [targets, metrics] = [
      entries.flatMap((one) => one.targets),
      entries.flatMap((one) => metricNamesOf(one.plan)),
    ];
    const mayBeReplaced = target !== undefined && targets.some((one) => canReplace(one, target));
    return [
      ...(otherTargets || mayBeReplaced ? [] : oneOf("target", `target ${of}`, target, targets)),
      ...oneOf("metric", `metric ${of}`, metric, metrics),
    ];
  });
}

function metricNamesOf(plan: Plan): readonly string[] {
  if (plan.costs === undefined) return [...knownMetrics(plan).keys()];
  return withDefaultCostLimits(plan.costs, []).map(({ figure }) => figure);
}

function notOneOf(
  path: ValidationError["path"],
  what: string,
  word: string,
  words: readonly string[],
): readonly ValidationError[] {
  if (words.includes(word)) return [];
  // A comparison's default name is too far from that of its plan to count as a typo.
  const close = words.find((one) => one === `compare ${word}`) ?? nearestWord(word, words);
  return [{ path, message: `"${word}" is not a ${what}${close === null ? "" : `; did you mean ${close}?`}` }];
}
