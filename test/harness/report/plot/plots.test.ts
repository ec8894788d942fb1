/** Plots as static HTML: scales, legends, labels and escaping. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { reportPage } from "../../../../src/harness/report/document/frame.ts";
import { html } from "../../../../src/harness/report/document/html.ts";
import { dataTable } from "../../../../src/harness/report/document/table.ts";
import { layerOf, viewOf } from "../../../../src/harness/report/plot/draw.ts";
import { plotGroup } from "../../../../src/harness/report/plot/figure.ts";
import type { Axis, HeatPlot, LinePlot, Plot, Range } from "../../../../src/harness/report/plot/model.ts";
import { packRows, placeLabel } from "../../../../src/harness/report/plot/rows.ts";
import {
  fittedScale,
  ticksOf,
  tickText,
  wallClockText,
  wallClockTicks,
} from "../../../../src/harness/report/plot/scale.ts";
import { timeAxis } from "../../../../src/harness/report/run/time-axis.ts";
import { exampleRun, HOSTILE } from "../example.ts";
import { onlyOwnScripts } from "../scripts-of-page.ts";

const AXIS: Axis = { id: "time", unit: "time", from: 0, to: 10e9 };

function lines(series: Record<string, readonly (number | null)[]>, log = false): LinePlot {
  return {
    id: "lines",
    title: "Lines",
    kind: "lines",
    unit: "ns",
    log,
    height: 100,
    series: Object.entries(series).map(([label, ys]) => ({
      label,
      colour: "red",
      points: ys.map((y, i) => [i * 1e9, y] as const),
    })),
  };
}

function markupOf(plot: Plot, axis = AXIS): string {
  return plotGroup(axis, [plot])?.markup ?? "";
}

function matches(markup: string, pattern: RegExp): readonly (string | undefined)[] {
  return [...markup.matchAll(pattern)].map((match) => match[1]);
}

test("ticks are round, and precise enough to differ at any zoom", () => {
  const texts = (unit: Axis["unit"], from: number, to: number, log = false): string =>
    ticksOf({ from, to, log }, 5)
      .map((value) => tickText(unit, value))
      .join(", ");
  assert.equal(texts("time", 2.3e9, 16e9), "5 s, 10 s, 15 s");
  assert.equal(texts("time", 3600e9, 3600.00003e9), "3600 s, 3600.00001 s, 3600.00002 s, 3600.00003 s");
  assert.equal(texts("per-second", 0, 2000), "0, 500/s, 1k/s, 1.5k/s, 2k/s");
  assert.equal(texts("ns", 1e5, 1e9, true), "100 µs, 1 ms, 10 ms, 100 ms, 1 s");
  assert.equal(texts("ns", 1e6, 1e7, true), "1 ms, 2 ms, 5 ms, 10 ms");
  assert.equal(texts("share", 1e-4, 1, true), "0.01 %, 0.1 %, 1 %, 10 %, 100 %");
});

test("a vertical scale has a positive length whatever its values", () => {
  for (const log of [false, true])
    for (const values of [[], [0], [1000], [0, 0.003, 7e12]]) {
      const { from, to } = fittedScale(values, log);
      assert.ok(from < to && to >= Math.max(...values) && (!log || from > 0), `${values}: ${from} to ${to}`);
    }
});

test("a null breaks a line, and a point between two nulls is a dot", () => {
  const markup = markupOf(lines({ a: [0, 40, null, 20, null] }));
  assert.deepEqual(matches(markup, /class="curve"[^>]* d="([^"]*)"/g), ["M0 100 200 0M600 50"]);
  assert.deepEqual(matches(markup, /class="dots"[^>]* d="([^"]*)"/g), ["M600 50h0"]);
});

test("a legend names only what is drawn, and a plot without values is left out", () => {
  const markup = markupOf(lines({ drawn: [1, 2], missing: [null], zero: [0, 0], broken: [Number.NaN] }, true));
  assert.deepEqual(matches(markup, /<li>.*?<\/i>(.*?)</g), ["drawn"]);
  assert.equal(plotGroup(AXIS, [lines({ missing: [null] })]), null);
});

test("the vertical axis fits the visible values of the series that are not hidden", () => {
  const plot = lines({ small: [1, 1, 1, 1, 8, 1], large: [800, 1, 1, 1, 1, 1] });
  const top = (from: number, ...hidden: string[]): string | undefined => {
    const { labels } = layerOf(plot, viewOf(AXIS, { from, to: 5e9 }), new Set(hidden));
    return /top:0px">([^<]*)/.exec(html`${labels}`.markup)?.[1];
  };
  assert.deepEqual([top(0), top(3e9), top(0, "large")], ["800 ns", "8 ns", "8 ns"]);
});

test("a heat map shades a cell by its share of its column, errors included", () => {
  const columns = [
    { from: 0, to: 1e9, counts: [995, 5], errors: 0 },
    { from: 1e9, to: 2e9, counts: [4, 0], errors: 6 },
  ];
  const plot: HeatPlot = { id: "heat", title: "Heat", kind: "heat", unit: "ns", edges: [1e5, 1e6, 1e7], columns };
  assert.deepEqual(matches(markupOf(plot), /<path fill="(.*?)"\/>/g), [
    'var(--heat)" opacity="0.16" d="M0 18h200v90h-200z',
    'var(--heat)" opacity="1" d="M0 108h400v90h-400z',
    'var(--invalid)" opacity="1" d="M200 0h200v10h-200z',
  ]);
});

test("every plot on a run's time axis has its faults labelled and its violations linked", () => {
  const run = exampleRun();
  const findings = [{ text: "stale", class: "stale read", operations: [], atNs: 18e9 }];
  const check = { check: "linearizable", verdict: "invalid", summary: "", findingsTotal: 1, tookMs: 0 } as const;
  const markup = markupOf(lines({ a: [1, 2] }), timeAxis({ ...run, verdict: { checks: [{ ...check, findings }] } }));
  assert.match(markup, /of-bands"><i[^>]*><\/i><span[^>]*>partition \(n2\)</);
  assert.match(markup, /of-notes"><i[^>]*><\/i><span[^>]*>n3 leads term 3</);
  assert.match(markup, /<a href="#incident-1">1\. stale read</);
});

test("faults and leader changes that are too many to label are counted, until the view has room for them", () => {
  const times = Array.from({ length: 50 }, (_, i) => i * 2e8);
  const bands = times.map((from, i) => ({ from, to: from + 1e8, label: `f${i}` }));
  const axis: Axis = { ...AXIS, bands, marks: times.map((at, i) => ({ at, kind: "note", label: `n${i}` })) };
  const labels = (initial: Range): readonly (string | undefined)[] =>
    matches(
      markupOf(lines({ a: [1] }), { ...axis, initial }),
      /<span(?: style="[^"]*max-width[^>]*)?>(\d\d \w[^<:]*|[fn]\d+)/g,
    );
  assert.deepEqual(labels(AXIS), ["50 leader changes", "50 faults"]);
  assert.deepEqual(labels({ from: 0, to: 3e8 }), ["n0", "n1", "f0", "f1"]);
});

test("overlapping spans are stacked, and a high stack has no labels", () => {
  const drawn = (count: number): string => {
    const spans = Array.from({ length: count }, (_, i) => ({ from: i * 1e8, to: 9e9, key: 0, label: `s${i}` }));
    const keys = [{ label: "key", colour: "red" }];
    return markupOf({ id: "l", title: "", kind: "lanes", keys, lanes: [{ label: "lane", rows: [spans] }] });
  };
  assert.deepEqual(matches(drawn(3), /class="span" .*?top:([\d.]+)px/g), ["4.5", "23.5", "42.5"]);
  assert.doesNotMatch(drawn(80), /class="span"/);
  assert.match(drawn(80), /class="area" style="height:61px"/);
});

test("a label touches its own bar and no other label, also at the plot's right edge", () => {
  const view = { from: 0, to: 100, log: false, measure: (text: string): number => text.length / 100 };
  const bars = [
    { from: 0, to: 2, label: "0123456789" },
    { from: 5, to: 50, label: "01234" },
    { from: 70, to: 72, label: "0123456789" },
    { from: 88, to: 90, label: "01234567890123456789" },
  ];
  const { rows } = packRows(
    bars.map((bar) => placeLabel(bar, view)),
    3,
  );
  assert.deepEqual(
    rows.map((row) => row.map(({ from, to }) => `${Math.round(100 * from)}-${Math.round(100 * to)}`)),
    [
      ["0-10", "70-80"],
      ["5-50", "70-90"],
    ],
  );
});

test("a lane's label is whole: beside a short bar if the lane allows that, or else left out", () => {
  const spans = ["warm-up", "steady"].map((label, i) => ({ from: i * 4e8, to: 4e8 + i * 9e9, key: 0, label }));
  const labels = (options: { longLabels?: "overflow" }): readonly (string | undefined)[] => {
    const [keys, lanes] = [[{ label: "key", colour: "red" }], [{ label: "phase", rows: [spans], ...options }]];
    return matches(markupOf({ id: "l", title: "", kind: "lanes", keys, lanes }), /class="span" .*?top:(.*?)</g);
  };
  assert.deepEqual(labels({}), ['4.5px">steady']);
  assert.deepEqual(labels({ longLabels: "overflow" }), ['4.5px">warm-up', '23.5px">steady']);
});

test("wall-clock ticks are round times of day, also across midnight", () => {
  const epochMs = Date.parse("2026-12-26T23:59:47.300Z");
  const texts = (to: number): string =>
    wallClockTicks({ from: 0, to }, epochMs, 3)
      .map((ns) => wallClockText(epochMs, ns))
      .join(" ");
  assert.equal(texts(25e9), "23:59:50.000 00:00:00.000 00:00:10.000");
  assert.equal(texts(800e9), "00:00:00.000 00:05:00.000 00:10:00.000");
});

test("hostile labels stay text in plots, tables and the frame", () => {
  const range = { from: 0, to: 9e9, label: HOSTILE };
  const axis: Axis = { ...AXIS, title: HOSTILE, bands: [range], marks: [{ at: 1, kind: "alert", label: HOSTILE }] };
  const keys = [{ label: HOSTILE, colour: "red" }];
  const plots: Plot[] = [
    { ...lines({ [HOSTILE]: [1, 2] }), title: HOSTILE, caption: HOSTILE, limits: [{ ...range, value: 1 }] },
    { id: "l", title: "", kind: "lanes", keys, lanes: [{ label: HOSTILE, rows: [[{ ...range, key: 0 }]] }] },
  ];
  const page = reportPage({
    title: HOSTILE,
    header: dataTable([HOSTILE], [[HOSTILE], { heading: HOSTILE }]),
    sections: [
      { id: "plots", title: HOSTILE, body: plotGroup(axis, plots) },
      { id: "absent", title: "Absent", body: null },
    ],
  });
  onlyOwnScripts(page);
  assert.equal(/<script>alert|<b>bold|Absent/.test(page), false);
});

test("the time axis covers a fault that outlasts the last phase", () => {
  const events = [
    { atNs: 0, kind: "phase-started", phase: "p" },
    { atNs: 2e9, kind: "fault-injected", fault: "f", members: [], description: "" },
    { atNs: 5e9, kind: "phase-ended", phase: "p" },
    { atNs: 65e9, kind: "fault-healed", fault: "f" },
  ] as const;
  assert.equal(timeAxis({ events, samples: { durationNs: 70e9, startedAt: "" }, verdict: { checks: [] } }).to, 65e9);
});

/** A compact plot over the first days of 1970, with a note at each of these days. */
function trend(days: number, notes: Readonly<Record<number, string>> = {}): string {
  const marks = Object.entries(notes).map(([day, label]) => ({ at: Number(day), kind: "note", label }) as const);
  const series = [{ label: "ts", colour: "red", points: [[1, 1] as const] }];
  const plot = { id: "trend", title: "trend", kind: "lines", unit: "count", series } as const;
  return plotGroup({ id: "days", unit: "date", from: 0, to: days, marks }, [plot], { compact: true })?.markup ?? "";
}

