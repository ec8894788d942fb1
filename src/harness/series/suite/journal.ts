import { appendFileSync, existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { isRunning, type ProcessIdentity, processStart } from "../../host/pid.ts";
import type { SuiteHost } from "../../model/suite-run.ts";
import type { Attempt } from "./attempt.ts";
import type { ProbeTimes } from "./host-probes.ts";

/** In a night's folder: who it is, then a line for each run that has ended. */
export const NIGHT_FILE = "night.jsonl";

/** What a night is from its start on. */
export interface NightHeader {
  readonly format: 1;
  readonly suite: string;
  readonly seed: number;
  readonly startedAt: string;
  /** What is run and by which faultline, as one text: another suite does not go on with this night. */
  readonly asks: string;
  readonly faultlineVersion: string;
  readonly machine: Omit<SuiteHost, "probes">;
}

type Line =
  | ({ readonly type: "night" } & NightHeader)
  | ({ readonly type: "owner" } & ProcessIdentity)
  | { readonly type: "left" }
  | ({ readonly type: "run" } & Attempt)
  | { readonly type: "probe"; readonly times: ProbeTimes };

export interface NightFile {
  /** Name of its folder. */
  readonly night: string;
  readonly header: NightHeader;
  readonly attempts: readonly Attempt[];
  /** Of the machine, before the night and after it. */
  readonly probes: readonly ProbeTimes[];
  /** Whether the process that led it last still runs. */
  readonly isLed: boolean;
  readonly lastMs: number;
}

export function beginNight(folder: string, header: NightHeader): void {
  append(folder, { type: "night", ...header });
  leadNight(folder);
}

/** From now on this process leads the night. */
export function leadNight(folder: string): void {
  append(folder, { type: "owner", pid: process.pid, start: processStart(process.pid) ?? "" });
}

/** It has ended, or somebody else may go on with it. */
export function leaveNight(folder: string): void {
  append(folder, { type: "left" });
}

export function addAttempt(folder: string, attempt: Attempt): void {
  append(folder, { type: "run", ...attempt });
}

export function addProbe(folder: string, times: ProbeTimes): void {
  append(folder, { type: "probe", times });
}

/** The nights of a suite whose folders are still there, oldest first. */
export function nightFiles(reportsDir: string, suite: string): readonly NightFile[] {
  if (!existsSync(reportsDir)) return [];
  return readdirSync(reportsDir)
    .sort()
    .flatMap((night) => readNightFile(reportsDir, night) ?? [])
    .filter(({ header }) => header.suite === suite);
}

function readNightFile(reportsDir: string, night: string): NightFile | null {
  const file = join(reportsDir, night, NIGHT_FILE);
  if (!existsSync(file)) return null;
  const lines = readFileSync(file, "utf8").split("\n").flatMap(parse);
  const header = lines.find((line) => line.type === "night");
  if (header === undefined) return null;
  const owner = lines.findLast((line) => line.type === "owner" || line.type === "left");
  return {
    night,
    header,
    attempts: lines.filter((line) => line.type === "run"),
    probes: lines.flatMap((line) => (line.type === "probe" ? [line.times] : [])),
    isLed: owner?.type === "owner" && isRunning(owner),
    lastMs: statSync(file).mtimeMs,
  };
}

/** A line that was torn when the machine went down is a run that is done once more. */
function parse(line: string): readonly Line[] {
  try {
    return [JSON.parse(line) as Line];
  } catch {
    return [];
  }
}

/** Begins with the end of a line that may have been torn. */
function append(folder: string, line: Line): void {
  appendFileSync(join(folder, NIGHT_FILE), `\n${JSON.stringify(line)}`);
}
