/**
 * Shortens a long input to one of under 1 KiB that has the same CRC-32C, several times as fast as tables can read it.
 * Node has no native CRC-32C, and JavaScript no vector instructions, so the inner loop is WebAssembly.
 *
 * The CRC's polynomial divides x^209 + x^144 + x^54 + x^39 + x^14 + 1, and so also its 32nd power, which is the same
 * sum with each exponent times 32. The remainder of a division by that multiple has the input's CRC. As its few terms
 * are whole bytes apart, each byte of the quotient is an input byte xor five earlier bytes of the quotient.
 */
import { assert } from "./assert.ts";

const DEGREE_BYTES = 4 * 209;
/** How far back the five earlier bytes lie. */
const DISTANCES: readonly number[] = [144, 54, 39, 14, 0].map((power) => DEGREE_BYTES - 4 * power);
const VECTOR_BYTES = 16;
/** The input is divided in parts of this size, which stay in the CPU's first cache. */
const PART_BYTES = 16 * 1024;
/** The memory holds the last `DEGREE_BYTES` of the quotient, the current part, and the remainder. */
const PART_AT = DEGREE_BYTES;
const REMAINDER_AT = PART_AT + PART_BYTES;

interface Divider {
  readonly memory: Uint8Array;
  /**
   * Xors into each of the `length` bytes at `target` the bytes that lie `DISTANCES` before the same byte of the part.
   * Rounds `length`, which must be positive, up to whole vectors.
   */
  readonly xorEarlier: (target: number, length: number) => void;
}

/** TypeScript declares WebAssembly only in its library for browsers. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (
    module: object,
  ) => { readonly exports: { readonly m: { readonly buffer: ArrayBuffer }; readonly f: Divider["xorEarlier"] } };
};

/** Undefined until the first use. */
let divider: Divider | null | undefined;

/**
 * Returns bytes that take a CRC register from 0 to where `input` takes it from `register`. They are valid until the
 * next call. Returns null if this process cannot run WebAssembly. `input` must have at least 1 KiB.
 */
export function fold(input: Uint8Array, register: number): Uint8Array | null {
  if (divider === undefined) divider = createDivider();
  if (divider === null) return null;
  const { memory, xorEarlier } = divider;
  const quotientBytes = input.length - DEGREE_BYTES - ((input.length - DEGREE_BYTES) % VECTOR_BYTES);
  assert(quotientBytes > 0, "a folded input is longer than its remainder");
  memory.fill(0, 0, PART_AT);
  for (let at = 0; at < quotientBytes; at += PART_BYTES) {
    const length = Math.min(PART_BYTES, quotientBytes - at);
    memory.set(input.subarray(at, at + length), PART_AT);
    // A register's initial value has the same effect as that value xored into the first four bytes.
    if (at === 0)
      for (let byte = 0; byte < 4; byte++)
        memory[PART_AT + byte] = (memory[PART_AT + byte] as number) ^ (register >>> (8 * byte));
    xorEarlier(PART_AT, length);
    memory.copyWithin(0, length, length + DEGREE_BYTES);
  }
  // The quotient has ended, so only its last bytes affect the rest of the input.
  const remainderBytes = input.length - quotientBytes;
  memory.fill(0, PART_AT, PART_AT + remainderBytes);
  memory.set(input.subarray(quotientBytes), REMAINDER_AT);
  xorEarlier(REMAINDER_AT, remainderBytes);
  return memory.subarray(REMAINDER_AT, REMAINDER_AT + remainderBytes);
}

function createDivider(): Divider | null {
  const bytes = assemble();
  try {
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(bytes));
    return { memory: new Uint8Array(exports.m.buffer), xorEarlier: exports.f };
  } catch {
    // `--jitless` removes WebAssembly, a CPU may lack vectors, and `ulimit -v` may refuse the memory's address space.
    return null;
  }
}

/** Codes of WebAssembly's binary format. */
const HEADER: readonly number[] = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
const SECTION = { type: 1, function: 3, memory: 5, export: 7, code: 10 } as const;
const TYPE = { function: 0x60, i32: 0x7f, none: 0x40 } as const;
const EXPORT = { function: 0, memory: 2 } as const;
const OP = { loop: 0x03, end: 0x0b, brIf: 0x0d, get: 0x20, tee: 0x22, const: 0x41, lessThan: 0x49, add: 0x6a } as const;
const VECTOR_OP = { prefix: 0xfd, load: 0x00, store: 0x0b, xor: 0x51 } as const;

/** A module that exports one page of memory as `m`, and `xorEarlier` as `f`. */
function assemble(): Uint8Array {
  const section = (id: number, ...items: readonly (readonly number[])[]): readonly number[] => [
    id,
    ...sized([items.length, ...items.flat()]),
  ];
  const name = (text: string): readonly number[] => sized([...Buffer.from(text)]);
  const oneLocal = [1, 1, TYPE.i32];
  const exactlyOnePage = [1, 1, 1];
  return Uint8Array.from([
    ...HEADER,
    ...section(SECTION.type, [TYPE.function, ...sized([TYPE.i32, TYPE.i32]), ...sized([])]),
    ...section(SECTION.function, [0]),
    ...section(SECTION.memory, exactlyOnePage),
    ...section(SECTION.export, [...name("m"), EXPORT.memory, 0], [...name("f"), EXPORT.function, 0]),
    ...section(SECTION.code, sized([...oneLocal, ...xorEarlierCode(), OP.end])),
  ]);
}

/** `do { memory[target + at] ^= memory[PART_AT + at - distance], for each distance } while ((at += 16) < length)` */
function xorEarlierCode(): readonly number[] {
  const target = 0;
  const length = 1;
  const at = 2;
  const unaligned = 0;
  const access = (op: number, offset: number): readonly number[] => [VECTOR_OP.prefix, op, unaligned, ...leb(offset)];
  const targetAddress = [OP.get, target, OP.get, at, OP.add];
  return [
    [OP.loop, TYPE.none],
    targetAddress,
    [...targetAddress, ...access(VECTOR_OP.load, 0)],
    ...DISTANCES.flatMap((distance) => [
      [OP.get, at, ...access(VECTOR_OP.load, PART_AT - distance)],
      [VECTOR_OP.prefix, VECTOR_OP.xor],
    ]),
    access(VECTOR_OP.store, 0),
    [OP.get, at, OP.const, VECTOR_BYTES, OP.add, OP.tee, at],
    [OP.get, length, OP.lessThan, OP.brIf, 0],
    [OP.end],
  ].flat();
}

function sized(bytes: readonly number[]): readonly number[] {
  return [...leb(bytes.length), ...bytes];
}

/** Unsigned LEB128. */
function leb(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...leb(value >>> 7)];
}
