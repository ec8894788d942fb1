/** Simple tokens and bcrypt password hashing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Passwords } from "../../../src/etcd/auth/passwords.ts";
import { SimpleTokens } from "../../../src/etcd/auth/tokens.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import { TestCall } from "../../support/callers.ts";
import { ManualClock } from "../../support/manual-clock.ts";

test("a simple token expires after going unused for its TTL, and reports the current auth revision", () => {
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

test("password hashes are compatible with Go's bcrypt, and passwords over 72 bytes are rejected", async () => {
  const passwords = new Passwords(4);
  const call = new TestCall();
  const hashed = (await passwords.hash("secret", call)) as string;
  assert.match(hashed, /^\$2[ab]\$04\$/);
  assert.equal(await passwords.matches("secret", Buffer.from(hashed), call), true);
  assert.equal(await passwords.matches("Secret", Buffer.from(hashed), call), false);
  // A test vector from golang.org/x/crypto/bcrypt, which etcd uses.
  const known = Buffer.from("$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga");
  assert.equal(await passwords.matches("allmine", known, call), true);
  assert.equal(await passwords.matches("", Buffer.alloc(0), call), false, "an empty hash matches no password");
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
