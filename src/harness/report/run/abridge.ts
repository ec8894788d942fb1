/** Keeps the report of a long run small, although it may have thousands of faults, leaders and events. */
import { formatCount } from "../../model/format.ts";
import { type Html, html } from "../document/html.ts";
import type { PlotSpan } from "../plot/model.ts";

/** The most items of one kind that a chart or a table shows one by one. */
export const SHOWN_MAX = 300;

/** The `max` items that are nearest in time to any of the moments, in their original order. */
export function nearestTo<Item>(
  momentsNs: readonly number[],
  items: readonly Item[],
  timeOf: (item: Item) => number,
  max: number = SHOWN_MAX,
): readonly Item[] {
  if (items.length <= max) return items;
  const distancesNs = items.map((item) => Math.min(...momentsNs.map((atNs) => Math.abs(atNs - timeOf(item)))));
  const limitNs = Float64Array.from(distancesNs).sort()[max - 1] as number;
  return items.filter((_, i) => (distancesNs[i] as number) <= limitNs).slice(0, max);
}

/** The spans of a lane, or if they are too many, one for each few in a row. `noun` is a plural. */
export function bundled(spans: readonly PlotSpan[], noun: string): readonly PlotSpan[] {
  const size = Math.ceil(spans.length / SHOWN_MAX);
  if (size <= 1) return spans;
  return Array.from({ length: Math.ceil(spans.length / size) }, (_, i) => {
    const bundle = spans.slice(i * size, (i + 1) * size);
    const first = bundle[0] as PlotSpan;
    if (bundle.length === 1) return first;
    return {
      from: first.from,
      to: Math.max(...bundle.map(({ to }) => to)),
      key: first.key,
      label: `${bundle.length} ${noun}`,
    };
  });
}

/** Says how many items a table leaves out; null if none. */
export function omissionNote(shown: readonly unknown[], all: readonly unknown[], noun: string): Html | null {
  if (shown.length === all.length) return null;
  return html`<p class="soft after">These are ${formatCount(shown.length)} of ${formatCount(all.length)} ${noun}. The file <code>events.jsonl</code> has them all.</p>`;
}
