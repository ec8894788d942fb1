/** Validates a suite against its loaded plans: names, metrics, thresholds, known failures and accepted regressions. */

import { withDefaultCostLimits } from "../../bench/costs/limits.ts";
import { knownMetrics } from "../../metrics/known.ts";
import { Renames } from "../../metrics/trends/renames.ts";
import { canReplace } from "../../metrics/trends/successions.ts";
import type { Plan } from "../../model/plan.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import type { ValidationError } from "../../plan/text.ts";
import { BUGS } from "../../policy/known-issues.ts";
import { isSameTarget } from "../../targets/same-target.ts";
import { comparesPrevious, isBugPlan, type ListedEntry, plansOf } from "../entry.ts";
import { bugPlanName } from "../kinds/bug-plans.ts";
import { entryKind, needsPrevious, usesPrevious } from "../kinds/catalogue.ts";
import { ANY_GO_ETCD } from "../result/known.ts";
import { trackedMetrics } from "../result/tracked.ts";
import type { ListedSuite, SuiteOverrides } from "../suite.ts";
import { knownKeyErrors, knownLimitErrors, notOneOf } from "./known-errors.ts";
import { LISTS, METRICS_MAX, type SuiteSettings } from "./schema.ts";
import { thresholdError } from "./thresholds.ts";

const NEEDS_PREVIOUS = "requires the previous build: pass --against, or set `against`";

/** The errors that the schema cannot find, because they depend on the plans. */
export function validateSuite(
  data: SuiteSettings,
  suite: ListedSuite,
  overrides: SuiteOverrides,
): readonly ValidationError[] {
  const listed = LISTS.map((part) => ({
    part,
    entries: suite.entries.filter((entry) => entry.kind === part),
  }));
  const all = listed.flatMap(({ entries }) => entries);
  const unlisted = suite.entries.filter(({ part }) => part === "simulation" || part === "conformance");
  const tests = [...unlisted, ...all];
  if (tests.length === 0) return [{ path: [], message: "nothing to run: list plans under `plans` or `search`" }];
  const bugPlans = suite.entries.filter(isBugPlan);
  const names = new Set(unlisted.map(({ name }) => name));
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
          ...(entryKind(entry).errors?.(entry, [part, i]) ?? []),
        ];
      }),
    ),
    ...againstErrors(tests, suite.against, overrides.against !== null),
    ...differentialErrors(data, suite.against),
    ...metricErrors(
      data,
      all.filter(({ part }) => part === "plans"),
    ),
    ...knownErrors(asListed([...tests, ...bugPlans], data), suite, overrides.targets !== null),
    ...acceptedErrors(asListed(all, data), suite, overrides),
  ];
}

/** Restores the targets that `skipWithoutAgainst` removed, so that a file's validity does not depend on `--against`. */
function asListed(entries: readonly ListedEntry[], data: SuiteSettings): readonly ListedEntry[] {
  const comparisons = entries.filter(({ part }) => part === "compare");
  return entries.map((entry) => {
    const written = data.compare[comparisons.indexOf(entry)];
    return written?.skipWithoutAgainst ? { ...entry, targets: written.targets ?? data.targets } : entry;
  });
}

/** A suite must not pass without having tested one of its targets. */
function optionalErrors(all: readonly ListedEntry[]): readonly ValidationError[] {
  const tested = all.flatMap(({ isOptional, targets }) => (isOptional ? [] : targets));
  const untested = new Set(all.flatMap(({ targets }) => targets).filter((target) => !tested.includes(target)));
  return [...untested].map((target) => ({
    path: [],
    message: `every entry for ${target} is optional, so the suite could pass without testing it`,
  }));
}

/** Reports each target that `skipWithoutAgainst`, or the lack of a simulator, leaves without any entry. */
function untestedErrors(
  data: SuiteSettings,
  all: readonly ListedEntry[],
  overrides: SuiteOverrides,
): readonly ValidationError[] {
  const tested = all.flatMap(({ targets }) => targets);
  const ofComparisons = data.compare.flatMap((entry, i) =>
    (overrides.targets ?? entry.targets ?? data.targets)
      .filter((target) => !tested.includes(target))
      .map((target) => ({
        path: ["compare", i, "skipWithoutAgainst"],
        message: `leaves no entry for ${target}: pass --against with a build of that store`,
      })),
  );
  if (data.simulation === undefined || ofComparisons.length > 0) return ofComparisons;
  return (overrides.targets ?? data.targets)
    .filter((target) => !tested.includes(target))
    .map((target) => ({ path: ["simulation"], message: `leaves no entry for ${target}, which has no simulator` }));
}

/** Under a small budget only the core is required, so it must test every target. */
function coreErrors(core: readonly string[], all: readonly ListedEntry[]): readonly ValidationError[] {
  const names = all.filter(({ isOptional, part }) => !isOptional && part !== "search").map(({ name }) => name);
  const unknown = core.flatMap((name, i) => notOneOf(["core", i], "required entry outside the search", name, names));
  if (core.length === 0 || unknown.length > 0) return unknown;
  const tested = all.flatMap(({ name, targets }) => (core.includes(name) ? targets : []));
  const untested = new Set(all.flatMap(({ targets }) => targets).filter((target) => !tested.includes(target)));
  return [...untested].map((target) => ({ path: ["core"], message: `has no entry for ${target}` }));
}

function bugPlanErrors(plans: readonly string[], others: readonly ListedEntry[]): readonly ValidationError[] {
  const catalogued = BUGS.flatMap((bug) => bug.plans);
  return plans.flatMap((plan, i) =>
    plans.indexOf(plan) < i || others.some(({ name }) => name === bugPlanName(plan))
      ? [{ path: ["bugs", i], message: `${plan} is listed twice` }]
      : notOneOf(["bugs", i], "plan of a catalogued bug", plan, catalogued),
  );
}

