/** Finds the thresholds that are valid but probably mistyped, so that a slow store would pass them. */
import { splitMetricName } from "../model/metric.ts";
import type { Plan } from "../model/plan.ts";
import type { Threshold } from "../model/threshold.ts";
import { measureOf } from "./measures.ts";

const MINUTE_MS = 60_000;
/** The subjects whose latency no single deadline ends. */
const WAITING_SUBJECTS = ["watch", "watch-lag", "list", "list-unpaged", "handover"];
const IN_MINUTES = /[<>]=?\s*\+?([\d.]+)\s*m\s*(\/.*)?$/;
const REVERSED = { "<": ">", "<=": ">=", ">": "<", ">=": "<=" } as const;

type Bound = Pick<Threshold, "text" | "figure" | "comparison">;
type Timing = Pick<Plan, "clients" | "faults">;

/** One line for each reversed comparison, and for each duration in a wrong unit. */
export function typoWarnings(thresholds: readonly Threshold[], plan: Timing): readonly string[] {
  return [...directionWarnings(thresholds), ...thresholds.flatMap((threshold) => unitWarning(threshold, plan) ?? [])];
}

/** One line for each of `bounds` that demands a bad value, unless another one makes it a range. */
export function directionWarnings(bounds: readonly Bound[]): readonly string[] {
  const guarded = bounds.filter((bound) => !demandsBadValue(bound)).map(({ figure }) => figure);
  return bounds
    .filter(({ figure }) => !guarded.includes(figure) && !mayProveFault(figure))
    .map(({ text, comparison }) => {
      const meant = text.replace(comparison, REVERSED[comparison]);
      return `${text} passes a worse result and fails a better one: a threshold says what must hold, so did you mean ${meant}?`;
    });
}

function demandsBadValue({ figure, comparison }: Bound): boolean {
  return measureOf(figure)?.better === (comparison.startsWith(">") ? "lower" : "higher");
}

/** A plan may demand an election, or that the hit members stop serving, to show that its fault had an effect. */
function mayProveFault(figure: string): boolean {
  return splitMetricName(figure)?.place === "hit" || measureOf(figure)?.mayProveFault === true;
}

function unitWarning({ text, figure, limit }: Threshold, plan: Timing): string | null {
  const unit = measureOf(figure)?.unit;
  if ((unit !== "ns" && unit !== "ns-per-hour") || limit < implausibleMs(figure, plan) * 1e6) return null;
  const [, minutes, perHour = ""] = IN_MINUTES.exec(text) ?? [];
  return minutes === undefined
    ? `${text} has a limit far above any likely value: check its unit`
    : `${text} has a limit in minutes: did you mean ${minutes}ms${perHour}?`;
}

/** A request ends at its deadline, whereas an outage or a wait may last as long as a fault and its recovery. */
function implausibleMs(figure: string, { clients, faults }: Timing): number {
  const measure = measureOf(figure);
  const isWait = WAITING_SUBJECTS.includes(splitMetricName(figure)?.what ?? "");
  const isPerRequest = measure?.isLatency === true ? !isWait : measure?.isPerRequest;
  if (isPerRequest) return Math.max(MINUTE_MS, 2 * clients.deadlineMs);
  return Math.max(10 * MINUTE_MS, ...faults.map(({ durationMs }) => 2 * durationMs));
}
