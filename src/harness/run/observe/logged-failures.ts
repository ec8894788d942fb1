/** Follows the members' logs for the failures that they report themselves: sanitizers' reports, and `failOnLog`. */
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { basename } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";
import type { RunEvent } from "../../model/events.ts";
import { siteOf } from "../../model/failure.ts";
import { DUMP_START } from "../../model/goroutine-dump.ts";
import type { PatternThread } from "../../patterns/thread.ts";
import { misreadEscapes } from "../../plan/log-patterns.ts";
import { redact } from "../../secrets/known.ts";
import type { LogCut } from "../../stored/epochs/log-trimmer.ts";
import { isLogEntry } from "../../targets/log-lines.ts";
import { type SanitizerReport, SanitizerReports } from "../../targets/sanitizer-reports.ts";

const READ_INTERVAL_MS = 250;
/** The load generator shares this thread, so it gets a turn after each chunk. */
const CHUNK_BYTES = 128 * 1024;
/** The rest of a longer line is not searched. */
const LINE_MAX_CHARACTERS = 16 * 1024;
const QUOTED_MAX_CHARACTERS = 500;
/** For the sanitizers, and for each pattern, so that one cannot crowd out the others. */
export const SIGNATURES_MAX = 50;
const SANITIZERS = "the sanitizers";

interface LogWatchOptions {
  /** Each member's log, which need not exist before `expectLog`. */
  readonly files: ReadonlyMap<string, string>;
  /** Why a log that is a copy may lack lines, or null. Default: none does. */
  readonly whyIncomplete?: (member: string) => string | null;
  readonly patterns: readonly string[];
  readonly thread: Pick<PatternThread, "search">;
  /** Whether the store is set to log only its problems, so that an empty log shows that it had none. */
  readonly logsOnlyProblems?: boolean;
  /** The role of each process that may have nothing to say while all is well. Default: none may. */
  readonly helpers?: ReadonlyMap<string, string>;
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
}

/** Records the first occurrence of each signature. The creator must call `finish`. */
export class LogWatch {
  readonly #options: LogWatchOptions;
  readonly #logs: readonly FollowedLog[];
  readonly #chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  /** The signatures so far, by what has found them. */
  readonly #seen = new Map<string, Set<string>>();
  readonly #doubts = new Set<string>();
  readonly #finishing = new AbortController();
  readonly #following: Promise<void>;
  /** Null unless the logs are being trimmed. Never rejects. */
  #trimming: Promise<unknown> | null = null;

  constructor(options: LogWatchOptions) {
    this.#options = options;
    this.#logs = [...options.files].map(([member, file]) => new FollowedLog(member, file));
    this.#following = this.#follow();
  }

  /** Call it when a member has started. A spare that never does has no log to miss. */
  expectLog(member: string): void {
    for (const log of this.#logs) if (log.member === member) log.isExpected = true;
  }

  /** Call it before faultline asks the member for a goroutine dump, which is then not searched. */
  expectDump(member: string): void {
    for (const log of this.#logs) if (log.member === member) log.expectDump();
  }

  /** Reads nothing while `trim` runs, and then follows the lines that it has moved. Calls must not overlap. */
  async whileTrimming<Result extends { readonly cuts: readonly LogCut[] }>(
    trim: () => Promise<Result>,
  ): Promise<Result> {
    const trimmed = trim().then((result) => {
      for (const cut of result.cuts) this.#followCut(cut);
      return result;
    });
    this.#trimming = Promise.allSettled([trimmed]).then(() => {
      this.#trimming = null;
    });
    await this.#trimming;
    return await trimmed;
  }

  /** Call it once the members have stopped, since a sanitizer also reports at the exit. Never rejects. */
  async finish(): Promise<void> {
    this.#finishing.abort();
    await this.#following;
    await this.#catchUp();
    for (const log of this.#logs) {
      await this.#search(log, [log.lastLine]);
      this.#addReports(log, log.reports.end());
      const reason = this.#options.whyIncomplete?.(log.member) ?? null;
      if (reason !== null) this.#doubt(`${log.member}'s log could not be copied (${reason})`);
    }
    for (const reason of misreadEscapes(this.#options.patterns)) this.#doubt(reason);
    this.#reportEmptyLogs();
  }

  /** A store with an empty log may log to a file, which is not searched. */
  #reportEmptyLogs(): void {
    const { patterns, logsOnlyProblems, helpers, nowNs, record } = this.#options;
    if (patterns.length === 0) return;
    const empty = this.#logs.filter((log) => log.isExpected && log.isEmpty).map(({ member }) => member);
    for (const [role, members] of Map.groupBy(empty, (member) => helpers?.get(member)))
      if (role !== undefined) record({ atNs: nowNs(), kind: "log-empty", role, members });
    const silent = empty.filter((member) => !helpers?.has(member));
    if (silent.length === 0 || logsOnlyProblems) return;
    this.#doubt(
      `\`failOnLog\` had nothing to search for ${silent.join(", ")}: make the store log to stdout or stderr, at least one line`,
    );
  }

