/** The text and table sections of the run report. */

import { recordedArguments } from "../../invocation.ts";
import { lengthOf } from "../../metrics/intervals.ts";
import { MEASURES } from "../../metrics/measures.ts";
import { metricsOf } from "../../metrics/metrics.ts";
import { ACCOUNT_OUTCOMES, shapeLabel, WATCH_STREAM } from "../../model/account.ts";
import { labelledBuildText } from "../../model/build.ts";
import { coresText } from "../../model/cores.ts";
import { isBookkeeping, type RunEvent } from "../../model/events.ts";
import {
  formatCount,
  formatDuration,
  formatMetric,
  formatShare,
  formatTimestamp,
  NO_VALUE,
} from "../../model/format.ts";
import { stallsText } from "../../model/host-stalls.ts";
import { OPERATIONS } from "../../model/operations.ts";
import { memberNames, type Plan } from "../../model/plan.ts";
import { qualifiedText } from "../../model/qualifier-kinds.ts";
import type { Samples } from "../../model/samples.ts";
import { THRESHOLD_STATUS, type ThresholdResult } from "../../model/threshold.ts";
import { topologyText } from "../../model/topology.ts";
import { CHECK_STATUS, classOfReads, type Verdict, type VerdictKind } from "../../model/verdict.ts";
import { statusBadge } from "../document/badge.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, factTable, folded } from "../document/table.ts";
import type { Axis } from "../plot/model.ts";
import { eventText } from "../text/event.ts";
import { allQualifiers, measuredText } from "../text/threshold.ts";
import { nearestTo, omissionNote } from "./abridge.ts";
import { utcTime } from "./time-axis.ts";

/** The badge of one check. */
export function badge(verdict: VerdictKind): Html {
  return statusBadge(CHECK_STATUS[verdict]);
}

export function thresholdBadge({ verdict }: Pick<ThresholdResult, "verdict">): Html {
  return statusBadge(THRESHOLD_STATUS[verdict]);
}

/** The table of thresholds, the missed ones first; null if the plan has none. */
export function thresholds(samples: Samples, verdict: Verdict): Html | null {
  const { thresholds: results = [] } = verdict;
  if (results.length === 0) return null;
  const metrics = metricsOf(samples, verdict);
  const rank = ({ verdict: result }: ThresholdResult): number => ["missed", "inconclusive", "met"].indexOf(result);
  const rows = results
    .toSorted((a, b) => rank(a) - rank(b))
    .map((one) => {
      // A threshold ranks timeouts as the slowest requests, so its value can differ from the one in the other tables.
      const metric = metrics.find(({ name }) => name === one.figure);
      const countsTimeouts = metric?.unit === "ns" && one.value !== null && one.samples > metric.samples;
      const note = countsTimeouts ? ` with timeouts; ${formatMetric(metric)} without` : "";
      // The result's reason already names a CPU limit.
      const qualifiers = allQualifiers(one, metric?.qualifiers).filter(({ kind }) => kind !== "cpu-limit");
      return [
        html`${thresholdBadge(one)} <code>${one.text}</code>`,
        html`${measuredText(one)}<span class="soft">${note}${qualifiedText("", qualifiers)}</span>`,
      ];
    });
  return dataTable(
    [
      { title: "threshold", kind: "name" },
      { title: "measured", kind: "text" },
    ],
    rows,
  );
}

/**
 * Explains the linearizability checker's verdict on the serializable reads, which does not affect the run's outcome.
 */
const AS_LINEARIZABLE: Readonly<Record<VerdictKind, string>> = {
  valid: "In this run they were all linearizable.",
  invalid: "In this run some of them were not linearizable.",
  unknown: "Whether they were linearizable in this run is inconclusive.",
};

/** Null if the run had no serializable reads. */
export function staleness(verdict: Verdict): Html | null {
  if (verdict.staleness.length === 0) return null;
  const hasRanges = verdict.staleness.some((one) => OPERATIONS[classOfReads(one)].read === "range");
  const ofRanges = hasRanges
    ? " A range is outdated if it missed such a write to any of its keys, including a creation or a deletion."
    : "";
  const table = dataTable(
    [
      { title: hasRanges ? "window, request and member" : "window and member", kind: "name" },
      "reads",
      MEASURES.outdated.label,
      MEASURES.age.label,
      "at an old revision",
      `max ${MEASURES.staleness.label}`,
      "max revisions behind",
    ],
    verdict.staleness.map((one) => [
      [one.window, ...(hasRanges ? [OPERATIONS[classOfReads(one)].label] : []), one.member].join(", "),
      formatCount(one.reads),
      one.outdated === undefined ? NO_VALUE : countAndShare(one.outdated, one.reads),
      formatDuration(one.worstAgeNs || null),
      countAndShare(one.stale, one.reads),
      formatDuration(one.stale === 0 ? null : one.worstNs),
      formatCount(one.worstRevisions),
    ]),
  );
  return html`<p class="soft after">A serializable read is at an old revision if any client had seen a newer one before it started.
Its value is outdated only if it missed an acknowledged write to its own key.${ofRanges} Revision staleness, which the rest of this page
calls "stale", therefore counts from the first write to any key that the read missed, and the value's age from the first to its own key,
which comes no earlier. Neither is a violation:
serializable reads trade freshness for not needing a quorum. ${AS_LINEARIZABLE[verdict.serializableAsLinearizable]}
The window "during" lasts from the first fault to the last heal.</p>
${table}`;
}

