/** The wording that the evidence, the tables and the charts share. */

import { buildText, labelWithOrigin } from "../../model/build.ts";
import { type Caveat, inComparison } from "../../model/caveats.ts";
import { formatDuration, formatMetric, formatPercent, plural } from "../../model/format.ts";
import { rowOf } from "../../model/qualifier-kinds.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import type { Provenance } from "../../report/document/provenance.ts";
import { valueCaveats } from "../../report/text/caveats.ts";
import { metricWords } from "../../report/text/metric-change.ts";
import { limitIntervalText, limitText, signed } from "../../report/text/paired-change.ts";
import { buildNames } from "../../report/text/paired-headline.ts";
import { LARGE } from "./changes.ts";
import type { Build, Change, Comparison, LimitResult, Pair } from "./comparison.ts";

/** The display names of the two builds. */
export function namesOf({ a, b }: Readonly<Record<"a" | "b", Pick<Build, "target">>>): readonly [string, string] {
  return buildNames(a.target, b.target);
}

/** Describes each build, such as "etcd-ts, build 0.1.0 (f09421d)". B's description includes its label. */
export function buildTexts({ a, b, label }: Pick<Comparison, "a" | "b" | "label">): readonly [string, string] {
  const text = ({ label: program, build }: Build): string => {
    const named = labelWithOrigin(program, build);
    return program.includes(buildText(build)) ? named : `${named}, build ${buildText(build)}`;
  };
  return [text(a), label === undefined ? text(b) : `${text(b)}, label ${label}`];
}

export function provenanceOf(comparison: Comparison): Provenance {
  const { a, b, label, run, startedAt, tookMs, interrupted } = comparison;
  const [roleA, roleB] = namesOf(comparison);
  return {
    stores: [
      { role: roleA, name: a.label, build: a.build },
      { role: roleB, name: b.label, build: b.build, label },
    ],
    about: `${run}, ${formatDuration(tookMs * 1e6)}${interrupted ? ", interrupted" : ""}`,
    startedAt,
  };
}

/** What a limit's decision rests on: the confidence interval, or the pairs in which B is several times worse. */
export function proofText(change: LimitResult): string {
  const { large, limit, pairs, pairsBeyond } = change;
  const worse = `over ${limit.factor ?? LARGE.factor} times worse`;
  if (large) return `${worse} in all ${pairs} pairs`;
  if (pairsBeyond === undefined) return limitIntervalText(change);
  return `${worse} in ${pairsBeyond} of ${plural(pairs, "pair")} with enough samples`;
}

/** For example "CPU per request +10.2 % (+8.1 to +12.4 %, limit +5 %)". */
export function changeText(change: LimitResult): string {
  const { figure, median, pairs, limit } = change;
  if (pairs === 0) return `${figure} was not measured, or has too few samples`;
  return `${metricWords(figure)} ${signed(median)} (${proofText(change)}, limit ${limitText(limit)})`;
}

export function valuesText({ a, b, unit }: Change): readonly [string, string] {
  return [formatMetric({ value: a, unit }), formatMetric({ value: b, unit })];
}

export function syncText({ promises: { flushed, isOwnCount } }: Build): string {
  if (flushed === null) return "not measured";
  const puts = flushed === 1 ? "every put" : `${formatPercent(flushed, 0)} of the puts`;
  return isOwnCount ? `a WAL sync for ${puts}, by its own count` : `a flush for ${puts}`;
}

/** The caveats that any pair has for these metrics. Their details count such pairs. */
export function pairCaveats(changes: readonly Pick<Change, "figure">[], pairs: readonly Pair[]): readonly Caveat[] {
  const values = changes.flatMap(({ figure }) => {
    const all = pairs.flatMap((pair) => pair.qualifiers?.[figure] ?? []);
    return [...Map.groupBy(all, (one) => rowOf(one).text).values()].map((qualifiers) => ({
      name: `${figure} (${qualifiers.length} of ${pairs.length} pairs)`,
      qualifiers,
    }));
  });
  return valueCaveats(values).map(inComparison);
}

/** `pairCaveats` for a head. A stall is only a detail if a limit failed in all pairs by more than stalls explain. */
export function headCaveats(results: readonly LimitResult[], pairs: readonly Pair[]): readonly Caveat[] {
  const isBeyondStalls = results.some(
    (one) =>
      one.decision === "fail" &&
      (one.large || one.pairsBeyond === one.pairs) &&
      1 + one.median > WAIVER_LIMITS.stalledCostFactor,
  );
  return pairCaveats(results, pairs).map((caveat) =>
    isBeyondStalls && caveat.kind === "host-stall" ? { ...caveat, isDetail: true } : caveat,
  );
}
