/** Issues certificates and CRLs in-process, for tests that need their own chains, names or lifetimes. */
import { generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { isIP } from "node:net";
import { DerTag, writeDer } from "../../src/base/der.ts";
import { ipBytes } from "../../src/env/node/certificate-names.ts";

export interface Issued {
  /** The certificate and its private key, in PEM. */
  readonly cert: string;
  readonly key: string;
  readonly der: Uint8Array;
  readonly serial: Uint8Array;
  readonly subject: Uint8Array;
  readonly privateKey: KeyObject;
}

export interface CertificateOptions {
  /** The issuer. Default: self-signed. */
  readonly by?: Issued;
  /** Whether the certificate is a CA. Default: true only if it is self-signed. */
  readonly isCa?: boolean;
  /** DNS names and IP addresses. */
  readonly hosts?: readonly string[];
  /** The expiry in milliseconds since 1970, rounded down to seconds. Default: in a day. */
  readonly expiresMs?: number;
  /** The serial number, as the content of a DER integer. Default: a unique one. */
  readonly serial?: Uint8Array;
}

const DAY_MS = 86_400_000;
const sequence = (...parts: readonly Uint8Array[]): Uint8Array => writeDer(DerTag.SEQUENCE, ...parts);
const object = (hex: string): Uint8Array => writeDer(DerTag.OBJECT, Buffer.from(hex, "hex"));
const integer = (bytes: Uint8Array): Uint8Array => writeDer(DerTag.INTEGER, bytes);
const extension = (id: string, value: Uint8Array): Uint8Array => sequence(object(id), writeDer(0x04, value));
const ECDSA_SHA256 = sequence(object("2a8648ce3d040302"));
let issued = 0;

export function issue(commonName: string, request: CertificateOptions = {}): Issued {
  const { by, isCa = by === undefined, hosts = [], expiresMs = Date.now() + DAY_MS } = request;
  const { serial = Buffer.of(1, ++issued >> 8, issued & 0xff) } = request;
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  // Without a common name, the subject names an organization.
  const [attribute, text] = commonName === "" ? ["55040a", "test"] : ["550403", commonName];
  const subject = sequence(writeDer(0x31, sequence(object(attribute), writeDer(0x0c, Buffer.from(text)))));
  const names = hosts.map((host) => (isIP(host) ? writeDer(0x87, ipBytes(host)) : writeDer(0x82, Buffer.from(host))));
  const extensions = [extension("551d13", isCa ? sequence(writeDer(0x01, Buffer.of(0xff))) : sequence())];
  if (names.length > 0) extensions.push(extension("551d11", sequence(...names)));
  const der = signed(
    by?.privateKey ?? privateKey,
    writeDer(0xa0, integer(Buffer.of(2))),
    integer(serial),
    ECDSA_SHA256,
    by?.subject ?? subject,
    sequence(time(Date.now() - 2 * DAY_MS), time(expiresMs)),
    subject,
    publicKey.export({ type: "spki", format: "der" }),
    writeDer(0xa3, sequence(...extensions)),
  );
  const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  return { cert: pem("CERTIFICATE", der), key, der, serial, subject, privateKey };
}

/** Returns a DER-encoded CRL, signed by `by`, that revokes the given certificates. */
export function revocationList(by: Issued, ...revoked: readonly Pick<Issued, "serial">[]): Uint8Array {
  const now = time(Date.now());
  const entries = revoked.map(({ serial }) => sequence(integer(serial), now));
  const list = entries.length > 0 ? [sequence(...entries)] : [];
  return signed(by.privateKey, integer(Buffer.of(1)), ECDSA_SHA256, by.subject, now, now, ...list);
}

export function pem(label: string, der: Uint8Array): string {
  const lines = Buffer.from(der)
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

function signed(key: KeyObject, ...fields: readonly Uint8Array[]): Uint8Array {
  const content = sequence(...fields);
  return sequence(content, ECDSA_SHA256, writeDer(DerTag.BIT_STRING, Buffer.of(0), sign("sha256", content, key)));
}

function time(ms: number): Uint8Array {
  return writeDer(DerTag.GENERALIZED_TIME, Buffer.from(new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, "")));
}
