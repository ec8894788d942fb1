/** Reads and writes the files of a run folder. */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { readText } from "../../base/text.ts";
import { replaceFile } from "../../env/node/replace-file.ts";
import type { AccountEntry } from "../model/account.ts";
import type { AppRecord } from "../model/app-checks.ts";
import type { RunEvent } from "../model/events.ts";
import { withNames } from "../model/fault-names.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import type { Verdict } from "../model/verdict.ts";
import { withStoredWorkloadKeys, withWorkloadNames } from "../model/workload-keys.ts";
import { shapeTotals } from "./account.ts";
import { RunFileError } from "./run-file-error.ts";
import { type StoredVerdict, typedEvent, typedSamples, typedVerdict } from "./stored-causes.ts";

/** The names of the files in a run folder, from which every stage after the load can be repeated. */
export const RUN_FILES = {
  plan: "plan.json",
  /** The same plan in the YAML form that users write. */
  planText: "plan.yaml",
  events: "events.jsonl",
  history: "history.jsonl.gz",
  account: "requests.jsonl.gz",
  apps: "apps.jsonl.gz",
  samples: "samples.json",
  server: "server.json",
  verdict: "verdict.json",
  redactions: "redactions.json",
  report: "report.html",
  logs: "logs",
  profiles: "profiles",
  data: "data",
} as const;

/** The path of a run's history: the gzip file, or the plain file if the user has decompressed it. */
export function historyOf(folder: string): string {
  const packed = join(folder, RUN_FILES.history);
  const plain = packed.replace(/\.gz$/, "");
  return !existsSync(packed) && existsSync(plain) ? plain : packed;
}

export function writePlan(folder: string, plan: Plan): void {
  writeJson(folder, RUN_FILES.plan, withWorkloadNames(plan));
}

export function writePlanText(folder: string, text: string): void {
  replaceFile(join(folder, RUN_FILES.planText), text);
}

export function writeEvents(folder: string, events: readonly RunEvent[]): void {
  replaceFile(join(folder, RUN_FILES.events), jsonLines(events));
}

export function writeAccount(folder: string, entries: readonly AccountEntry[]): void {
  replaceFile(join(folder, RUN_FILES.account), gzipSync(jsonLines(entries)));
}

/** Writes no file for a run without applications. */
export function writeAppRecords(folder: string, records: readonly AppRecord[]): void {
  if (records.length > 0) replaceFile(join(folder, RUN_FILES.apps), gzipSync(jsonLines(records)));
}

export function writeSamples(folder: string, samples: Samples): void {
  writeJson(folder, RUN_FILES.samples, samples);
}

/** Written without indentation, which would triple its size. */
export function writeServer(folder: string, server: ServerSamples): void {
  replaceFile(join(folder, RUN_FILES.server), `${JSON.stringify(server)}\n`);
}

export function writeVerdict(folder: string, verdict: Verdict): void {
  writeJson(folder, RUN_FILES.verdict, verdict);
}

// faultline wrote these files, so at most their outline is validated. Each reader throws a system error if the file is
// missing, and a RunFileError if it is not JSON or lacks that outline.

export function readPlan(folder: string): Plan {
  const plan = withStoredWorkloadKeys(readJson<Plan>(folder, RUN_FILES.plan));
  // Release f09421d did not store fault names.
  return { ...plan, faults: withNames(plan.faults, plan.phases) };
}

export function readEvents(folder: string): readonly RunEvent[] {
  return parseLines<RunEvent>(readFileSync(join(folder, RUN_FILES.events)), RUN_FILES.events).map(typedEvent);
}

/** Undefined for a run of release e8000bac or earlier, which kept no account. `samples` tells which the run is. */
export function readAccount(folder: string, samples: Samples): readonly AccountEntry[] | undefined {
  if (samples.account === undefined) return undefined;
  const path = join(folder, RUN_FILES.account);
  const entries = parseLines<AccountEntry>(unpacked(path), RUN_FILES.account);
  for (const entry of entries) requireFields(entry, ACCOUNT_FIELDS, path);
  if (JSON.stringify(shapeTotals(entries)) !== JSON.stringify(samples.account))
    throw new RunFileError(`${path} is damaged: its totals differ from those in ${RUN_FILES.samples}`);
  return entries;
}

/** Empty for a plan that runs no application. */
export function readAppRecords(folder: string, { apps = [] }: Plan): readonly AppRecord[] {
  if (apps.every(({ command }) => command === undefined)) return [];
  const path = join(folder, RUN_FILES.apps);
  const records = parseLines<AppRecord>(unpacked(path), RUN_FILES.apps);
  for (const record of records) requireFields(record, { atNs: "number", app: "string", kind: "string" }, path);
  return records;
}

