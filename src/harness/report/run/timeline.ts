/** The report's first chart: lanes for the phases, the faults, the leaders and each member's role. */

import type { AppRecord } from "../../apps/model/checks.ts";
import { timedGroups } from "../../metrics/intervals.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { MetricsSample, RaftState, ServerSamples } from "../../model/server.ts";
import { siteOf } from "../../model/topology.ts";
import type { Lane, LanePlot, LaneSet, LegendKey, PlotSpan } from "../plot/model.ts";
import { bundled } from "./abridge.ts";
import { applicationLanes } from "./applications.ts";
import { follows } from "./server/plots.ts";
import { faultBands } from "./time-axis.ts";

interface TimelineRun {
  readonly plan: Pick<Plan, "phases" | "topology">;
  readonly events: readonly RunEvent[];
  readonly samples: Pick<Samples, "durationNs">;
  readonly server: ServerSamples | null;
  readonly appRecords?: readonly AppRecord[];
  /** The lanes of plugins' history entries. */
  readonly entryLanes?: readonly Lane[];
}

const ROLES: readonly (LegendKey & { readonly role: RaftState })[] = [
  { role: "leader", label: "leader", colour: "var(--get-linearizable)" },
  { role: "follower", label: "follower", colour: "var(--soft)" },
  { role: "learner", label: "learner", colour: "var(--series-0)" },
  { role: "leaderless", label: "knows no leader", colour: "var(--invalid)" },
];

export function timelinePlot(run: TimelineRun): LanePlot {
  const apps = applicationLanes(run.appRecords ?? [], run.entryLanes ?? [], run.samples.durationNs);
  const sets: readonly LaneSet[] = [phaseLanes(run), faultLanes(run), apps, memberLanes(run)];
  const lanes = sets.flatMap((set, i) => {
    const offset = sets.slice(0, i).flatMap(({ keys }) => keys).length;
    const shifted = (row: readonly PlotSpan[]): PlotSpan[] => row.map((span) => ({ ...span, key: span.key + offset }));
    return set.lanes.map((lane) => ({ ...lane, rows: lane.rows.map(shifted) }));
  });
  return {
    id: "lanes",
    title: "Faults and roles",
    caption: "Each member's role is the one that it reported. In a gap it was down or did not respond.",
    kind: "lanes",
    explainsAxis: true,
    keys: sets.flatMap(({ keys }) => keys),
    lanes: lanes.filter(({ rows }) => rows.some(({ length }) => length > 0)),
  };
}

function phaseLanes({ plan, events, samples }: TimelineRun): LaneSet {
  const phases = timedGroups(plan.phases, events, samples.durationNs).map(({ phase, label, startNs, endNs }) => ({
    from: startNs,
    to: endNs,
    label,
    key: !phase.measured ? 0 : phase.loop.kind === "closed" ? 1 : 2,
  }));
  return {
    keys: [
      { label: "not measured", colour: "var(--soft)", dashed: true },
      { label: "closed loop", colour: "var(--series-3)" },
      { label: "open loop", colour: "var(--series-1)" },
    ],
    lanes: [{ label: "phase", longLabels: "overflow", rows: [phases] }],
  };
}

function faultLanes({ events, samples }: TimelineRun): LaneSet {
  const injections = events.filter((event) => event.kind === "fault-injected");
  const spans = faultBands(events, samples.durationNs).map((band, i) => {
    return { ...band, key: 0, detail: injections[i]?.description ?? "" };
  });
  return {
    keys: [{ label: "fault", colour: "var(--band-edge)" }],
    lanes: [{ label: "faults", longLabels: "overflow", rows: [bundled(spans, "faults")] }],
  };
}

/** The leaders as the harness observed them, and each member's own view. The two differ for an isolated leader. */
function memberLanes({ plan: { topology }, events, samples, server }: TimelineRun): LaneSet {
  const leaders = events
    .filter((event) => event.kind === "leader")
    .map(({ atNs, member, term }, i, all) => {
      return { from: atNs, to: all[i + 1]?.atNs ?? samples.durationNs, label: member, detail: `term ${term}`, key: 0 };
    });
  const members = (server?.members ?? []).map(({ member, metrics }) => ({
    label: topology === undefined ? member : `${member} · ${siteOf(topology, member)}`,
    rows: [roleSpans(metrics)],
  }));
  return {
    keys: ROLES.map(({ label, colour }) => ({ label, colour })),
    lanes: [{ label: "leader", rows: [bundled(leaders, "leaders")] }, ...members],
  };
}

/** A role lasts from the reading that reported it until the next reading, unless a gap lies between. */
function roleSpans(samples: readonly MetricsSample[]): readonly PlotSpan[] {
  const spans: PlotSpan[] = [];
  const extend = (role: RaftState | undefined, from: number, to: number): void => {
    const key = ROLES.findIndex((one) => one.role === role);
    const last = spans.at(-1);
    if (last?.key === key && last.to === from) spans[spans.length - 1] = { ...last, to };
    else if (key >= 0) spans.push({ from, to, key, label: (ROLES[key] as LegendKey).label });
  };
  for (const [i, { startNs, endNs, role }] of samples.entries()) {
    extend(follows(samples, i) ? samples[i - 1]?.role : role, startNs, endNs);
    extend(role, endNs, endNs);
  }
  return spans;
}
