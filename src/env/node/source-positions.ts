/**
 * Translates positions in a bundle to positions in the source, for log lines, stack traces and CPU profiles. It
 * searches a table next to the bundle, because parsing a source map of that size blocks the event loop for over 100 ms.
 *
 * The table is a row count, the rows in the bundle's order, and the source files as JSON, relative to the bundle.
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
/** The offsets of a row's fields. `line` has 32 bits, the others 16. */
const AT = { line: 0, column: 4, source: 6, sourceLine: 8, sourceColumn: 10 } as const;
const ROW_BYTES = 12;

export function positionsFile(bundle: string): string {
  return `${bundle}.positions`;
}

/** Throws RangeError if a number does not fit its field. */
export function encodePositions(sources: readonly string[], mappings: readonly Mapping[]): Uint8Array {
  const bytes = Buffer.alloc(COUNT_BYTES + mappings.length * ROW_BYTES);
  bytes.writeUInt32LE(mappings.length);
  for (const [row, mapping] of mappings.entries()) {
    const at = COUNT_BYTES + row * ROW_BYTES;
    bytes.writeUInt32LE(mapping.line, at + AT.line);
    for (const field of ["column", "source", "sourceLine", "sourceColumn"] as const)
      bytes.writeUInt16LE(mapping[field], at + AT[field]);
  }
  return Buffer.concat([bytes, Buffer.from(JSON.stringify(sources))]);
}

interface Table {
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
  if (!table) return position;
  const { rows, sources } = table;
  let after = 0;
  for (let end = rows.length / ROW_BYTES; after < end; ) {
    const middle = (after + end) >>> 1;
    const at = middle * ROW_BYTES;
    if ((rows.readUInt32LE(at + AT.line) - line || rows.readUInt16LE(at + AT.column) - column) <= 0) after = middle + 1;
    else end = middle;
  }
  const at = (after - 1) * ROW_BYTES;
  if (after === 0 || rows.readUInt32LE(at + AT.line) !== line) return position;
  return {
    file: join(dirname(file), sources[rows.readUInt16LE(at + AT.source)] ?? ""),
    line: rows.readUInt16LE(at + AT.sourceLine),
    column: rows.readUInt16LE(at + AT.sourceColumn) + column - rows.readUInt16LE(at + AT.column),
  };
}

function readTable(bundle: string): Table | null {
  try {
    const bytes = readFileSync(positionsFile(bundle));
    const end = COUNT_BYTES + bytes.readUInt32LE() * ROW_BYTES;
    return { rows: bytes.subarray(COUNT_BYTES, end), sources: JSON.parse(bytes.toString("utf8", end)) };
  } catch {
    return null;
  }
}

/** The source position of a frame of a stack trace. */
export function positionOfCall(site: NodeJS.CallSite): Position {
  const [line, column] = [(site.getLineNumber() ?? 1) - 1, (site.getColumnNumber() ?? 1) - 1];
  return sourcePosition({ file: site.getFileName() ?? "", line, column });
}

/** Makes all stack traces of this process name source files instead of a bundle. */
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
