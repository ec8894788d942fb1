/** Adds the details of a single run that JUnit, Markdown and annotations show beyond the outcome in verdict.json. */

import { findingLines } from "../../checks/findings.ts";
import { labelledBuildText } from "../../model/build.ts";
import { OPERATIONS } from "../../model/operations.ts";
import { type Evidence, mapEvidence, type Outcome, sourceName } from "../../model/outcome.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { ResultSection, TextBlock } from "../document/result.ts";
import { isBroken } from "../run/caveats.ts";
import { withSides } from "../run/intervals.ts";
import { highestText, periodTitle, widePeriods } from "../run/periods.ts";
import { GROUPS_LEGEND } from "../text/groups.ts";
import { impactFacts } from "../text/impact/impacts.ts";
import { errorsCell, latencyCell, legendFor, sharedTail } from "../text/indicative.ts";
import { rateText } from "../text/limit.ts";
import { pathText } from "../text/method.ts";
import { isUnavailable, UNAVAILABLE } from "../text/requests.ts";

/** The run's outcome with each check's findings and duration, and the duration of the load. */
export function detailedOutcome({ outcome, checks }: Verdict, { durationNs }: Samples): Outcome {
  const first = [...outcome.reasons, ...outcome.notes].find(({ source }) => source?.type === "run");
  return mapEvidence(outcome, (one): Evidence => {
    if (one === first) return { ...one, durationMs: durationNs / 1e6 };
    const check = checks.find(({ check }) => check === sourceName(one, "check"));
    // A check's warnings and deviations share its subject, but not its findings or its duration.
    if (check === undefined || one.kind === "warning") return one;
    return { ...one, details: check.findings.flatMap(findingLines), durationMs: check.tookMs };
  });
}

/** The target and a collapsed table of metrics, for Markdown. `limit` follows the table. */
export function metricsSections(samples: Samples, limit: string | null = null): readonly ResultSection[] {
  const intervals = (samples.stretches ?? []).flatMap(withSides);
  const served = intervals.flatMap(({ classes, hasFaults }) => classes.filter((one) => !isUnavailable(one, hasFaults)));
  const measures = [...new Set(["p50", ...sharedTail(served.map(({ latency }) => latency)), "p99"] as const)];
  const rows = intervals.flatMap(({ name, label, loop, classes, hasFaults }) =>
    classes.map((one) => {
      const names = [label, OPERATIONS[one.class].label];
      if (isUnavailable(one, hasFaults)) return [...names, UNAVAILABLE, ...measures.map(() => ""), ""];
      const rate = rateText(one.inFaults?.okPerSecond ?? one.perSecond, { name, loop }, samples);
      return [...names, rate, ...measures.map((measure) => latencyCell(one.latency, measure)), errorsCell(one)];
    }),
  );
  const build = labelledBuildText(samples.environment);
  const columns = ["interval", "request", "ok/s", ...measures, "error rate"];
  const target = `${samples.environment.target}, ${pathText(samples.environment)}${build === null ? "" : `, build ${build}`}`;
  return [
    { only: ["markdown"], blocks: [`${target}, run ${samples.run}`] },
    { title: "Metrics", only: ["markdown"], folded: true, blocks: [{ columns, rows }, ...legendFor(rows), limit] },
  ];
}

/** The impacts, for Markdown. As in the terminal, they would only distract from a violation or a crash. */
export function impactBlocks(samples: Samples, verdict: Verdict): readonly TextBlock[] {
  return isBroken(verdict) ? [] : [{ facts: impactFacts(samples) }];
}

/** The terminal's table for Markdown, if it tells members apart. The speed of a broken store would only distract. */
export function sideBlocks(samples: Samples, verdict: Verdict): readonly TextBlock[] {
  if (isBroken(verdict)) return [];
  const { columns, periods } = widePeriods(samples, verdict);
  if (periods.every(({ who }) => who === undefined)) return [];
  const rows = periods.flatMap((period) => period.rows.map((row, i) => [i === 0 ? periodTitle(period) : "", ...row]));
  return [
    { columns: ["period", { title: "request", kind: "name" }, ...columns], rows },
    `${[GROUPS_LEGEND, ...legendFor(rows)].join(". ")}. ${highestText(periods) ?? ""}`.trim(),
  ];
}
