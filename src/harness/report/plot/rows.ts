/** Places labels at their bars, and arranges them in rows so that none is cut or covered. */
import type { Range } from "./model.ts";
import { clamp, percent, positionOf, type View, widthOf } from "./scale.ts";

/** `from` and `to` are the positions that an item takes with its label, and `style` is the label's CSS. */
export interface Placed<Item> extends Range {
  readonly item: Item;
  readonly style: string;
}

/** A label starts with its bar. If it would then leave the plot, it ends with the bar, or else with the plot. */
export function placeLabel<Item extends Range & { readonly label: string }>(item: Item, view: View): Placed<Item> {
  const [left, right] = [clamp(positionOf(view, item.from)), clamp(positionOf(view, item.to))];
  const width = widthOf(view, item.label);
  if (left + width <= 1)
    return {
      item,
      from: left,
      to: Math.max(right, left + width),
      style: `left:${percent(left)};max-width:${percent(1 - left)}`,
    };
  const end = right >= width ? right : 1;
  return {
    item,
    from: Math.min(left, end - width),
    to: end,
    style: `right:${percent(1 - end)};max-width:${percent(end)}`,
  };
}

/** Puts each range in the first row that has room for it. `rest` has those that would need more than `rowsMax`. */
export function packRows<Item extends Range>(
  items: readonly Item[],
  rowsMax: number,
): { rows: Item[][]; rest: Item[] } {
  const [rows, rest]: [Item[][], Item[]] = [[], []];
  for (const item of items) {
    const row = rows.find((each) => (each.at(-1) as Item).to <= item.from);
    if (row !== undefined) row.push(item);
    else if (rows.length < rowsMax) rows.push([item]);
    else rest.push(item);
  }
  return { rows, rest };
}
