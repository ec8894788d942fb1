/** What a passing page says under its picture: how fast the members grew, and the thresholds that were met. */
import { formatMetric } from "../../model/format.ts";
import { DEGRADATION_METRIC, isSlopeUnit, splitMetricName } from "../../model/metric.ts";
import type { Samples } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Verdict } from "../../model/verdict.ts";
import { type Html, html } from "../document/html.ts";
import { steepestGrowthTexts } from "../text/growth.ts";

const THRESHOLDS_MAX = 6;

/** Null unless the run has passed. */
export function passedLists(samples: Samples, { outcome, thresholds = [] }: Verdict): Html | null {
  if (outcome.status !== "PASS") return null;
  const met = thresholds.filter(({ verdict }) => verdict === "met");
  const title =
    met.length === thresholds.length ? "Thresholds met" : `${met.length} of ${thresholds.length} thresholds met`;
  const more = met.length > THRESHOLDS_MAX ? [`and ${met.length - THRESHOLDS_MAX} more`] : [];
  const growthList = list("growth", "Steepest growth", steepestGrowthTexts(samples));
  const metList = list("thresholds", title, [...met.slice(0, THRESHOLDS_MAX).map(metItem), ...more]);
  return html`${growthList}${metList}`;
}

function metItem({ text, figure, value, unit }: ThresholdResult): Html {
  const threshold = html`<code>${text}</code>`;
  if (value === null || unit === null) return threshold;
  // The list of growth has the members' slopes.
  if (isSlopeUnit(unit) && splitMetricName(figure)?.what === "member") return threshold;
  // Beside the latencies during a fault, a bare 0 would look wrong.
  const label = figure === DEGRADATION_METRIC ? "lasting rise after the faults:" : "measured";
  return html`${threshold} <span class="soft">${label} ${formatMetric({ value, unit })}</span>`;
}

/** The title links to the section that has the details. */
function list(section: string, title: string, items: readonly (Html | string)[]): Html | null {
  if (items.length === 0) return null;
  return html`<div class="passed"><a href="#${section}">${title}</a><ul>${items.map((item) => html`<li>${item}</li>`)}</ul></div>`;
}