test("without a script, labels that would overlap in a compact plot get a row each", () => {
  assert.equal(trend(100, { 10: "the plan changed", 30: "+20 % ts" }).match(/labels of-notes/g)?.length, 2);
});

test("adjacent lines with the same label share it", () => {
  assert.equal(trend(100, { 10: "new host", 11: "new host", 70: "new host" }).match(/>new host</g)?.length, 2);
});

test("the ticks of a few days are dates", () => {
  assert.deepEqual(trend(2).match(/(?<=>)(\d Jan|\d\d:\d\d)(?=<)/g), ["1 Jan", "2 Jan", "3 Jan"]);
});

test("a burst above the ceiling does not extend the axis, and gets an arrow", () => {
  const points = [30, 70, 30, 500, 900, 30].map((rate, i) => [i / 2, rate] as const);
  const series = [{ label: "put", colour: "red", points }];
  const plot = { id: "rate", title: "rate", kind: "lines", unit: "per-second", series, ceiling: 40 } as const;
  const markup = plotGroup({ id: "time", unit: "time", from: 0, to: 3 }, [plot])?.markup ?? "";
  assert.equal(markup.match(/(?<=px">)\w+\/s(?=<)/g)?.at(-1), "40/s");
  assert.deepEqual(markup.match(/▲.*?(?=<\/span>)/g), ["▲", "▲<b>900/s</b>"]);
});
