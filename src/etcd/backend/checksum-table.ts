/**
 * The keys of one bucket in order, each with the checksum of its value: what a read from the disk must return. It is held in memory,
 * so it also exposes a record that is missing, repeated or stale, which a checksum stored beside the record cannot.
 *
 * Entries are packed into chunks of 32-bit words (28 bytes for a revision key). `fork` shares the chunks and copies one only when it
 * is changed, so a reader of an earlier commit keeps its own table at little cost.
 */

const CHUNK_ENTRIES = 64;
/** An entry's words: the checksum, the key's length in bytes, then the key, big-endian and padded with zeros. */
const CHECKSUM = 0;
const LENGTH = 1;
const KEY = 2;

class Chunk {
  /** The only table that may change it. */
  readonly owner: object;
  /** Words per entry: enough for its longest key. */
  readonly stride: number;
  readonly words: Uint32Array;
  count = 0;

  constructor(owner: object, stride: number) {
    this.owner = owner;
    this.stride = stride;
    this.words = new Uint32Array(stride * CHUNK_ENTRIES);
  }

  /** Appends the entries [from, to) of a chunk whose stride is no larger. */
  append(source: Chunk, from: number, to: number): this {
    const { words, stride } = source;
    const step = stride === this.stride ? to - from : 1;
    for (let at = from; at < to; at += step, this.count += step)
      this.words.set(words.subarray(at * stride, (at + step) * stride), this.count * this.stride);
    return this;
  }
}

/** The key being looked up, laid out as an entry. */
let probe = new Uint32Array(16);
let probeStride = KEY;

function setProbe(key: Uint8Array): void {
  const { length } = key;
  probeStride = KEY + ((length + 3) >>> 2);
  if (probeStride > probe.length) probe = new Uint32Array(probeStride);
  probe[LENGTH] = length;
  let word = 0;
  for (let at = 0; at < length; at++) {
    word = (word << 8) | (key[at] as number);
    if ((at & 3) === 3) probe[KEY + (at >>> 2)] = word;
  }
  if ((length & 3) !== 0) probe[probeStride - 1] = word << (32 - 8 * (length & 3));
}

/** Negative when the entry's key sorts before the probe, 0 when they are equal. */
function compareToProbe({ words, stride }: Chunk, entry: number): number {
  const start = entry * stride;
  const end = stride < probeStride ? stride : probeStride;
  for (let at = KEY; at < end; at++) {
    const own = words[start + at] as number;
    const other = probe[at] as number;
    if (own !== other) return own < other ? -1 : 1;
  }
  return (words[start + LENGTH] as number) - (probe[LENGTH] as number);
}

