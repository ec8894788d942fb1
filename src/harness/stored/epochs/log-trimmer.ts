/** Bounds the logs of a long run by cutting out their middle, while their processes go on appending to them. */
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, statSync, writeSync } from "node:fs";
import { basename } from "node:path";
import { type ConfinedPath, filesIn, findConfined } from "../confined-path.ts";
import { RUN_FILES } from "../run-files.ts";

const MEBIBYTE = 2 ** 20;
const CHUNK_BYTES = MEBIBYTE;
export const GAP_LINE = "faultline: lines were deleted here to limit the size of this log";

interface KeptParts {
  readonly headBytes: number;
  readonly tailBytes: number;
}

/** What a log had from `fromByte` on is now at `toByte`. */
export interface LogCut {
  /** The file's name in the run's folder of logs. */
  readonly name: string;
  readonly fromByte: number;
  readonly toByte: number;
}

/** A log of this size is within what reports read (`LOG_READ_MAX_BYTES`), also after `keepAll`. */
const KEPT: KeptParts = { headBytes: 8 * MEBIBYTE, tailBytes: 32 * MEBIBYTE };

/** Its methods block, and throw system errors. */
export class LogTrimmer {
  readonly #folder: string;
  readonly #kept: KeptParts;
  /** The size of each log at `keepAll`. */
  #keptBytes: ReadonlyMap<string, number> | null = null;

  /** `folder` is the run's. */
  constructor(folder: string, kept: KeptParts = KEPT) {
    this.#folder = folder;
    this.#kept = kept;
  }

  /** Exempts what the logs hold now from trimming. Only the first call counts. */
  keepAll(): void {
    this.#keptBytes ??= new Map(this.#logs().map((path) => [path, statSync(path).size]));
  }

  /** Whether `trim` would cut a log. */
  isDue(): boolean {
    return this.#logs().some((path) => this.#isTooLong(path));
  }

  /** Reduces each log to its head and its tail, if that frees more than it has to copy. */
  trim(): readonly LogCut[] {
    const long = this.#logs().filter((path) => this.#isTooLong(path));
    return long.map((path) => cutMiddle(path, this.#keptOf(path)));
  }

  #isTooLong(path: string): boolean {
    const { headBytes, tailBytes } = this.#keptOf(path);
    return statSync(path).size > headBytes + 2 * tailBytes;
  }

  #keptOf(path: string): KeptParts {
    return { ...this.#kept, headBytes: Math.max(this.#kept.headBytes, this.#keptBytes?.get(path) ?? 0) };
  }

  #logs(): readonly ConfinedPath[] {
    const logs = findConfined(this.#folder, RUN_FILES.logs, "folder");
    return logs === null ? [] : filesIn(logs);
  }
}

/**
 * Works in place, because a member keeps its log open. As with logrotate's `copytruncate`, a line that arrives between
 * the last read and the truncation is lost.
 */
function cutMiddle(path: string, { headBytes, tailBytes }: KeptParts): LogCut {
  const log = openSync(path, "r+");
  const chunk = Buffer.alloc(CHUNK_BYTES);
  const readAt = (position: number): Buffer => chunk.subarray(0, readSync(log, chunk, 0, CHUNK_BYTES, position));
  const lineStartFrom = (position: number): number => position + Math.max(0, readAt(position - 1).indexOf("\n"));
  try {
    let from = lineStartFrom(fstatSync(log).size - tailBytes);
    let to = lineStartFrom(headBytes);
    to += writeSync(log, `${GAP_LINE}\n`, to);
    const cut = { name: basename(path), fromByte: from, toByte: to };
    for (let bytes = readAt(from); bytes.length > 0; bytes = readAt(from)) {
      const written = writeSync(log, bytes, 0, bytes.length, to);
      from += written;
      to += written;
    }
    ftruncateSync(log, to);
    return cut;
  } finally {
    closeSync(log);
  }
}
