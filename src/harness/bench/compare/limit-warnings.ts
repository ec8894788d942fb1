/** Foresees the limits that a comparison cannot fail, whatever it measures. */
import { preloadMs } from "../../model/data-set.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import { LARGE, tailsOf } from "./changes.ts";
import type { Limit } from "./comparison.ts";
import { fixedRate, MEASURED_MAX_MS, samplingMs } from "./load.ts";
import { budgetMsFor, plannedLooks } from "./schedule.ts";

/** `limits` includes the defaults, which share the error probability. */
export function limitWarnings(plan: Plan, phase: Phase, limits: readonly Limit[], budgetMs: number): readonly string[] {
  return [...tooFewPairs(limits, budgetMs, preloadMs(plan.keys)), ...tooFewSamples(plan, phase, limits)];
}

/** The strongest result of n pairs is that all are worse, which chance gives once in 2^n. */
function tooFewPairs(limits: readonly Limit[], budgetMs: number, preloadMs: number): readonly string[] {
  const looks = plannedLooks(budgetMs, preloadMs);
  const pairs = looks.at(-1) as number;
  const tested = limits.filter(({ factor }) => factor === undefined);
  const powerless = tested.filter((limit) => {
    const { low, high } = tailsOf(limit, tested, looks.length);
    return (limit.share > 0 ? low : high) < 2 ** -pairs;
  });
  if (powerless.length === 0) return [];
  const names = powerless.map(({ text }) => text).join(", ");
  const hasShortcut = powerless.some(({ figure }) => LARGE.metrics.test(figure));
  const exception = hasShortcut ? ` for a change below ${LARGE.factor} times` : "";
  const neededMs = budgetMsFor(pairs + 1, preloadMs);
  const longer = neededMs === null ? "" : `give the comparison a budget of ${Math.ceil(neededMs / 60_000)}m, or `;
  return [
    `the budget's ${pairs} pairs can never fail ${names}${exception}, because percentages share the 1 % of false alarms: ${longer}replace some with factors, such as 2x`,
  ];
}

function tooFewSamples(plan: Plan, phase: Phase, limits: readonly Limit[]): readonly string[] {
  const rate = fixedRate(phase, []);
  return limits
    .filter(({ required, figure }) => required && samplingMs(plan, phase, rate, figure) > MEASURED_MAX_MS)
    .map(
      ({ text }) =>
        `the limit ${text} can neither fail nor pass, because a run of one minute has too few samples: choose a lower percentile, or send more such requests`,
    );
}