/** The first entry that does not sort before the probe; `count` when there is none. */
function lowerBound(chunk: Chunk): number {
  let low = 0;
  let high = chunk.count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareToProbe(chunk, middle) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class ChecksumTable {
  /** In order; none is empty. */
  #chunks: Chunk[] = [];
  /** Stands for this table in its chunks: a reference to the table would keep all its earlier versions alive. */
  #owner: object = {};

  /** An independent table with the same entries. */
  fork(): ChecksumTable {
    const fork = new ChecksumTable();
    fork.#chunks = this.#chunks.slice();
    this.#owner = {};
    return fork;
  }

  /** The checksum of a key's value; null when the key is absent. */
  get(key: Uint8Array): number | null {
    const chunk = this.#chunks[this.#locate(key)];
    if (chunk === undefined) return null;
    const entry = lowerBound(chunk);
    return isProbe(chunk, entry) ? (chunk.words[entry * chunk.stride + CHECKSUM] as number) : null;
  }

  /** Returns the checksum that it replaces; null when the key is new. */
  set(key: Uint8Array, checksum: number): number | null {
    setProbe(key);
    probe[CHECKSUM] = checksum;
    const last = this.#chunks.at(-1);
    // Revisions arrive in order: they need no search, and leave full chunks behind.
    if (last === undefined || compareToProbe(last, last.count - 1) < 0) {
      if (last === undefined || last.count === CHUNK_ENTRIES) this.#chunks.push(new Chunk(this.#owner, probeStride));
      const chunk = this.#writable(this.#chunks.length - 1, probeStride);
      insertProbe(chunk, chunk.count);
      return null;
    }
    const place = this.#locate(key);
    const chunk = this.#writable(place, probeStride);
    const entry = lowerBound(chunk);
    if (isProbe(chunk, entry)) {
      const before = chunk.words[entry * chunk.stride + CHECKSUM] as number;
      chunk.words[entry * chunk.stride + CHECKSUM] = checksum;
      return before;
    }
    if (chunk.count < CHUNK_ENTRIES) insertProbe(chunk, entry);
    else this.#splitAndInsert(place, chunk, entry);
    return null;
  }

  /** Returns the checksum that the key had; null when it was absent. */
  delete(key: Uint8Array): number | null {
    const place = this.#locate(key);
    const found = this.#chunks[place];
    const entry = found === undefined ? 0 : lowerBound(found);
    if (found === undefined || !isProbe(found, entry)) return null;
    const chunk = this.#writable(place, found.stride);
    const { words, stride } = chunk;
    const before = words[entry * stride + CHECKSUM] as number;
    words.copyWithin(entry * stride, (entry + 1) * stride, chunk.count-- * stride);
    if (chunk.count === 0) this.#chunks.splice(place, 1);
    else this.#mergeIfSparse(place);
    this.#mergeIfSparse(place - 1);
    return before;
  }

  /** A cursor at the first key that does not sort before `from`. The table must not change while it is used. */
  seek(from: Uint8Array): ChecksumCursor {
    const place = this.#locate(from);
    const chunk = this.#chunks[place];
    return new ChecksumCursor(this.#chunks, place, chunk === undefined ? 0 : lowerBound(chunk));
  }

  /** Makes `key` the probe, and returns the last chunk that begins at or before it, or 0. */
  #locate(key: Uint8Array): number {
    setProbe(key);
    const chunks = this.#chunks;
    let low = 0;
    let high = chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (compareToProbe(chunks[middle] as Chunk, 0) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** The chunk at `place`, copied first if it is shared or its stride is too small. */
  #writable(place: number, stride: number): Chunk {
    const chunk = this.#chunks[place] as Chunk;
    if (chunk.owner === this.#owner && chunk.stride >= stride) return chunk;
    const copy = new Chunk(this.#owner, Math.max(stride, chunk.stride)).append(chunk, 0, chunk.count);
    this.#chunks[place] = copy;
    return copy;
  }

  #splitAndInsert(place: number, lower: Chunk, entry: number): void {
    const half = CHUNK_ENTRIES / 2;
    const upper = new Chunk(this.#owner, lower.stride).append(lower, half, CHUNK_ENTRIES);
    lower.count = half;
    this.#chunks.splice(place + 1, 0, upper);
    if (entry <= half) insertProbe(lower, entry);
    else insertProbe(upper, entry - half);
  }

  /** Joins a chunk with the next: without that, a key that outlives its neighbours would keep a whole chunk. */
  #mergeIfSparse(place: number): void {
    const [chunk, next] = [this.#chunks[place], this.#chunks[place + 1]];
    if (chunk === undefined || next === undefined || chunk.count + next.count > CHUNK_ENTRIES / 2) return;
    this.#writable(place, next.stride).append(next, 0, next.count);
    this.#chunks.splice(place + 1, 1);
  }
}

export class ChecksumCursor {
  readonly #chunks: readonly Chunk[];
  #place: number;
  #entry: number;

  constructor(chunks: readonly Chunk[], place: number, entry: number) {
    this.#chunks = chunks;
    this.#place = place;
    this.#entry = entry;
  }

  /** Moves on by one entry and returns its checksum; null when its key is not `key`, or the table has ended. */
  take(key: Uint8Array): number | null {
    const chunk = this.#chunk();
    setProbe(key);
    if (chunk === undefined || !isProbe(chunk, this.#entry)) return null;
    return chunk.words[this.#entry++ * chunk.stride + CHECKSUM] as number;
  }

  /** Whether an entry is left whose key sorts before `to`; without `to`, whether any is left. */
  hasMore(to: Uint8Array | undefined): boolean {
    const chunk = this.#chunk();
    if (chunk === undefined || to === undefined) return chunk !== undefined;
    setProbe(to);
    return compareToProbe(chunk, this.#entry) < 0;
  }

  #chunk(): Chunk | undefined {
    if (this.#entry === this.#chunks[this.#place]?.count) {
      this.#place++;
      this.#entry = 0;
    }
    return this.#chunks[this.#place];
  }
}

function isProbe(chunk: Chunk, entry: number): boolean {
  return entry < chunk.count && compareToProbe(chunk, entry) === 0;
}

function insertProbe(chunk: Chunk, entry: number): void {
  const { words, stride } = chunk;
  const start = entry * stride;
  if (entry < chunk.count) words.copyWithin(start + stride, start, chunk.count * stride);
  for (let at = 0; at < stride; at++) words[start + at] = at < probeStride ? (probe[at] as number) : 0;
  chunk.count++;
}
