/** Collects a request body. Parts are copied, so that a million one-byte parts do not take a million objects. */

const EMPTY = Buffer.alloc(0);

export class BodyBuffer {
  #bytes: Buffer = EMPTY;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Appends bytes[start, end). Memory grows with the bytes received, not with the announced content-length. */
  append(bytes: Buffer, start: number, end: number): void {
    const length = this.#length + end - start;
    if (length > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(length, 2 * this.#length));
      this.#bytes.copy(larger, 0, 0, this.#length);
      this.#bytes = larger;
    }
    bytes.copy(this.#bytes, this.#length, start, end);
    this.#length = length;
  }

  /** Returns the body and empties the buffer. */
  take(): Buffer {
    const body = this.#bytes.subarray(0, this.#length);
    this.#bytes = EMPTY;
    this.#length = 0;
    return body;
  }
}
