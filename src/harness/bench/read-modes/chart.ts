/** The charts of the read-modes report, as Vega-Lite specifications. Each has one panel, so that it fits a phone. */
import type { TopLevelSpec } from "vega-lite";
import { isFarOff, lacksMeasurement, type MeasuredRoundTrip, roundTripText } from "../../model/delays.ts";
import { formatRoughDuration, plural } from "../../model/format.ts";
import type { Chart } from "../../report/document/chart.ts";
import { placeText } from "./answer.ts";
import { hasMark } from "./disturbance.ts";
import { ACCESS_MODES, type AccessMode, commonRole, READ_MODES } from "./options.ts";
import { mainPartition, sidesOf } from "./places.ts";
import type { ClusterResult } from "./series.ts";

/** Puts the targets' charts side by side where there is room. */
export const CHART_STYLE = `
section:has(> figure) { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(420px, 100%), 1fr)); gap: 0 12px; }
section:has(> figure) > :not(figure) { grid-column: 1 / -1; } section > figure { margin: 0 0 12px; } .chart svg { min-width: 0; }
`;

const SIZE = { width: 370, height: 200 } as const;
const LEGEND = { title: null, orient: "top", symbolType: "stroke" } as const;
const COLOURS = {
  linearizable: "var(--get-linearizable)",
  serializable: "var(--get-serializable)",
  watch: "var(--put)",
};

/** Latency against the offered rate. Null if the cluster had no sweep. */
export function rateChart(cluster: ClusterResult): Chart | null {
  const values = cluster.rates.flatMap((point) =>
    (["p50", "p99"] as const).flatMap((percentile) => {
      const { mode, offeredPerSecond: rate } = point;
      const ns = point[`${percentile}Ns`];
      return ns === null ? [] : { mode, rate, percentile, ms: ns / 1e6, disturbed: hasMark(point, percentile) };
    }),
  );
  if (values.length === 0) return null;
  const spec: TopLevelSpec = {
    ...SIZE,
    data: { values },
    layer: linesWithPoints("percentile", "p50", "p99"),
    encoding: {
      x: axis("rate", "offered reads per second"),
      y: { ...axis("ms", "latency (ms, log scale)"), scale: { type: "log" } },
      color: colourBy(READ_MODES.toReversed()),
    },
  };
  const via = commonRole(cluster) === "leader" ? "the only member" : "the followers";
  return {
    title: cluster.target,
    caption: `${plural(cluster.members, "member")}. Through ${via}, without writes. Solid: median. Dashed: p99.${hollowText(values)}`,
    spec,
  };
}

/** Median latency against the round trip, for clusters of this target and size. Null with fewer than two of them. */
export function roundTripChart({ target, members }: ClusterResult, all: readonly ClusterResult[]): Chart | null {
  const alike = all.filter(
    (other) => other.target === target && other.members === members && other.sites === undefined,
  );
  if (alike.length < 2) return null;
  const values = alike.flatMap(({ delayMs, byRole, roundTrips }) =>
    byRole.flatMap((place) =>
      ACCESS_MODES.flatMap((mode) => {
        const { p50Ns } = place[mode];
        const disturbed = hasMark(place[mode], "p50") || roundTrips.some(isUnconfirmed);
        return p50Ns === null ? [] : { mode, via: place.name, rtt: 2 * delayMs, ms: p50Ns / 1e6, disturbed };
      }),
    ),
  );
  const spec: TopLevelSpec = {
    ...SIZE,
    data: { values },
    layer: linesWithPoints("via", "follower", "leader"),
    encoding: {
      x: axis("rtt", "requested round trip between members (ms)"),
      y: axis("ms", "median latency (ms)"),
      color: colourBy(ACCESS_MODES),
    },
  };
  const unconfirmed = alike
    .flatMap(({ roundTrips }) => roundTrips.filter(isUnconfirmed))
    .map((trip) => roundTripText(trip.requestedMs, [trip]));
  return {
    title: target,
    caption: `${plural(members, "member")}. Solid: through a follower. Dashed: through the leader.${hollowText(values, unconfirmed)}`,
    spec,
  };
}

