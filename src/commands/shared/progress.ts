/** Prints a command's progress to standard error. */

import { redact } from "../../harness/secrets/known.ts";
import { printable } from "./printable.ts";

/**
 * Writes timestamped log lines and a status line. On a terminal the status is redrawn in place; otherwise it is logged
 * every few seconds.
 */
export class Progress {
  readonly #terminal: boolean;
  readonly #out: NodeJS.WriteStream;
  readonly #startMs = performance.now();
  #lastPlainMs = Number.NEGATIVE_INFINITY;
  #drawn = false;

  constructor(out: NodeJS.WriteStream = process.stderr) {
    this.#out = out;
    this.#terminal = out.isTTY === true && process.env["TERM"] !== "dumb";
  }

  /** Prints a permanent line, such as the start of a phase or a fault. */
  log(text: string): void {
    this.#clear();
    this.#out.write(`${this.#clock()} ${printable(redact(text))}\n`);
  }

  /** Updates the status line. Safe to call frequently. */
  status(text: string): void {
    if (this.#terminal) {
      this.#clear();
      this.#out.write(`${this.#clock()} ${printable(redact(text))}`.slice(0, (this.#out.columns ?? 80) - 1));
      this.#drawn = true;
      return;
    }
    const nowMs = performance.now();
    if (nowMs - this.#lastPlainMs < PLAIN_EVERY_MS) return;
    this.#lastPlainMs = nowMs;
    this.#out.write(`${this.#clock()} ${printable(redact(text))}\n`);
  }

  end(): void {
    this.#clear();
  }

  #clear(): void {
    if (this.#drawn) this.#out.write("\r\u001b[2K");
    this.#drawn = false;
  }

  #clock(): string {
    return `${((performance.now() - this.#startMs) / 1000).toFixed(1).padStart(6)}s`;
  }
}

const PLAIN_EVERY_MS = 5000;
