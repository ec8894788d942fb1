/** The time charts of the server's side, with a line for each member that breaks wherever its samples have a gap. */
import { diskLatency } from "../../../metrics/server.ts";
import type { MemberSamples, SampleSpan, ServerSamples } from "../../../model/server.ts";
import type { LinePlot, Plot, PlotSeries } from "../../plot/model.ts";
import { memberColour, rounded } from "../request-plots.ts";

const HEIGHT = 110;

type Points = PlotSeries["points"];

export function serverPlots({ members, harness = [] }: ServerSamples): readonly Plot[] {
  const lines = (pointsOf: (member: MemberSamples) => Points, dashedLabel?: string): readonly PlotSeries[] =>
    members.map((one, i) => ({
      label: dashedLabel === undefined ? one.member : `${one.member} ${dashedLabel}`,
      colour: memberColour(one.member, i),
      dashed: dashedLabel !== undefined,
      points: pointsOf(one),
    }));
  const gauge = (
    name: "dbBytes" | "dbInUseBytes" | "pendingProposals" | "openFiles" | "watchers",
    dashedLabel?: string,
  ): readonly PlotSeries[] => lines(({ metrics }) => atEnds(metrics, (sample) => sample[name]), dashedLabel);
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
    { id: "server-files", title: "Open files", unit: "count", series: gauge("openFiles") },
    { id: "server-watchers", title: "Watchers", unit: "count", series: gauge("watchers") },
    {
      id: "harness-memory",
      title: "faultline's own memory",
      caption: "The resident set of the load generator and the checks.",
      unit: "bytes",
      series: [
        { label: "faultline", colour: "var(--soft)", points: overSpans(harness, ({ residentBytes }) => residentBytes) },
      ],
    },
  ];
  return plots.map((plot): Plot => ({ kind: "lines", height: HEIGHT, ...plot }));
}

/** Whether sample `i` begins where the previous one ended. */
export function follows(samples: readonly SampleSpan[], i: number): boolean {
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
