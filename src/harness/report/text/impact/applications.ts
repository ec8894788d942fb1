/** The impacts on applications: calls that failed or waited, views that fell behind, and lost holds or leases. */

import { assert } from "../../../../base/assert.ts";
import { sum } from "../../../../base/sum.ts";
import { APP_MEASURES, type AppMeasureName } from "../../../metrics/app-measures.ts";
import type { AppSummary, InstanceSummary, LongestWait, Symptom } from "../../../model/app-samples.ts";
import { formatDuration, plural } from "../../../model/format.ts";
import { joinMetricName, WHOLE_RUN } from "../../../model/metric.ts";
import type { NamedIntervalSummary, Samples } from "../../../model/samples.ts";
import { callErrorsImpact } from "./call-errors.ts";
import { nameForThresholds, sinceText, whenText } from "./context.ts";
import type { Impact } from "./impact.ts";

const NAMES_MAX = 3;
const DEADLINE_USUAL_MAX_NS = 11e9;

/** The instances that had a symptom in one interval. */
interface Case {
  readonly app: string;
  readonly interval: NamedIntervalSummary;
  readonly all: readonly InstanceSummary[];
  /** At least one, the worst first. */
  readonly affected: readonly [InstanceSummary, ...InstanceSummary[]];
  /** Whether the line has just named the interval, and so need not repeat it. */
  readonly isNamed: boolean;
  readonly samples: Samples;
}

interface Kind {
  readonly label: string;
  readonly measure: AppMeasureName;
  readonly sizeOf: (instance: InstanceSummary) => number;
  readonly text: (found: Case) => string;
}

/** The errors have a statement of their own, which they get whether or not they are a symptom. */
type StatedSymptom = Exclude<Symptom, "errors">;

const KINDS: Readonly<Record<StatedSymptom, Kind>> = {
  outage: {
    label: "calls",
    measure: "call-outage",
    sizeOf: ({ outage }) => outage.ns,
    text: (found) => `${whoText(found)} had no successful call for ${waitText(found, ({ outage }) => outage)}`,
  },
  slow: {
    label: "calls",
    measure: "call-max",
    sizeOf: ({ slowestNs = 0 }) => slowestNs,
    text: (found) =>
      `${whoText(found)} had calls that waited for ${waitText(found, ({ slowestNs = 0 }) => ({ ns: slowestNs }), "up to ")}`,
  },
  unconnected: {
    label: "calls",
    // The instance's calls wait in its client, if it has any, so `call-outage` does not hold this time.
    measure: "call-rate",
    sizeOf: ({ unseen }) => unseen?.ns ?? 0,
    text: (found) =>
      `${whoText(found)} had no connection for ${waitText(found, ({ unseen }) => unseen)}, which only the rate of calls shows`,
  },
  held: {
    label: "calls",
    measure: "call-rate",
    sizeOf: ({ unseen }) => unseen?.ns ?? 0,
    text: (found) =>
      `${whoText(found)} held calls back for ${waitText(found, ({ unseen }) => unseen)}, while no member showed a leader`,
  },
  silence: {
    label: "calls",
    measure: "call-rate",
    sizeOf: ({ silence }) => silence?.missingCalls ?? 0,
    text: (found) =>
      `${whoText(found)} completed about ${plural(sum(found.affected.map(KINDS.silence.sizeOf)), "call")} fewer than usual in ${waitText(found, ({ silence }) => silence)}, while a connection was refused or hung, so calls may have failed inside the client`,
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
    text: (found) => `${whoText(found)} lost ${plural(lossesIn(found), "lease")}${whenOf(found)} despite keepalives`,
  },
};

/** One line for each application, with the worst interval of each symptom. The gravest symptom comes first. */
export function applicationImpacts(samples: Samples): readonly Impact[] {
  return (samples.applications ?? []).flatMap((summary) => {
    const firstOf = (...symptoms: StatedSymptom[]) =>
      symptoms
        .map((symptom) => ({ symptom, cases: casesOf(symptom, summary, samples) }))
        .find(({ cases }) => cases.length > 0);
    const hasErrors = summary.intervals.some(({ instances }) =>
      instances.some((one) => one.symptoms?.includes("errors")),
    );
    const slow = firstOf("slow");
    // The calls of an outage were slow too, and so were those that failed at an ordinary deadline.
    const isSlowNews = !hasErrors || (slow?.cases[0]?.affected[0].slowestNs ?? 0) > DEADLINE_USUAL_MAX_NS;
    const wait = firstOf("outage", "unconnected", "held") ?? (isSlowNews ? slow : undefined);
    const lag = firstOf("lag");
    const found = [firstOf("lost-hold", "lost-lease"), lag, wait, firstOf("silence")].flatMap((one) => one ?? []);
    const stated = found.map(({ symptom, cases }, i) => impactOf(symptom, cases, found[i - 1]?.cases[0]));
    const late = lateViewImpacts(summary, samples, lag !== undefined);
    const errors = callErrorsImpact(
      summary,
      samples,
      late.length > 0 ? undefined : found.at(-1)?.cases[0]?.interval.name,
    );
    const ofCalls = stated.filter(({ label }) => label === "calls");
    const [first, ...also] = [
      ...stated.filter((one) => !ofCalls.includes(one)),
      ...late,
      ...ofCalls,
      errors ?? [],
    ].flat();
    return first === undefined ? [] : { ...first, ...(also.length > 0 && { also }) };
  });
}

