/** The report's first chart: lanes for the phases, the faults, the audits, the leaders and each member's role. */

import type { AppRecord } from "../../apps/model/checks.ts";
import { timedGroups } from "../../metrics/intervals.ts";
import { AUDIT_PARTS, type AuditPart, type RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { ServerSamples } from "../../model/server.ts";
import { siteOf } from "../../model/topology.ts";
import type { Lane, LanePlot, LaneSet, LegendKey, PlotSpan } from "../plot/model.ts";
import { bundled, SHOWN_MAX } from "./abridge.ts";
import { applicationLanes } from "./applications.ts";
import { downtimesOf, type MemberState, stateSpans } from "./member-states.ts";
import { testLanes } from "./tests.ts";
import { faultBands, relistBands } from "./time-axis.ts";

interface TimelineRun {
  readonly plan: Pick<Plan, "phases" | "topology" | "isOfTest">;
  readonly events: readonly RunEvent[];
  readonly samples: Pick<Samples, "durationNs" | "applications">;
  readonly server: ServerSamples | null;
  readonly appRecords?: readonly AppRecord[];
  /** The lanes of plugins' history entries. */
  readonly entryLanes?: readonly Lane[];
}

const ROLES: readonly (LegendKey & { readonly role: MemberState })[] = [
  { role: "leader", label: "leader", colour: "var(--get-linearizable)" },
  { role: "follower", label: "follower", colour: "var(--soft)" },
  { role: "learner", label: "learner", colour: "var(--series-0)" },
  { role: "leaderless", label: "knows no leader", colour: "var(--invalid)" },
  { role: "down", label: "down", colour: "var(--ink)", dashed: true },
];

export function timelinePlot(run: TimelineRun): LanePlot {
  const { durationNs, applications } = run.samples;
  const apps = applicationLanes(run.appRecords ?? [], run.entryLanes ?? [], durationNs, applications);
  const sets: readonly LaneSet[] = [
    phaseLanes(run),
    faultLanes(run),
    testLanes(run.events),
    auditLanes(run),
    apps,
    memberLanes(run),
  ];
  const lanes = sets.flatMap((set, i) => {
    const offset = sets.slice(0, i).flatMap(({ keys }) => keys).length;
    const shifted = (row: readonly PlotSpan[]): PlotSpan[] => row.map((span) => ({ ...span, key: span.key + offset }));
    return set.lanes.map((lane) => ({ ...lane, rows: lane.rows.map(shifted) }));
  });
  return {
    id: "lanes",
    title: "Faults and roles",
    caption: "Each member's role is the one that it reported. In a gap it reported none.",
    kind: "lanes",
    explainsAxis: true,
    keys: sets.flatMap(({ keys }) => keys),
    lanes: lanes.filter(({ rows }) => rows.some(({ length }) => length > 0)),
  };
}

function phaseLanes({ plan, events, samples }: TimelineRun): LaneSet {
  if (plan.isOfTest) return { keys: [], lanes: [] };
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
  const relists = relistBands(events, samples.durationNs).map((band) => ({ ...band, key: 0 }));
  return {
    keys: [{ label: relists.length === 0 ? "fault" : "fault or relist", colour: "var(--band-edge)" }],
    lanes: [
      { label: "faults", longLabels: "overflow", rows: [bundled(spans, "faults")] },
      { label: "API servers", longLabels: "overflow", rows: [bundled(relists, "relists")] },
    ],
  };
}

/** Audits are load too, and may explain a rise in latency. */
function auditLanes({ events, samples }: TimelineRun): LaneSet {
  const spans = events
    .filter((event) => event.kind === "audited")
    .map(({ startNs, atNs, part }) => ({ from: startNs, to: atNs, label: part, key: 0 }));
  if (spans.length === 0) return { keys: [], lanes: [] };
  const rows = AUDIT_PARTS.map((part) => skippedSpans(events, part, samples.durationNs));
  const skipped = rows.filter(({ length }) => length > 0);
  return {
    keys: [
      { label: "audit", colour: "var(--series-2)" },
      ...(skipped.length === 0 ? [] : [{ label: "left out of the audits", colour: "var(--series-2)", dashed: true }]),
    ],
    lanes: [{ label: "audits", rows: [bundled(spans, "audits"), ...skipped.map((row) => bundled(row, "periods"))] }],
  };
}

/** The periods from the first audit that leaves out `part` to the next one that has it. */
function skippedSpans(events: readonly RunEvent[], part: AuditPart, runNs: number): readonly PlotSpan[] {
  const spans: PlotSpan[] = [];
  const label = `no ${part}`;
  let from: number | null = null;
  for (const event of events) {
    if (event.kind === "audit-skipped" && event.part === part) from ??= event.atNs;
    if (event.kind !== "audited" || event.part !== part || from === null) continue;
    spans.push({ from, to: event.startNs, label, key: 1 });
    from = null;
  }
  return from === null ? spans : [...spans, { from, to: runNs, label, key: 1 }];
}

/** The leaders as the harness observed them, and each member's own view. The two differ for an isolated leader. */
function memberLanes({ plan: { topology }, events, samples, server }: TimelineRun): LaneSet {
  const elections = events.filter((event) => event.kind === "leader");
  const readings = new Map(server?.members.map(({ member, metrics }) => [member, metrics]));
  const names = new Set([...readings.keys(), ...elections.map(({ member }) => member)]);
  const downtimes = new Map(
    [...names].map((member) => [member, downtimesOf(member, events, readings.get(member) ?? [], samples.durationNs)]),
  );
  const leaders = elections.flatMap(({ atNs, member, term }, i) => {
    const exitNs = downtimes.get(member)?.find(({ to }) => to > atNs)?.from ?? Infinity;
    const to = Math.min(exitNs, elections[i + 1]?.atNs ?? samples.durationNs);
    return to < atNs ? [] : { from: atNs, to, label: member, detail: `term ${term}`, key: 0 };
  });
  const members = [...readings].map(([member, metrics]) => {
    const electedNs = elections.filter((event) => event.member === member).map(({ atNs }) => atNs);
    const exact = stateSpans(metrics, downtimes.get(member) ?? [], electedNs);
    // The readings of a long run are merged, so their number has a limit that its restarts lack.
    const states = exact.length > SHOWN_MAX ? stateSpans(metrics, [], []) : exact;
    const spans = states.map(({ from, to, state }) => {
      const key = ROLES.findIndex(({ role }) => role === state);
      return { from, to, key, label: (ROLES[key] as LegendKey).label };
    });
    return {
      label: topology === undefined ? member : `${member} · ${siteOf(topology, member)}`,
      rows: [spans],
    };
  });
  return {
    keys: ROLES.map(({ role: _role, ...key }) => key),
    lanes: [{ label: "leader", rows: [bundled(leaders, "leaders")] }, ...members],
  };
}
