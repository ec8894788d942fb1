/** Splits an application's output into lines at a bounded rate. */

export interface LineLimits {
  readonly lineBytes: number;
  /** Each line counts as at least `LINE_COST_BYTES`. */
  readonly bytesPerSecond: number;
}

export const LINE_COST_BYTES = 100;
const NEWLINE = 10;

/** Yields whole lines. Output beyond the limits is discarded unread, so that a flood cannot stall the harness. */
export class LineSplitter {
  readonly #limits: LineLimits;
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  /** The start of the current line was discarded. */
  #isTorn = false;
  #second = 0;
  #spentBytes = 0;

  constructor(limits: LineLimits) {
    this.#limits = limits;
  }

  /** The lines that `chunk` completes, with a null wherever output was discarded. */
  *split(chunk: Buffer, atNs: number): Generator<string | null> {
    const second = Math.floor(atNs / 1e9);
    if (second !== this.#second) [this.#second, this.#spentBytes] = [second, 0];
    for (let start = 0; start < chunk.length;) {
      const isFlooded = this.#spentBytes >= this.#limits.bytesPerSecond;
      const newline = isFlooded ? -1 : chunk.indexOf(NEWLINE, start);
      const part = chunk.subarray(start, newline < 0 ? chunk.length : newline);
      start += part.length + 1;
      this.#spentBytes += Math.max(part.length, LINE_COST_BYTES);
      if (isFlooded || this.#pendingBytes + part.length > this.#limits.lineBytes) {
        this.rest();
        this.#isTorn = part.at(-1) !== NEWLINE;
        yield null;
      } else if (!this.#isTorn) {
        this.#pending.push(Buffer.from(part));
        this.#pendingBytes += part.length;
        if (newline >= 0) yield this.rest().replace(/\r$/, "");
      }
      if (newline >= 0) this.#isTorn = false;
    }
  }

  /** Removes and returns the text after the last newline. */
  rest(): string {
    const text = Buffer.concat(this.#pending).toString();
    [this.#pending, this.#pendingBytes, this.#isTorn] = [[], 0, false];
    return text;
  }
}