/** The content of a gzip file, or of the plain file if the user has decompressed it. */
function unpacked(path: string): Buffer {
  const plain = path.replace(/\.gz$/, "");
  if (!existsSync(path) && existsSync(plain)) return readFileSync(plain);
  const bytes = readFileSync(path);
  try {
    return gunzipSync(bytes, { maxOutputLength: ACCOUNT_MAX_BYTES });
  } catch (error) {
    throw new RunFileError(`${path} is damaged: ${(error as Error).message}`);
  }
}

export function readSamples(folder: string): Samples {
  const samples = readJson<Samples>(folder, RUN_FILES.samples);
  requireFields(samples, SAMPLES_FIELDS, join(folder, RUN_FILES.samples));
  return typedSamples(samples);
}

/** Returns null for a run of release 2d1094b or earlier, which did not sample the server. */
export function readServer(folder: string): ServerSamples | null {
  const path = join(folder, RUN_FILES.server);
  if (!existsSync(path)) return null;
  const server = readJson<ServerSamples>(folder, RUN_FILES.server);
  requireFields(server, { members: "array" }, path);
  for (const member of server.members) {
    requireFields(member, { member: "string", process: "array", metrics: "array" }, path);
    for (const sample of member.process)
      requireFields(sample, { ...SPAN_FIELDS, cpuSeconds: "number", residentBytes: "number" }, path);
    for (const sample of member.metrics) {
      requireFields(sample, SPAN_FIELDS, path);
      for (const durations of [sample.walFsync, sample.backendCommit])
        if (durations !== undefined) requireFields(durations, { buckets: "object" }, path);
    }
  }
  return server;
}

/** The server's samples for a report, which can do without them. */
export interface OptionalServer {
  /** Null for a run of an earlier release, and if the file is damaged. */
  readonly server: ServerSamples | null;
  /** A sentence on the damage, if there is any. */
  readonly serverProblem?: string;
}

export function readOptionalServer(folder: string): OptionalServer {
  try {
    return { server: readServer(folder) };
  } catch (error) {
    if (!(error instanceof RunFileError)) throw error;
    return { server: null, serverProblem: `The server's samples are left out: ${error.message}.` };
  }
}

export function readVerdict(folder: string): Verdict {
  return typedVerdict(readJson<StoredVerdict>(folder, RUN_FILES.verdict));
}

type Fields = Readonly<Record<string, "array" | "number" | "object" | "string">>;

/** What the samples.json of every release has. */
const SAMPLES_FIELDS: Fields = {
  run: "string",
  startedAt: "string",
  durationNs: "number",
  environment: "object",
  capacity: "array",
  windows: "array",
  series: "array",
  distributions: "array",
  startLag: "object",
};
const SPAN_FIELDS: Fields = { startNs: "number", endNs: "number" };
const ACCOUNT_FIELDS: Fields = {
  ...SPAN_FIELDS,
  workload: "string",
  shape: "string",
  member: "string",
  outcome: "string",
  count: "number",
};
/** An account of a run of several hours has under 100 MB. */
const ACCOUNT_MAX_BYTES = 500 * 1024 * 1024;

function requireFields(value: unknown, fields: Fields, path: string): void {
  for (const [name, type] of Object.entries(fields)) {
    const field = (value as Readonly<Record<string, unknown>> | null)?.[name] ?? undefined;
    if ((Array.isArray(field) ? "array" : typeof field) !== type)
      throw new RunFileError(`${path} is damaged: expected the ${type} "${name}"`);
  }
}

function jsonLines(values: readonly unknown[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join("");
}

function parseLines<Value>(bytes: Buffer, name: string): Value[] {
  const lines = readText(bytes).split("\n");
  return lines.flatMap((line, i) => (line === "" ? [] : [parse<Value>(line, `${name}:${i + 1}`)]));
}

function writeJson(folder: string, name: string, value: unknown): void {
  replaceFile(join(folder, name), `${JSON.stringify(value, null, 1)}\n`);
}

function readJson<Value>(folder: string, name: string): Value {
  return parse<Value>(readText(readFileSync(join(folder, name))), name);
}

function parse<Value>(text: string, where: string): Value {
  try {
    return JSON.parse(text) as Value;
  } catch (error) {
    throw new RunFileError(`${where}: ${(error as Error).message.replace(/\s+/g, " ")}`);
  }
}
