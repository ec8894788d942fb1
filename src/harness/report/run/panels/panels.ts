/** The charts of a run with faults, with a line for the members that served alike: a few to open on, and all below. */

import { capitalize, clip, plural } from "../../../model/format.ts";
import {
  comparedKinds,
  kindsInBothModes,
  OPERATION_CLASSES,
  OPERATIONS,
  type OperationClass,
  readClasses,
  readModeOf,
} from "../../../model/operations.ts";
import type { TimeBucket } from "../../../model/samples.ts";
import type { StoredRun } from "../../../model/stored-run.ts";
import { type Html, html } from "../../document/html.ts";
import { keysOf } from "../../plot/draw.ts";
import { plotGroup } from "../../plot/figure.ts";
import { overlaps } from "../../plot/layer.ts";
import type { Axis, Band, LinePlot } from "../../plot/model.ts";
import type { ReadFindings } from "../../service/members.ts";
import { faultPeriodsOf } from "../../service/periods.ts";
import { READ_NOUNS } from "../../text/measured/read-cost.ts";
import type { Featured } from "../lead-plots.ts";
import { classesOf, WATCH_LABEL } from "../periods.ts";
import { faultBands } from "../time-axis.ts";
import { loadedSpans, type MemberGroup, memberGroups } from "./groups.ts";
import { classPlots, deliveryPlots } from "./plots.ts";

/** With the watches, these fill two rows. The two modes of ranges get one more. */
const CLASSES_MAX = 3;
const LEADING_MAX = 4;
const LEADING_HEIGHT = 190;
const NAMED_FAULTS_MAX = 2;
const NAME_MAX_CHARACTERS = 40;
const DESCRIPTION_MAX_CHARACTERS = 120;

export const PANEL_STYLE = `
.panels { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 520px), 1fr)); gap: 8px; }
.panel { background: var(--card); border: 1px solid var(--line); border-radius: 8px; min-width: 0; padding: 8px 0 4px; }
.panel > h3 { margin: 0 12px; } .panel > h3::first-letter, .leading .plot h3::first-letter { text-transform: uppercase; }
.panel .plots.compact { grid-template-columns: repeat(auto-fit, minmax(240px, 1fr)); margin: 0; border: 0; }
.panel .plot { padding: 0 16px 0 4px; --gutter: 50px; } .panel figcaption { margin: 0 8px 10px; }
.panel .plot h3 { font-size: 13px; font-weight: 400; color: var(--soft); }
:is(.panel, .leading .plot) :is(.keys, .labels) { display: none; } :is(.panel, .leading) .canvas svg { clip-path: inset(-1px -1px -4px); }
.leading .plots.compact { margin: 0; }
@media screen and (min-width: 560px) { .leading .plots.compact:has(> :nth-child(4)) { grid-template-columns: repeat(2, 1fr); } }
@media screen and (min-width: 1000px) { .leading .plots.compact:has(> :nth-child(4)) { grid-template-columns: repeat(4, 1fr); } }
 .leading .plot { padding: 8px 20px 4px 10px; --gutter: 46px; } .leading .canvas .curve { stroke-width: 2; }
.leading figcaption { margin: 0 0 12px 4px; } .leading .plot h3 { display: block; }
.panel-keys .keys { margin: 8px 0 6px; } .panel-keys .election { margin-right: 12px; white-space: nowrap; } .panel-keys .keys .band { height: 12px; background: var(--band); border-top: 2px solid var(--band-edge); vertical-align: -1px; }
.panel-keys .keys .note { width: 0; height: 12px; border: 0; border-left: 1px dashed; vertical-align: -1px; }
`;

type JudgedRun = StoredRun & { readonly verdict: ReadFindings };

/** Each list of plots has a rate, and then a latency or a lag. */
interface Panels {
  readonly axis: Axis;
  readonly legend: Html;
  readonly requests: readonly { readonly name: OperationClass; readonly plots: readonly LinePlot[] }[];
  readonly watches: readonly LinePlot[];
}

