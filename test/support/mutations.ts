/**
 * Generators shared by the fuzz tests of the network parsers: small random mutations of valid input, and random splits
 * of it.
 */
import fc from "./fast-check.ts";

interface Mutation {
  readonly kind: "set" | "insert" | "delete" | "repeat" | "truncate";
  /** The position of the mutation, taken modulo the input's length. */
  readonly at: number;
  readonly byte: number;
}

const SIGNIFICANT = [0, 0x7f, 0x80, 0xff, ...Buffer.from('\r\n\t :,;"\\{}[]-.e0')];

/** Zero to two mutations. Zero is as likely as any other count, because valid input reaches deepest into a parser. */
export const mutations: fc.Arbitrary<readonly Mutation[]> = fc.array(
  fc.record({
    kind: fc.constantFrom("set", "insert", "delete", "repeat", "truncate"),
    at: fc.noBias(fc.nat()),
    byte: fc.oneof(fc.constantFrom(...SIGNIFICANT), fc.nat(255)),
  }),
  { maxLength: 2 },
);

export function mutated(input: Uint8Array, changes: readonly Mutation[]): Buffer {
  let bytes = Buffer.from(input);
  for (const { kind, at, byte } of changes) {
    const index = at % (bytes.length + 1);
    const replacements = {
      set: [Buffer.of(byte), bytes.subarray(index + 1)],
      insert: [Buffer.of(byte), bytes.subarray(index)],
      delete: [bytes.subarray(index + 1)],
      repeat: [bytes.subarray(index, index + byte), bytes.subarray(index)],
      truncate: [],
    };
    bytes = Buffer.concat([bytes.subarray(0, index), ...replacements[kind]]);
  }
  return bytes;
}

/** Splits the bytes at each offset in `cuts`, taken modulo the length. Parts may be empty. */
export function split(bytes: Buffer, cuts: readonly number[]): Buffer[] {
  const ends = [...cuts.map((cut) => cut % (bytes.length + 1)).sort((a, b) => a - b), bytes.length];
  return ends.map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end));
}
