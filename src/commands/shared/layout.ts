/** Lays out paragraphs, facts and tables for a terminal. Every width is in columns, and may be infinite. */

import { alignLeft, widthOf } from "../../base/columns.ts";
import { type Fact, isListing, styled, type Text, type TextBlock } from "../../harness/report/document/result.ts";
import { formatTable, paint } from "./table.ts";

const STYLE_COLOURS = { good: "green", bad: "red", warning: "yellow", soft: null, code: null } as const;
/** The least width of a fact's name with its padding. Scripts match the line "report   PATH". */
export const NAME_WIDTH_MIN = 9;
/** Prose is not squeezed into fewer columns than this. */
const PROSE_WIDTH_MIN = 20;
const GAP = 2;
/** A space at which a line may break: any but the one between a number and its unit. */
const BREAK = / (?!(?<=\d )(?:%|(?:[nµm]?s|min|h|[KMGT]?i?B)\b))/;

/** The width of standard output. A file or a pipe has no limit, so that scripts get each sentence on one line. */
export function terminalWidth(): number {
  const { isTTY, columns } = process.stdout;
  return isTTY && columns > 0 ? columns : Number.POSITIVE_INFINITY;
}

/** `text` after `prefix`, broken at words and aligned under its own start. Code stays whole, for pasting. */
export function hanging(prefix: string, text: Text, width: number): string[] {
  const indent = widthOf(prefix);
  return wrapped(text, Math.max(PROSE_WIDTH_MIN, width - indent)).map(
    (line, i) => (i === 0 ? prefix : " ".repeat(indent)) + line,
  );
}

function wrapped(given: Text, width: number): string[] {
  const { text, style = "soft" } = styled(given);
  const lines: string[] = [];
  let lastWidth = 0;
  for (const word of style === "code" ? [oneLine(text)] : oneLine(text).split(BREAK)) {
    const wordWidth = Number.isFinite(width) ? widthOf(word) : 0;
    const fits = lines.length > 0 && lastWidth + 1 + wordWidth <= width;
    lines.push(fits ? `${lines.pop()} ${word}` : word);
    lastWidth = fits ? lastWidth + 1 + wordWidth : wordWidth;
  }
  const colour = STYLE_COLOURS[style];
  return colour === null ? lines : lines.map((line) => paint(line, colour));
}

/** A line break or a tab in a user's text would break a table, or pass for a line of ours. */
function oneLine(text: string): string {
  return text.replaceAll(/[\n\t]/g, " ");
}

/** Facts start with `factIndent`. */
export function blockLines(block: TextBlock, width: number, factIndent = "  "): readonly string[] {
  if (typeof block === "string" || "text" in block) return paragraphLines(block, width);
  return "facts" in block ? factLines(block.facts, width, factIndent) : tableLines(block, width);
}

/** A paragraph keeps its own line breaks and indentation. */
function paragraphLines(paragraph: Text, width: number): readonly string[] {
  const { text, ...rest } = styled(paragraph);
  if (isListing(paragraph)) return text.split("\n");
  return text
    .split("\n")
    .flatMap((line) => hanging(line.replace(/\S.*/s, ""), { ...rest, text: line.trimStart() }, width));
}

function factLines(facts: readonly Fact[], width: number, indent: string): readonly string[] {
  const longest = Math.max(...facts.map(([name]) => widthOf(oneLine(name))));
  const nameWidth = longest < NAME_WIDTH_MIN ? NAME_WIDTH_MIN : longest + GAP;
  return facts.flatMap(([name, value]) => hanging(indent + alignLeft(oneLine(name), nameWidth), value, width));
}

interface LaidOutColumn {
  /** The title comes first. */
  readonly cells: readonly Text[];
  readonly isProse: boolean;
  width: number;
}

/** Wraps the prose of a table that is too wide. If that is not enough, its last columns continue below it. */
function tableLines({ columns, rows }: Extract<TextBlock, { rows: unknown }>, width: number): readonly string[] {
  const all = columns.map((column, i): LaidOutColumn => {
    const { title, kind } = typeof column === "string" ? { title: column, kind: undefined } : column;
    const cells = [title, ...rows.map((row) => row[i] ?? "")];
    return { cells, isProse: i === 0 || kind !== undefined, width: cellsWidth(cells, Number.POSITIVE_INFINITY) };
  });
  for (const column of all.filter(({ isProse }) => isProse).sort((a, b) => b.width - a.width)) {
    const excess = totalWidth(all) - width;
    if (excess > 0) column.width = cellsWidth(column.cells, Math.max(PROSE_WIDTH_MIN, column.width - excess));
  }
  const leading = all.slice(0, 2).filter(({ isProse }) => isProse);
  const names = totalWidth(leading) > width / 2 ? all.slice(0, 1) : leading;
  let part = [...names];
  const parts = [part];
  for (const column of all.slice(names.length)) {
    if (part.length > names.length && totalWidth([...part, column]) > width) {
      part = [...names];
      parts.push(part);
    }
    part.push(column);
  }
  return parts.map(partText).join("\n\n").split("\n");
}

function partText(columns: readonly LaidOutColumn[]): string {
  const rows = (columns[0]?.cells ?? []).flatMap((_, row) => {
    const cells = columns.map((column) => cellLines(column.cells[row] ?? "", column.width));
    const height = Math.max(...cells.map((lines) => lines.length));
    return Array.from({ length: height }, (_, line) => ({
      texts: cells.map((lines) => lines[line] ?? ""),
      cells: line === 0 ? columns.map((column) => styled(column.cells[row] ?? "")) : [],
    }));
  });
  const table = formatTable(
    rows.map(({ texts }) => texts),
    (i) => columns[i]?.isProse === true,
  );
  const lines = table.split("\n").map((line, i) => {
    const cells = rows[i]?.cells ?? [];
    const spanning = cells.find(({ spansRow }) => spansRow);
    if (spanning === undefined) return line;
    return alignLeft(line, totalWidth(columns.slice(0, cells.indexOf(spanning))) + GAP) + oneLine(spanning.text);
  });
  return lines.join("\n");
}

/** A cell that spans its row takes no room in its own column. */
function cellLines(cell: Text, width: number): readonly string[] {
  return styled(cell).spansRow ? [""] : wrapped(cell, width);
}

/** The width that the cells need once they are wrapped at `limit`. A long word can exceed it. */
function cellsWidth(cells: readonly Text[], limit: number): number {
  return cells.flatMap((cell) => cellLines(cell, limit)).reduce((most, line) => Math.max(most, widthOf(line)), 0);
}

function totalWidth(columns: readonly LaidOutColumn[]): number {
  return columns.reduce((sum, { width }) => sum + width + GAP, -GAP);
}
