/**
 * Translates positions in a bundle to positions in the source, for log lines, stack traces and CPU profiles. It
 * searches a table next to the bundle, because parsing a source map of that size blocks the event loop for over 100 ms.
 *
 * The table has the number of the bundle's lines; the offset of each line's first row, and then the size of all rows;
 * the rows in the bundle's order; and the source files as JSON, relative to the bundle. A row is a mapping's `column`,
 * `source`, `sourceLine` and `sourceColumn` as varints, because the tables are megabytes of the installed package. For
 * the same reason, `source` and `sourceLine` are XORed with those of the line's previous row, which they mostly equal.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Lines and columns count from 0. */
export interface Position {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** The bundle's text from `line` and `column` up to the next mapping comes from this place in file number `source`. */
export interface Mapping {
  readonly line: number;
  readonly column: number;
  readonly source: number;
  readonly sourceLine: number;
  readonly sourceColumn: number;
}

const BUNDLE_SUFFIX = ".bundle.js";
const COUNT_BYTES = 4;
/** A varint has seven bits in each byte, lowest first. This bit says that another byte follows. */
const CONTINUES = 0x80;

export function positionsFile(bundle: string): string {
  return `${bundle}.positions`;
}

/** `mappings` are in the bundle's order. */
export function encodePositions(sources: readonly string[], mappings: readonly Mapping[]): Uint8Array {
  const offsets = [0];
  const rows: number[] = [];
  for (const [index, { line, column, source, sourceLine, sourceColumn }] of mappings.entries()) {
    const previous = mappings[index - 1]?.line === line ? mappings[index - 1] : undefined;
    while (offsets.length <= line) offsets.push(rows.length);
    for (let value of [
      column,
      source ^ (previous?.source ?? 0),
      sourceLine ^ (previous?.sourceLine ?? 0),
      sourceColumn,
    ]) {
      for (; value >= CONTINUES; value >>>= 7) rows.push((value % CONTINUES) + CONTINUES);
      rows.push(value);
    }
  }
  const counts = [offsets.length, ...offsets, rows.length];
  const head = Buffer.alloc(COUNT_BYTES * counts.length);
  for (const [index, count] of counts.entries()) head.writeUInt32LE(count, COUNT_BYTES * index);
  return Buffer.concat([head, Buffer.from(rows), Buffer.from(JSON.stringify(sources))]);
}

interface Table {
  readonly lines: number;
  readonly offsets: Buffer;
  readonly rows: Buffer;
  readonly sources: readonly string[];
}

/** The table of each bundle that was asked for; null if it is unreadable. */
const tables = new Map<string, Table | null>();

/** Returns `position` itself if it is not in a bundle, or in code that the bundler generated. Never throws. */
export function sourcePosition(position: Position): Position {
  const { file, line, column } = position;
  if (!file.endsWith(BUNDLE_SUFFIX)) return position;
  if (!tables.has(file)) tables.set(file, readTable(file));
  const table = tables.get(file);
  if (!table || line < 0 || line >= table.lines) return position;
  const mapping = mappingAt(table, line, column);
  if (mapping === undefined) return position;
  return {
    file: join(dirname(file), table.sources[mapping.source] ?? ""),
    line: mapping.sourceLine,
    column: mapping.sourceColumn + column - mapping.column,
  };
}

/** The last mapping of the line that starts at or before `column`. */
function mappingAt({ offsets, rows }: Table, line: number, column: number): Mapping | undefined {
  let at = offsets.readUInt32LE(COUNT_BYTES * line);
  const end = offsets.readUInt32LE(COUNT_BYTES * (line + 1));
  const varint = (): number => {
    const byte = rows[at++] ?? 0;
    return byte < CONTINUES ? byte : byte - CONTINUES + CONTINUES * varint();
  };
  let found: Mapping | undefined;
  while (at < end) {
    const row = {
      line,
      column: varint(),
      source: varint() ^ (found?.source ?? 0),
      sourceLine: varint() ^ (found?.sourceLine ?? 0),
      sourceColumn: varint(),
    };
    if (row.column > column) break;
    found = row;
  }
  return found;
}

function readTable(bundle: string): Table | null {
  try {
    const bytes = readFileSync(positionsFile(bundle));
    const lines = bytes.readUInt32LE();
    const rowsAt = COUNT_BYTES * (lines + 2);
    const sourcesAt = rowsAt + bytes.readUInt32LE(rowsAt - COUNT_BYTES);
    return {
      lines,
      offsets: bytes.subarray(COUNT_BYTES, rowsAt),
      rows: bytes.subarray(rowsAt, sourcesAt),
      sources: JSON.parse(bytes.toString("utf8", sourcesAt)),
    };
  } catch {
    return null;
  }
}

/** The source position of a frame of a stack trace. */
export function positionOfCall(site: NodeJS.CallSite): Position {
  const [line, column] = [(site.getLineNumber() ?? 1) - 1, (site.getColumnNumber() ?? 1) - 1];
  return sourcePosition({ file: site.getFileName() ?? "", line, column });
}

/** Makes all stack traces of this process name source files instead of bundles. */
export function mapStackTraces(): void {
  const format = Error.prepareStackTrace;
  Error.prepareStackTrace = (error, sites) => {
    let stack = String(format?.(error, sites) ?? [error, ...sites].join("\n    at "));
    for (const site of sites) {
      if (!site.getFileName()?.endsWith(BUNDLE_SUFFIX)) continue;
      const { file, line, column } = positionOfCall(site);
      const inBundle = `${site.getFileName()}:${site.getLineNumber()}:${site.getColumnNumber()}`;
      stack = stack.replace(inBundle, () => `${file}:${line + 1}:${column + 1}`);
    }
    return stack;
  };
}