function isUnconfirmed(trip: MeasuredRoundTrip): boolean {
  return isFarOff(trip) || lacksMeasurement(trip);
}

/** The staleness over time, on the side of a partition that has no quorum. Null if there was no partition. */
export function ageChart(cluster: ClusterResult): Chart | null {
  const partition = mainPartition(cluster);
  if (partition === undefined) return null;
  const { ages, durationNs } = partition;
  const values = ages.map(({ mode, atNs, ageNs }) => ({
    mode,
    time: atNs / 1e9,
    age: ageNs === null ? null : ageNs / 1e9,
  }));
  const x = { ...axis("time", "time since the partition began (s)"), scale: { nice: false } };
  const spec: TopLevelSpec = {
    ...SIZE,
    layer: [
      {
        data: { values: [{ time: 0, end: durationNs / 1e9 }] },
        mark: { type: "rect", color: "var(--fault)", opacity: 0.09, aria: false },
        encoding: { x, x2: { field: "end" } },
      },
      {
        data: { values },
        mark: { type: "line", strokeWidth: 2.5, aria: false },
        encoding: {
          x,
          y: axis("age", "staleness (s)"),
          color: colourBy(ACCESS_MODES),
          // Watches and serializable reads age alike, so a solid line would hide the other.
          strokeDash: {
            field: "mode",
            scale: {
              domain: [...ACCESS_MODES],
              range: [
                [1, 0],
                [1, 0],
                [4, 5],
              ],
            },
            legend: LEGEND,
          },
        },
      },
    ],
  };
  const { minority, majority } = sidesOf(partition);
  const noWrites = majority.hasQuorum ? "" : " Neither side had a quorum, so no write succeeded and no data aged.";
  const isDisturbed = ACCESS_MODES.some((mode) => hasMark(minority[mode], "stale"));
  const remark = isDisturbed ? " The host was stalled or overloaded meanwhile." : "";
  const size = plural(cluster.members, "member");
  const caption = `${size}. Through ${placeText(minority)}, cut off for ${formatRoughDuration(durationNs)} (shaded).${noWrites}${remark}`;
  return { title: cluster.target, caption, spec };
}

function axis(field: string, title: string) {
  return { field, title, type: "quantitative", axis: { tickCount: 5, format: ",.3~r" } } as const;
}

function colourBy(modes: readonly AccessMode[]) {
  return { field: "mode", scale: { domain: [...modes], range: modes.map((mode) => COLOURS[mode]) }, legend: LEGEND };
}

/** The caption explains the dashes, because a second legend would be wider than the chart. */
function linesWithPoints(field: string, solid: string, dashed: string) {
  const strokeDash = { field, scale: { domain: [solid, dashed] }, legend: null };
  const encoding = { detail: { field } };
  const hollow = { type: "point", size: 44, opacity: 1, fill: "var(--card)", strokeWidth: 1.5 } as const;
  return [
    { mark: { type: "line", strokeWidth: 1.8, aria: false } as const, encoding: { strokeDash } },
    { mark: { type: "circle", size: 32, opacity: 1 } as const, encoding, transform: [{ filter: "!datum.disturbed" }] },
    { mark: hollow, encoding, transform: [{ filter: "datum.disturbed" }] },
  ];
}

function hollowText(points: readonly { readonly disturbed: boolean }[], unconfirmed: readonly string[] = []): string {
  if (unconfirmed.length > 0)
    return ` Hollow: the host was disturbed, or the round trip was far off or unknown, as at ${unconfirmed.join(" and ")}.`;
  return points.some(({ disturbed }) => disturbed) ? " Hollow: the host was stalled or overloaded." : "";
}
