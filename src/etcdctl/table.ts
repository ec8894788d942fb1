/** The `-w table` output format. */
import { alignLeft, alignRight, widthOf } from "../base/columns.ts";
import type { Context } from "./context.ts";

/** Prints a table in the style of Go's etcdctl: titles centred, cells right-aligned. */
export function printTable(context: Context, titles: readonly string[], rows: readonly (readonly string[])[]): void {
  const widths = titles.map((title, i) => Math.max(widthOf(title), ...rows.map((row) => widthOf(row[i] ?? ""))));
  const rule = ([left, inner, right]: string): string =>
    `${left}${widths.map((width) => "─".repeat(width + 2)).join(inner)}${right}`;
  const draw = (cells: readonly string[], align: (text: string, width: number) => string): string =>
    `│${widths.map((width, i) => ` ${align(cells[i] ?? "", width)} `).join("│")}│`;
  context.lines([rule("┌┬┐"), draw(titles, centre)]);
  if (rows.length > 0) context.line(rule("├┼┤"));
  for (const row of rows) context.line(draw(row, alignRight));
  context.line(rule("└┴┘"));
}

function centre(text: string, width: number): string {
  const left = Math.floor((width - widthOf(text)) / 2);
  return " ".repeat(left) + alignLeft(text, width - left);
}
