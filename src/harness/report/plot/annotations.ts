/** Draws an axis's bands and marks, with their labels in rows above the plot so that they never cover the data. */
import { type Html, html } from "../document/html.ts";
import { extent, overlaps } from "./layer.ts";
import type { Axis, Band, Mark } from "./model.ts";
import { clamp, percent, positionOf, type Scale } from "./scale.ts";

/** In pixels, as in the style sheet. */
const ROW_HEIGHT = 16;
const BAND_ROWS_MAX = 3;
/** The share of a plot's width that one character of a label takes on a desktop screen. */
const CHARACTER = 0.007;
/** A label that would leave the previous one less than this share of the width is dropped. */
const LABEL_SPACING = 0.04;
/** With more bands or notes in view, one label counts them, and the notes' lines are left out. */
const LABELS_MAX = 20;

interface Label {
  readonly position: number;
  readonly label: string;
  readonly target?: string | undefined;
}

/** `above` precedes the plot's area. `behind` goes into it, and reaches up to its labels. */
export function annotations(
  axis: Partial<Pick<Axis, "unit" | "bands" | "marks">>,
  view: Scale,
): { readonly above: readonly Html[]; readonly behind: readonly Html[] } {
  const bands = (axis.bands ?? []).filter((band) => overlaps(band, view));
  const inView = (axis.marks ?? []).filter(({ at }) => at >= view.from && at <= view.to);
  const noteCount = inView.filter(({ kind }) => kind === "note").length;
  const marks = noteCount > LABELS_MAX ? inView.filter(({ kind }) => kind === "alert") : inView;
  const counted = (count: number, noun: string): readonly Label[] => [
    { position: 0, label: `${count} ${noun}: zoom in to tell them apart` },
  ];
  const notes = labelRow(
    "of-notes",
    noteCount > LABELS_MAX
      ? counted(noteCount, axis.unit === "date" ? "changes" : "leader changes")
      : markLabels(marks, "note", view),
  );
  const faults = (bands.length > LABELS_MAX ? [counted(bands.length, "faults")] : bandRows(bands, view)).flatMap(
    (row) => labelRow("of-bands", row),
  );
  const alerts = labelRow("of-alerts", markLabels(marks, "alert", view));
  const above = [...alerts, ...faults, ...notes];
  const rows = {
    note: notes.length,
    band: bands.length > LABELS_MAX ? 0 : notes.length + faults.length,
    alert: above.length,
  };
  const element = (kind: keyof typeof rows, place: string): Html =>
    html`<i class="${kind}" style="${place};top:-${rows[kind] * ROW_HEIGHT}px"></i>`;
  return {
    above,
    behind: [
      ...bands.map((band) => element("band", extent(view, band))),
      ...marks.map(({ kind, at }) => element(kind, `left:${percent(positionOf(view, at))}`)),
    ],
  };
}

/** Puts each label in the first row that has room for it, or else in the one that has the most. */
function bandRows(bands: readonly Band[], view: Scale): readonly (readonly Label[])[] {
  const rows: Label[][] = [];
  const free = (row: readonly Label[]): number => endOf(row.at(-1) as Label);
  for (const { from, label } of bands) {
    const position = clamp(positionOf(view, from));
    let row = rows.find((each) => free(each) <= position);
    if (row === undefined && rows.length >= BAND_ROWS_MAX) row = rows.reduce((a, b) => (free(a) <= free(b) ? a : b));
    if (row === undefined) rows.push([{ position, label }]);
    else if (position - (row.at(-1) as Label).position >= LABEL_SPACING) row.push({ position, label });
  }
  return rows;
}

/** Skips a label that would repeat the previous one or leave it no room. */
function markLabels(marks: readonly Mark[], kind: Mark["kind"], view: Scale): readonly Label[] {
  const kept: Label[] = [];
  for (const { at, label, target } of marks.filter((mark) => mark.kind === kind)) {
    const [position, last] = [positionOf(view, at), kept.at(-1)];
    if (last === undefined || (last.label !== label && position - last.position >= LABEL_SPACING))
      kept.push({ position, label, target });
  }
  return kept;
}

function endOf({ position, label }: Label): number {
  return position + (label.length + 2) * CHARACTER;
}

/** Each label reaches up to the next one, where CSS truncates it. The last one moves left if it would not fit. */
function labelRow(kind: string, labels: readonly Label[]): readonly Html[] {
  if (labels.length === 0) return [];
  const lefts = labels.map(({ position, label }, i) => {
    if (i < labels.length - 1) return percent(position);
    const earliest = i === 0 ? 0 : ((labels[i - 1] as Label).position + position) / 2;
    return `clamp(${percent(earliest)},100% - ${label.length + 2}ch,${percent(position)})`;
  });
  const cells = labels.map(({ label, target }, i) => {
    const style = `left:${lefts[i]};right:calc(100% - ${lefts[i + 1] ?? "100%"})`;
    return html`<span style="${style}">${target === undefined ? label : html`<a href="#${target}">${label}</a>`}</span>`;
  });
  return [html`<div class="labels ${kind}">${cells}</div>`];
}
