/** Draws an axis's bands and marks, with their labels in rows above the plot so that they never cover the data. */
import { type Html, html } from "../document/html.ts";
import { extent, overlaps } from "./layer.ts";
import type { Axis, Mark, Range } from "./model.ts";
import { type Placed, packRows, placeLabel } from "./rows.ts";
import { percent, positionOf, type View } from "./scale.ts";

/** A label that finds no room in this many rows is left to the tooltip. */
const ROWS_MAX = 3;
/** With more bands or notes in view, one label counts them, and the notes' lines are left out. */
const LABELS_MAX = 20;

interface Label extends Range {
  readonly label: string;
  readonly target?: string | undefined;
}

/** `above` precedes the plot's area, and `behind` goes into it. With `isExplained`, only alerts get labels. */
export function annotations(
  axis: Partial<Pick<Axis, "unit" | "bands" | "marks">>,
  view: View,
  isExplained = false,
): { readonly above: readonly Html[]; readonly behind: readonly Html[] } {
  const bands = (axis.bands ?? []).filter((band) => overlaps(band, view));
  const inView = (kind: Mark["kind"]): readonly Label[] =>
    (axis.marks ?? [])
      .map((mark) => ({ ...mark, from: mark.at, to: mark.until ?? mark.at }))
      .filter((mark) => mark.kind === kind && mark.to >= view.from && mark.from <= view.to);
  const [notes, alerts] = [inView("note"), inView("alert")];
  const labelled = (kind: string, labels: readonly Label[], noun: string): readonly Html[] =>
    labels.length > LABELS_MAX
      ? [html`<div class="labels ${kind}"><span>${labels.length} ${noun}: zoom in to tell them apart</span></div>`]
      : labelRows(kind, labels, view);
  const line = (kind: Mark["kind"], { from }: Range): Html =>
    html`<i class="${kind}" style="left:${percent(positionOf(view, from))}"></i>`;
  const unrepeated = alerts.filter(({ label }, i) => label !== alerts[i - 1]?.label);
  return {
    above: [
      ...labelRows("of-alerts", unrepeated, view),
      ...(isExplained ? [] : labelled("of-notes", notes, axis.unit === "date" ? "changes" : "leader changes")),
      ...(isExplained ? [] : labelled("of-bands", bands, "faults")),
    ],
    behind: [
      ...bands.map((band) => html`<i class="band" style="${extent(view, band)}"></i>`),
      ...(notes.length > LABELS_MAX ? [] : notes.map((note) => line("note", note))),
      ...alerts.map((alert) =>
        alert.to > alert.from
          ? html`<i class="alert window" style="${extent(view, alert)}"></i>`
          : line("alert", alert),
      ),
    ],
  };
}

/** Each label is on a tab that spans its band or continues its line, so that it cannot be taken for a neighbour's. */
function labelRows(kind: string, labels: readonly Label[], view: View): readonly Html[] {
  const placed = labels.map((one) => placeLabel(one, view));
  // Lines with the same label share it where its copies would pile up.
  const isCopy = (one: Placed<Label>, previous?: Placed<Label>): boolean =>
    one.item.from === one.item.to && one.item.label === previous?.item.label && overlaps(one, previous);
  const { rows } = packRows(
    placed.filter((one, i) => !isCopy(one, placed[i - 1])),
    ROWS_MAX,
  );
  const cell = ({ item, style }: Placed<Label>): Html =>
    html`<i style="${extent(view, item)}"></i><span style="${style}">${item.target === undefined ? item.label : html`<a href="#${item.target}">${item.label}</a>`}</span>`;
  return rows.toReversed().map((row) => html`<div class="labels ${kind}">${row.map(cell)}</div>`);
}