/**
 * What the first screen shows of the faults: what the two read modes cost, who stopped serving, and how far the
 * watchers fell behind. Without both modes, each class has its rate. A featured class comes first. Null without panels.
 */
export function leadPanels(run: JudgedRun, whole: Axis, featured?: Featured): Html | null {
  const panels = panelsOf(run, { ...whole, id: "leading" }, featured?.what);
  if (panels === null) return null;
  const titled = (plot: LinePlot | undefined, title: string, caption: string): readonly LinePlot[] =>
    plot === undefined || keysOf(plot).length === 0
      ? []
      : [{ ...plot, id: `leading-${plot.id}`, title, caption, height: LEADING_HEIGHT }];
  const shown = panels.requests.map(({ name }) => name);
  const plotsOf = (name: OperationClass): readonly LinePlot[] =>
    panels.requests.find((one) => one.name === name)?.plots ?? [];
  const rateOf = (name: OperationClass): readonly LinePlot[] =>
    titled(plotsOf(name)[0], plainTitle(name, shown), "successes per member");
  const latencyOf = (name: OperationClass): readonly LinePlot[] =>
    titled(plotsOf(name)[1], plainTitle(name, shown), "mean latency of successes");
  const modes = kindsInBothModes(shown).slice(0, 1).flatMap(readClasses);
  const covers = latencyRange(modes.flatMap(latencyOf));
  const costs = modes.flatMap(latencyOf).map((plot) => ({ ...plot, covers }));
  const first = shown.filter((name) => name === featured?.what);
  const requests = [
    ...first.flatMap((name) => (featured?.isLatency && !modes.includes(name) ? latencyOf(name) : [])),
    ...first.flatMap(rateOf),
    ...costs,
    // The latencies already show whether serializable reads went on.
    ...shown.filter((name) => !first.includes(name) && name !== modes[1]).flatMap(rateOf),
    ...(shown.length === 1 && featured?.isLatency !== true ? shown.flatMap(latencyOf) : []),
  ];
  const [, lag] = panels.watches;
  const watches = titled(lag, "Lag of the watchers", lag?.title ?? "");
  const room = LEADING_MAX - (featured === undefined ? watches.length : 0);
  const plots = [...requests.slice(0, room), ...watches].slice(0, LEADING_MAX);
  const charts = plotGroup(panels.axis, plots, { compact: true });
  return charts && html`<div class="leading">${panels.legend}${charts}</div>`;
}

/** A title of the first screen, whose reader may not know etcd's names for its requests. */
function plainTitle(name: OperationClass, shown: readonly OperationClass[]): string {
  const { read, label } = OPERATIONS[name];
  if (read !== null && comparedKinds(shown).includes(read))
    return `${capitalize(readModeOf(name))} ${READ_NOUNS[read]}s`;
  return name === "put" ? "Writes (put)" : label;
}

/** A panel each for the read modes, the writes and the watches, with their rates and their latencies. */
export function faultPanels(run: JudgedRun, whole: Axis): Html | null {
  const panels = panelsOf(run, { ...whole, id: "panels" });
  if (panels === null) return null;
  const { axis, legend, requests, watches } = panels;
  const covers = latencyRange(requests.flatMap(({ plots }) => plots));
  const labelled = requests.map(({ name, plots }) => ({ label: OPERATIONS[name].label, plots }));
  const shown = [...labelled, { label: WATCH_LABEL, plots: watches }].flatMap(({ label, plots }) => {
    const scaled = plots.map((plot) => (plot.log ? { ...plot, covers } : plot));
    const charts = plotGroup(axis, scaled, { compact: true });
    return charts === null ? [] : html`<div class="panel"><h3>${label}</h3>${charts}</div>\n`;
  });
  return shown.length === 0 ? null : html`${legend}<div class="panels">${shown}</div>`;
}