function countAndShare(part: number, whole: number): string {
  return `${formatCount(part)} (${formatShare(part, whole)})`;
}

/** How the requests outside the operation mix ended; null if there were none. */
export function account({ account: totals = [] }: Samples): Html | null {
  if (totals.length === 0) return null;
  const table = dataTable(
    [
      { title: "kind of request", kind: "name" },
      "succeeded",
      "expected error or silence",
      "failed",
      "unknown",
      "not sent",
    ],
    totals.map((one) => [
      one.shape === WATCH_STREAM ? `${shapeLabel(one)}: seconds open, and breaks` : shapeLabel(one),
      ...ACCOUNT_OUTCOMES.map((outcome) => formatCount(one.outcomes[outcome])),
    ]),
  );
  return html`<h3>Other requests</h3><p class="soft after">The requests of workloads, watchers and faults, and the dropped operations of the mix, over the whole run with its faults.</p>
${table}`;
}

const EVENTS_MAX = 1500;

/**
 * Every event but slices and the measurements of faults, which have tables of their own. Of too many, it lists those
 * around the run's start, its failures and its end.
 */
export function events(log: readonly RunEvent[], { from, to, marks = [], epochMs }: Axis): Html {
  const listed = log.filter(
    (one) => one.kind !== "fault-measured" && one.kind !== "round-trips" && !isBookkeeping(one),
  );
  const alertsNs = marks.filter(({ kind }) => kind === "alert").map(({ at }) => at);
  const shown = nearestTo([from, ...alertsNs, to], listed, ({ atNs }) => atNs, EVENTS_MAX);
  const rows = shown.map(
    (event) => [formatTimestamp(event.atNs), html`${utcTime(epochMs, event.atNs)}${eventText(event)}`] as const,
  );
  return html`<div class="events">${omissionNote(shown, listed, "events")}${folded(rows, 24, "events", factTable)}</div>`;
}

/** What the host withheld from the run, and for how long the run itself used up the CPU. */
function hostRows({ starvation = [], cpuSaturation = [] }: Samples): (readonly [string, string])[] {
  const rows: (readonly [string, string])[] = [];
  if (starvation.length > 0) rows.push(["host stalls", stallsText(starvation)]);
  if (cpuSaturation.length > 0) rows.push(["CPU saturated by the run", formatDuration(lengthOf(cpuSaturation))]);
  return rows;
}

function nodeText({ node, memberNode = node }: Samples["environment"]): string {
  return memberNode === node ? node : `${node}, and ${memberNode} in the members' containers`;
}

export function environment(plan: Plan, samples: Samples, isOwnRun: boolean): Html {
  const { environment } = samples;
  const build = labelledBuildText(environment);
  const rows: readonly (readonly [string, string])[] = [
    ...(plan.description ? [["plan", plan.description] as const] : []),
    ["target", environment.target],
    ...(build === null ? [] : [["build", build] as const]),
    ...(plan.topology === undefined
      ? []
      : [["sites", topologyText(plan.topology, memberNames(plan.members), environment.roundTrips)] as const]),
    ["proxy", environment.proxy],
    ["faultline", environment.faultlineVersion],
    ["Node", nodeText(environment)],
    ["platform", environment.platform],
    ["CPU", `${environment.cpu}, ${coresText(environment)}`],
    ...hostRows(samples),
    ["data directory", `${environment.filesystem}, fsync p99 ${formatDuration(environment.fsyncP99Ns)}`],
    [
      "scheduling delay p50 / p99 / max",
      [samples.startLag.p50Ns, samples.startLag.p99Ns, samples.startLag.maxNs].map(formatDuration).join(" / "),
    ],
    ...(samples.realTimeNs
      ? [["load generator at real-time priority", formatDuration(samples.realTimeNs)] as const]
      : []),
    ["dropped requests", formatCount(samples.unsent)],
    ["seed", String(plan.seed)],
  ];
  const [about, command] = isOwnRun
    ? ["The command for the host that made this run", samples.command]
    : ["The arguments that the run has recorded", recordedArguments(samples.command)];
  return html`${factTable(rows)}
<p class="after">${about}:</p><pre>${command}</pre>
<details><summary>The plan with all defaults</summary><pre>${JSON.stringify(plan, null, 2)}</pre></details>`;
}