/** The intervals in which any instance had the symptom, the worst first. */
function casesOf(symptom: StatedSymptom, { app, intervals }: AppSummary, samples: Samples): readonly Case[] {
  const { sizeOf } = KINDS[symptom];
  const cases = (samples.stretches ?? []).flatMap((interval): Case[] => {
    // The check `app-view` has a warning or a finding for a lag outside faults.
    if (symptom === "lag" && interval.faults.length === 0) return [];
    const all = intervals.find(({ name }) => name === interval.name)?.instances ?? [];
    const [first, ...others] = all
      .filter(({ symptoms }) => symptoms?.includes(symptom))
      .sort((a, b) => sizeOf(b) - sizeOf(a));
    return first === undefined ? [] : [{ app, interval, all, affected: [first, ...others], isNamed: false, samples }];
  });
  return cases.sort((a, b) => sizeOf(b.affected[0]) - sizeOf(a.affected[0]));
}

/** `previous` is the case that precedes it in the line. */
function impactOf(symptom: StatedSymptom, [worst, ...others]: readonly Case[], previous: Case | undefined): Impact {
  assert(worst !== undefined, "a symptom that is stated has a case", { symptom });
  const { label, measure, text } = KINDS[symptom];
  const { app, interval } = worst;
  // A wait that outlasts its fault is also in the next interval, which is no further case.
  const [next, ...rest] = APP_MEASURES[measure].aggregation === "sum" ? others : [];
  const elsewhere = next && (rest.length === 0 ? whenOf(next) : ` in ${others.length} other intervals`);
  const isNamed = previous?.interval === interval && next === undefined;
  return {
    label,
    text: text({ ...worst, isNamed }) + (next === undefined ? "" : `, and more${elsewhere}`),
    metric: joinMetricName({ what: app, where: nameForThresholds(interval), measure }),
  };
}

function whenOf({ isNamed, interval, samples }: Case): string {
  return isNamed ? "" : whenText(interval.name, samples);
}

/** `isLagStated`: the line already has the length of a lag. */
function lateViewImpacts({ app, lateView }: AppSummary, samples: Samples, isLagStated: boolean): readonly Impact[] {
  if (lateView === undefined) return [];
  const { instance, fault, afterHealNs, lag } = lateView;
  const interval = samples.stretches?.find(({ name }) => name === lateView.interval);
  const whole = isLagStated ? "" : `, by ${formatDuration(lag.ns)}${lag.isUnended ? ", until the run ended" : ""}`;
  return [
    {
      label: "view",
      text: `${instance} still lagged behind the store ${formatDuration(afterHealNs)} after ${fault} healed${whole}`,
      metric: joinMetricName({
        what: app,
        where: interval ? nameForThresholds(interval) : WHOLE_RUN,
        measure: "view-lag",
      }),
    },
  ];
}

function lossText(found: Case): string {
  return `${whoText(found)} could not keep a lease or key, and lost ${plural(lossesIn(found), "hold")}${whenOf(found)}`;
}

function lossesIn({ affected }: Case): number {
  return sum(affected.map(({ lostHolds = 0 }) => lostHolds));
}

function whoText({ app, all, affected }: Pick<Case, "app" | "all"> & { readonly affected: Case["all"] }): string {
  if (affected.length > NAMES_MAX) return `${affected.length} of ${all.length} instances of ${app}`;
  return affected
    .map(({ instance }) => instance)
    .sort()
    .join(", ");
}

/** `prefix` is for a length that not all of its subject reached. */
function waitText(
  { affected, interval, isNamed, samples }: Case,
  waitOf: (instance: InstanceSummary) => LongestWait | undefined,
  prefix: string = affected.length > 1 ? "up to " : "",
): string {
  const { ns = 0, isUnended } = waitOf(affected[0]) ?? {};
  const since = isNamed ? "" : sinceText(interval.name, ns, samples);
  return isUnended ? `${formatDuration(ns)}${since}, until the run ended` : `${prefix}${formatDuration(ns)}${since}`;
}
