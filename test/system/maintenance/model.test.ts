/** Tests that the model detects each kind of data loss and reports no false positives. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { bytesOf, Model, Violation } from "./model.ts";
import { generateScenario, type Operation, STEP_KIND_COUNT, type Write } from "./steps.ts";

const NOW_MS = 1_000;

function put(key: string, text: string, lease = 0): Write {
  const operations: readonly Operation[] = [{ kind: "put", key, value: { text: `${text} `, bytes: 40 }, lease }];
  return { kind: "write", when: null, operations, otherwise: [] };
}

function deletion(key: string): Write {
  return { kind: "write", when: null, operations: [{ kind: "delete", key, end: `${key}~` }], otherwise: [] };
}

/** Builds a key-value as a member would return it. */
function found(key: string, text: string, modRevision: number, version = 1, lease = 0): KeyValue {
  const value = bytesOf({ text: `${text} `, bytes: 40 });
  const createRevision = modRevision - version + 1;
  return { key: Buffer.from(key), value, createRevision, modRevision, version, lease: BigInt(lease) };
}

function deleted(key: string, modRevision: number): KeyValue {
  return KeyValue.create({ key: Buffer.from(key), modRevision });
}

/** Records a write as sent and then acknowledged. */
function acknowledged(model: Model, request: Write, revision: number): void {
  model.sent(request);
  model.acknowledged(request, revision);
}

const isViolation = (text: RegExp) => (error: unknown) => error instanceof Violation && text.test(error.message);

test("the store must hold exactly the acknowledged writes", () => {
  const model = new Model();
  acknowledged(model, put("a", "first"), 2);
  acknowledged(model, put("a", "second"), 3);
  acknowledged(model, put("b", "third"), 4);
  model.observe(2, [found("a", "first", 2)], NOW_MS);
  model.observe(3, [found("a", "second", 3, 2)], NOW_MS);
  assert.throws(
    () => model.caughtUp(),
    isViolation(/third to b was acknowledged at revision 4, but the cluster is at 3/),
  );
  model.observe(4, [found("b", "third", 4)], NOW_MS);
  model.caughtUp();
  const [a, b] = [found("a", "second", 3, 2), found("b", "third", 4)];
  model.expectKeys(4, [a, b]);
  model.expectKeys(2, [found("a", "first", 2)]);
  const wrong: readonly (readonly [readonly KeyValue[], RegExp])[] = [
    [[a], /b .* is missing/],
    [[a, b, found("c", "fourth", 4)], /c .* should not exist/],
    [[found("a", "first", 2), b], /a .*second.* is a .*first/],
    [[{ ...a, version: 3 }, b], /a .* is a .*version 3/],
    [[{ ...a, createRevision: 3 }, b], /a .* is a .*created 3/],
    [[{ ...a, lease: 7n }, b], /a .* is a .*lease 7/],
    [[{ ...a, value: a.value.subarray(1) }, b], /a .* is a .*39 bytes/],
    [[{ ...a, value: Uint8Array.from(a.value, (byte, i) => (i === 39 ? 0 : byte)) }, b], /a .* is a/],
  ];
  for (const [keys, text] of wrong) assert.throws(() => model.expectKeys(4, keys), isViolation(text));
});

test("a write with an unknown outcome takes effect at most once, and a rejected one never", () => {
  const model = new Model();
  const [unknown, refused] = [put("a", "unknown"), put("a", "refused")];
  model.sent(unknown);
  model.sent(refused);
  model.rejected(refused, "another reason", NOW_MS);
  acknowledged(model, put("b", "known"), 2);
  model.observe(2, [found("b", "known", 2)], NOW_MS);
  assert.throws(() => model.observe(3, [found("a", "refused", 3)], NOW_MS), isViolation(/no request explains this/));
  model.observe(3, [found("a", "unknown", 3)], NOW_MS);
  assert.throws(() => model.observe(4, [found("a", "unknown", 4, 2)], NOW_MS), isViolation(/no request explains this/));
});

test("an acknowledged write may create no revision only if it had nothing to change", () => {
  const model = new Model();
  acknowledged(model, put("a", "first"), 2);
  acknowledged(model, deletion("b"), 2);
  model.observe(2, [found("a", "first", 2)], NOW_MS);
  model.caughtUp();
  acknowledged(model, deletion("a"), 2);
  assert.throws(
    () => model.caughtUp(),
    isViolation(/revision 2 is not a deletion from a, which was acknowledged there/),
  );
});

test("a lease's keys may be deleted once it has expired, but not before", () => {
  const model = new Model();
  model.sent({ kind: "grant", lease: 1, ttlSeconds: 2 });
  model.leaseExtended(1, NOW_MS + 2_000);
  acknowledged(model, put("a", "leased", 1), 2);
  model.observe(2, [found("a", "leased", 2, 1, 1)], NOW_MS);
  const expire = (nowMs: number) => () => model.observe(3, [deleted("a", 3)], nowMs);
  assert.throws(expire(NOW_MS + 1_999), isViolation(/a deleted: no request explains this/));
  assert.throws(() => model.expectLeases([], NOW_MS), isViolation(/lease 1 expired early/));
  assert.throws(() => model.rejected(put("b", "other", 1), "no lease", NOW_MS), isViolation(/lease 1 expired early/));
  expire(NOW_MS + 2_000)();
  model.expectKeys(3, []);
  model.expectLeases([], NOW_MS);
  assert.throws(() => model.expectLeases([2], NOW_MS), isViolation(/lease 2 was never requested/));
});

test("the same seed generates the same scenario, and a shorter scenario is a prefix of a longer one", () => {
  const scenario = generateScenario(7, 2 * STEP_KIND_COUNT);
  assert.deepEqual(generateScenario(7, 2 * STEP_KIND_COUNT), scenario);
  assert.deepEqual(generateScenario(7, 3).steps, scenario.steps.slice(0, 3));
  assert.notDeepEqual(generateScenario(8, 3).steps, scenario.steps.slice(0, 3));
});
