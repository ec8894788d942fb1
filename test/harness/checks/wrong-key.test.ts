/** A finding about the summary of a `range` names the key that is wrong. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readRecord } from "../../../src/harness/history/records.ts";
import { addToDigest, type DigestFields } from "../../../src/harness/model/calls.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import type { Profile } from "../../../src/harness/model/store-traits.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkOne } from "./check-one.ts";

/** The keys a, b and d. The keys c and cc have been deleted. */
const A: DigestFields = [10, 2, 2, 1];
const B: DigestFields = [11, 3, 3, 1];
const C: DigestFields = [12, 4, 4, 1];
const D: DigestFields = [13, 5, 5, 1];

/** The operations, of which the last is a range with the right sample a. */
function operationsWith(shown: readonly DigestFields[], sums: unknown): unknown[] {
  const history = new HistoryBuilder();
  for (const [i, key] of [..."abcd"].entries()) history.put(key, `${10 + i}`, 2 + i, { at: [2 * i, 2 * i + 1] });
  history.delete("c", 1, 6, { at: [10, 11] }).put("cc", "14", 7, { at: [12, 13] });
  history.delete("cc", 1, 8, { at: [14, 15] }).get("a", kv("10", 2), 8, { at: [16, 17] });
  const { outcome } = history.operations.at(-1) as OperationRecord;
  const digest = shown.reduce((before, fields) => addToDigest(before, ...fields), 0);
  const range = { from: "a", to: "z", count: shown.length, digest, sums };
  Object.assign(outcome.kind === "ok" ? outcome.response : {}, { range });
  return JSON.parse(JSON.stringify(history.operations));
}

function reasonsFor(shown: readonly DigestFields[], { hasSums = true, profile = "etcd" as Profile } = {}): string {
  const sums = [0, 1, 2, 3].map((field) => shown.reduce((sum, fields) => (sum + (fields[field] as number)) | 0, 0));
  const lines = operationsWith(shown, hasSums ? sums : undefined);
  const operations = lines.map((line, i) => readRecord(line, i) as OperationRecord);
  const { findings } = checkOne("linearizable", { operations, header: { traits: { profile, deviations: [] } } });
  return findings.map(({ counterexample }) => counterexample?.conflict.reason).join();
}

test("one changed, missing or extra key is named", () => {
  assert.equal(reasonsFor([A, B, D]), "");
  assert.equal(reasonsFor([A, [2 ** 31 - 1, 3, 3, 1], D]), "for b, its value should be 11, not 2147483647");
  assert.equal(reasonsFor([A, B, [13, 4, 6, 2]]), "for d, its mod revision should be 5, not 6");
  assert.equal(reasonsFor([A, [-1, 3, 3, 1], D]), "for b, its value is none that the run wrote");
  assert.equal(reasonsFor([A, D]), "it lacks b = 11 (mod revision 3, version 1)");
  assert.equal(reasonsFor([A, B, C, D]), "it has c, which did not exist");
});

test("under the profile kubernetes, the key is named without create revisions and versions", () => {
  const bare = [A, B, [9, 5, 5, 1]].map(([value, , mod]): DigestFields => [value, 0, mod, 0]);
  assert.equal(reasonsFor(bare, { profile: "kubernetes" }), "for d, its value should be 13, not 9");
});

test("two wrong keys, a key that no client wrote, or a history without sums, are found and blame no key", () => {
  assert.match(reasonsFor([A, B, [77, 4, 4, 1], D]), /^count is 4 and should be 3/);
  assert.match(reasonsFor([A, [11, 3, 3, 2], [13, 5, 5, 2]]), /^the digest of its keys is/);
  assert.match(reasonsFor([A, [11, 3, 3, 2], D], { hasSums: false }), /^the digest of its keys is/);
  assert.match(reasonsFor([A]), /^count is 1 and should be 3/);
});

test("invalid sums are rejected", () => {
  for (const sums of [[1, 2, 3], [1, 2, 3, "4"], 7])
    assert.throws(() => readRecord(operationsWith([A], sums).at(-1), 1), /sums: expected a list of four integers/);
});