/** Null if no fault met the measured load, and for runs of releases up to 0.4.0, which lack the data. */
function panelsOf(run: JudgedRun, whole: Axis, featured?: string): Panels | null {
  const { samples, charted, events } = run;
  const { overview } = samples;
  const buckets = charted.buckets.filter(({ loop }) => loop === overview?.loop);
  const [first] = buckets;
  if (overview?.conditions?.faults === undefined || first?.completed?.successes === undefined) return null;
  const timeline = { ...charted, buckets };
  const axis = { ...whole, from: first.startNs, to: (buckets.at(-1) as TimeBucket).endNs };
  const groups = memberGroups(
    run,
    faultPeriodsOf(samples, run.verdict).filter(({ summary }) => summary.loop === overview.loop),
  );
  const spans = loadedSpans(events);
  const sent = classesOf([overview.conditions.faults]);
  const classes = new Set([
    ...OPERATION_CLASSES.filter((name) => name === featured),
    // The first screen has room for two classes, which say most if they are the two modes of one read.
    ...kindsInBothModes(sent).flatMap(readClasses),
    ...sent,
  ]);
  const faults = faultBands(events, samples.durationNs).filter((band) => overlaps(band, axis));
  return {
    axis,
    legend: legendOf(groups, axis, onlyFaultText(events) ?? faultNames(faults), faults.length),
    requests: shownClasses([...classes]).map((name) => ({ name, plots: classPlots(name, timeline, groups, spans) })),
    watches: deliveryPlots(timeline, groups, spans),
  };
}

/** The first classes, and the last, which is usually a write. */
function shownClasses(all: readonly OperationClass[]): readonly OperationClass[] {
  const shownMax = CLASSES_MAX + 2 * (comparedKinds(all).length - 1);
  return all.filter((_, i) => i < shownMax - 1 || i === all.length - 1);
}

/** The latencies share a scale, so that the read modes can be compared by eye. */
function latencyRange(plots: readonly LinePlot[]): readonly number[] {
  const points = plots.filter(({ log }) => log).flatMap(({ series }) => series.flatMap(({ points }) => points));
  const values = points.flatMap(([, ns]) => ns ?? []);
  return values.length === 0 ? [] : [Math.min(...values), Math.max(...values)];
}

/** What the run's only fault did, which its name need not say. Null if the run had none, or several. */
export function onlyFaultText(events: StoredRun["events"]): string | null {
  const [only, ...others] = events.filter((event) => event.kind === "fault-injected");
  if (only === undefined || others.length > 0 || only.description === "") return null;
  return clip(`${only.fault}: ${only.description}`, DESCRIPTION_MAX_CHARACTERS);
}

function faultNames(faults: readonly Band[]): string {
  const names = [...new Set(faults.map(({ label }) => label))].map((name) => clip(name, NAME_MAX_CHARACTERS));
  return names.length > NAMED_FAULTS_MAX ? plural(faults.length, "fault") : names.join(", ");
}

/** One legend for all panels, which are too narrow for labels of their own. */
function legendOf(groups: readonly MemberGroup[], axis: Axis, faultText: string, faults: number): Html {
  const hasElection = axis.marks?.some(({ kind, at }) => kind === "note" && overlaps({ from: at, to: at }, axis));
  const election = hasElection ? html`<span class="election"><i class="note"></i>new leader</span> ` : null;
  const fault = axis.bands?.length
    ? html`<i class="band"></i>${faultText}`
    : html`${plural(faults, "fault")}, too many to draw`;
  // The marks wrap as one item, with the long text last, so that the short one is never left on a line of its own.
  const keys = [
    ...groups.map(({ label, colour }) => html`<i style="color:${colour}"></i>${label}`),
    html`${election}${fault}`,
  ];
  return html`<div class="panel-keys of-lines"><ul class="keys">${keys.map((key) => html`<li>${key}</li>`)}</ul></div>`;
}
