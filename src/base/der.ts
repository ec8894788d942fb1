/** A minimal DER (ITU-T X.690) reader and writer, sufficient for certificates and CRLs. */
import { CodecError } from "./codec.ts";

export interface DerValue {
  readonly tag: number;
  readonly content: Uint8Array;
}

export const DerTag = {
  INTEGER: 0x02,
  BIT_STRING: 0x03,
  OBJECT: 0x06,
  UTC_TIME: 0x17,
  GENERALIZED_TIME: 0x18,
  SEQUENCE: 0x30,
} as const;

/**
 * Maximum number of values that `readDer` returns, since 2 bytes of input can cost about 100 of memory. The largest CRL
 * that is accepted has fewer entries.
 */
const VALUES_MAX = 1_000_000;

/** Encodes one value whose content is the concatenation of `parts`. */
export function writeDer(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = Buffer.concat(parts);
  const { length } = content;
  if (length < 0x80) return Buffer.concat([Buffer.of(tag, length), content]);
  const digits = Buffer.from(length.toString(16).replace(/^(..)*.$/, "0$&"), "hex");
  return Buffer.concat([Buffer.of(tag, 0x80 + digits.length), digits, content]);
}

/**
 * The consecutive values in `bytes`. Throws `CodecError` when the last is truncated, or there are more than a million.
 */
export function readDer(bytes: Uint8Array): readonly DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = bytes[at++] as number;
    let length = bytes[at++] ?? Number.NaN;
    if (length === 0x80) throw new CodecError("a DER value has an indefinite length");
    if (length > 0x80) {
      const end = at + length - 0x80;
      for (length = 0; at < end; at++) length = length * 256 + (bytes[at] ?? Number.NaN);
    }
    const end = at + length;
    // The comparison is negated so that NaN, which a truncated length produces, is rejected too.
    if (!(end <= bytes.length)) throw new CodecError("a DER value is truncated");
    if (values.length === VALUES_MAX) throw new CodecError(`a DER sequence has more than ${VALUES_MAX} values`);
    values.push({ tag, content: bytes.subarray(at, end) });
    at = end;
  }
  return values;
}
