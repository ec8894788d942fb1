import { nearest as nearestWord } from "../../../base/nearest.ts";
import { knownMetrics } from "../../metrics/known.ts";
import type { ValidationError } from "../../plan/text.ts";
import { readLimits } from "../compare/limits.ts";
import { comparedPhase, NO_COMPARED_PHASE } from "../compare/load.ts";
import { rulesOfCheck } from "./known.ts";
import { FIGURES_MAX, LISTS, listedMetrics, type SuiteSettings } from "./schema.ts";
import type { Suite, SuiteOverrides, SuitePlan } from "./suite.ts";
import { thresholdMistake, trackedMetrics } from "./thresholds.ts";

/** What a suite says of plans that are not so. */
export function mistakesInSuite(
  data: SuiteSettings,
  suite: Suite,
  overrides: SuiteOverrides,
): readonly ValidationError[] {
  const listed = LISTS.map((part) => ({ part, entries: suite.entries.filter((entry) => entry.part === part) }));
  const all = listed.flatMap(({ entries }) => entries);
  if (all.length === 0) return [{ path: [], message: "nothing to run: name plans under `plans` or `search`" }];
  const names = new Set<string>();
  return [
    ...listed.flatMap(({ part, entries }) =>
      entries.flatMap((entry, i): readonly ValidationError[] => {
        const { name, thresholds } = entry;
        const twice = names.has(name);
        names.add(name);
        return [
          ...(twice ? [{ path: [part, i], message: `${name} stands here twice: give one of them a \`name\`` }] : []),
          ...thresholds.flatMap((text, place) => {
            const message = thresholdMistake(text, [entry]);
            return message === null ? [] : [{ path: [part, i, "thresholds", place], message }];
          }),
        ];
      }),
    ),
    ...all.filter(({ part }) => part === "compare").flatMap(comparisonMistakes),
    ...againstMistakes(all, suite.against, overrides.against !== null),
    ...figureMistakes(
      data,
      all.filter(({ part }) => part === "plans"),
    ),
    ...knownMistakes(all, suite, overrides.targets !== null),
    ...acceptedMistakes(all, suite, overrides.targets !== null),
  ];
}

function comparisonMistakes({ plan, limits }: SuitePlan, i: number): readonly ValidationError[] {
  const phase = comparedPhase(plan);
  if (phase === null) return [{ path: ["compare", i], message: NO_COMPARED_PHASE }];
  return readLimits(limits, plan, phase).mistakes.map(({ place, message }) => ({
    path: ["compare", i, "limits", place],
    message,
  }));
}

function againstMistakes(
  all: readonly SuitePlan[],
  against: string | null,
  isAsked: boolean,
): readonly ValidationError[] {
  const first = all.find(({ part }) => part === "upgrades" || part === "compare");
  if (first !== undefined && against === null)
    return [{ path: [first.part], message: "needs the build before: name it with --against, or as `against`" }];
  if (first !== undefined || !isAsked) return [];
  return [{ path: [], message: "has no `upgrades` and no `compare`, so there is nothing to do with --against" }];
}

function figureMistakes(data: SuiteSettings, plans: readonly SuitePlan[]): readonly ValidationError[] {
  const known = plans.map(({ plan }) => [...knownMetrics(plan).keys()]);
  const count = plans.reduce((sum, { figures }) => sum + figures.length, 0);
  const isIdleGate = data.regressions === "fail" && plans.every((entry) => trackedMetrics(entry).length === 0);
  const { key, names } = listedMetrics(data);
  const tooMany = `${count} with those of each plan, and at most ${FIGURES_MAX} are kept: name some at their plan`;
  return [
    ...names.flatMap((name, i) => notOneOf([key, i], "metric of these plans", name, known.flat())),
    ...data.plans
      .map(listedMetrics)
      .flatMap((own, i) =>
        own.names.flatMap((name, place) =>
          notOneOf(["plans", i, own.key, place], "metric of this plan", name, known[i] as readonly string[]),
        ),
      ),
    ...(count > FIGURES_MAX ? [{ path: [key], message: tooMany }] : []),
    ...(isIdleGate
      ? [{ path: ["regressions"], message: "no metric is tracked, so nothing could fail: list some under `metrics`" }]
      : []),
  ];
}

/** A failure that can never happen here is a slip, and would hide nothing that it is meant to hide. */
function knownMistakes(all: readonly SuitePlan[], { known }: Suite, otherTargets: boolean): readonly ValidationError[] {
  const names = all.map(({ name }) => name);
  return known.flatMap(({ target, plan, check, rules, crash }, i) => {
    const entry = all.find(({ name }) => name === plan);
    if (entry === undefined) return notOneOf(["known", i, "plan"], "plan", plan, names);
    if ((check === null) === (crash === null))
      return [{ path: ["known", i], message: "name either the `check` that fails or a `crash` signature" }];
    const what = check === null ? "rule of a crash" : `rule of the check ${check}`;
    return [
      ...(otherTargets ? [] : notOneOf(["known", i, "target"], "target of that plan", target, entry.targets)),
      ...(check === null ? [] : notOneOf(["known", i, "check"], "check of that plan", check, entry.plan.checks)),
      ...rules.flatMap((rule) => notOneOf(["known", i, "rule"], what, rule, rulesOfCheck(check ?? "", entry.registry))),
    ];
  });
}

/** An entry that matches no metric would accept nothing, without saying so. */
function acceptedMistakes(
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
      entries.flatMap((one) => [...knownMetrics(one.plan).keys()]),
    ];
    return [
      ...(otherTargets ? [] : oneOf("target", `target ${of}`, target, targets)),
      ...oneOf("metric", `metric ${of}`, metric, metrics),
    ];
  });
}

function notOneOf(
  path: ValidationError["path"],
  what: string,
  word: string,
  words: readonly string[],
): readonly ValidationError[] {
  if (words.includes(word)) return [];
  const close = nearestWord(word, words);
  return [{ path, message: `"${word}" is no ${what}${close === null ? "" : `; did you mean ${close}?`}` }];
}
