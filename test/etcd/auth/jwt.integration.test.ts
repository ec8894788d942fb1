/**
 * JSON Web Tokens: all signing methods, keys and tokens that jose alone would reject, and the cache with its limits.
 */
import assert from "node:assert/strict";
import { createHmac, generateKeyPairSync, type KeyObject, type KeyPairKeyObjectResult } from "node:crypto";
import { test } from "node:test";
import { hasValidSignature } from "../../../src/etcd/auth/jwt/fallback.ts";
import type { JwtMethod } from "../../../src/etcd/auth/jwt/keys.ts";
import { type JwtOptions, JwtTokens } from "../../../src/etcd/auth/jwt/tokens.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import type { Caller } from "../../../src/etcd/model.ts";

const pem = (key: KeyObject, type?: "pkcs1" | "sec1"): Buffer =>
  Buffer.from(key.export({ format: "pem", type: type ?? (key.type === "private" ? "pkcs8" : "spki") }));
const ec = (namedCurve: string): KeyPairKeyObjectResult => generateKeyPairSync("ec", { namedCurve });
const RSA = generateKeyPairSync("rsa", { modulusLength: 2048 });
const SHORT_RSA = generateKeyPairSync("rsa", { modulusLength: 1024 });
const [P256, P521] = [ec("prime256v1"), ec("secp521r1")];
const KEY_PAIRS: readonly (readonly [JwtMethod, KeyPairKeyObjectResult])[] = [
  ["RS256", RSA],
  ["PS512", RSA],
  ["RS256", SHORT_RSA],
  ["PS256", SHORT_RSA],
  ["ES256", P256],
  ["ES384", ec("secp384r1")],
  ["ES512", P521],
  ["EdDSA", generateKeyPairSync("ed25519")],
];
/** An HMAC secret far shorter than RFC 7518 requires, which Go etcd accepts. */
const SECRET = Buffer.from("s");
const CALLER = { username: "a", authRevision: 2 };
const CLAIMS = { username: "a", revision: 2 };

function tokensOf(method: JwtMethod, options: Partial<JwtOptions> = {}): JwtTokens {
  const defaults = { privateKey: null, publicKey: null, ttlMs: 60_000, wallMs: () => 1_000_000 };
  return new JwtTokens({ method, ...defaults, ...options });
}

async function identify(tokens: JwtTokens, token: string, holder: object = {}): Promise<Caller | null> {
  await tokens.verify(token, holder);
  return tokens.callerOf(token, holder);
}

/** An HS256 token for `SECRET`, made without the code under test. */
function hmacToken(claims: unknown, header: object = { alg: "HS256" }, encoding: BufferEncoding = "base64url"): string {
  const input = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString(encoding)).join(".");
  return `${input}.${createHmac("sha256", SECRET).update(input).digest().toString(encoding)}`;
}

test("with every method, the public key alone verifies a token until it expires", async () => {
  for (const [method, keys] of KEY_PAIRS) {
    const caller = { username: "ä", authRevision: 5 };
    const token = (await tokensOf(method, { privateKey: pem(keys.privateKey) }).issue(caller)) as string;
    let nowMs = 1_000_000;
    const verifier = tokensOf(method, { publicKey: pem(keys.publicKey), wallMs: () => nowMs });
    assert.deepEqual(await identify(verifier, token), caller, method);
    assert.equal(await verifier.issue(caller), null, "a public key cannot sign");
    const [header, payload, signature] = token.split(".") as [string, string, string];
    const publicOnly = { method, signingKey: null, verifyingKey: keys.publicKey };
    assert.ok(hasValidSignature(publicOnly, `${header}.${payload}`, signature), "node:crypto agrees with jose");
    const forged = Buffer.from(JSON.stringify({ username: "root", revision: 9 })).toString("base64url");
    const none = Buffer.from('{"alg":"none"}').toString("base64url");
    const malformed = [`${header}.${payload}`, `${token}.`, `${token}=`, `${token}==`, `${token}!`, "", "..", "x.y.z"];
    // With `crit`, the signature is checked by `node:crypto` instead of jose.
    const critical = Buffer.from(JSON.stringify({ alg: method, crit: ["x"] })).toString("base64url");
    const forgeries = [
      `${header}.${forged}.${signature}`,
      `${critical}.${payload}.${signature}`,
      `${none}.${payload}.`,
    ];
    for (const bad of [...malformed, ...forgeries])
      assert.equal(await identify(verifier, bad), null, `${method}: ${bad}`);
    nowMs += 60_000;
    assert.equal(await identify(verifier, token), null, "the token has expired");
  }
});

