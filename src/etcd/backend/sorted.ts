/**
 * Converts keys to latin-1 strings, which sort like the bytes and work as Map keys. Also a sorted map backed by an
 * array, suitable for thousands of keys, not millions.
 */
export function textOf(key: Uint8Array): string {
  return Buffer.prototype.latin1Slice.call(key, 0, key.length);
}

export function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

export class SortedMap<Value> {
  readonly #keys: string[] = [];
  readonly #values = new Map<string, Value>();

  get size(): number {
    return this.#keys.length;
  }

  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: Value): void {
    if (!this.#values.has(key)) this.#keys.splice(this.#lowerBound(key), 0, key);
    this.#values.set(key, value);
  }

  delete(key: string): void {
    if (this.#values.delete(key)) this.#keys.splice(this.#lowerBound(key), 1);
  }

  /** Iterates over the keys in [from, to); a null `to` is unbounded. */
  *entries(from: string, to: string | null): Generator<readonly [string, Value]> {
    for (let at = this.#lowerBound(from); at < this.#keys.length; at++) {
      const key = this.#keys[at] as string;
      if (to !== null && key >= to) return;
      yield [key, this.#values.get(key) as Value];
    }
  }

  each(visit: (key: string, value: Value) => void): void {
    for (const key of this.#keys) visit(key, this.#values.get(key) as Value);
  }

  /** Returns the index of the first key >= `key`. */
  #lowerBound(key: string): number {
    let low = 0;
    let high = this.#keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#keys[middle] as string) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
