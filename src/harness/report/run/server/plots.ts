/** The time charts of the server's side, with a line for each member that breaks wherever its samples have a gap. */
import { diskLatency } from "../../../metrics/server.ts";
import type { MemberSamples, MetricsSample, RaftState, SampleSpan, ServerSamples } from "../../../model/server.ts";
import type { LegendKey, LinePlot, Plot, PlotSeries, PlotSpan } from "../../plot/model.ts";
import { memberColour, rounded } from "../request-plots.ts";

const HEIGHT = 110;

const ROLES: readonly (LegendKey & { readonly role: RaftState })[] = [
  { role: "leader", label: "leader", colour: "var(--get-linearizable)" },
  { role: "follower", label: "follower", colour: "var(--soft)" },
  { role: "learner", label: "learner", colour: "var(--series-0)" },
  { role: "leaderless", label: "knows no leader", colour: "var(--invalid)" },
];

type Points = PlotSeries["points"];

export function serverPlots({ members }: ServerSamples): readonly Plot[] {
  const lines = (pointsOf: (member: MemberSamples) => Points, dashedLabel?: string): readonly PlotSeries[] =>
    members.map((one, i) => ({
      label: dashedLabel === undefined ? one.member : `${one.member} ${dashedLabel}`,
      colour: memberColour(one.member, i),
      dashed: dashedLabel !== undefined,
      points: pointsOf(one),
    }));
  const gauge = (name: "dbBytes" | "dbInUseBytes" | "pendingProposals", dashedLabel?: string): readonly PlotSeries[] =>
    lines(({ metrics }) => atEnds(metrics, (sample) => sample[name]), dashedLabel);
  const disk = (name: "walFsync" | "backendCommit"): Pick<LinePlot, "unit" | "log" | "series"> => {
    const of = (field: "meanNs" | "p99BoundNs") => (one: MemberSamples) =>
      overSpans(one.metrics, (sample) => diskLatency(sample[name], 1)?.[field]);
    return { unit: "ns", log: true, series: [...lines(of("meanNs")), ...lines(of("p99BoundNs"), "p99 ≤")] };
  };
  const plots: readonly Omit<LinePlot, "kind">[] = [
    {
      id: "server-cpu",
      title: "CPU",
      caption: "User and system time. 100 % is one core.",
      unit: "share",
      series: lines(({ process }) => overSpans(process, (one) => (one.cpuSeconds * 1e9) / (one.endNs - one.startNs))),
    },
    {
      id: "server-fsync",
      title: "WAL fsync",
      caption: "The mean, and the upper bound of the p99's histogram bucket. etcd advises a p99 below 10 ms.",
      ...disk("walFsync"),
    },
    {
      id: "server-commit",
      title: "Backend commit",
      caption: "etcd advises a p99 below 25 ms. Both disk charts also have a gap while a member writes nothing.",
      ...disk("backendCommit"),
    },
    {
      id: "server-pending",
      title: "Pending proposals",
      caption: "Writes that the member has proposed and not yet applied, at each reading.",
      unit: "count",
      series: gauge("pendingProposals"),
    },
    {
      id: "server-memory",
      title: "Memory",
      caption: "The resident set.",
      unit: "bytes",
      series: lines(({ process }) => overSpans(process, ({ residentBytes }) => residentBytes)),
    },
    {
      id: "server-database",
      title: "Database size",
      unit: "bytes",
      series: [...gauge("dbBytes"), ...gauge("dbInUseBytes", "in use")],
    },
  ];
  return [rolesPlot(members), ...plots.map((plot): Plot => ({ kind: "lines", height: HEIGHT, ...plot }))];
}

function rolesPlot(members: readonly MemberSamples[]): Plot {
  return {
    id: "server-roles",
    title: "Role",
    caption: "As each member reported it. A gap means that the member was down or did not respond.",
    kind: "lanes",
    keys: ROLES.map(({ label, colour }) => ({ label, colour })),
    lanes: members.map(({ member, metrics }) => ({ label: member, rows: [roleSpans(metrics)] })),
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

function follows(samples: readonly SampleSpan[], i: number): boolean {
  return i > 0 && samples[i - 1]?.endNs === samples[i]?.startNs;
}

/** The points of a gauge, which is read at the end of each sample. */
function atEnds<Sample extends SampleSpan>(
  samples: readonly Sample[],
  read: (sample: Sample) => number | undefined,
): Points {
  return samples.flatMap((sample, i) => [
    ...(follows(samples, i) ? [] : [point(sample.startNs, undefined)]),
    point(sample.endNs, read(sample)),
  ]);
}

/** The points of a value that describes a whole sample. The line reaches the edges of gaps, so that they are exact. */
function overSpans<Sample extends SampleSpan>(
  all: readonly Sample[],
  read: (sample: Sample) => number | undefined,
): Points {
  // A p99 beyond the last bucket has no place on the scale.
  const samples = all.filter((sample) => Number.isFinite(read(sample)));
  return samples.flatMap((sample, i) => {
    const { startNs, endNs } = sample;
    const value = read(sample);
    return [
      ...(follows(samples, i) ? [] : [point(startNs, undefined), point(startNs, value)]),
      point((startNs + endNs) / 2, value),
      ...(follows(samples, i + 1) ? [] : [point(endNs, value)]),
    ];
  });
}

function point(atNs: number, value: number | undefined): Points[number] {
  return [Math.round(atNs / 1e6) * 1e6, value === undefined ? null : rounded(value)];
}
