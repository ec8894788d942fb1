import { judgeThresholds } from "../../figures/thresholds.ts";
import { EXIT } from "../../model/exit.ts";
import type { Figure, FigureUnit } from "../../model/figure.ts";
import type { Threshold, ThresholdResult } from "../../model/threshold.ts";
import type { Change, Comparison, JudgedChange, Limit, Pair } from "./comparison.ts";
import { changeOf, judgeChange, medianOf, tailOf } from "./judge.ts";
import { changeText, namesOf, neededText } from "./text.ts";

export interface Pairs {
  readonly pairs: readonly Pair[];
  /** Of all figures that any run had. */
  readonly units: ReadonlyMap<string, FigureUnit>;
  /** How many are planned. */
  readonly looks: number;
  readonly limits: readonly Limit[];
}

/** What is said of a figure that decides nothing errs in so many cases at each end. */
const OTHERS_TAIL = 0.01;

export function judgePairs({ pairs, units, looks, limits }: Pairs): readonly JudgedChange[] {
  const tail = tailOf(looks, limits.length);
  return limits.map((limit) =>
    judgeChange(changeOf(pairs, limit.figure, units.get(limit.figure) ?? "ns", tail), limit),
  );
}

/** All that follows from what was measured, and from whether promises are kept. */
export function conclude(
  measured: Pairs,
  builds: Pick<Comparison, "a" | "b">,
  limitsOfB: readonly Threshold[],
): Pick<Comparison, "judged" | "others" | "thresholds" | "headline" | "exitCode"> {
  const { pairs, units, limits } = measured;
  const judged = pairs.length === 0 ? [] : judgePairs(measured);
  const others = [...units].flatMap(([figure, unit]): Change[] => {
    // How much was asked for is the same on both sides.
    if (unit === "per-second" || limits.some((limit) => limit.figure === figure)) return [];
    const change = changeOf(pairs, figure, unit, OTHERS_TAIL);
    return change.pairs === 0 ? [] : [change];
  });
  const thresholds = pairs.length === 0 ? [] : judgeThresholds(limitsOfB, figuresOfB(pairs, units));
  return { judged, others, thresholds, ...verdictOf(builds, judged, thresholds) };
}

/** What happened once counts; anything else is the middle of the runs. */
function figuresOfB(pairs: readonly Pair[], units: Pairs["units"]): readonly Figure[] {
  return [...units].flatMap(([name, unit]) => {
    const values = pairs.flatMap(({ b }) => (b[name] === undefined ? [] : [b[name]]));
    if (values.length === 0) return [];
    const value = /\.(outage|longest|max)$/.test(name) ? Math.max(...values) : medianOf(values);
    return [{ name, value, unit, samples: values.length, better: "lower" as const }];
  });
}

function verdictOf(
  builds: Pick<Comparison, "a" | "b">,
  judged: readonly JudgedChange[],
  thresholds: readonly ThresholdResult[],
): Pick<Comparison, "headline" | "exitCode"> {
  const [a, b] = namesOf(builds);
  for (const [name, { promises }] of [
    [a, builds.a],
    [b, builds.b],
  ] as const) {
    if (promises.verdict === "kept") continue;
    const isBroken = promises.verdict === "broken";
    return isBroken
      ? { exitCode: EXIT.safety, headline: `${name} ${promises.headline}` }
      : {
          exitCode: EXIT.inconclusive,
          headline: `Whether ${name} keeps its promises is not proven: ${promises.headline}`,
        };
  }
  const missed = thresholds.filter(({ verdict }) => verdict === "missed");
  const failed = judged.filter(({ decision }) => decision === "fail");
  const open = judged.filter(({ decision }) => decision === "inconclusive");
  if (failed.length + missed.length > 0) {
    const said = [
      ...(failed.length > 0 ? [`${b} is slower than ${a}: ${failed.map(changeText).join(", ")}`] : []),
      ...missed.map(({ text }) => `${b} misses ${text}`),
    ];
    return { exitCode: EXIT.gate, headline: said.join("; ") };
  }
  if (open.length > 0)
    return { exitCode: EXIT.inconclusive, headline: `Not decided: ${open.map(openText).join(", ")}` };
  const undecided = thresholds.filter(({ verdict }) => verdict === "inconclusive");
  if (undecided.length > 0)
    return { exitCode: EXIT.inconclusive, headline: `Not measured: ${undecided.map(({ text }) => text).join(", ")}` };
  return { exitCode: EXIT.pass, headline: `${b} is not slower than ${a}: ${judged.map(changeText).join(", ")}` };
}

function openText(change: JudgedChange): string {
  return `${changeText(change)}: ${neededText(change)} would decide it`;
}
