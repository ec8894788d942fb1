/** What users show once they have logged in: names of logins, and signed tokens (RFC 7515). */
import assert from "node:assert/strict";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { test } from "node:test";
import { type JwtMethod, type JwtOptions, JwtTokens, KeyError } from "../../../src/etcd/auth/jwt.ts";
import { Passwords } from "../../../src/etcd/auth/passwords.ts";
import { SimpleTokens } from "../../../src/etcd/auth/tokens.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import { TestCall } from "../../support/callers.ts";
import { ManualClock } from "../../support/manual-clock.ts";

test("a simple token is good until it was not used for its time, and speaks for the user as he is now", () => {
  const clock = new ManualClock();
  let revision = 7;
  const tokens = new SimpleTokens(clock, 1_000, () => revision);
  tokens.loggedIn("a", "one.1");
  tokens.loggedIn("b", "two.2");
  clock.advance(900);
  assert.equal(tokens.callerOf("one.1")?.username, "a");
  revision = 8;
  clock.advance(900);
  assert.deepEqual([tokens.callerOf("one.1")?.authRevision, tokens.callerOf("two.2")], [8, null]);
  tokens.loggedIn("b", "three.3");
  tokens.loggedOut("a");
  assert.deepEqual([tokens.callerOf("one.1"), tokens.callerOf("three.3")?.username], [null, "b"]);
  tokens.loggedOut(null);
  assert.equal(tokens.callerOf("three.3"), null);
});

const pem = (key: KeyObject): Buffer =>
  Buffer.from(key.export({ format: "pem", type: key.type === "private" ? "pkcs8" : "spki" }));
const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
const ec = (namedCurve: string): ReturnType<typeof generateKeyPairSync> => generateKeyPairSync("ec", { namedCurve });
const KEYS: Readonly<Record<string, { readonly publicKey: KeyObject; readonly privateKey: KeyObject }>> = {
  RS256: rsa,
  PS512: rsa,
  ES256: ec("prime256v1"),
  ES512: ec("secp521r1"),
  EdDSA: generateKeyPairSync("ed25519"),
};

function tokensOf(method: JwtMethod, options: Partial<JwtOptions> = {}): JwtTokens {
  return new JwtTokens({
    method,
    privateKey: null,
    publicKey: null,
    ttlMs: 60_000,
    wallMs: () => 1_000_000,
    ...options,
  });
}

test("every method's tokens are known to who has the public key alone, until they run out", () => {
  for (const [method, keys] of Object.entries(KEYS) as [JwtMethod, (typeof KEYS)[string]][]) {
    const caller = { username: "ä", authRevision: 5 };
    const token = tokensOf(method, { privateKey: pem(keys.privateKey) }).issue(caller) as string;
    let nowMs = 1_000_000;
    const others = tokensOf(method, { publicKey: pem(keys.publicKey), wallMs: () => nowMs });
    assert.deepEqual(others.callerOf(token), caller, method);
    assert.equal(others.issue(caller), null, "it can only verify");
    const [head, body, signature] = token.split(".") as [string, string, string];
    const forged = Buffer.from(JSON.stringify({ username: "root", revision: 9 })).toString("base64url");
    const none = Buffer.from('{"alg":"none"}').toString("base64url");
    for (const bad of [`${head}.${forged}.${signature}`, `${none}.${body}.`, `${head}.${body}`, "", "..", "x.y.z"])
      assert.equal(others.callerOf(bad), null, `${method}: ${bad}`);
    nowMs += 60_000;
    assert.equal(others.callerOf(token), null, "it is too old");
  }
});

test("a token signed elsewhere is read: RFC 7515's example has no user, etcd's claims do", () => {
  // RFC 7515, appendix A.1.
  const key = Buffer.from(
    "AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow",
    "base64url",
  );
  const example =
    "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
  const tokens = tokensOf("HS256", { privateKey: key });
  assert.equal(tokens.callerOf(example), null);
  const own = tokens.issue({ username: "a", authRevision: 2 }) as string;
  assert.deepEqual(tokens.callerOf(own), { username: "a", authRevision: 2 });
  assert.deepEqual(JSON.parse(Buffer.from(own.split(".")[1] as string, "base64url").toString()), {
    exp: 1_060,
    revision: 2,
    username: "a",
  });
});

test("keys that do not do are refused at the start", () => {
  const rsaKey = pem(rsa.privateKey);
  for (const [method, options, reason] of [
    ["HS256", {}, /needs a priv-key/],
    ["RS256", {}, /neither a priv-key nor a pub-key/],
    ["RS256", { privateKey: Buffer.from("no key") }, /^priv-key: /],
    ["RS256", { publicKey: Buffer.from("no key") }, /^pub-key: /],
    ["ES256", { privateKey: rsaKey }, /another kind/],
    ["ES256", { privateKey: pem((KEYS["ES512"] as typeof rsa).privateKey) }, /another kind/],
    ["RS256", { privateKey: rsaKey, publicKey: pem((KEYS["ES256"] as typeof rsa).publicKey) }, /not that of priv-key/],
  ] as const)
    assert.throws(
      () => tokensOf(method, options),
      (error) => error instanceof KeyError && reason.test(error.message),
      `${method} ${reason}`,
    );
});

test("passwords are hashed as Go's bcrypt does, and no longer ones than it looks at", async () => {
  const passwords = new Passwords(4);
  const call = new TestCall();
  const hashed = (await passwords.hash("secret", call)) as string;
  assert.match(hashed, /^\$2[ab]\$04\$/);
  assert.equal(await passwords.matches("secret", Buffer.from(hashed), call), true);
  assert.equal(await passwords.matches("Secret", Buffer.from(hashed), call), false);
  // The known answer of golang.org/x/crypto/bcrypt, which etcd uses.
  const known = Buffer.from("$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga");
  assert.equal(await passwords.matches("allmine", known, call), true);
  assert.equal(await passwords.matches("", Buffer.alloc(0), call), false, "who has no password has no login");
  assert.equal(await passwords.hash("é".repeat(37), call), ETCD_ERRORS.passwordTooLong);
});

test("a hash of htpasswd or PHP, which begins with $2y$, matches its password", async () => {
  const [passwords, call] = [new Passwords(4), new TestCall()];
  const hashed = Buffer.from(`$2y$${((await passwords.hash("secret", call)) as string).slice(4)}`);
  assert.equal(await passwords.matches("secret", hashed, call), true);
  assert.equal(await passwords.matches("other", hashed, call), false);
});

test("the hashing queue is bounded, and cancelled logins leave it at once without being hashed", async () => {
  const [passwords, call, abandoned] = [new Passwords(4), new TestCall(), new TestCall()];
  const hashed = Buffer.from((await passwords.hash("secret", call)) as string);
  const running = passwords.matches("secret", hashed, call);
  const queued = Array.from({ length: 1_000 }, () => passwords.matches("secret", hashed, abandoned));
  const overflow = passwords.matches("secret", hashed, call);
  const oversized = passwords.matches("x".repeat(16 * 1024 + 1), hashed, call);
  abandoned.cancel();
  const admitted = passwords.matches("secret", hashed, call);
  assert.deepEqual(await Promise.all([running, overflow, oversized, admitted]), [
    true,
    ETCD_ERRORS.tooManyRequests,
    false,
    true,
  ]);
  assert.deepEqual(new Set(await Promise.all(queued)), new Set([ETCD_ERRORS.requestCanceled]));
  assert.equal(await passwords.hash("secret", abandoned), ETCD_ERRORS.requestCanceled);
});
