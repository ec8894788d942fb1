/** The keys for JSON Web Tokens with which the server does not start. */
import assert from "node:assert/strict";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { test } from "node:test";
import { KeyError } from "../../../src/etcd/auth/jwt/keys.ts";
import { JwtTokens } from "../../../src/etcd/auth/jwt/tokens.ts";

const pem = (key: KeyObject): Buffer =>
  Buffer.from(key.export({ format: "pem", type: key.type === "private" ? "pkcs8" : "spki" }));
const RSA = generateKeyPairSync("rsa", { modulusLength: 1024 });
const [P256, P521] = ["prime256v1", "secp521r1"].map((namedCurve) => generateKeyPairSync("ec", { namedCurve }));

test("unusable keys are rejected at start-up", () => {
  const rsaKey = pem(RSA.privateKey);
  for (const [method, options, reason] of [
    ["HS256", {}, /needs a priv-key/],
    ["RS256", {}, /needs a priv-key or a pub-key/],
    ["RS256", { privateKey: Buffer.from("no key") }, /^priv-key: /],
    ["RS256", { publicKey: Buffer.from("no key") }, /^pub-key: /],
    ["ES256", { privateKey: rsaKey }, /wrong key type/],
    ["ES256", { privateKey: pem(P521.privateKey) }, /wrong key type/],
    ["RS256", { privateKey: rsaKey, publicKey: pem(P256.publicKey) }, /does not match priv-key/],
  ] as const)
    assert.throws(
      () => new JwtTokens({ method, privateKey: null, publicKey: null, ttlMs: 60_000, wallMs: () => 0, ...options }),
      (error) => error instanceof KeyError && reason.test(error.message),
      `${method} ${reason}`,
    );
});
