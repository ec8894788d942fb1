/** The impacts on applications: calls that failed or waited, views that fell behind, and lost holds or leases. */

import { sum } from "../../../../base/sum.ts";
import type { AppMeasureName } from "../../../metrics/app-measures.ts";
import type { AppSummary, InstanceSummary, LongestWait, Symptom } from "../../../model/app-samples.ts";
import { formatCount, formatDuration, formatShare, plural } from "../../../model/format.ts";
import { joinMetricName } from "../../../model/metric.ts";
import type { NamedIntervalSummary, Samples } from "../../../model/samples.ts";
import { nameForThresholds, sinceText, whenText } from "./context.ts";
import type { Impact } from "./impact.ts";

const NAMES_MAX = 3;

/** The instances that had a symptom in one interval. */
interface Case {
  readonly app: string;
  readonly interval: NamedIntervalSummary;
  readonly all: readonly InstanceSummary[];
  /** At least one, the worst first. */
  readonly affected: readonly [InstanceSummary, ...InstanceSummary[]];
  /** As `whenText` gives it. */
  readonly when: string;
  readonly samples: Samples;
}

interface Kind {
  readonly label: string;
  readonly measure: AppMeasureName;
  readonly sizeOf: (instance: InstanceSummary) => number;
  readonly text: (found: Case) => string;
}

const KINDS: Readonly<Record<Symptom, Kind>> = {
  errors: { label: "calls", measure: "call-errors", sizeOf: ({ errors }) => errors, text: errorsText },
  outage: {
    label: "calls",
    measure: "call-outage",
    sizeOf: ({ outage }) => outage.ns,
    text: (found) => `${whoText(found)} had no successful call for ${waitText(found, ({ outage }) => outage)}`,
  },
  unconnected: {
    label: "calls",
    // The instance's calls wait in its client, if it has any, so `call-outage` does not hold this time.
    measure: "call-rate",
    sizeOf: ({ unseen }) => unseen?.ns ?? 0,
    text: (found) =>
      `${whoText(found)} had no connection for ${waitText(found, ({ unseen }) => unseen)}, which only the rate of calls shows`,
  },
  lag: {
    label: "view",
    measure: "view-lag",
    sizeOf: ({ lag }) => lag?.ns ?? 0,
    text: (found) => `${whoText(found)} lagged behind the store by ${waitText(found, ({ lag }) => lag)}`,
  },
  "lost-hold": { label: "holder", measure: "lost-holds", sizeOf: ({ lostHolds = 0 }) => lostHolds, text: lossText },
  "lost-lease": {
    label: "leases",
    measure: "lost-holds",
    sizeOf: ({ lostHolds = 0 }) => lostHolds,
    text: (found) => `${whoText(found)} lost ${plural(lossesIn(found), "lease")}${found.when} despite keepalives`,
  },
};

/** For each application, the worst interval of each symptom. */
export function applicationImpacts(samples: Samples): readonly Impact[] {
  return (samples.applications ?? []).flatMap((summary) => {
    const worst = (symptom: Symptom): Impact | undefined => worstImpact(symptom, summary, samples);
    const wait = worst("outage") ?? worst("unconnected");
    const loss = worst("lost-hold") ?? worst("lost-lease");
    return [worst("errors"), wait, worst("lag"), loss].flatMap((impact) => impact ?? []);
  });
}

function worstImpact(symptom: Symptom, { app, intervals }: AppSummary, samples: Samples): Impact | undefined {
  const { label, measure, sizeOf, text } = KINDS[symptom];
  const cases = (samples.stretches ?? []).flatMap((interval): Case[] => {
    // The check `app-view` has a warning or a finding for a lag outside faults.
    if (symptom === "lag" && interval.faults.length === 0) return [];
    const all = intervals.find(({ name }) => name === interval.name)?.instances ?? [];
    const [first, ...others] = all
      .filter(({ symptoms }) => symptoms?.includes(symptom))
      .sort((a, b) => sizeOf(b) - sizeOf(a));
    if (first === undefined) return [];
    return [{ app, interval, all, affected: [first, ...others], when: whenText(interval.name, samples), samples }];
  });
  const [worst, ...others] = cases.sort((a, b) => sizeOf(b.affected[0]) - sizeOf(a.affected[0]));
  if (worst === undefined) return undefined;
  // A wait that outlasts its fault is also in the next interval, which is no further case.
  const isCounted = measure === "lost-holds" || symptom === "errors";
  const elsewhere = others.length === 1 ? others[0]?.when : ` in ${others.length} other intervals`;
  const more = isCounted && others.length > 0 ? `, and more${elsewhere}` : "";
  return {
    label,
    text: text(worst) + more,
    metric: joinMetricName({ what: app, where: nameForThresholds(worst.interval), measure }),
  };
}

function errorsText({ app, all, affected, when }: Case): string {
  const errors = sum(all.map((instance) => instance.errors));
  const calls = errors + sum(all.map(({ ok }) => ok));
  const [worst] = affected;
  // The share of all instances hides one that fails alone.
  const own = all.length > 1 ? `; ${formatShare(worst.errors, worst.errors + worst.ok)} on ${worst.instance}` : "";
  return `${formatCount(errors)} of ${plural(calls, "call")} of ${app} (${formatShare(errors, calls)}, counting retries${own}) failed${when}`;
}

function lossText(found: Case): string {
  return `${whoText(found)} could not keep a lease or key, and lost ${plural(lossesIn(found), "hold")}${found.when}`;
}

function lossesIn({ affected }: Case): number {
  return sum(affected.map(({ lostHolds = 0 }) => lostHolds));
}

function whoText({ app, all, affected }: Case): string {
  if (affected.length > NAMES_MAX) return `${affected.length} of ${all.length} instances of ${app}`;
  return affected
    .map(({ instance }) => instance)
    .sort()
    .join(", ");
}

function waitText(
  { affected, interval, samples }: Case,
  waitOf: (instance: InstanceSummary) => LongestWait | undefined,
): string {
  const { ns = 0, isUnended } = waitOf(affected[0]) ?? {};
  const length = `${affected.length > 1 && !isUnended ? "up to " : ""}${formatDuration(ns)}`;
  return `${length}${sinceText(interval.name, ns, samples)}${isUnended ? ", until the run ended" : ""}`;
}
