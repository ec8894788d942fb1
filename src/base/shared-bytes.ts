/**
 * Copies small byte strings into shared slabs. A separate ArrayBuffer for each would cost more than the copy and add
 * garbage collector work. A retained copy keeps at most its own slab alive.
 */
const BLOCK_BYTES = 4096;
const SHARED_MAX_BYTES = 1024;
/** Up to this size a byte loop is faster than creating a view of the source. */
const LOOP_MAX_BYTES = 32;

/** The block's memory is kept beside it, because reading `buffer` is a call into V8's runtime. */
let memory = new ArrayBuffer(BLOCK_BYTES);
let block = new Uint8Array(memory);
let used = 0;

/** Copies source[start, end). Returns a plain Uint8Array, because slicing a Buffer is slow. */
export function copyOf(source: Uint8Array, start: number, end: number): Uint8Array {
  const size = end - start;
  if (size > SHARED_MAX_BYTES) return new Uint8Array(source.buffer, source.byteOffset + start, size).slice();
  if (used + size > BLOCK_BYTES) {
    memory = new ArrayBuffer(BLOCK_BYTES);
    block = new Uint8Array(memory);
    used = 0;
  }
  if (size <= LOOP_MAX_BYTES) for (let i = 0; i < size; i++) block[used + i] = source[start + i] as number;
  else if (size === source.length) block.set(source, used);
  else block.set(new Uint8Array(source.buffer, source.byteOffset + start, size), used);
  used += size;
  return new Uint8Array(memory, used - size, size);
}
