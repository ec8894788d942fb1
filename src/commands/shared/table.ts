/** Tables and colours for terminal output. */

import { styleText } from "node:util";
import { alignLeft, alignRight, widthOf } from "../../base/columns.ts";

/** By default, aligns the first column left and the others right. A row with a single cell is printed as a heading. */
export function formatTable(
  rows: readonly (readonly string[])[],
  isLeft = (column: number): boolean => column === 0,
): string {
  const widths: number[] = [];
  for (const row of rows)
    if (row.length > 1)
      row.forEach((cell, i) => {
        widths[i] = Math.max(widths[i] ?? 0, widthOf(cell));
      });
  return rows
    .map((row) =>
      row.length === 1
        ? (row[0] as string)
        : row
            .map((cell, i) => (isLeft(i) ? alignLeft : alignRight)(cell, widths[i] as number))
            .join("  ")
            .trimEnd(),
    )
    .join("\n");
}

/**
 * Colours `text`, unless standard output is not a terminal or NO_COLOR is set. Node's own test would let FORCE_COLOR
 * override both, and so colour the logs that a suite keeps of its runs.
 */
export function paint(text: string, colour: "bold" | "red" | "green" | "yellow"): string {
  const wanted = process.stdout.isTTY === true && (process.env["NO_COLOR"] ?? "") === "";
  return wanted ? styleText(colour, text, { validateStream: false }) : text;
}
