/** The run report's section on the server's side: charts on the run's time axis, and each phase's totals. */
import { timedGroups } from "../../../metrics/intervals.ts";
import { type DiskLatency, type MemberUsage, serverUsageIn } from "../../../metrics/server.ts";
import type { RunEvent } from "../../../model/events.ts";
import { formatBytes, formatCount, formatDuration, formatShare, NO_VALUE } from "../../../model/format.ts";
import type { Plan } from "../../../model/plan.ts";
import type { Samples } from "../../../model/samples.ts";
import type { ServerSamples } from "../../../model/server.ts";
import { type Html, html } from "../../document/html.ts";
import { dataTable, type Row } from "../../document/table.ts";
import { plotGroup } from "../../plot/figure.ts";
import type { Axis } from "../../plot/model.ts";
import { tickText } from "../../plot/scale.ts";
import { serverPlots } from "./plots.ts";

interface SampledRun {
  readonly plan: Pick<Plan, "phases">;
  readonly events: readonly RunEvent[];
  readonly samples: Pick<Samples, "durationNs">;
  /** Why the samples of the server could not be read. */
  readonly serverProblem?: string;
}

const COLUMNS = [
  "CPU",
  "peak memory",
  "peak database",
  "fsync mean",
  "fsync p99",
  "fsync max",
  "commit mean",
  "commit p99",
  "peak pending",
];

/** Null for a run without samples of the server. */
export function serverSection(run: SampledRun, server: ServerSamples | null, axis: Axis): Html | null {
  if (run.serverProblem !== undefined) return html`<p class="warning">${run.serverProblem}</p>`;
  if (server === null) return null;
  const silent = server.members.filter(({ metrics }) => metrics.length === 0).map(({ member }) => member);
  const warning = html`<p class="warning">No etcd metrics could be read from <code>/metrics</code> on the client port of ${silent.join(", ")}.</p>
`;
  return html`${silent.length === 0 ? null : warning}${plotGroup(axis, serverPlots(server))}
${usageTable(run, server)}`;
}

function usageTable({ plan, events, samples }: SampledRun, server: ServerSamples): Html | null {
  const rows = timedGroups(plan.phases, events, samples.durationNs)
    .filter(({ phase }) => phase.measured)
    .flatMap((timed): Row[] => {
      const members = serverUsageIn(server, [timed])
        .map(usageRow)
        .filter((cells) => cells.slice(1).some((cell) => cell !== NO_VALUE));
      return members.length === 0 ? [] : [{ heading: timed.label }, ...members];
    });
  return rows.length === 0 ? null : dataTable([{ title: "member", kind: "name" }, ...COLUMNS], rows);
}

function usageRow(usage: MemberUsage): readonly string[] {
  const { member, cpuCores, peakResidentBytes, peakDbBytes, walFsync, backendCommit, peakPendingProposals } = usage;
  const text = (value: number | null, format: (value: number) => string): string =>
    value === null ? NO_VALUE : format(value);
  return [
    member,
    text(cpuCores, (cores) => formatShare(cores, 1)),
    text(peakResidentBytes, formatBytes),
    text(peakDbBytes, formatBytes),
    formatDuration(walFsync?.meanNs ?? null),
    bound(walFsync, "p99BoundNs"),
    bound(walFsync, "maxBoundNs"),
    formatDuration(backendCommit?.meanNs ?? null),
    bound(backendCommit, "p99BoundNs"),
    text(peakPendingProposals, formatCount),
  ];
}

function bound(latency: DiskLatency | null, field: "p99BoundNs" | "maxBoundNs"): string {
  if (latency === null) return NO_VALUE;
  return Number.isFinite(latency[field]) ? `≤ ${tickText("ns", latency[field])}` : "off the scale";
}
