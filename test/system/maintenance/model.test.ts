/** The model must see each kind of loss, and take for one only what is. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { bytesOf, Loss, Model } from "./model.ts";
import { CHAPTERS, type Operation, storyOf, type Write } from "./steps.ts";

const NOW_MS = 1_000;

function put(key: string, text: string, lease = 0): Write {
  const operations: readonly Operation[] = [{ kind: "put", key, value: { text: `${text} `, bytes: 40 }, lease }];
  return { kind: "write", when: null, operations, otherwise: [] };
}

function deletion(key: string): Write {
  return { kind: "write", when: null, operations: [{ kind: "delete", key, end: `${key}~` }], otherwise: [] };
}

/** As a member tells of it. */
function found(key: string, text: string, modRevision: number, version = 1, lease = 0): KeyValue {
  const value = bytesOf({ text: `${text} `, bytes: 40 });
  const createRevision = modRevision - version + 1;
  return { key: Buffer.from(key), value, createRevision, modRevision, version, lease: BigInt(lease) };
}

function deleted(key: string, modRevision: number): KeyValue {
  return KeyValue.create({ key: Buffer.from(key), modRevision });
}

/** Sent and answered. */
function acknowledged(model: Model, request: Write, revision: number): void {
  model.asked(request);
  model.acknowledged(request, revision);
}

const isLoss = (text: RegExp) => (error: unknown) => error instanceof Loss && text.test(error.message);

test("what was acknowledged must be there as it was written, and nothing else", () => {
  const model = new Model();
  acknowledged(model, put("a", "first"), 2);
  acknowledged(model, put("a", "second"), 3);
  acknowledged(model, put("b", "third"), 4);
  model.learn(2, [found("a", "first", 2)], NOW_MS);
  model.learn(3, [found("a", "second", 3, 2)], NOW_MS);
  assert.throws(() => model.learned(), isLoss(/third to b was acknowledged at revision 4, and the cluster is at 3/));
  model.learn(4, [found("b", "third", 4)], NOW_MS);
  model.learned();
  const [a, b] = [found("a", "second", 3, 2), found("b", "third", 4)];
  model.expectKeys(4, [a, b]);
  model.expectKeys(2, [found("a", "first", 2)]);
  const wrong: readonly (readonly [readonly KeyValue[], RegExp])[] = [
    [[a], /b .* is missing/],
    [[a, b, found("c", "fourth", 4)], /c .* should not be/],
    [[found("a", "first", 2), b], /a .*second.* is a .*first/],
    [[{ ...a, version: 3 }, b], /a .* is a .*version 3/],
    [[{ ...a, createRevision: 3 }, b], /a .* is a .*created 3/],
    [[{ ...a, lease: 7n }, b], /a .* is a .*lease 7/],
    [[{ ...a, value: a.value.subarray(1) }, b], /a .* is a .*39 bytes/],
    [[{ ...a, value: Uint8Array.from(a.value, (byte, i) => (i === 39 ? 0 : byte)) }, b], /a .* is a/],
  ];
  for (const [keys, text] of wrong) assert.throws(() => model.expectKeys(4, keys), isLoss(text));
});

test("a write of unknown outcome happens once, later, or never", () => {
  const model = new Model();
  const [unknown, refused] = [put("a", "unknown"), put("a", "refused")];
  model.asked(unknown);
  model.asked(refused);
  model.refused(refused, "another reason", NOW_MS);
  acknowledged(model, put("b", "known"), 2);
  model.learn(2, [found("b", "known", 2)], NOW_MS);
  assert.throws(() => model.learn(3, [found("a", "refused", 3)], NOW_MS), isLoss(/nobody asked for that/));
  model.learn(3, [found("a", "unknown", 3)], NOW_MS);
  assert.throws(() => model.learn(4, [found("a", "unknown", 4, 2)], NOW_MS), isLoss(/nobody asked for that/));
});

test("an acknowledged write that changed nothing must have had nothing to change", () => {
  const model = new Model();
  acknowledged(model, put("a", "first"), 2);
  acknowledged(model, deletion("b"), 2);
  model.learn(2, [found("a", "first", 2)], NOW_MS);
  model.learned();
  acknowledged(model, deletion("a"), 2);
  assert.throws(() => model.learned(), isLoss(/revision 2 is not a deletion from a, which was acknowledged there/));
});

test("a lease takes its keys with it when its time is up, not before", () => {
  const model = new Model();
  model.asked({ kind: "grant", lease: 1, ttlSeconds: 2 });
  model.promised(1, NOW_MS + 2_000);
  acknowledged(model, put("a", "leased", 1), 2);
  model.learn(2, [found("a", "leased", 2, 1, 1)], NOW_MS);
  const expire = (nowMs: number) => () => model.learn(3, [deleted("a", 3)], nowMs);
  assert.throws(expire(NOW_MS + 1_999), isLoss(/a deleted: nobody asked for that/));
  assert.throws(() => model.expectLeases([], NOW_MS), isLoss(/lease 1 is gone before its time/));
  assert.throws(() => model.refused(put("b", "other", 1), "no lease", NOW_MS), isLoss(/lease 1 is gone before/));
  expire(NOW_MS + 2_000)();
  model.expectKeys(3, []);
  model.expectLeases([], NOW_MS);
  assert.throws(() => model.expectLeases([2], NOW_MS), isLoss(/nobody asked for lease 2/));
});

test("the same seed makes the same story, and a shorter one is its beginning", () => {
  const story = storyOf(7, 2 * CHAPTERS);
  assert.deepEqual(storyOf(7, 2 * CHAPTERS), story);
  assert.deepEqual(storyOf(7, 3).moments, story.moments.slice(0, 3));
  assert.notDeepEqual(storyOf(8, 3).moments, story.moments.slice(0, 3));
});
