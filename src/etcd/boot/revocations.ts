/** Reads certificate revocation lists (RFC 5280, section 5.1). */
import { CodecError } from "../../base/codec.ts";
import { DerTag, type DerValue, readDer } from "../../base/der.ts";
import { normalizeSerial } from "../../env/node/peer-certificates.ts";
import { pemBlocks } from "../../env/node/pem.ts";

const { SEQUENCE, INTEGER, BIT_STRING, UTC_TIME, GENERALIZED_TIME } = DerTag;
const EXTENSIONS_TAG = 0xa0;
const NOT_A_CRL = "not a certificate revocation list in DER or PEM";

/**
 * Returns the revoked serial numbers, normalized by `normalizeSerial`, from a DER or PEM file of one or more CRLs. As
 * in etcd, expiry and signature are not checked. Throws unless the whole file is well-formed, because skipping a part
 * would admit revoked clients.
 */
export function revokedSerials(file: Uint8Array): ReadonlySet<string> {
  const text = Buffer.from(file).toString("latin1");
  const isPem = text.includes("-----BEGIN X509 CRL-----");
  if (!isPem && file[0] !== SEQUENCE) throw new CodecError(NOT_A_CRL);
  const blocks = isPem ? pemBlocks(text).filter(({ label }) => label === "X509 CRL") : [];
  const encoded = isPem ? blocks.map(({ body }) => Buffer.from(body, "base64")) : [file];
  if (encoded.some(({ length }) => length === 0)) throw new CodecError(NOT_A_CRL);
  return new Set(encoded.flatMap(readDer).flatMap(entriesOf).map(serialOf));
}

function entriesOf(list: DerValue): readonly DerValue[] {
  const [toBeSigned, algorithm, signature, more] = sequence(list);
  if (algorithm?.tag !== SEQUENCE || signature?.tag !== BIT_STRING || more !== undefined)
    throw new CodecError(NOT_A_CRL);
  const fields = sequence(toBeSigned);
  let at = 0;
  const next = (...tags: readonly number[]): DerValue | null =>
    tags.includes(fields[at]?.tag ?? -1) ? (fields[at++] as DerValue) : null;
  // A CRL's fields, in order: version (optional), algorithm, issuer, thisUpdate, and optionally nextUpdate, the entries
  // and extensions.
  next(INTEGER);
  if (!next(SEQUENCE) || !next(SEQUENCE) || !next(UTC_TIME, GENERALIZED_TIME)) throw new CodecError(NOT_A_CRL);
  next(UTC_TIME, GENERALIZED_TIME);
  const entries = next(SEQUENCE);
  const extensions = next(EXTENSIONS_TAG);
  if (at < fields.length || (extensions !== null && !readDer(extensions.content).every(isExtensions)))
    throw new CodecError(NOT_A_CRL);
  return entries === null ? [] : sequence(entries);
}

function serialOf(entry: DerValue): string {
  const [serial, date, ...extensions] = sequence(entry);
  const isWellFormed = date !== undefined && extensions.length <= 1 && extensions.every(isExtensions);
  if (serial?.tag !== INTEGER || serial.content.length === 0 || !isWellFormed) throw new CodecError(NOT_A_CRL);
  const digits = Buffer.from(serial.content).toString("hex");
  if ((serial.content[0] as number) < 0x80) return normalizeSerial(digits);
  // Some CAs issue negative serial numbers, which Node writes as a minus sign and the magnitude.
  return `-${(-BigInt.asIntN(serial.content.length * 8, BigInt(`0x${digits}`))).toString(16)}`;
}

function sequence(value: DerValue | undefined): readonly DerValue[] {
  if (value?.tag !== SEQUENCE) throw new CodecError(NOT_A_CRL);
  return readDer(value.content);
}

/** Distinguishes an entry's extensions from a following entry that a corrupt length has swallowed. */
function isExtensions(value: DerValue): boolean {
  return sequence(value).every(({ tag }) => tag === SEQUENCE);
}