function againstErrors(
  all: readonly ListedEntry[],
  against: string | null,
  isFromFlag: boolean,
): readonly ValidationError[] {
  const first = all.find((entry) => needsPrevious(entry) && entry.targets.length > 0);
  if (first !== undefined && against === null) {
    const index = all.filter(({ part }) => part === first.part).indexOf(first);
    const path = comparesPrevious(first) ? [first.part, index, "comparePrevious"] : [first.part];
    return [{ path, message: NEEDS_PREVIOUS }];
  }
  if (!isFromFlag || all.some((entry) => usesPrevious(entry) && entry.targets.length > 0)) return [];
  if (all.some(usesPrevious))
    return [
      {
        path: ["compare"],
        message: `no target is a build of the same store as ${against}, so --against would have no effect`,
      },
    ];
  return [{ path: [], message: "has no entry that uses the previous build, so --against would have no effect" }];
}

/** A suite with a comparison either requires the previous build anyway, or says that it may run without one. */
function differentialErrors(
  { conformance, compare, upgrades }: SuiteSettings,
  against: string | null,
): readonly ValidationError[] {
  const isAsked = typeof conformance === "object" && conformance.differential;
  if (!isAsked || against !== null || compare.length + upgrades.length > 0) return [];
  return [{ path: ["conformance", "differential"], message: NEEDS_PREVIOUS }];
}

function metricErrors(data: SuiteSettings, plans: readonly ListedEntry[]): readonly ValidationError[] {
  const namesIn = (entry: ListedEntry) => plansOf(entry).flatMap((plan) => [...knownMetrics(plan).keys()]);
  const isTracking = [data, ...data.plans].some(({ metrics = [] }) => metrics.length > 0);
  const known = isTracking ? plans.map(namesIn) : [];
  const count = plans.reduce((sum, { metrics }) => sum + metrics.length, 0);
  const isIdleGate =
    data.regressions === "fail" &&
    data.compare.length === 0 &&
    plans.every((entry) => trackedMetrics(entry).length === 0);
  const tooMany = `${count} metrics over all plans, but at most ${METRICS_MAX} can be tracked: list some under individual plans instead`;
  return [
    ...(data.metrics ?? []).flatMap((name, i) => notOneOf(["metrics", i], "metric of these plans", name, known.flat())),
    ...data.plans.flatMap(({ metrics = [] }, i) =>
      metrics.flatMap((name, index) =>
        notOneOf(["plans", i, "metrics", index], "metric of this plan", name, known[i] as readonly string[]),
      ),
    ),
    ...(count > METRICS_MAX ? [{ path: ["metrics"], message: tooMany }] : []),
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
  all: readonly ListedEntry[],
  { known }: ListedSuite,
  otherTargets: boolean,
): readonly ValidationError[] {
  const names = all.map(({ name }) => name);
  return known.flatMap((failure, i) => {
    const { target, plan, limit } = failure;
    const entry = all.find(({ name }) => name === plan);
    if (entry === undefined) return notOneOf(["known", i, "plan"], "plan", plan, names);
    const ofKeys = knownKeyErrors(failure, ["known", i]);
    if (ofKeys.length > 0) return ofKeys;
    const isListed = entry.targets.some((one) => isSameTarget(one, target));
    const ofTarget =
      otherTargets || isListed || target === ANY_GO_ETCD || entry.targets.length === 0
        ? []
        : notOneOf(["known", i, "target"], "target of that plan", target, entry.targets);
    if (limit !== undefined) return [...ofTarget, ...knownLimitErrors(entry, ["known", i])];
    return [...ofTarget, ...entryKind(entry).knownErrors(entry, failure, ["known", i])];
  });
}

/** Finds entries of `accepted` that match no metric, and so would silently accept nothing. */
function acceptedErrors(
  all: readonly ListedEntry[],
  { name: suite, accepted }: ListedSuite,
  { targets: givenTargets, history = () => [] }: SuiteOverrides,
): readonly ValidationError[] {
  const otherTargets = givenTargets !== null;
  let renames: Renames | undefined;
  return accepted.flatMap((acceptance, i) => {
    const { plan, target, metric } = acceptance;
    let entries = all.filter(({ name }) => name === (plan ?? name));
    if (entries.length === 0) {
      if (history === null) return [];
      renames ??= renamesUpTo(suite, all, history());
      entries = all.filter(({ name }) => renames?.isNamedBy(acceptance, suite, name));
    }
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
    const [targets, metrics] = [entries.flatMap((one) => one.targets), entries.flatMap(plansOf).flatMap(metricNamesOf)];
    const mayBeReplaced =
      target !== undefined && targets.some((one) => canReplace(one, target) || isSameTarget(one, target));
    return [
      ...(otherTargets || mayBeReplaced ? [] : oneOf("target", `target ${of}`, target, targets)),
      ...oneOf("metric", `metric ${of}`, metric, metrics),
    ];
  });
}

/** The renames as the next suite run will see them. */
function renamesUpTo(suite: string, entries: readonly ListedEntry[], history: readonly SuiteRun[]): Renames {
  const runs = entries.flatMap(({ name, part, fits }) =>
    fits.map(({ target, fingerprint }) => ({ plan: name, part, target, fingerprint })),
  );
  return new Renames([
    ...history,
    { suite, startedAt: new Date().toISOString(), gate: { followsRenames: true }, runs },
  ]);
}

function metricNamesOf(plan: Plan): readonly string[] {
  if (plan.costs === undefined) return [...knownMetrics(plan).keys()];
  return withDefaultCostLimits(plan.costs, []).map(({ figure }) => figure);
}
