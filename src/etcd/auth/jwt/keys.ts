/**
 * Parses and validates the keys of `--auth-token=jwt`. Node parses them, because jose imports only PKCS#8 and SPKI,
 * while etcd also accepts PKCS#1, SEC1 and certificates.
 */
import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";

/** The algorithms of RFC 7518, section 3.1, and RFC 8037. */
export type JwtMethod = `${"HS" | "RS" | "PS" | "ES"}${256 | 384 | 512}` | "EdDSA";

export interface JwtKeyOptions {
  readonly method: JwtMethod;
  /** PEM, or the raw secret for the HMAC methods. Without a private key, the member only verifies tokens. */
  readonly privateKey: Uint8Array | null;
  readonly publicKey: Uint8Array | null;
}

export interface JwtKeys {
  readonly method: JwtMethod;
  /** Null if the member only verifies tokens. */
  readonly signingKey: KeyObject | null;
  readonly verifyingKey: KeyObject;
}

/** A key is missing, cannot be parsed, or does not fit the signing method. */
export class KeyError extends Error {
  override readonly name = "KeyError";
}

const CURVES: Readonly<Record<string, string>> = { ES256: "prime256v1", ES384: "secp384r1", ES512: "secp521r1" };

/** Parses the signing and verifying keys for a JWT method. Throws `KeyError` if they are unusable. */
export function parseKeys({ method, privateKey, publicKey }: JwtKeyOptions): JwtKeys {
  if (method.startsWith("HS")) {
    if (privateKey === null || privateKey.length === 0) throw new KeyError(`${method} needs a priv-key`);
    const secret = createSecretKey(privateKey);
    return { method, signingKey: secret, verifyingKey: secret };
  }
  const signingKey = parseKey("priv-key", privateKey, createPrivateKey);
  const given = parseKey("pub-key", publicKey, createPublicKey);
  const derived = signingKey === null ? null : createPublicKey(signingKey);
  if (derived !== null && given !== null && !derived.equals(given))
    throw new KeyError("pub-key does not match priv-key");
  const verifyingKey = derived ?? given;
  if (verifyingKey === null) throw new KeyError(`${method} needs a priv-key or a pub-key`);
  if (!fitsMethod(verifyingKey, method)) throw new KeyError(`wrong key type for sign-method ${method}`);
  return { method, signingKey, verifyingKey };
}

function parseKey(option: string, pem: Uint8Array | null, parse: (pem: Buffer) => KeyObject): KeyObject | null {
  try {
    return pem === null ? null : parse(Buffer.from(pem));
  } catch (error) {
    throw new KeyError(`${option}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

function fitsMethod(key: KeyObject, method: JwtMethod): boolean {
  const curve = CURVES[method];
  if (curve !== undefined) return key.asymmetricKeyDetails?.namedCurve === curve;
  return key.asymmetricKeyType === (method === "EdDSA" ? "ed25519" : "rsa");
}
