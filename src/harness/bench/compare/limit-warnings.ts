/** Foresees the limits that a comparison cannot fail, whatever it measures. */
import { isRobust } from "../../metrics/measures.ts";
import { preloadMs } from "../../model/data-set.ts";
import { formatRoughDuration, plural } from "../../model/format.ts";
import { loadDurationMs } from "../../model/plan.ts";
import { LARGE, tailsOf } from "./changes.ts";
import { fixedRate, MEASURED_MAX_MS, MEASURED_MS, measuredMs, pairPlan, samplingMs } from "./load.ts";
import type { CompareOptions } from "./options.ts";
import { budgetMsFor, plannedLooks } from "./schedule.ts";

/** `limits` includes the defaults, which share the error probability. */
type Settings = Pick<CompareOptions, "plan" | "phase" | "limits" | "budgetMs" | "durationMs">;

export function limitWarnings(settings: Settings): readonly string[] {
  return [...tooFewPairs(settings), ...tooFewSamples(settings)];
}

/** The strongest result of n pairs is that all are worse, which chance gives once in 2^n. */
function tooFewPairs({ plan, phase, limits, budgetMs, durationMs }: Settings): readonly string[] {
  const rate = fixedRate(phase, []);
  const required = limits.filter((limit) => limit.required).map(({ figure }) => figure);
  const phaseMs = durationMs ?? measuredMs(plan, phase, rate, required);
  const fillingMs = preloadMs(plan.keys);
  const looks = plannedLooks(budgetMs, fillingMs);
  // With long runs or a large preload, the budget ends before the planned pairs do.
  const shortestPairMs = fillingMs + loadDurationMs(pairPlan(plan, phase, rate, phaseMs));
  const pairs = Math.min(looks.at(-1) as number, Math.ceil(budgetMs / shortestPairMs));
  const tested = limits.filter(({ factor }) => factor === undefined);
  const powerless = tested.filter((limit) => {
    const { low, high } = tailsOf(limit, tested, looks.length);
    return (limit.share > 0 ? low : high) < 2 ** -pairs;
  });
  if (powerless.length === 0) return [];
  const names = powerless.map(({ text }) => text).join(", ");
  const hasShortcut = powerless.some(({ figure }) => isRobust(figure));
  const exception = hasShortcut ? ` for a change below ${LARGE.factor} times` : "";
  const neededMs = budgetMsFor(pairs + 1, fillingMs, Math.max(0, phaseMs - MEASURED_MS));
  const longer = neededMs === null ? "" : `give the comparison a budget of ${Math.ceil(neededMs / 60_000)}m, or `;
  return [
    `the budget's ${plural(pairs, "pair")} can never fail ${names}${exception}, because percentages share the 1 % of false alarms: ${longer}replace some with factors, such as 2x`,
  ];
}

function tooFewSamples({ plan, phase, limits, durationMs }: Settings): readonly string[] {
  const rate = fixedRate(phase, []);
  const longestMs = durationMs ?? MEASURED_MAX_MS;
  return limits
    .filter(({ required, figure }) => required && samplingMs(plan, phase, rate, figure) > longestMs)
    .map(
      ({ text }) =>
        `the limit ${text} can neither fail nor pass, because a run of ${formatRoughDuration(longestMs * 1e6)} has too few samples: choose a lower percentile, or send more such requests`,
    );
}
