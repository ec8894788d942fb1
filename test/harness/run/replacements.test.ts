/** When the members' lists confirm that a member of an external cluster was replaced. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { watchReplacements } from "../../../src/harness/run/observe/replacements.ts";

/** n1 has reported these ids in turn, and n2 has reported 2. */
async function confirmed(ids: readonly bigint[], ...lists: readonly (readonly bigint[] | null)[]): Promise<string[]> {
  const nameOfId = new Map([[2n, "n2"], ...ids.map((id) => [id, "n1"] as const)]);
  const memberLists = async () => {
    assert.ok(ids.length > 1, "a cluster without a new id gets no request");
    return Object.fromEntries(lists.entries());
  };
  const found: string[] = [];
  const record = ({ member, formerId, memberId }) => void found.push(`${member} ${formerId} ${memberId}`);
  await watchReplacements({ cluster: { nameOfId, memberLists }, nowNs: () => 0, record }, AbortSignal.abort());
  return found;
}

test("most of the lists must have the new id, and lack the old one", async () => {
  const [before, after] = [
    [1n, 2n],
    [10n, 2n],
  ];
  assert.deepEqual(await confirmed([1n]), []);
  assert.deepEqual(await confirmed([1n, 10n], after, after, before), ["n1 1 a"]);
  assert.deepEqual(await confirmed([1n, 10n], after, null, null), ["n1 1 a"]);
  assert.deepEqual(await confirmed([1n, 10n], after, before), []);
  assert.deepEqual(await confirmed([1n, 10n], [1n, 2n, 10n]), []);
  assert.deepEqual(await confirmed([1n, 10n], [2n]), []);
  assert.deepEqual(await confirmed([1n, 10n], null), []);
});
