/** Prints a command's progress to standard error. */

import { cutToWidth } from "../../base/columns.ts";
import { redact } from "../../harness/secrets/known.ts";
import { printable } from "./printable.ts";

let isShown = true;

/** Turns all progress of this process on or off, for `--quiet`. */
export function showProgress(isWanted: boolean): void {
  isShown = isWanted;
}

/**
 * Writes timestamped log lines and a status line. On a terminal the status is redrawn in place; otherwise it is logged
 * every few seconds.
 */
export class Progress {
  readonly #terminal: boolean;
  readonly #out: NodeJS.WriteStream;
  readonly #startMs = performance.now();
  /** The time 0 of the lines: the command's start, or that of a run's load. Null while that load has not begun. */
  #originMs: number | null = this.#startMs;
  #lastPlainMs = Number.NEGATIVE_INFINITY;
  readonly #quietMs: number;
  /** The status line that the terminal shows, before redaction. */
  #drawn: string | null = null;

  /** `isUsuallyQuick` withholds the status until the command has kept its user waiting. */
  constructor(
    out: NodeJS.WriteStream = process.stderr,
    { isUsuallyQuick = false }: { readonly isUsuallyQuick?: boolean } = {},
  ) {
    this.#out = out;
    this.#terminal = out.isTTY === true && process.env["TERM"] !== "dumb";
    const patienceMs = this.#terminal ? TERMINAL_QUIET_MS : PLAIN_EVERY_MS;
    this.#quietMs = isUsuallyQuick ? patienceMs : 0;
  }

  /** Prints a permanent line, such as the start of a phase or a fault. `atNs` dates it; default: now. */
  log(text: string, atNs?: number): void {
    if (!isShown) return;
    this.#clear();
    this.#out.write(`${this.#clock(atNs)} ${printable(redact(text))}\n`);
  }

  /** Updates the status line. Safe to call frequently. */
  status(text: string): void {
    if (!isShown) return;
    const nowMs = performance.now();
    if (nowMs - this.#startMs < this.#quietMs) return;
    if (this.#terminal) {
      const line = `${this.#clock()} ${text}`;
      if (line === this.#drawn) return;
      this.#clear();
      this.#out.write(cutToWidth(`${this.#clock()} ${printable(redact(text))}`, (this.#out.columns ?? 80) - 1));
      this.#drawn = line;
      return;
    }
    if (nowMs - this.#lastPlainMs < PLAIN_EVERY_MS) return;
    this.#lastPlainMs = nowMs;
    this.#out.write(`${this.#clock()} ${printable(redact(text))}\n`);
  }

  /** Dates the following lines by a run's clock, which reads `nowNs`, or null before its load. */
  setClock(nowNs: number | null): void {
    this.#originMs = nowNs === null ? null : performance.now() - nowNs / 1e6;
  }

  end(): void {
    this.#clear();
  }

  #clear(): void {
    if (this.#drawn !== null) this.#out.write("\r\u001b[2K");
    this.#drawn = null;
  }

  #clock(atNs?: number): string {
    if (this.#originMs === null) return "  setup";
    const elapsedMs = atNs === undefined ? performance.now() - this.#originMs : atNs / 1e6;
    return `${(elapsedMs / 1000).toFixed(1).padStart(6)}s`;
  }
}

const TERMINAL_QUIET_MS = 500;
const PLAIN_EVERY_MS = 5000;
