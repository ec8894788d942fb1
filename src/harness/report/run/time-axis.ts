/** The time axis that all plots of a run share, with its faults, relists, leader changes and failures. */
import { relistSpans } from "../../metrics/intervals.ts";
import type { RunEvent } from "../../model/events.ts";
import { faultSpans, type TimedInjection, timedInjections } from "../../model/fault-spans.ts";
import { clip } from "../../model/format.ts";
import { FINAL_PHASE } from "../../model/history.ts";
import { RELIST } from "../../model/metric.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { type Html, html } from "../document/html.ts";
import type { Axis, Band, Mark } from "../plot/model.ts";
import { wallClockText } from "../plot/scale.ts";
import { nearestTo, SHOWN_MAX } from "./abridge.ts";
import { incidentsOf } from "./incidents/incidents.ts";
import { failedTestMarks } from "./tests.ts";

interface TimedRun {
  readonly events: readonly RunEvent[];
  readonly samples: Pick<Samples, "durationNs" | "startedAt">;
  readonly verdict: Pick<Verdict, "checks"> & Partial<Pick<Verdict, "outcome">>;
}

/** The axis covers the load, and every fault, violation, crash and liveness failure after it. */
export function timeAxis({ events, samples, verdict }: TimedRun): Axis {
  const incidents = incidentsOf(verdict, events).flatMap(({ id, number, title, atNs: exampleNs, finding, similar }) =>
    [finding, ...similar]
      .flatMap(({ atNs, shownNs }) => [atNs ?? [], shownNs ?? []].flat())
      .map((at): Mark => {
        // The occurrence that the incident shows need not be the first.
        const suffix = at < (exampleNs ?? at) ? " (earlier case)" : "";
        return { at, kind: "alert", label: `${number}. ${clip(title, 60)}${suffix}`, target: id };
      }),
  );
  const alerts = [...incidents, ...livenessMarks(verdict), ...failedTestMarks(events)];
  const load = events.filter((event) => "phase" in event && event.phase !== FINAL_PHASE);
  const last = load.at(-1);
  const [startNs, endNs] = [load[0]?.atNs ?? 0, last?.kind === "phase-ended" ? last.atNs : samples.durationNs];
  const heals = events.filter(({ kind }) => kind === "fault-healed");
  const bands = [...faultBands(events, samples.durationNs), ...relistBands(events, samples.durationNs)];
  const marginNs = (endNs - startNs) / 100;
  // Thousands of bands would shade every chart from end to end. Those around a failure may explain it.
  const alertsNs = alerts.map(({ at }) => at);
  const legible = <Item>(items: readonly Item[], timeOf: (item: Item) => number): readonly Item[] =>
    items.length > SHOWN_MAX && alerts.length === 0 ? [] : nearestTo(alertsNs, items, timeOf);
  return {
    id: "time",
    unit: "time",
    epochMs: epochOf(samples),
    // Connecting the clients takes a moment. Earlier releases also counted building and launching the target.
    from: Math.max(0, Math.min(startNs < 5 * marginNs ? 0 : startNs, ...alerts.map(({ at }) => at - marginNs))),
    to: Math.max(endNs, heals.at(-1)?.atNs ?? 0, ...alerts.map(({ at, until = at }) => until + marginNs)),
    bands: legible(bands, ({ from }) => from),
    // The first leader is no change.
    marks: [...legible(leaderMarks(events).slice(1), ({ at }) => at), ...alerts],
  };
}

function livenessMarks({ outcome }: TimedRun["verdict"]): readonly Mark[] {
  return (outcome?.reasons ?? []).flatMap(({ kind, window }): Mark[] => {
    const label = kind === "liveness" ? "liveness failure" : "liveness in doubt";
    return window === undefined ? [] : [{ at: window.startNs, until: window.endNs, kind: "alert", label }];
  });
}

/** The Unix time of the run's time 0; undefined if the stored one is not a date. */
export function epochOf({ startedAt }: Pick<Samples, "startedAt">): number | undefined {
  return Date.parse(startedAt) || undefined;
}

/** The wall-clock time, to precede a line that may be looked up in a log. */
export function utcTime(epochMs: number | undefined, ns: number): Html | null {
  return epochMs === undefined ? null : html`<time class="utc">${wallClockText(epochMs, ns)}Z</time> `;
}

/** Each fault from its injection to its heal, or to `endNs`, named with the members that it hit. */
export function faultBands(events: readonly RunEvent[], endNs: number): readonly Band[] {
  const started = new Set(events.flatMap((event) => (event.kind === "member-started" ? event.member : [])));
  return faultSpans(events).map(({ name, members, fromNs, toNs }) => {
    const isAll = members.length > 2 && members.length === started.size && members.every((one) => started.has(one));
    const label = members.length === 0 ? name : `${name} (${isAll ? "all" : members.join(", ")})`;
    return { from: Math.round(fromNs), to: Math.round(toNs ?? endNs), label };
  });
}

/**
 * Like `faultBands`, but each covers only the time in which its fault was completely in place. Beside single requests,
 * a band that included the injection or the heal would show an isolated member that reaches its peers.
 */
export function placedBands(events: readonly RunEvent[], endNs: number): readonly Band[] {
  const injections = timedInjections(events);
  return faultBands(events, endNs).map((band, i) => {
    const { injection, healBeganNs } = injections[i] as TimedInjection;
    const to = Math.min(Math.round(healBeganNs), band.to);
    return { ...band, from: Math.min(Math.round(injection.placedNs ?? band.from), to), to };
  });
}

/** The kinds of events that `backdropOf` reads. */
export const BACKDROP_EVENTS: readonly RunEvent["kind"][] = [
  "fault-injected",
  "fault-healed",
  "leader",
  "member-started",
];

/** The faults and leader changes behind a counterexample. A fault that never healed lasts until `endNs`. */
export function backdropOf(events: readonly RunEvent[], endNs: number = Infinity): Pick<Axis, "bands" | "marks"> {
  return { bands: placedBands(events, endNs), marks: leaderMarks(events) };
}

export function relistBands(events: readonly RunEvent[], runNs: number): readonly Band[] {
  return relistSpans(events, runNs).map(({ startNs, endNs }) => ({ from: startNs, to: endNs, label: RELIST }));
}

function leaderMarks(events: readonly RunEvent[]): readonly Mark[] {
  return events.flatMap((event): Mark[] =>
    event.kind === "leader"
      ? [{ at: event.atNs, kind: "note", label: `${event.member} leads term ${event.term}` }]
      : [],
  );
}
