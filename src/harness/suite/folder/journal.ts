/** The append-only journal in a suite run's folder. It lets an interrupted suite run resume, and records its owner. */

import { appendFileSync, existsSync, lutimesSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type OwnerState, stateOf, thisProcess } from "../../host/owner.ts";
import { EXIT, isFullDisk, isSystemError } from "../../model/exit.ts";
import { RunError } from "../../run/error.ts";
import { isRunFolderName } from "../../run/folder.ts";
import { redact } from "../../secrets/known.ts";
import { type ConfinedPath, findConfined, requireConfined } from "../../stored/confined-path.ts";
import { parseAppended } from "../../stored/formats/format.ts";
import { evidenceOfExitCode, typedEvidence } from "../../stored/upgrade/causes.ts";
import { typedMetric } from "../../stored/upgrade/qualifiers.ts";
import { standardEntry } from "../../stored/upgrade/spellings.ts";
import { rewordedHeadline } from "../../stored/upgrade/wording.ts";
import type { Attempt } from "../attempt.ts";
import type { ProbeTimes } from "../run/host-probes.ts";
import { JOURNAL_LINE, type JournalHeader, type JournalLine, type StoredAttempt } from "./journal-format.ts";

/** The journal's file name. It holds a header, then one line for each run, probe, host or change of owner. */
export const JOURNAL_FILE = "night.jsonl";

/** The owner touches the journal this often, as a sign of life for those who cannot see its process. */
const HEARTBEAT_MS = 2000;
/** After this long without a heartbeat, another process may take the suite run over. */
export const TAKEOVER_MS = 60_000;
const POLL_MS = 200;

/** By folder, the heartbeats of the suite runs that this process owns. */
const heartbeats = new Map<string, NodeJS.Timeout>();

export interface SuiteJournal {
  /** The name of the suite run's folder. */
  readonly name: string;
  readonly folder: ConfinedPath;
  readonly header: JournalHeader;
  readonly attempts: readonly Attempt[];
  /** The host probes from before and after the suite run. */
  readonly probes: readonly ProbeTimes[];
  /** The host of a fan-out's measured runs, which replaces the header's. Null if there is none. */
  readonly host: JournalHeader["machine"] | null;
  /** The state of the process that last owned the suite run; `gone` if it gave that up. */
  readonly owner: OwnerState;
  /** How often a process has started or resumed it. */
  readonly starts: number;
  /** Whether its last owner has given it up, rather than being killed or still at work. */
  readonly isReleased: boolean;
  /** The wall-clock time of the last line or heartbeat. */
  readonly modifiedMs: number;
}

export function createJournal(folder: string, header: JournalHeader): void {
  append(folder, { type: "night", ...header });
  takeOwnership(folder);
}

/** Records this process as the owner of the suite run. The caller must call `releaseOwnership`. */
export function takeOwnership(folder: string): void {
  append(folder, { type: "owner", ...thisProcess() });
  const beat = (): void => {
    try {
      lutimesSync(join(folder, JOURNAL_FILE), new Date(), new Date());
    } catch {
      // A failed heartbeat is ignored: the next write to the journal reports a lost folder or a takeover.
    }
  };
  heartbeats.set(folder, setInterval(beat, HEARTBEAT_MS).unref());
}

/** Waits up to a minute for a sign of life from an `unknown` owner. If `signal` ends the wait, it counts as alive. */
export async function hasHeartbeat({ folder, modifiedMs }: SuiteJournal, signal: AbortSignal): Promise<boolean> {
  const deadlineMs = Math.min(modifiedMs, Date.now()) + TAKEOVER_MS;
  while (statSync(join(folder, JOURNAL_FILE)).mtimeMs === modifiedMs && !signal.aborted) {
    if (Date.now() >= deadlineMs) return false;
    await delay(POLL_MS);
  }
  return true;
}

/** Whether another process has resumed the suite run, which can happen while this one is frozen. */
function wasTakenOver(folder: string): boolean {
  const owner = linesOf(requireConfined(folder, JOURNAL_FILE)).findLast((line) => line.type === "owner");
  return owner !== undefined && owner.scope !== thisProcess().scope;
}

/** Gives up ownership: the suite run has ended, or another process may resume it. */
export function releaseOwnership(folder: string): void {
  clearInterval(heartbeats.get(folder));
  heartbeats.delete(folder);
  try {
    if (!wasTakenOver(folder)) append(folder, { type: "left" });
  } catch (error) {
    // Ignore a full disk: ownership also ends with this process, and the error must not replace the result.
    if (!isFullDisk(error)) throw error;
  }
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

/**
 * The journals of a suite's runs whose folders still exist, oldest first. A folder that the user has renamed or copied
 * is the user's own, and is neither resumed nor deleted.
 */
export function readJournals(reportsDir: string, suite: string): readonly SuiteJournal[] {
  if (!existsSync(reportsDir)) return [];
  return readdirSync(reportsDir)
    .filter((name) => isRunFolderName(name, suite))
    .sort()
    .flatMap((name) => readJournal(reportsDir, name) ?? [])
    .filter(({ header }) => header.suite === suite);
}

function readJournal(reportsDir: string, name: string): SuiteJournal | null {
  const file = findConfined(reportsDir, `${name}/${JOURNAL_FILE}`, "file");
  if (file === null) return null;
  const lines = linesOf(file);
  const header = lines.find((line) => line.type === "night");
  if (header === undefined) return null;
  const owner = lines.findLast((line) => line.type === "owner" || line.type === "left");
  return {
    name,
    folder: requireConfined(reportsDir, name),
    header,
    attempts: lines.flatMap((line) => (line.type === "run" ? [standardEntry(attemptOf(line))] : [])),
    probes: lines.flatMap((line) => (line.type === "probe" ? [line.times] : [])),
    host: lines.find((line) => line.type === "host")?.machine ?? null,
    owner: owner?.type === "owner" ? stateOf(owner) : "gone",
    starts: lines.filter((line) => line.type === "owner").length,
    isReleased: owner?.type !== "owner",
    modifiedMs: statSync(file).mtimeMs,
  };
}

/** Skips invalid lines. A run whose line is invalid is simply repeated. */
function linesOf(file: ConfinedPath): readonly JournalLine[] {
  return readFileSync(file, "utf8")
    .split("\n")
    .flatMap((line) => parseAppended(line, JOURNAL_LINE) ?? []);
}

function attemptOf(stored: StoredAttempt): Attempt {
  const { evidence = stored.exitCode === EXIT.pass ? [] : [evidenceOfExitCode(stored)] } = stored;
  const typed = { ...stored, evidence: evidence.map(typedEvidence), figures: stored.figures.map(typedMetric) };
  return rewordedHeadline({ build: null, rules: {}, crashes: [], ...typed }, evidence);
}

/** Appends a line to the journal. The newline comes first, to terminate a previous line that may be torn. */
function append(folder: string, line: JournalLine): void {
  if (heartbeats.has(folder) && wasTakenOver(folder))
    throw new RunError(`${folder}: another job has resumed this suite run while this one was stalled`, "environment");
  const file = requireConfined(folder, JOURNAL_FILE);
  try {
    appendFileSync(file, `\n${JSON.stringify(line)}`);
  } catch (error) {
    // Node names the file if opening it fails, but not if writing does, and the user must know which disk is full.
    if (isSystemError(error) && !("path" in error)) error.message += ` '${file}'`;
    throw error;
  }
}
