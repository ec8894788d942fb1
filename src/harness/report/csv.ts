/** Writes a run's metrics and time series as CSV files, for spreadsheets and data frames. */

import { join } from "node:path";
import { replaceFile } from "../../env/node/replace-file.ts";
import { metricsOf } from "../metrics/metrics.ts";
import { faultSpans } from "../model/fault-spans.ts";
import type { OperationClass } from "../model/operations.ts";
import type { BucketSummary } from "../model/samples.ts";
import type { Durations, ServerSamples } from "../model/server.ts";
import type { StoredRun } from "../model/stored-run.ts";
import { redact } from "../secrets/known.ts";
import { addSecretsOfRun } from "../stored/quoted-secrets.ts";
import { readRun } from "../stored/read-run.ts";
import { readServer, readVerdict } from "../stored/run-files.ts";

type Row = readonly (string | number | null | undefined)[];

/**
 * The places where a spreadsheet could start a formula: a text's beginning, and after each character that some locales
 * and importers take for the end of a cell, quoted or not.
 */
const FORMULA = /(^|[;\t\r\n])(?=[ "]*[=+\-@＝＋－＠])/g;

/** RFC 4180 text. An apostrophe precedes whatever could be read as a formula, and a missing value is an empty cell. */
export function csvText(rows: readonly Row[]): string {
  const cell = (value: Row[number]): string => {
    if (typeof value !== "string") return Number.isFinite(value) ? String(value) : "";
    const text = value.replace(FORMULA, "$1'");
    return /^[\w.+-]*$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
  };
  return rows.map((row) => `${row.map(cell).join(",")}\r\n`).join("");
}

/** Writes the files into the folder of a finished run, and returns their paths. Throws as `readRun` does. */
export function writeCsv(folder: string): readonly string[] {
  const run = readRun(folder);
  const metrics = metricsOf(run.samples, readVerdict(folder));
  const tables = {
    metrics: [
      ["metric", "value", "unit", "samples", "caveat"],
      ...metrics.map(({ name, value, unit, samples: count, caveat }) => [name, value, unit, count, caveat]),
    ],
    requests: requestRows(run),
    members: memberRows(readServer(folder) ?? { members: [] }),
  };
  addSecretsOfRun(folder);
  return Object.entries(redact(tables)).map(([name, rows]) => {
    const file = join(folder, `${name}.csv`);
    replaceFile(file, csvText(rows));
    return file;
  });
}

/** A row for each class, and then for each member, in each slice of time. */
function requestRows({ timeline, events }: StoredRun): readonly Row[] {
  const spans = faultSpans(events);
  const faultsIn = (startNs: number, endNs: number): string =>
    spans.flatMap(({ name, fromNs, toNs }) => (fromNs < endNs && (toNs ?? endNs) > startNs ? name : [])).join("+");
  const cells = ({ ok, errors, p50Ns, p99Ns }: BucketSummary): Row => [ok, errors, p50Ns, p99Ns];
  const header = [
    "start_ns",
    "end_ns",
    "phase",
    "faults",
    "class",
    "member",
    "ok",
    "errors",
    "p50_ns",
    "p99_ns",
    "completed_ok",
  ];
  const rows = timeline.buckets.flatMap(({ startNs, endNs, phase, classes, members, completed }) => {
    const slice = [startNs, endNs, phase, faultsIn(startNs, endNs)];
    return [
      ...Object.entries(classes).map(([name, summary]) => [
        ...slice,
        name,
        "all",
        ...cells(summary),
        completed && (completed.classes[name as OperationClass]?.ok ?? 0),
      ]),
      ...members.map((summary, i) => [
        ...slice,
        "all",
        timeline.members[i],
        ...cells(summary),
        completed?.members[i]?.ok,
      ]),
    ];
  });
  return [header, ...rows];
}

/** A row for each value, because a member's two series have different times. */
function memberRows({ members }: ServerSamples): readonly Row[] {
  const meanNs = (durations?: Durations): number | undefined =>
    durations && Math.round((durations.sumSeconds * 1e9) / durations.count);
  const rows = members.flatMap(({ member, process, metrics }) => {
    const samples = [
      ...process.map(({ startNs, endNs, cpuSeconds, residentBytes }) => {
        const values = { cpu_cores: (cpuSeconds * 1e9) / (endNs - startNs), resident_bytes: residentBytes };
        return { startNs, endNs, values };
      }),
      ...metrics.map(({ startNs, endNs, role, ...one }) => {
        const values = {
          is_leader: role && Number(role === "leader"),
          db_bytes: one.dbBytes,
          db_in_use_bytes: one.dbInUseBytes,
          pending_proposals: one.pendingProposals,
          wal_fsync_mean_ns: meanNs(one.walFsync),
          backend_commit_mean_ns: meanNs(one.backendCommit),
        };
        return { startNs, endNs, values };
      }),
    ];
    return samples.flatMap(({ startNs, endNs, values }) =>
      Object.entries(values).flatMap(([name, value]) =>
        Number.isFinite(value) ? [[startNs, endNs, member, name, value]] : [],
      ),
    );
  });
  return [["start_ns", "end_ns", "member", "series", "value"], ...rows];
}
