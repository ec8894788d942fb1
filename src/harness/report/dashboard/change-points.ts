import type { Step, Trend } from "../../metrics/trends/trends.ts";
import { formatChange, formatFigure } from "../format.ts";
import { type Html, html } from "../html.ts";
import { dayOf } from "./text.ts";

/** So many changes are seen at once; the others unfold, up to a limit. */
const OPEN = 6;
const ALL = 200;
/** Of one change, those that moved most. */
const FIGURES = 5;
/** Steps of one change are placed so far from each other. */
const NEAR_MS = 3 * 86_400_000;

interface Place {
  readonly trend: Trend;
  readonly target: string;
  readonly step: Step;
}

/** What got slower or faster, newest first: figures that changed together, of one target or by the machine, are one change. */
export function stepsTable(trends: readonly Trend[]): Html {
  const changes = changesOf(trends);
  if (changes.length === 0)
    return html`<p>No figure has changed its level: that takes at least 3 nights on each side and 3 %.</p>`;
  const older = changes.slice(OPEN, ALL);
  return html`<p>Levels that changed for at least 3 nights and by at least 3 %, somewhere near the day that is named.</p>
${table(changes.slice(0, OPEN))}
${older.length === 0 ? null : html`<details><summary>${older.length} earlier changes</summary>${table(older)}</details>`}`;
}

function changesOf(trends: readonly Trend[]): readonly (readonly [Place, ...Place[]])[] {
  const places = trends
    .flatMap((trend) => trend.lines.flatMap(({ target, steps }) => steps.map((step) => ({ trend, target, step }))))
    .sort((a, b) => timeOf(b) - timeOf(a));
  const changes: [Place, ...Place[]][] = [];
  const newest = new Map<string, [Place, ...Place[]]>();
  for (const place of places) {
    const key = titleOf(place);
    const same = newest.get(key);
    if (same !== undefined && timeOf(same[0]) - timeOf(place) <= NEAR_MS) same.push(place);
    else {
      const change: [Place, ...Place[]] = [place];
      changes.push(change);
      newest.set(key, change);
    }
  }
  return changes;
}

function timeOf({ step }: Place): number {
  return Date.parse(step.first.suiteRun.startedAt);
}

/** Whose change it was, and where to look for its cause. */
function titleOf({ target, step }: Place): string {
  return step.host?.isCause === true ? causeOf(step) : `${target}, ${causeOf(step)}`;
}

export function causeOf({ versions, host: machine }: Step): string {
  if (machine?.isCause === true) return `the machine's own: its ${machine.probe} probe changed, too`;
  return versions === null ? "without a new version" : `between ${versions.before} and ${versions.after}`;
}

function table(changes: readonly (readonly [Place, ...Place[]])[]): Html {
  return html`<div class="scroll"><table class="changes"><thead><tr><th>figure</th><th class="name">of</th><th>before</th><th>after</th><th>change</th></tr></thead>
${changes.map((places) => {
  const largest = [...places].sort((a, b) => sizeOf(b) - sizeOf(a)).slice(0, FIGURES);
  const hidden = places.length - largest.length;
  return html`<tbody><tr class="group"><th colspan="5" scope="rowgroup">${dayOf(places[0].step.first.suiteRun)}: ${titleOf(places[0])}</th></tr>
${largest.map(row)}${hidden === 0 ? null : html`<tr><td colspan="5" class="soft">and ${hidden} more figures</td></tr>`}</tbody>
`;
})}</table></div>`;
}

function sizeOf({ step }: Place): number {
  return Math.abs(Math.log(step.after / step.before));
}

function row({ trend, target, step }: Place): Html {
  const { unit, name } = trend.metric;
  const level = (value: number): string => formatFigure({ value, unit });
  return html`<tr><td><code>${name}</code></td><td class="name">${trend.plan} on ${target}</td><td>${level(step.before)}</td><td>${level(step.after)}</td><td><b class="${stepKind(trend, step)}">${formatChange(step.after / step.before)}</b>${machineNote(step)}</td></tr>
`;
}

/** Whose change it is, and whether for the better. */
export function stepKind(
  { metric: figure }: Trend,
  { before, after, host: machine }: Step,
): "machine" | "worse" | "better" {
  if (machine?.isCause === true) return "machine";
  return after > before === (figure.better === "lower") ? "worse" : "better";
}

/** A machine that changed by less than half as much explains only a part. */
function machineNote({ host: machine }: Step): Html | null {
  if (machine === null || machine.isCause) return null;
  return html` <span class="soft">(machine's ${machine.probe} ${formatChange(machine.ratio)})</span>`;
}