test("RFC 7515's example is rejected for lack of a user, and an issued token has etcd's claims", async () => {
  // The example key from RFC 7515, appendix A.1.
  const key = Buffer.from(
    "AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow",
    "base64url",
  );
  const example =
    "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
  const tokens = tokensOf("HS256", { privateKey: key });
  assert.equal(await identify(tokens, example), null);
  assert.deepEqual(await identify(tokens, (await tokens.issue(CALLER)) as string), CALLER);
  assert.equal(
    await tokensOf("HS256", { privateKey: SECRET }).issue(CALLER),
    hmacToken({ exp: 1_060, revision: 2, username: "a" }, { alg: "HS256", typ: "JWT" }),
  );
});

test("PKCS#1 and SEC1 keys work", async () => {
  for (const [method, privateKey, publicKey] of [
    ["RS256", pem(RSA.privateKey, "pkcs1"), pem(RSA.publicKey, "pkcs1")],
    ["ES256", pem(P256.privateKey, "sec1"), pem(P256.publicKey)],
  ] as const) {
    const token = (await tokensOf(method, { privateKey }).issue(CALLER)) as string;
    assert.deepEqual(await identify(tokensOf(method, { publicKey }), token), CALLER, method);
  }
});

test("tokens that Go etcd accepts work, and only with the right key and method", async () => {
  const tokens = tokensOf("HS256", { privateKey: SECRET });
  const otherKey = tokensOf("HS256", { privateKey: Buffer.from("t") });
  const critical = { alg: "HS256", crit: ["x"], x: 1 };
  for (const [name, token] of Object.entries({
    "no exp": hmacToken(CLAIMS),
    "iat is no number": hmacToken({ ...CLAIMS, iat: "today" }),
    "unknown critical header": hmacToken(CLAIMS, critical),
    "malformed critical header": hmacToken(CLAIMS, { alg: "HS256", crit: 1 }),
  })) {
    assert.deepEqual(await identify(tokens, token), CALLER, name);
    assert.equal(await identify(otherKey, token), null, name);
  }
  for (const bad of [
    hmacToken(CLAIMS, { alg: "HS384" }),
    hmacToken(CLAIMS, { ...critical, alg: "none" }),
    hmacToken({ ...CLAIMS, note: "???>>>" }, { alg: "HS256" }, "base64"),
    hmacToken({ ...CLAIMS, note: "???>>>" }, critical, "base64"),
    hmacToken(null),
    hmacToken({ ...CLAIMS, exp: "never" }),
    hmacToken({ ...CLAIMS, revision: -1 }),
    hmacToken({ ...CLAIMS, padding: "x".repeat(8_192) }),
  ])
    assert.equal(await identify(tokens, bad), null, bad);
});

test("a token that is used before its nbf becomes valid later, also for the same call", async () => {
  let nowMs = 1_000_000;
  const tokens = tokensOf("HS256", { privateKey: SECRET, wallMs: () => nowMs });
  const [token, holder] = [hmacToken({ ...CLAIMS, nbf: 1_000.5 }), {}];
  assert.equal(await identify(tokens, token, holder), null);
  nowMs += 500;
  assert.deepEqual(tokens.callerOf(token, holder), CALLER);
});

test("only a token's first use waits, and its requests resume in order", async () => {
  const tokens = tokensOf("HS256", { privateKey: SECRET });
  const [token, holder, later] = [hmacToken(CLAIMS), {}, {}];
  const resumed: number[] = [];
  const waits = [0, 1, 2].map((n) => (tokens.verify(token, holder) as Promise<void>).then(() => resumed.push(n)));
  assert.equal(tokens.callerOf(token, holder), null, "an unverified token identifies no user");
  await Promise.all(waits);
  assert.deepEqual(resumed, [0, 1, 2]);
  assert.equal(tokens.verify(token, later), null);
  assert.deepEqual(tokens.callerOf(token, later), CALLER);
  assert.equal(tokens.callerOf(`${token}x`, later), null, "the outcome holds for the verified token only");
});

test("pending verifications and the cache are bounded, and an open call survives the eviction of its token", async () => {
  const tokens = tokensOf("HS256", { privateKey: SECRET });
  const [first, stream] = [hmacToken(CLAIMS), {}];
  await tokens.verify(first, stream);
  const numbered = (revision: number): string => hmacToken({ username: "b", revision });
  const pending = Array.from({ length: 4_096 }, (_, n) => tokens.verify(numbered(n), {}));
  assert.ok(pending.every((wait) => wait instanceof Promise));
  assert.equal(tokens.verify(numbered(4_096), {}), ETCD_ERRORS.tooManyRequests);
  assert.ok(tokens.verify(numbered(0), {}) instanceof Promise, "a pending token takes no second slot");
  assert.equal(tokens.verify(first, {}), null, "a cached token takes no slot");
  await Promise.all(pending);
  assert.equal((await identify(tokens, numbered(4_096)))?.username, "b");
  assert.deepEqual([tokens.verify(first, stream), tokens.callerOf(first, stream)], [null, CALLER]);
  assert.ok(tokens.verify(first, {}) instanceof Promise, "the token was evicted");
});
