/** States an application's errors, which its users got even if a fault explains them. */

import { sum } from "../../../../base/sum.ts";
import { type AppSummary, CALL_ERRORS, type CallError, type InstanceSummary } from "../../../model/app-samples.ts";
import { formatCount, formatShare, plural } from "../../../model/format.ts";
import { joinMetricName, WHOLE_RUN } from "../../../model/metric.ts";
import type { Samples } from "../../../model/samples.ts";
import { nameForThresholds, whenText } from "./context.ts";
import type { Impact } from "./impact.ts";

const KINDS_MAX = 3;
const KIND_TEXTS: Readonly<Record<CallError, string>> = {
  unserved: "could not be served",
  timeout: "timed out",
  disconnected: "lost the connection",
  unauthenticated: "had the login refused",
};

/**
 * The interval with the most errors that no fault explains, or else with the most errors, and the number of the others.
 * `named` is the interval that the line has just named. Null if the application had no error.
 */
export function callErrorsImpact(summary: AppSummary, samples: Samples, named?: string): Impact | null {
  const { app } = summary;
  const unexplainedIn = (all: readonly InstanceSummary[]): number =>
    errorsOf(all.filter(({ symptoms }) => symptoms?.includes("errors")));
  const [worst, ...others] = (samples.stretches ?? [])
    .map((interval) => ({ interval, all: instancesIn(summary, interval.name) }))
    .filter(({ all }) => errorsOf(all) > 0)
    .sort((a, b) => unexplainedIn(b.all) - unexplainedIn(a.all) || errorsOf(b.all) - errorsOf(a.all));
  if (worst === undefined) return null;
  const { interval, all } = worst;
  const errors = errorsOf(all);
  const calls = errors + sum(all.map(({ ok }) => ok));
  const [most] = all.toSorted((a, b) => b.errors - a.errors) as [InstanceSummary];
  // The share of all instances hides one that fails alone.
  const own = all.length > 1 ? `; ${formatShare(most.errors, most.errors + most.ok)} on ${most.instance}` : "";
  const when = interval.name === named && others.length === 0 ? "" : whenText(interval.name, samples);
  const elsewhere = others.length === 1 ? whenText(others[0]?.interval.name, samples) : " at other times";
  const more =
    others.length === 0 ? "" : `, and ${formatCount(sum(others.map((one) => errorsOf(one.all))))} more${elsewhere}`;
  return {
    label: "calls",
    text: `${formatCount(errors)} of ${plural(calls, "call")} of ${app} (${formatShare(errors, calls)}, counting retries${own}) failed${when}${more}${kindsText(summary)}`,
    metric: joinMetricName({ what: app, where: nameForThresholds(interval), measure: "call-errors" }),
  };
}

function instancesIn({ intervals }: AppSummary, interval: string): readonly InstanceSummary[] {
  return intervals.find(({ name }) => name === interval)?.instances ?? [];
}

function errorsOf(instances: readonly InstanceSummary[]): number {
  return sum(instances.map(({ errors }) => errors));
}

/** The commonest errors of the whole run, with a leading colon. Empty for a run of 0.9.0, which did not count them. */
function kindsText(summary: AppSummary): string {
  const { unserved = [] } = summary;
  const all = instancesIn(summary, WHOLE_RUN);
  const quoted = unserved.map(({ message, count }) => {
    return { text: `got ${JSON.stringify(message)}`, count };
  });
  const kinds = CALL_ERRORS.map((kind) => {
    const count = sum(all.map(({ errorKinds }) => errorKinds?.[kind] ?? 0));
    return { text: KIND_TEXTS[kind], count: count - (kind === "unserved" ? sum(quoted.map((one) => one.count)) : 0) };
  });
  const ranked = [...quoted, ...kinds].filter(({ count }) => count > 0).sort((a, b) => b.count - a.count);
  const [first] = ranked;
  if (first === undefined) return "";
  if (ranked.length === 1) return `: ${["it", "both"][first.count - 1] ?? "all"} ${first.text}`;
  const shown = ranked.slice(0, KINDS_MAX).map(({ text, count }) => `${formatCount(count)} ${text}`);
  return `: ${shown.join(", ")}`;
}
