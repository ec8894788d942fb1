/**
 * Translates positions in a bundle to positions in the source, for log lines, stack traces and CPU profiles. It
 * searches a table next to the bundle, because parsing a source map of that size blocks the event loop for over 100 ms.
 *
 * The table has the number of the bundle's lines; the index of each line's first row, and then the number of rows; the
 * rows in the bundle's order; and the source files as JSON, relative to the bundle.
 */
import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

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
/** The offsets of a row's fields, which have 16 bits each. */
const AT = { column: 0, source: 2, sourceLine: 4, sourceColumn: 6 } as const;
const ROW_BYTES = 8;

export function positionsFile(bundle: string): string {
  return `${bundle}.positions`;
}

/** `mappings` are in the bundle's order. Throws RangeError if a number does not fit its field. */
export function encodePositions(sources: readonly string[], mappings: readonly Mapping[]): Uint8Array {
  const lines = (mappings.at(-1)?.line ?? -1) + 1;
  const head = Buffer.alloc(COUNT_BYTES * (lines + 2));
  head.writeUInt32LE(lines);
  let first = 0;
  for (let line = 0; line <= lines; line++) {
    while ((mappings[first]?.line ?? lines) < line) first++;
    head.writeUInt32LE(first, COUNT_BYTES * (line + 1));
  }
  const rows = Buffer.alloc(mappings.length * ROW_BYTES);
  for (const [row, mapping] of mappings.entries())
    for (const field of ["column", "source", "sourceLine", "sourceColumn"] as const)
      rows.writeUInt16LE(mapping[field], row * ROW_BYTES + AT[field]);
  return Buffer.concat([head, rows, Buffer.from(JSON.stringify(sources))]);
}

interface Table {
  readonly lines: number;
  readonly firstRows: Buffer;
  readonly rows: Buffer;
  readonly sources: readonly string[];
}

/** The table of each bundle that was asked for; null if it is unreadable. */
const tables = new Map<string, Table | null>();
/** The path of the running bundle. V8 names the path at which its code cache was built, even if it has moved since. */
let ownBundle = "";

/** Returns `position` itself if it is not in a bundle, or in code that the bundler generated. Never throws. */
export function sourcePosition(position: Position): Position {
  const { line, column } = position;
  if (!position.file.endsWith(BUNDLE_SUFFIX)) return position;
  const file = basename(position.file) === basename(ownBundle) ? ownBundle : position.file;
  if (!tables.has(file)) tables.set(file, readTable(file));
  const table = tables.get(file);
  if (!table || line < 0 || line >= table.lines) return position;
  const { firstRows, rows, sources } = table;
  const first = firstRows.readUInt32LE(COUNT_BYTES * line);
  let after = firstRows.readUInt32LE(COUNT_BYTES * (line + 1));
  while (after > first && rows.readUInt16LE((after - 1) * ROW_BYTES + AT.column) > column) after--;
  if (after === first) return position;
  const at = (after - 1) * ROW_BYTES;
  return {
    file: join(dirname(file), sources[rows.readUInt16LE(at + AT.source)] ?? ""),
    line: rows.readUInt16LE(at + AT.sourceLine),
    column: rows.readUInt16LE(at + AT.sourceColumn) + column - rows.readUInt16LE(at + AT.column),
  };
}

function readTable(bundle: string): Table | null {
  try {
    const bytes = readFileSync(positionsFile(bundle));
    const lines = bytes.readUInt32LE();
    const rowsAt = COUNT_BYTES * (lines + 2);
    const sourcesAt = rowsAt + bytes.readUInt32LE(rowsAt - COUNT_BYTES) * ROW_BYTES;
    return {
      lines,
      firstRows: bytes.subarray(COUNT_BYTES, rowsAt),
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

/** Makes all stack traces of this process name source files instead of the running `bundle`. */
export function mapStackTraces(bundle: string): void {
  ownBundle = bundle;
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
