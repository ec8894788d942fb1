/** Reads and writes the files of a run folder. */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import type { z } from "zod";
import { readText } from "../../base/text.ts";
import { fileMode, isPrivateFile } from "../../env/node/file-mode.ts";
import { replaceFile } from "../../env/node/replace-file.ts";
import type { AppRecord } from "../apps/model/checks.ts";
import { shapeTotals } from "../history/account.ts";
import type { AccountEntry } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import { isSystemError } from "../model/exit.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import type { Verdict } from "../model/verdict.ts";
import { type ConfinedPath, findConfined, requireConfined } from "./confined-path.ts";
import { APP_RECORD, EVENT } from "./formats/events.ts";
import { parseStored } from "./formats/format.ts";
import { PLAN_OUTLINE } from "./formats/plan.ts";
import { ACCOUNT_ENTRY, SAMPLES, SERVER } from "./formats/samples.ts";
import { VERDICT } from "./formats/verdict.ts";
import { RunFileError } from "./run-file-error.ts";
import { typedEvent, typedVerdict } from "./upgrade/causes.ts";
import { withMemberEpisodes } from "./upgrade/episodes.ts";
import { upgradedPlan } from "./upgrade/plan.ts";
import { typedSamples } from "./upgrade/qualifiers.ts";
import { standardCommand, standardVerdict } from "./upgrade/spellings.ts";

/** The names of the files in a run folder, from which every stage after the load can be repeated. */
export const RUN_FILES = {
  plan: "plan.json",
  /** The same plan in the YAML form that users write. */
  planText: "plan.yaml",
  events: "events.jsonl",
  unfinished: "unfinished.jsonl",
  history: "history.jsonl.gz",
  /** A run in epochs has these two in place of the history and the account (epochs/files.ts). */
  epochs: "epochs",
  epochResults: "epochs.jsonl.gz",
  account: "requests.jsonl.gz",
  apps: "apps.jsonl.gz",
  samples: "samples.json",
  server: "server.json",
  verdict: "verdict.json",
  redactions: "redactions.json",
  report: "report.html",
  pack: "pack.yaml",
  /** The result of shrinking the run, and the folder of a failed run of that plan. */
  shrunkPlan: "shrunk.yaml",
  shrunkRun: "shrunk-run",
  logs: "logs",
  profiles: "profiles",
  data: "data",
} as const;

/** An account of a run of several hours has under 100 MB. */
const UNPACKED_MAX_BYTES = 500 * 1024 * 1024;

/** Whether the run in `folder` has started its load, and is either still running or was killed. */
export function isUnfinished(folder: string): boolean {
  return existsSync(join(folder, RUN_FILES.unfinished));
}

/** The path of a run's history. Throws `RunFileError` if it is a link. */
export function historyOf(folder: string): ConfinedPath {
  return packedOrPlain(folder, RUN_FILES.history);
}

/**
 * A member's log, for quoting. Null if there is none, if the name, which comes from the run's files, leads out of the
 * folder, or if the run was killed before it searched its logs for secrets (quoted-secrets.ts).
 */
export function logOf(folder: string, member: string): ConfinedPath | null {
  return isUnfinished(folder) ? null : findConfined(folder, `${RUN_FILES.logs}/${member}.log`, "file");
}

/** The gzip file of this name, or the plain file if the user has decompressed it. */
function packedOrPlain(folder: string, name: string): ConfinedPath {
  const packed = requireConfined(folder, name);
  if (existsSync(packed)) return packed;
  const plain = requireConfined(folder, name.replace(/\.gz$/, ""));
  return existsSync(plain) ? plain : packed;
}

/**
 * The mode for a file of the run that is not redacted. It follows plan.json, so that a later command keeps the run as
 * private as it was, without the variables and files that supplied its secrets.
 */
export function unredactedMode(folder: string): number {
  return fileMode(isPrivateFile(join(folder, RUN_FILES.plan)));
}

/** Call it first, because it decides `unredactedMode`. */
export function writePlan(folder: string, plan: Plan, isPrivate = false): void {
  writeJson(folder, RUN_FILES.plan, plan, fileMode(isPrivate));
}

export function writePlanText(folder: string, text: string): void {
  replaceFile(join(folder, RUN_FILES.planText), text, unredactedMode(folder));
}