  #followCut(cut: LogCut): void {
    const log = this.#logs.find(({ name }) => name === cut.name);
    if (log?.followCut(cut) === "lines-lost")
      this.#doubt(`${log.member}'s log was trimmed before it had been searched`);
  }

  async #follow(): Promise<void> {
    const { signal } = this.#finishing;
    while (await delay(READ_INTERVAL_MS, true, { signal, ref: false }).catch(() => false)) await this.#catchUp();
  }

  /** Reads each log up to its present end. What is appended meanwhile waits, so a busy log cannot starve the others. */
  async #catchUp(): Promise<void> {
    for (const log of this.#logs)
      try {
        while (this.#trimming !== null) await this.#trimming;
        for (let chunks = Math.ceil(log.unreadBytes() / CHUNK_BYTES); chunks > 0; chunks--) {
          await this.#search(log, log.read(this.#chunk));
          if (chunks > 1) await nextTurn();
          while (this.#trimming !== null) await this.#trimming;
        }
      } catch (error) {
        this.#doubt(`${log.member}'s log cannot be read (${(error as Error).message})`);
      }
  }

  /** The next chunk waits for this one, so the backlog of a slow pattern stays in the file. */
  async #search(log: FollowedLog, written: readonly string[]): Promise<void> {
    const lines = log
      .withoutDump(written)
      .map((line) => (line.includes("\x1b") ? stripVTControlCharacters(line) : line));
    for (const line of lines) this.#addReports(log, log.reports.add(line));
    const { patterns, thread } = this.#options;
    const searches = patterns.map((source) => ({ patterns: [{ key: "failOnLog", source }], lines }));
    const found = await thread.search({ searches, spanMs: 0 });
    for (const [index, { matches, searched, timedOut }] of found.entries()) {
      const pattern = patterns[index] as string;
      // A secret is redacted first, because it would not be recognized without its digits.
      for (const [line, { text }] of matches)
        this.#add(log, `the pattern ${pattern}`, siteOf(printable(redact(text)).trim() || pattern), [
          lines[line] as string,
        ]);
      if (timedOut.length > 0) this.#doubt(`the pattern ${pattern} of failOnLog is too slow`);
      else if (searched < lines.length) this.#doubt("the search for the patterns of failOnLog was cut short");
    }
  }

  #addReports(log: FollowedLog, reports: readonly SanitizerReport[]): void {
    for (const { signature, lines } of reports) this.#add(log, SANITIZERS, signature, lines);
  }

  #add({ member }: FollowedLog, finder: string, signature: string, lines: readonly string[]): void {
    const seen = this.#seen.get(finder) ?? new Set();
    this.#seen.set(finder, seen);
    if (seen.has(signature)) return;
    // The run has failed by then, but a suite may list all the recorded signatures as known.
    if (seen.size === SIGNATURES_MAX) {
      this.#doubt(`${finder} found more than ${SIGNATURES_MAX} different failures`);
      return;
    }
    seen.add(signature);
    const quoted = lines.map((line) => printable(redact(line)).slice(0, QUOTED_MAX_CHARACTERS));
    this.#options.record({ atNs: this.#options.nowNs(), kind: "failure-logged", member, signature, lines: quoted });
  }

  #doubt(reason: string): void {
    if (!this.#doubts.has(reason)) this.#options.record({ atNs: this.#options.nowNs(), kind: "log-unchecked", reason });
    this.#doubts.add(reason);
  }
}

function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, " ");
}

/** Its methods throw system errors. */
class FollowedLog {
  readonly member: string;
  /** The file's name without its folder. */
  readonly name: string;
  /** Whether a missing file is an error. */
  isExpected = false;
  /** Whether no byte has ever been read. */
  isEmpty = true;
  readonly reports = new SanitizerReports();
  /** What has been read after the last newline. */
  lastLine = "";
  readonly #file: string;
  readonly #decoder = new StringDecoder();
  #position = 0;
  #dump: "none" | "expected" | "begun" = "none";

  constructor(member: string, file: string) {
    this.member = member;
    this.name = basename(file);
    this.#file = file;
  }

  expectDump(): void {
    this.#dump = "expected";
  }

  /** Call it with all lines, in order. Entries that the member logs during its dump still count. */
  withoutDump(lines: readonly string[]): readonly string[] {
    if (this.#dump === "none") return lines;
    return lines.flatMap((line) => {
      if (this.#dump === "begun") return isLogEntry(line) ? line : [];
      if (!line.endsWith(DUMP_START)) return line;
      this.#dump = "begun";
      return line === DUMP_START ? [] : line.slice(0, -DUMP_START.length);
    });
  }

  unreadBytes(): number {
    const size = Number(statSync(this.#file, { throwIfNoEntry: this.isExpected })?.size ?? 0);
    // A script that redirects to /dev/stderr truncates its own log.
    if (size < this.#position) {
      this.#position = 0;
      this.lastLine = "";
    }
    return size - this.#position;
  }

  followCut({ fromByte, toByte }: LogCut): "complete" | "lines-lost" {
    if (this.#position >= fromByte) {
      this.#position -= fromByte - toByte;
      return "complete";
    }
    if (this.#position > toByte) {
      this.#position = toByte;
      this.lastLine = "";
    }
    return "lines-lost";
  }

  /** Returns the lines that the next chunk completes. */
  read(chunk: Buffer): readonly string[] {
    const file = openSync(this.#file, "r");
    try {
      const bytes = readSync(file, chunk, 0, chunk.length, this.#position);
      this.#position += bytes;
      this.isEmpty &&= bytes === 0;
      const text = this.lastLine + this.#decoder.write(chunk.subarray(0, bytes));
      const lines = text.split(/\r?\n/).map((line) => line.slice(0, LINE_MAX_CHARACTERS));
      this.lastLine = lines.pop() ?? "";
      return lines;
    } finally {
      closeSync(file);
    }
  }
}
