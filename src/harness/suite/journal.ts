/** The append-only journal in a suite run's folder. It lets an interrupted suite run resume, and records its owner. */

import { appendFileSync, existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { typedEvidence } from "../history/stored-causes.ts";
import { isRunning, type ProcessIdentity, processStart } from "../host/pid.ts";
import type { SuiteHost } from "../model/suite-run.ts";
import { redact } from "../secrets/known.ts";
import type { Attempt } from "./attempt.ts";
import type { ProbeTimes } from "./host-probes.ts";

/** The journal's file name. It holds a header, then one line for each run, probe, host or change of owner. */
export const JOURNAL_FILE = "night.jsonl";

/** The facts that are fixed when a suite run starts. */
export interface JournalHeader {
  readonly format: 1;
  readonly suite: string;
  readonly seed: number;
  readonly startedAt: string;
  /** Identifies the suite's digest, label and shard. A suite run is resumed only if they are unchanged. */
  readonly asks: string;
  readonly faultlineVersion: string;
  readonly machine: Omit<SuiteHost, "probes">;
}

type Line =
  | ({ readonly type: "night" } & JournalHeader)
  | ({ readonly type: "owner" } & ProcessIdentity)
  | { readonly type: "left" }
  | ({ readonly type: "run" } & Attempt)
  | { readonly type: "host"; readonly machine: JournalHeader["machine"] }
  | { readonly type: "probe"; readonly times: ProbeTimes };

export interface SuiteJournal {
  /** The name of the suite run's folder. */
  readonly name: string;
  readonly header: JournalHeader;
  readonly attempts: readonly Attempt[];
  /** The host probes from before and after the suite run. */
  readonly probes: readonly ProbeTimes[];
  /** The host of a fan-out's measured runs, which replaces the header's. Null if there is none. */
  readonly host: JournalHeader["machine"] | null;
  /** Whether the process that last owned the suite run is still running it. */
  readonly isRunning: boolean;
  readonly modifiedMs: number;
}

export function createJournal(folder: string, header: JournalHeader): void {
  append(folder, { type: "night", ...header });
  takeOwnership(folder);
}

/** Records this process as the owner of the suite run. */
export function takeOwnership(folder: string): void {
  append(folder, { type: "owner", pid: process.pid, start: processStart(process.pid) ?? "" });
}

/** Gives up ownership: the suite run has ended, or another process may resume it. */
export function releaseOwnership(folder: string): void {
  append(folder, { type: "left" });
}

export function addAttempt(folder: string, attempt: Attempt): void {
  append(folder, { type: "run", ...redact(attempt) });
}

export function addProbe(folder: string, times: ProbeTimes): void {
  append(folder, { type: "probe", times });
}

export function addHost(folder: string, machine: JournalHeader["machine"]): void {
  append(folder, { type: "host", machine });
}

/** The journals of a suite's runs whose folders still exist, oldest first. */
export function readJournals(reportsDir: string, suite: string): readonly SuiteJournal[] {
  if (!existsSync(reportsDir)) return [];
  return readdirSync(reportsDir)
    .sort()
    .flatMap((name) => readJournal(reportsDir, name) ?? [])
    .filter(({ header }) => header.suite === suite);
}

function readJournal(reportsDir: string, name: string): SuiteJournal | null {
  const file = join(reportsDir, name, JOURNAL_FILE);
  if (!existsSync(file)) return null;
  const lines = readFileSync(file, "utf8").split("\n").flatMap(parse);
  const header = lines.find((line) => line.type === "night");
  if (header === undefined) return null;
  const owner = lines.findLast((line) => line.type === "owner" || line.type === "left");
  return {
    name,
    header,
    attempts: lines.flatMap((line) =>
      line.type === "run" ? [{ ...line, evidence: line.evidence.map(typedEvidence) }] : [],
    ),
    probes: lines.flatMap((line) => (line.type === "probe" ? [line.times] : [])),
    host: lines.find((line) => line.type === "host")?.machine ?? null,
    isRunning: owner?.type === "owner" && isRunning(owner),
    modifiedMs: statSync(file).mtimeMs,
  };
}

/** Parses one journal line, and skips it if a crash left it torn. The run that it described is simply repeated. */
function parse(line: string): readonly Line[] {
  try {
    return [JSON.parse(line) as Line];
  } catch {
    return [];
  }
}

/** Appends a line to the journal. The newline comes first, to terminate a previous line that may be torn. */
function append(folder: string, line: Line): void {
  appendFileSync(join(folder, JOURNAL_FILE), `\n${JSON.stringify(line)}`);
}
