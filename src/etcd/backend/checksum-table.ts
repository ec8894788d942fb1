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
const STRIDE_MIN = KEY + 2;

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
let probeStride = STRIDE_MIN;

function setProbe(key: Uint8Array): void {
  const { length } = key;
  if (KEY + length / 4 > probe.length) probe = new Uint32Array(KEY + length);
  probe[LENGTH] = length;
  probe[KEY] = 0;
  probe[KEY + 1] = 0;
  let word = KEY;
  // Bytes past the end count as 0; the test spares the slow path of reading there.
  for (let at = 0; at < length; at += 4)
    probe[word++] =
      ((key[at] as number) << 24) |
      (at + 1 < length ? (key[at + 1] as number) << 16 : 0) |
      (at + 2 < length ? (key[at + 2] as number) << 8 : 0) |
      (at + 3 < length ? (key[at + 3] as number) : 0);
  probeStride = word < STRIDE_MIN ? STRIDE_MIN : word;
}

/** A key's first 8 bytes as a number, so a revision key's revision. Keys of different ranks sort as these do. */
function rankOf(words: Uint32Array, start: number): number {
  return (words[start + KEY] as number) * 2 ** 32 + (words[start + KEY + 1] as number);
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

export class ChecksumTable {
  /** In order; none is empty. */
  #chunks: Chunk[] = [];
  /** Of each chunk's first key. Searching these instead of the chunks saves two cache misses per step. */
  #ranks: number[] = [];
  /** Stands for this table in its chunks: a reference to the table would keep all its earlier versions alive. */
  #owner: object = {};

  /** An independent table with the same entries. */
  fork(): ChecksumTable {
    const fork = new ChecksumTable();
    fork.#chunks = this.#chunks.slice();
    fork.#ranks = this.#ranks.slice();
    this.#owner = {};
    return fork;
  }

  /** The checksum of a key's value; null when the key is absent. */
  get(key: Uint8Array): number | null {
    const place = this.#locate(key);
    const chunk = this.#chunks[place];
    if (chunk === undefined) return null;
    const entry = this.#lowerBound(place);
    return isProbe(chunk, entry) ? (chunk.words[entry * chunk.stride + CHECKSUM] as number) : null;
  }

  /** Returns the checksum that it replaces; null when the key is new. */
  set(key: Uint8Array, checksum: number): number | null {
    setProbe(key);
    probe[CHECKSUM] = checksum;
    const last = this.#chunks.at(-1);
    // Revisions arrive in order: they need no search, and leave full chunks behind.
    if (last === undefined || compareToProbe(last, last.count - 1) < 0) {
      if (last === undefined || last.count === CHUNK_ENTRIES) {
        this.#chunks.push(new Chunk(this.#owner, probeStride));
        this.#ranks.push(rankOf(probe, 0));
      }
      const chunk = this.#writable(this.#chunks.length - 1, probeStride);
      insertProbe(chunk, chunk.count);
      return null;
    }
    const place = this.#locate(key);
    const chunk = this.#writable(place, probeStride);
    const entry = this.#lowerBound(place);
    if (isProbe(chunk, entry)) {
      const before = chunk.words[entry * chunk.stride + CHECKSUM] as number;
      chunk.words[entry * chunk.stride + CHECKSUM] = checksum;
      return before;
    }
    if (chunk.count < CHUNK_ENTRIES) insertProbe(chunk, entry);
    else this.#splitAndInsert(place, chunk, entry);
    this.#ranks[place] = rankOf(chunk.words, 0);
    return null;
  }

  /** Returns the checksum that the key had; null when it was absent. */
  delete(key: Uint8Array): number | null {
    const place = this.#locate(key);
    const found = this.#chunks[place];
    const entry = found === undefined ? 0 : this.#lowerBound(place);
    if (found === undefined || !isProbe(found, entry)) return null;
    const chunk = this.#writable(place, found.stride);
    const { words, stride } = chunk;
    const before = words[entry * stride + CHECKSUM] as number;
    words.copyWithin(entry * stride, (entry + 1) * stride, chunk.count-- * stride);
    this.#ranks[place] = rankOf(words, 0);
    if (chunk.count === 0) this.#remove(place);
    else this.#mergeIfSparse(place);
    this.#mergeIfSparse(place - 1);
    return before;
  }

  /** A cursor at the first key that does not sort before `from`. The table must not change while it is used. */
  seek(from: Uint8Array): ChecksumCursor {
    const place = this.#locate(from);
    const chunk = this.#chunks[place];
    return new ChecksumCursor(this.#chunks, place, chunk === undefined ? 0 : this.#lowerBound(place));
  }

  /** Makes `key` the probe, and returns the last chunk that begins at or before it, or 0. */
  #locate(key: Uint8Array): number {
    setProbe(key);
    const ranks = this.#ranks;
    const rank = rankOf(probe, 0);
    let low = 0;
    let high = ranks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const first = ranks[middle] as number;
      if (first < rank || (first === rank && compareToProbe(this.#chunks[middle] as Chunk, 0) <= 0)) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** A chunk's first entry that does not sort before the probe; `count` when there is none. */
  #lowerBound(place: number): number {
    const chunk = this.#chunks[place] as Chunk;
    const first = this.#ranks[place] as number;
    const span = place + 1 < this.#ranks.length ? (this.#ranks[place + 1] as number) - first : chunk.count;
    let low = 0;
    let high = chunk.count;
    // The first look is where evenly spaced revisions would have it.
    const guess = span > 0 ? Math.round(((rankOf(probe, 0) - first) * high) / span) : high >>> 1;
    for (let middle = Math.max(0, Math.min(guess, high - 1)) | 0; low < high; middle = (low + high) >>> 1) {
      const order = compareToProbe(chunk, middle);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #remove(place: number): void {
    this.#chunks.splice(place, 1);
    this.#ranks.splice(place, 1);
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
    this.#ranks.splice(place + 1, 0, rankOf(upper.words, 0));
    if (entry <= half) insertProbe(lower, entry);
    else insertProbe(upper, entry - half);
  }

  /** Joins a chunk with the next: without that, a key that outlives its neighbours would keep a whole chunk. */
  #mergeIfSparse(place: number): void {
    const [chunk, next] = [this.#chunks[place], this.#chunks[place + 1]];
    if (chunk === undefined || next === undefined || chunk.count + next.count > CHUNK_ENTRIES / 2) return;
    this.#writable(place, next.stride).append(next, 0, next.count);
    this.#remove(place + 1);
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
