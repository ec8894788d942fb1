/** The `-w table` output format. */
import { alignLeft, alignRight, widthOf } from "../base/columns.ts";
import type { Context } from "./context.ts";

/** The left, inner and right corners of each rule, and the lines between them. */
const BORDERS = {
  "3.4": { top: "+++", middle: "+++", bottom: "+++", across: "-", down: "|" },
  "3.7": { top: "┌┬┐", middle: "├┼┤", bottom: "└┴┘", across: "─", down: "│" },
} as const;

/** Prints a table in the style of Go's etcdctl: titles centred, cells right-aligned. */
export function printTable(context: Context, titles: readonly string[], rows: readonly (readonly string[])[]): void {
  const { top, middle, bottom, across, down } = BORDERS[context.flags.compat];
  const widths = titles.map((title, i) => Math.max(widthOf(title), ...rows.map((row) => widthOf(row[i] ?? ""))));
  const rule = ([left, inner, right]: string): string =>
    `${left}${widths.map((width) => across.repeat(width + 2)).join(inner)}${right}`;
  const draw = (cells: readonly string[], align: (text: string, width: number) => string): string =>
    `${down}${widths.map((width, i) => ` ${align(cells[i] ?? "", width)} `).join(down)}${down}`;
  context.lines([rule(top), draw(titles, centre)]);
  if (rows.length > 0) context.line(rule(middle));
  for (const row of rows) context.line(draw(row, alignRight));
  context.line(rule(bottom));
}

function centre(text: string, width: number): string {
  const left = Math.floor((width - widthOf(text)) / 2);
  return " ".repeat(left) + alignLeft(text, width - left);
}
