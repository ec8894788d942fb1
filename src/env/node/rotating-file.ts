/**
 * Log rotation with the rules and file names of lumberjack, which etcd uses: a full LOG.txt is renamed to
 * LOG-2026-01-31T12-00-00.000.txt, and backups beyond the age or count limit are deleted.
 */
import {
  closeSync,
  createReadStream,
  createWriteStream,
  fstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";

export interface RotationRules {
  readonly maxBytes: number;
  /** Maximum age of a backup; null for no limit. */
  readonly maxAgeMs: number | null;
  /** Maximum number of backups; null for no limit. */
  readonly maxBackups: number | null;
  readonly isLocalTime: boolean;
  readonly isCompressed: boolean;
}

const FILE_MODE = 0o600;
const STAMP = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/;

export class RotatingFile {
  readonly #path: string;
  readonly #rules: RotationRules;
  readonly #nowMs: () => number;
  #descriptor: number;
  #bytes: number;

  /** Opens the log file, appending if it exists. Throws the system error. */
  constructor(path: string, rules: RotationRules, nowMs: () => number) {
    this.#path = path;
    this.#rules = rules;
    this.#nowMs = nowMs;
    this.#descriptor = openSync(path, "a", FILE_MODE);
    this.#bytes = fstatSync(this.#descriptor).size;
  }

  /**
   * Writes synchronously and never splits `text` across files. Errors such as a full disk drop the text silently,
   * because logging must not crash the process.
   */
  write(text: string): void {
    const bytes = Buffer.from(text);
    if (this.#bytes > 0 && this.#bytes + bytes.length > this.#rules.maxBytes) attempt(() => this.#rotate());
    attempt(() => {
      this.#bytes += writeSync(this.#descriptor, bytes);
    });
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #rotate(): void {
    const full = this.#nameOf(this.#stamp());
    // The file may have been moved away, and a device such as /dev/null must not be renamed.
    if (statSync(this.#path, { throwIfNoEntry: false })?.isFile()) renameSync(this.#path, full);
    const before = this.#descriptor;
    this.#descriptor = openSync(this.#path, "a", FILE_MODE);
    this.#bytes = 0;
    closeSync(before);
    this.#pruneBackups();
    // If compression fails, the uncompressed backup remains.
    if (this.#rules.isCompressed) compress(full).catch(() => {});
  }

  #nameOf(stamp: string): string {
    const extension = extname(this.#path);
    return join(dirname(this.#path), `${basename(this.#path, extension)}-${stamp}${extension}`);
  }

  #stamp(): string {
    const nowMs = this.#nowMs();
    const offsetMs = this.#rules.isLocalTime ? new Date(nowMs).getTimezoneOffset() * 60_000 : 0;
    return stampOf(nowMs - offsetMs);
  }

  /** Deletes the backups that exceed the age or count limit, oldest first. */
  #pruneBackups(): void {
    const { maxAgeMs, maxBackups } = this.#rules;
    const [before = "", after = ""] = basename(this.#nameOf("*")).split("*");
    const folder = dirname(this.#path);
    const stampIn = (name: string): string =>
      name
        .slice(before.length)
        .replace(/\.gz$/, "")
        .slice(0, -after.length || undefined);
    const old = readdirSync(folder)
      .filter(
        (name) => name.startsWith(before) && name.replace(/\.gz$/, "").endsWith(after) && STAMP.test(stampIn(name)),
      )
      .sort()
      .reverse();
    const oldest = maxAgeMs === null ? "" : stampOf(this.#nowMs() - maxAgeMs);
    for (const [i, name] of old.entries())
      if ((maxBackups !== null && i >= maxBackups) || stampIn(name) < oldest)
        rmSync(join(folder, name), { force: true });
  }
}

/** Runs `step` and ignores its errors; the next log write tries again. */
function attempt(step: () => void): void {
  try {
    step();
  } catch {}
}

function stampOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, -1).replaceAll(":", "-");
}

async function compress(path: string): Promise<void> {
  await pipeline(createReadStream(path), createGzip(), createWriteStream(`${path}.gz`, { mode: FILE_MODE }));
  rmSync(path);
}
