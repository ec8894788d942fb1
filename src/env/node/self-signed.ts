/**
 * Generates the key and self-signed certificate (RFC 5280, section 4.1) for --auto-tls and --peer-auto-tls, and for
 * the endpoints of a plan's applications.
 */
import { generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { dirname } from "node:path";
import { DerTag, writeDer } from "../../base/der.ts";
import { AltNameTag, ipBytes, SUBJECT_ALT_NAME } from "./certificate-names.ts";
import { nodeClock } from "./clock.ts";

const { SEQUENCE, INTEGER, BIT_STRING, OBJECT, UTC_TIME, GENERALIZED_TIME } = DerTag;
const [BOOLEAN, OCTET_STRING, UTF8, SET] = [0x01, 0x04, 0x0c, 0x31];
/** Object identifiers, DER-encoded in hex. */
const OBJECTS = {
  ecdsaWithSha256: "2a8648ce3d040302",
  organization: "55040a",
  basicConstraints: "551d13",
  keyUsage: "551d0f",
  extendedKeyUsage: "551d25",
  subjectAltName: SUBJECT_ALT_NAME,
  serverAuth: "2b06010505070301",
  clientAuth: "2b06010505070302",
} as const;
const YEAR_MS = 365 * 24 * 3_600_000;

/**
 * Writes a key and a self-signed certificate unless the files exist: as in etcd, later starts reuse them. Throws file
 * system errors.
 */
export function makeSelfSigned(
  certFile: string,
  keyFile: string,
  { hosts, years }: { readonly hosts: readonly string[]; readonly years: number },
): void {
  if (existsSync(certFile) && existsSync(keyFile)) return;
  mkdirSync(dirname(certFile), { recursive: true, mode: 0o700 });
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  const nowMs = nodeClock.wallMs();
  const algorithm = writeDer(SEQUENCE, object("ecdsaWithSha256"));
  const name = writeDer(
    SEQUENCE,
    writeDer(SET, writeDer(SEQUENCE, object("organization"), writeDer(UTF8, Buffer.from("etcd")))),
  );
  const toBeSigned = writeDer(
    SEQUENCE,
    writeDer(0xa0, writeDer(INTEGER, Buffer.of(2))),
    // The leading 1 keeps the serial number positive and its DER encoding minimal.
    writeDer(INTEGER, Buffer.of(1), randomBytes(15)),
    algorithm,
    name,
    writeDer(SEQUENCE, time(nowMs), time(nowMs + years * YEAR_MS)),
    name,
    publicKey.export({ type: "spki", format: "der" }),
    writeDer(0xa3, writeDer(SEQUENCE, ...extensionsFor(hosts))),
  );
  const signature = writeDer(BIT_STRING, Buffer.of(0), sign("sha256", toBeSigned, privateKey));
  const certificate = Buffer.from(writeDer(SEQUENCE, toBeSigned, algorithm, signature)).toString("base64");
  writeFileSync(keyFile, privateKey.export({ type: "sec1", format: "pem" }), { mode: 0o600 });
  const lines = certificate.match(/.{1,64}/g) ?? [];
  writeFileSync(certFile, `-----BEGIN CERTIFICATE-----\n${lines.join("\n")}\n-----END CERTIFICATE-----\n`);
}

function extensionsFor(hosts: readonly string[]): readonly Uint8Array[] {
  const critical = writeDer(BOOLEAN, Buffer.of(0xff));
  const extension = (name: keyof typeof OBJECTS, value: Uint8Array, ...flags: readonly Uint8Array[]): Uint8Array =>
    writeDer(SEQUENCE, object(name), ...flags, writeDer(OCTET_STRING, value));
  const names = hosts.map((host) =>
    isIP(host) === 0 ? writeDer(AltNameTag.DNS, Buffer.from(host)) : writeDer(AltNameTag.IP, ipBytes(host)),
  );
  return [
    extension("basicConstraints", writeDer(SEQUENCE, writeDer(BOOLEAN, Buffer.of(0xff))), critical),
    // 0x84 sets the key usage bits digitalSignature and keyCertSign.
    extension("keyUsage", writeDer(BIT_STRING, Buffer.of(2, 0x84)), critical),
    extension("extendedKeyUsage", writeDer(SEQUENCE, object("serverAuth"), object("clientAuth"))),
    extension("subjectAltName", writeDer(SEQUENCE, ...names)),
  ];
}

function object(name: keyof typeof OBJECTS): Uint8Array {
  return writeDer(OBJECT, Buffer.from(OBJECTS[name], "hex"));
}

/** Encodes a time as UTCTime, or as GeneralizedTime from 2050 on (RFC 5280, section 4.1.2.5). */
function time(ms: number): Uint8Array {
  const text = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, "");
  const isLate = text >= "2050";
  return writeDer(isLate ? GENERALIZED_TIME : UTC_TIME, Buffer.from(isLate ? text : text.slice(2)));
}