export function writeEvents(folder: string, events: readonly RunEvent[]): void {
  replaceFile(join(folder, RUN_FILES.events), jsonLines(events), unredactedMode(folder));
}

export function writeAccount(folder: string, entries: readonly AccountEntry[]): void {
  replaceFile(join(folder, RUN_FILES.account), gzipSync(jsonLines(entries)));
}

/** Writes no file for a run without applications. */
export function writeAppRecords(folder: string, records: readonly AppRecord[]): void {
  if (records.length > 0)
    replaceFile(join(folder, RUN_FILES.apps), gzipSync(jsonLines(records)), unredactedMode(folder));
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

// A run folder may come from anyone. Each reader throws a system error if its file is missing, and a RunFileError if
// the file is a link or does not have its format.

export function readPlanText(folder: string): string {
  return readStoredText(requireConfined(folder, RUN_FILES.planText));
}

/** Null if the run has not been shrunk. */
export function readShrunkPlanText(folder: string): string | null {
  const file = findConfined(folder, RUN_FILES.shrunkPlan, "file");
  return file === null ? null : readStoredText(file);
}

export function readPlan(folder: string): Plan {
  return upgradedPlan(readJson(folder, RUN_FILES.plan, PLAN_OUTLINE) as Plan);
}

export function readEvents(folder: string): readonly RunEvent[] {
  return readLines(requireConfined(folder, RUN_FILES.events), EVENT).map(typedEvent);
}

/** Undefined for a run of release e8000bac or earlier, which kept no account. `samples` tells which the run is. */
export function readAccount(folder: string, samples: Samples): readonly AccountEntry[] | undefined {
  if (samples.account === undefined) return undefined;
  const path = packedOrPlain(folder, RUN_FILES.account);
  const entries = readLines(path, ACCOUNT_ENTRY);
  if (JSON.stringify(shapeTotals(entries)) !== JSON.stringify(samples.account))
    throw new RunFileError(`${path} is damaged: its totals differ from those in ${RUN_FILES.samples}`);
  return entries;
}

/** Empty for a plan that runs no application, and for a run that was killed before it stored their records. */
export function readAppRecords(folder: string, { apps = [] }: Plan): readonly AppRecord[] {
  if (apps.length === 0) return [];
  const path = packedOrPlain(folder, RUN_FILES.apps);
  if (!existsSync(path) && (isUnfinished(folder) || apps.every(({ command }) => command === undefined))) return [];
  return readLines(path, APP_RECORD);
}

export function hasAppRecords(folder: string): boolean {
  return existsSync(packedOrPlain(folder, RUN_FILES.apps));
}

export function readSamples(folder: string): Samples {
  const samples = withMemberEpisodes(typedSamples(readJson(folder, RUN_FILES.samples, SAMPLES)));
  return { ...samples, command: standardCommand(samples.command) };
}

/** Returns null for a run of release 2d1094b or earlier, which did not sample the server. */
export function readServer(folder: string): ServerSamples | null {
  return existsSync(join(folder, RUN_FILES.server)) ? readJson(folder, RUN_FILES.server, SERVER) : null;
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
  return standardVerdict(typedVerdict(readJson(folder, RUN_FILES.verdict, VERDICT)));
}

export function jsonLines(values: readonly unknown[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join("");
}

function writeJson(folder: string, name: string, value: unknown, mode = unredactedMode(folder)): void {
  replaceFile(join(folder, name), `${JSON.stringify(value, null, 1)}\n`, mode);
}

export function readJson<Value>(folder: string, name: string, schema: z.ZodType<Value>): Value {
  const path = requireConfined(folder, name);
  return parseStored(readStoredText(path), schema, path);
}

export function readLines<Value>(path: ConfinedPath, schema: z.ZodType<Value>): Value[] {
  const lines = readStoredText(path).split("\n");
  return lines.flatMap((line, i) => (line === "" ? [] : [parseStored(line, schema, `${path}:${i + 1}`)]));
}

/** Decompresses a file whose name ends in ".gz". */
function readStoredText(path: ConfinedPath): string {
  try {
    const bytes = readFileSync(path);
    return readText(path.endsWith(".gz") ? gunzipSync(bytes, { maxOutputLength: UNPACKED_MAX_BYTES }) : bytes);
  } catch (error) {
    if (isSystemError(error)) throw error;
    throw new RunFileError(`${path} is damaged: ${(error as Error).message}`);
  }
}
