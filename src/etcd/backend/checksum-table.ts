/**
 * The sorted keys of one bucket, each with the checksum of its value, used to verify reads from disk. Because the table
 * is in memory, it also detects missing, duplicate and stale records, which a checksum stored with the record cannot.
 *
 * Entries are packed into chunks of 32-bit words (28 bytes for a revision key). `fork` shares chunks copy-on-write, so
 * a reader of an earlier commit keeps its own table cheaply.
 */

const CHUNK_ENTRIES = 64;
/** Word offsets in an entry: the checksum, the key length in bytes, then the key, big-endian and zero-padded. */
const CHECKSUM = 0;
const LENGTH = 1;
const KEY = 2;
const STRIDE_MIN = KEY + 2;

class Chunk {
  /** Copy-on-write token of the only table that may modify this chunk in place. */
  readonly owner: object;
  /** Words per entry: enough for the chunk's longest key. */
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

/** The probe: the key being looked up, in the same word layout as a table entry. */
let probe = new Uint32Array(16);
let probeStride = STRIDE_MIN;

function setProbe(key: Uint8Array): void {
  const { length } = key;
  if (KEY + length / 4 > probe.length) probe = new Uint32Array(KEY + length);
  probe[LENGTH] = length;
  probe[KEY] = 0;
  probe[KEY + 1] = 0;
  let word = KEY;
  for (let at = 0; at < length; at += 4) probe[word++] = wordAt(key, at, length);
  probeStride = word < STRIDE_MIN ? STRIDE_MIN : word;
}

/** Four bytes of a key, padded with zeros. The explicit bounds checks avoid V8's slow path for out-of-bounds reads. */
function wordAt(key: Uint8Array, at: number, end: number): number {
  return (
    ((key[at] as number) << 24) |
    (at + 1 < end ? (key[at + 1] as number) << 16 : 0) |
    (at + 2 < end ? (key[at + 2] as number) << 8 : 0) |
    (at + 3 < end ? (key[at + 3] as number) : 0)
  );
}

/**
 * Returns a key's rank: its first 8 bytes as a number (for a revision key, the revision). Keys with different ranks
 * sort by rank.
 */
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
  /** Non-empty chunks in key order. */
  #chunks: Chunk[] = [];
  /** The rank of each chunk's first key. Searching these instead of the chunks saves two cache misses per step. */
  #ranks: number[] = [];
  /** Ownership token stored in chunks. A reference to the table itself would keep all its earlier versions alive. */
  #owner: object = {};
  /** Where `get` last found a key. It is only a guess for the next lookup, so changes need not update it. */
  #lastPosition = 0;
  #lastEntry = 0;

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
    setProbe(key);
    let chunk = this.#chunks[this.#lastPosition];
    // Fast path: keys that were written together are often read together.
    if (chunk === undefined || !isProbe(chunk, ++this.#lastEntry)) {
      this.#lastPosition = this.#locateProbe();
      chunk = this.#chunks[this.#lastPosition];
      if (chunk === undefined) return null;
      this.#lastEntry = this.#lowerBound(this.#lastPosition);
      if (!isProbe(chunk, this.#lastEntry)) return null;
    }
    return chunk.words[this.#lastEntry * chunk.stride + CHECKSUM] as number;
  }

  /** Returns the previous checksum, or null if the key is new. */
  set(key: Uint8Array, checksum: number): number | null {
    setProbe(key);
    probe[CHECKSUM] = checksum;
    const last = this.#chunks.at(-1);
    // Fast path: revisions arrive in order, so appending needs no search and leaves chunks full.
    if (last === undefined || compareToProbe(last, last.count - 1) < 0) {
      if (last === undefined || last.count === CHUNK_ENTRIES) {
        this.#chunks.push(new Chunk(this.#owner, probeStride));
        this.#ranks.push(rankOf(probe, 0));
      }
      const chunk = this.#writable(this.#chunks.length - 1, probeStride);
      insertProbe(chunk, chunk.count);
      return null;
    }
    const position = this.#locate(key);
    const chunk = this.#writable(position, probeStride);
    const entry = this.#lowerBound(position);
    if (isProbe(chunk, entry)) {
      const before = chunk.words[entry * chunk.stride + CHECKSUM] as number;
      chunk.words[entry * chunk.stride + CHECKSUM] = checksum;
      return before;
    }
    if (chunk.count < CHUNK_ENTRIES) insertProbe(chunk, entry);
    else this.#splitAndInsert(position, chunk, entry);
    this.#ranks[position] = rankOf(chunk.words, 0);
    return null;
  }

  /** Returns the removed checksum, or null if the key was absent. */
  delete(key: Uint8Array): number | null {
    const position = this.#locate(key);
    const found = this.#chunks[position];
    const entry = found === undefined ? 0 : this.#lowerBound(position);
    if (found === undefined || !isProbe(found, entry)) return null;
    const chunk = this.#writable(position, found.stride);
    const { words, stride } = chunk;
    const before = words[entry * stride + CHECKSUM] as number;
    words.copyWithin(entry * stride, (entry + 1) * stride, chunk.count-- * stride);
    this.#ranks[position] = rankOf(words, 0);
    if (chunk.count === 0) this.#remove(position);
    else this.#mergeIfSparse(position);
    this.#mergeIfSparse(position - 1);
    return before;
  }

  /** Returns a cursor at the first key >= `from`. The table must not change while the cursor is in use. */
  seek(from: Uint8Array): ChecksumCursor {
    const position = this.#locate(from);
    const chunk = this.#chunks[position];
    return new ChecksumCursor(this.#chunks, position, chunk === undefined ? 0 : this.#lowerBound(position));
  }

  /** Loads `key` into the probe. Returns the index of the last chunk that starts at or before the key, or 0. */
  #locate(key: Uint8Array): number {
    setProbe(key);
    return this.#locateProbe();
  }

  #locateProbe(): number {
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

  /** Returns the index of the chunk's first entry >= the probe, or the chunk's `count` if there is none. */
  #lowerBound(position: number): number {
    const chunk = this.#chunks[position] as Chunk;
    const first = this.#ranks[position] as number;
    const span = position + 1 < this.#ranks.length ? (this.#ranks[position + 1] as number) - first : chunk.count;
    let low = 0;
    let high = chunk.count;
    // Start with an interpolated guess, which is exact for evenly spaced revisions.
    const guess = span > 0 ? Math.round(((rankOf(probe, 0) - first) * high) / span) : high >>> 1;
    for (let middle = Math.max(0, Math.min(guess, high - 1)) | 0; low < high; middle = (low + high) >>> 1) {
      const order = compareToProbe(chunk, middle);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #remove(position: number): void {
    this.#chunks.splice(position, 1);
    this.#ranks.splice(position, 1);
  }

  /** Returns the chunk at `position`, copied first if it is shared or its stride is too small. */
  #writable(position: number, stride: number): Chunk {
    const chunk = this.#chunks[position] as Chunk;
    if (chunk.owner === this.#owner && chunk.stride >= stride) return chunk;
    const copy = new Chunk(this.#owner, Math.max(stride, chunk.stride)).append(chunk, 0, chunk.count);
    this.#chunks[position] = copy;
    return copy;
  }

  #splitAndInsert(position: number, lower: Chunk, entry: number): void {
    const half = CHUNK_ENTRIES / 2;
    const upper = new Chunk(this.#owner, lower.stride).append(lower, half, CHUNK_ENTRIES);
    lower.count = half;
    this.#chunks.splice(position + 1, 0, upper);
    this.#ranks.splice(position + 1, 0, rankOf(upper.words, 0));
    if (entry <= half) insertProbe(lower, entry);
    else insertProbe(upper, entry - half);
  }

  /**
   * Merges a sparse chunk with the next one. Otherwise a key that outlives its neighbours would retain a whole chunk.
   */
  #mergeIfSparse(position: number): void {
    const [chunk, next] = [this.#chunks[position], this.#chunks[position + 1]];
    if (chunk === undefined || next === undefined || chunk.count + next.count > CHUNK_ENTRIES / 2) return;
    this.#writable(position, next.stride).append(next, 0, next.count);
    this.#remove(position + 1);
  }
}

export class ChecksumCursor {
  readonly #chunks: readonly Chunk[];
  #place: number;
  #entry: number;
  /** A chunk whose keys all sort before a bound, which spares `hasMore` a comparison for each. */
  #before: { readonly chunk: Chunk; readonly to: Uint8Array } | null = null;

  constructor(chunks: readonly Chunk[], position: number, entry: number) {
    this.#chunks = chunks;
    this.#place = position;
    this.#entry = entry;
  }

  /** Consumes the next entry and returns its checksum. Returns null unless there is one for key[start, end). */
  take(key: Uint8Array, start = 0, end: number = key.length): number | null {
    const chunk = this.#chunk();
    if (chunk === undefined || !hasKey(chunk, this.#entry, key, start, end)) return null;
    return chunk.words[this.#entry++ * chunk.stride + CHECKSUM] as number;
  }

  /** Whether an entry is left whose key sorts before `to`; without `to`, whether any is left. */
  hasMore(to: Uint8Array | undefined): boolean {
    const chunk = this.#chunk();
    if (chunk === undefined || to === undefined) return chunk !== undefined;
    if (this.#before?.chunk === chunk && this.#before.to === to) return true;
    setProbe(to);
    if (compareToProbe(chunk, chunk.count - 1) < 0) this.#before = { chunk, to };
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

function hasKey({ words, stride }: Chunk, entry: number, key: Uint8Array, start: number, end: number): boolean {
  if (words[entry * stride + LENGTH] !== end - start) return false;
  for (let at = start, word = entry * stride + KEY; at < end; at += 4, word++)
    if (((words[word] as number) | 0) !== wordAt(key, at, end)) return false;
  return true;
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
