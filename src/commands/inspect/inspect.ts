/** `faultline inspect <data-dir>`: prints a member's WAL records and snapshots. */

import { existsSync } from "node:fs";
import { EXIT } from "../../harness/model/exit.ts";
import { plural } from "../../harness/model/format.ts";
import { type Command, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { argument } from "../shared/option.ts";
import { jsonOption } from "../shared/options.ts";
import { print } from "../shared/print.ts";
import { type Inspection, inspectMember, memberFolderOf } from "./read.ts";

/** The directory may be in use or corrupt; corruption gives exit code 69. */
export const INSPECT: Command = defineCommand({
  name: "inspect",
  options: {
    path: argument("<data-dir>", "the data directory of an etcd-ts member"),
    json: jsonOption("print the result as JSON"),
  },
  async run({ path, json }) {
    const inspection = await inspected(path);
    await print(json ? JSON.stringify(inspection, null, 2) : textOf(inspection));
    if (inspection.error !== null) throw new CommandError(`${path}: ${inspection.error}`, EXIT.environment);
    return EXIT.pass;
  },
});

async function inspected(path: string): Promise<Inspection> {
  if (!existsSync(path)) throw new CommandError(`${path} does not exist: expected a member's data directory`);
  const folder = memberFolderOf(path);
  if (folder === null) throw new CommandError(`${path} is not a data directory: member/wal not found`);
  try {
    return await inspectMember(folder);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") throw new CommandError(`${path} changed while being read: try again`, EXIT.environment);
    if (code !== undefined) throw new CommandError(`cannot read ${path}: ${message}`, EXIT.environment);
    throw error;
  }
}

export function textOf(inspection: Inspection): string {
  const { cluster, member, segments, records, snapshots } = inspection;
  const lines = [member === null ? "no WAL" : `member ${member} of cluster ${cluster}`];
  for (const { file, firstIndex, bytes } of segments) {
    lines.push("", `${file}  from index ${firstIndex}, ${bytes} bytes`, row(HEADINGS));
    for (const each of records) {
      if (each.segment !== file) continue;
      const { offset, batch, kind, index, term } = each;
      lines.push(row([offset, batch, kind, index, term, each.bytes, each.what]));
    }
  }
  lines.push("", endOf(inspection), "");
  if (snapshots.length === 0) lines.push("no snapshots");
  for (const { file, kind, index, term, bytes } of snapshots) {
    const place = index === null ? "" : `  index ${index}, term ${term}`;
    lines.push(`${file}  ${kind}${place}, ${bytes} bytes`);
  }
  return lines.join("\n");
}

const HEADINGS = ["offset", "batch", "kind", "index", "term", "bytes", "content"];
const WIDTHS = [10, 8, 10, 9, 6, 8];

function row(cells: readonly (string | number)[]): string {
  return cells
    .map((cell, i) => (i === cells.length - 1 ? `${cell}` : `${cell}`.padStart(WIDTHS[i] as number)))
    .join("  ");
}

function endOf({ end, records }: Inspection): string {
  const count = plural(records.length, "record");
  if (end === null) return `${count} before the corruption`;
  if (end.kind === "torn")
    return `${count}; incomplete batch at offset ${end.offset}: being written, or torn (a restart truncates ${end.droppedBytes} bytes)`;
  return `${count}; the WAL ends at offset ${end.offset}`;
}
