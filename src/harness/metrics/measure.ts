/**
 * The description of one measure: a row of the table in measures.ts. If code must treat some measures differently, add
 * a field here, because a list of names would miss the next measure.
 */

import type { MetricName, MetricUnit } from "../model/metric.ts";
import type { Phase, Plan } from "../model/plan.ts";
import type { DoubtKind } from "../model/qualifiers.ts";
import type { Samples } from "../model/samples.ts";
import type { Span } from "./intervals.ts";
import type { Batch, Reading } from "./readings.ts";
import type { MeasureSubject, Scope } from "./scopes.ts";

/** One subject in one interval of a plan. */
export interface PlannedScope extends Omit<MetricName, "measure"> {
  readonly subject: MeasureSubject;
  readonly plan: Pick<Plan, "phases" | "faults" | "apps" | "isOfTest">;
  /** The measured phases of the interval in which the subject occurs. */
  readonly phases: readonly Phase[];
  /** Whether a fault is active in any part of the interval, so that it may have sides. */
  readonly hasFaults: boolean;
}

/** The threshold that a value is compared with. */
export interface UpperLimit {
  /** The last part of the metric's name. */
  readonly measure: string;
  readonly isMetBy: (value: number) => boolean;
}

export interface Measure {
  /** The heading of a column or a chart. */
  readonly label: string;
  /** The label in a table or a list whose title already says the rest. Default: `label`. */
  readonly shortLabel?: string;
  /** Full sentences of plain text. */
  readonly definition: string;
  readonly unit: MetricUnit;
  readonly better: "lower" | "higher";
  /** How the observations of an interval become one value. A longer interval can only raise a maximum or a sum. */
  readonly aggregation: "rate" | "ratio" | "percentile" | "mean" | "maximum" | "sum" | "slope" | "single value";
  readonly subjects: readonly MeasureSubject[];
  /** Set if only the whole run has the measure, or only a comparison. Default: every interval has it too. */
  readonly only?: "run" | "comparisons";
  /** Set if it is also measured for each member and site, and on each side of a fault. */
  readonly byPlace?: true;
  /** Set if it summarizes the latencies of requests or events, so that timeouts count as the slowest ones. */
  readonly isLatency?: true;
  /** Set if it is the share of the load's requests that failed, so that an upper limit on it allows those errors. */
  readonly isErrorRate?: true;
  /** Set if it is a gap between the successes of an open loop, which is 0 unless a request in it fared badly. */
  readonly isOutage?: true;
  /** Set if it is the length of one outage, recovery or lag. Noise does not double that, so a wide miss is final. */
  readonly isEpisode?: true;
  /** Set if it is the length of one wait, which may end after the interval that it counts in. */
  readonly isWait?: true;
  /** Set if it describes the time after a heal. */
  readonly isAfterHeal?: true;
  /** Set if it is a part of one request's time, although it is no latency, so that a limit of minutes is a typo. */
  readonly isPerRequest?: true;
  /** Set if many fast requests hide a few bad ones in it. */
  readonly isDiluted?: true;
  /** Set if requests that the store must refuse make it worse. */
  readonly countsRefusals?: true;
  /** Set if a plan may demand a bad value of it, to show that a fault had an effect. */
  readonly mayProveFault?: true;
  /** Set if one stalled fsync cannot multiply it, so that a few pairs of runs can show a large regression. */
  readonly isRobust?: true;
  /** Set if a build is said to use more or less of it. */
  readonly isResource?: true;
  /** Set if it follows a quantity through a long phase of constant load, between restarts. */
  readonly isGrowth?: true;
  /** Set if a slow host makes it worse, so that a stall is a caveat, and a shared node excuses a missed threshold. */
  readonly isTimed?: true;
  /** For a timed measure, reads the part of the value that a slow host cannot explain. Default: there is none. */
  readonly readUntimed?: (scope: Scope) => number | undefined;
  /** Set if a run weighs a missed threshold against the measured stalls of its host, so that it holds on any node. */
  readonly isWeighedAgainstStalls?: true;
  /** Set if a healthy store has none of it, whichever path the requests take. */
  readonly isIncident?: true;
  /**
   * Set if etcd's guarantees allow any value, and healthy runs differ widely in it. No suite, comparison or tracker
   * compares it with other runs unless the user names it.
   */
  readonly onlyIfNamed?: true;
  /** Set if it is read from a gauge that only etcd's own members export. */
  readonly isEtcdGauge?: true;
  /** Set if it is read from the members' /metrics: always, or only if the OS does not report on their processes. */
  readonly scraped?: "always" | "without-os";
  /** Whether a comparison can limit its ratio. That takes a value above zero which the request rate does not set. */
  readonly isComparable?: boolean;
  /**
   * Reads the value, which is undefined if the run did not measure it. `measure` is the last part of the metric's name.
   * With `timeoutNs`, a latency counts each timeout as a request that took this long.
   */
  readonly read: (scope: Scope, measure: string, timeoutNs?: number) => Reading | undefined;
  /** Reads a value that varies as the measure does, to estimate its noise within a run. Default: it has no estimate. */
  readonly readBatch?: (batch: Batch, measure: string) => number | undefined;
  /** The periods of a run that may have set the value of the subject `what`, the worst first. */
  readonly worstPeriods?: (samples: Samples, what: string) => readonly Span[];
  /** The ID of the chart that shows it on a run's page. That of an application's measure follows `app-NAME-`. */
  readonly chart?: string;
  /**
   * For each kind of doubt that its value can have, the reason why it has that doubt in this scope, or null. A doubt
   * that matters only for some limits is stated only for a `threshold` with such a limit. The first one counts.
   */
  readonly qualifiers?: { readonly [Kind in DoubtKind]?: (scope: Scope, threshold?: UpperLimit) => string | null };
  /** Why the scope has no value, as the `reason` of a threshold's result. */
  readonly whyNoValue?: (scope: Scope) => string;
  /** What a sentence gives as the cause of a missing value, if the threshold's result has no reason of its own. */
  readonly ifUnmeasured?: string;
  /** Whether a plan has the measure. Default: if the subject occurs in a measured phase. */
  readonly isPlanned?: (scope: PlannedScope) => boolean;
  /** What `isPlanned` asks of a plan, for the message that refuses a threshold. */
  readonly needs?: string;
  /** Why these spans, timed from the start of the load, cannot have a value; null if they can. */
  readonly whyTooShort?: (spans: readonly Span[]) => string | null;
  /** Which of several runs decides a threshold: the worst, if a single event sets the value. Default: median. */
  readonly overRuns?: "median" | "worst";
  /** Values below this are noise, and count as equal when runs are compared. Default: the floor of its unit. */
  readonly floor?: number;
  /** The factor by which it differs between runs of one build, if that is more than for other measures. */
  readonly noiseMin?: number;
  /** Raised when a correction changes the values, so that a suite does not compare them with older ones. Default: 1. */
  readonly revision?: number;
  /** Whether the revision changed the values of this plan, in an interval of `phase`. Default: it did. */
  readonly isRevisedFor?: (plan: Plan, phase: Phase | undefined) => boolean;
  /** Replaces `revision` in an interval that a fault may follow, if a correction has changed only such values. */
  readonly revisionBeforeFault?: number;
}
