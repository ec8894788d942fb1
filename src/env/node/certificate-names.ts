/**
 * A certificate's subject alternative names (RFC 5280, section 4.2.1.6), and host matching by the rules of Go's
 * VerifyHostname.
 */
import { isIP } from "node:net";
import { DerTag, type DerValue, readDer } from "../../base/der.ts";

export interface AltNames {
  readonly dns: readonly string[];
  /** The IP addresses, in the form that `canonicalIp` returns. */
  readonly ips: readonly string[];
}

/** DER tags of the GeneralName choices. */
export const AltNameTag = { DNS: 0x82, IP: 0x87 } as const;
/** The OID of the subjectAltName extension, DER-encoded, in hex. */
export const SUBJECT_ALT_NAME = "551d11";
const EXTENSIONS_TAG = 0xa3;
const IPV4_MAPPED_PREFIX = "00000000000000000000ffff";
const LABEL = /^[a-z0-9_][a-z0-9_-]*$/;

/** The DNS names and IP addresses of a certificate in DER. Throws `CodecError` when it is truncated. */
export function altNamesOf(certificate: Uint8Array): AltNames {
  const inside = (value: DerValue | undefined): readonly DerValue[] => (value ? readDer(value.content) : []);
  const [toBeSigned] = inside(readDer(certificate)[0]);
  const [extensions] = inside(inside(toBeSigned).find(({ tag }) => tag === EXTENSIONS_TAG));
  const extension = inside(extensions)
    .map(inside)
    .find(([id]) => id?.tag === DerTag.OBJECT && Buffer.from(id.content).toString("hex") === SUBJECT_ALT_NAME);
  const names = inside(inside(extension?.at(-1))[0]);
  const tagged = (wanted: number): readonly Buffer[] =>
    names.filter(({ tag }) => tag === wanted).map(({ content }) => Buffer.from(content));
  return {
    dns: tagged(AltNameTag.DNS).map((name) => name.toString("latin1")),
    ips: tagged(AltNameTag.IP).map(ipKey),
  };
}

/**
 * Whether the names cover `host`. An IP address matches IP entries only; a wildcard is a whole leftmost label and
 * covers one label. Node's own check is laxer: it falls back to the common name and accepts partial wildcards such as
 * `node*.example.com`.
 */
export function coversHost({ dns, ips }: AltNames, host: string): boolean {
  const ip = canonicalIp(host.replace(/^\[(.*)\]$/, "$1"));
  if (ip !== null) return ips.includes(ip);
  const wanted = lowerCase(host);
  const labels = wanted.replace(/\.$/, "").split(".");
  const isHostname = labels.every((label) => LABEL.test(label));
  const patterns = isHostname ? [labels.join(".")] : [];
  if (isHostname && labels.length > 1) patterns.push(["*", ...labels.slice(1)].join("."));
  if (wanted !== "" && wanted !== ".") patterns.push(wanted);
  return dns.some((name) => patterns.includes(lowerCase(name)));
}

/** A canonical form for comparing addresses: hex, no zone, IPv4-mapped as IPv4. Returns null if `text` is not an IP. */
export function canonicalIp(text: string): string | null {
  return isIP(text) === 0 ? null : ipKey(ipBytes(text));
}

/** The 4 or 16 bytes of a valid IP address. */
export function ipBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split(".").map(Number));
  // The URL parser rewrites an embedded dotted quad as two hex groups.
  const [before = "", after] = new URL(`http://[${address.split("%", 1)[0]}]`).hostname.slice(1, -1).split("::");
  const groups = (text = ""): string[] => (text === "" ? [] : text.split(":"));
  const [head, tail] = [groups(before), groups(after)];
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return Buffer.from([...head, ...zeros, ...tail].map((group) => group.padStart(4, "0")).join(""), "hex");
}

function ipKey(bytes: Buffer): string {
  const hex = bytes.toString("hex");
  return bytes.length === 16 && hex.startsWith(IPV4_MAPPED_PREFIX) ? hex.slice(IPV4_MAPPED_PREFIX.length) : hex;
}

/** Lower-cases ASCII letters only, because Unicode case folding maps some other characters to ASCII letters. */
function lowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
