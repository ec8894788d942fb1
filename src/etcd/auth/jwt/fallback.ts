/**
 * Signatures by `node:crypto`, for what Go etcd accepts and jose rejects: RSA keys shorter than 2048 bits, and tokens
 * with an unknown `crit` header.
 */
import { constants, createHmac, type KeyObject, sign, timingSafeEqual, verify } from "node:crypto";
import type { JwtKeys, JwtMethod } from "./keys.ts";

const JOSE_RSA_MIN_BITS = 2048;

export function isShortRsaKey(key: KeyObject): boolean {
  return (key.asymmetricKeyDetails?.modulusLength ?? JOSE_RSA_MIN_BITS) < JOSE_RSA_MIN_BITS;
}

export function signWithShortRsaKey(method: JwtMethod, key: KeyObject, header: object, claims: object): string {
  const input = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  const signature = sign(digestOf(method), Buffer.from(input), { key, ...paddingOf(method) });
  return `${input}.${signature.toString("base64url")}`;
}

/** Whether `signature` (base64url) signs `input` with the configured key and method. */
export function hasValidSignature({ method, verifyingKey: key }: JwtKeys, input: string, signature: string): boolean {
  const actual = Buffer.from(signature, "base64url");
  if (key.type === "secret") {
    const expected = createHmac(digestOf(method), key).update(input).digest();
    return actual.length === expected.length && timingSafeEqual(actual, expected);
  }
  const digest = method === "EdDSA" ? null : digestOf(method);
  return verify(digest, Buffer.from(input), { key, dsaEncoding: "ieee-p1363", ...paddingOf(method) }, actual);
}

function digestOf(method: JwtMethod): string {
  return `sha${method.slice(2)}`;
}

function paddingOf(method: JwtMethod): object {
  if (!method.startsWith("PS")) return {};
  return { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
}
