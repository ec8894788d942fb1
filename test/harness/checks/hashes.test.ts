/** The check that compares the members' hashes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HASHES } from "../../../src/harness/checks/hashes.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import type { RunHistory } from "../../../src/harness/history/run-history.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { HASH_AUDIT_ENTRY, type MemberHashes } from "../../../src/harness/model/hashes.ts";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import { HistoryBuilder } from "./builder.ts";

const { operations: put } = new HistoryBuilder().put("k", "0", 2, { at: [0, 1] });

const OPTIONS = {
  budget: { steps: 0, expired: () => false },
  leases: 0,
  analysis: (): never => {
    throw new Error("this check does not use the reference model");
  },
};

/** The verdict and findings when the members report `hashes`, and `older` for the revision before. */
async function verdictOf(
  hashes: MemberHashes,
  records = put,
  earlier: readonly RunEvent[] = [],
  older: MemberHashes = { n1: "older" },
): Promise<string> {
  const members = {
    revisions: async () => ({ n1: 9, n2: 8, n3: null }),
    servesUnauthenticated: async () => ({}),
    hashes: async (revision: number) => (revision === 8 ? hashes : older),
  };
  const observed = await HASHES.observe?.(members);
  assert.ok(observed !== undefined);
  const events = [...earlier, { atNs: 5, kind: "observed", check: "hashes", ...observed }] as const;
  const operations = Operations.of(records);
  const tables = { header: { members: Object.keys(hashes) }, operations, events } as unknown as RunHistory;
  const { verdict, findings } = HASHES.check(tables, OPTIONS) as CheckResult;
  return [verdict, ...findings.map(({ text }) => text)].join(": ");
}

test("equal hashes pass, different ones fail and are listed, and missing or incomparable ones are inconclusive", async () => {
  assert.equal(await verdictOf({ n1: "a, compacted at 3", n2: "a, compacted at 3" }), "valid");
  assert.equal(
    await verdictOf({ n1: "a", n2: "b" }),
    "invalid: members hold different data: hashes at revision 8: n1 a; n2 b",
  );
  assert.equal(await verdictOf({ n1: "a", n2: null }), "unknown");
  // A compaction has reached only one member, so the hashes are not comparable.
  assert.equal(await verdictOf({ n1: "a, compacted at 3", n2: "b, compacted at 4" }), "unknown");
  assert.equal(await verdictOf({ n1: "a", n2: "a" }, []), "unknown");
});

test("a run without final hashes is inconclusive, and counts the comparisons that it completed", () => {
  const custom = [true, false, true].map((isComplete) => ({ name: HASH_AUDIT_ENTRY, data: { isComplete } }));
  const tables = { operations: Operations.of(put), events: [], custom } as unknown as RunHistory;
  const { verdict, summary } = HASHES.check(tables, OPTIONS) as CheckResult;
  assert.match(`${verdict}: ${summary}`, /^unknown: Equal hashes in 2 comparisons/);
});

test("a divergence during the run is a violation even if the final hashes agree", async () => {
  const reading = (members: MemberHashes): RunEvent => {
    return { atNs: 3, kind: "observed", check: "hashes", members, text: "hashes at revision 5" };
  };
  const alike = { n1: "a, compacted at 3", n2: "a, compacted at 3" };
  // n2 and n3 are comparable; n1 has a different compact revision.
  const apart = reading({ n1: "b, compacted at 2", n2: "c, compacted at 3", n3: "d, compacted at 3" });
  assert.equal(await verdictOf(alike, put, [apart]), "invalid: members hold different data: hashes at revision 5");
  const incomparable = reading({ n1: "b, compacted at 2", n2: "c, compacted at 3", n3: null });
  assert.equal(await verdictOf(alike, put, [incomparable]), "valid");
});

test("a member that refused to start need not report a hash, and the others must still agree", async () => {
  const refused = [{ atNs: 1, kind: "member-refused", member: "n3" }] as const;
  assert.equal(await verdictOf({ n1: "a", n2: "a", n3: null }, put, refused), "valid");
  assert.equal(await verdictOf({ n1: "a", n2: null, n3: null }, put, refused), "unknown");
  assert.match(await verdictOf({ n1: "a", n2: "b", n3: null }, put, refused), /^invalid/);
});

test("the hash 0 on every member shows no agreement", async () => {
  const [blank, small] = ["00000000, never compacted", "00000010, never compacted"];
  assert.equal(await verdictOf({ n1: blank, n2: blank }), "unknown");
  assert.equal(await verdictOf({ n1: small, n2: small }), "valid");
  assert.match(await verdictOf({ n1: blank, n2: small }), /^invalid/);
});

test("a hash that the last write has not changed shows no agreement", async () => {
  const verdictAfter = (older: string | null, hash = "a, compacted at 3"): Promise<string> =>
    verdictOf({ n1: hash, n2: hash }, put, [], { n1: older });
  assert.equal(await verdictAfter("a, compacted at 3"), "unknown");
  assert.equal(await verdictAfter("a, never compacted"), "unknown");
  assert.equal(await verdictAfter("b, compacted at 3"), "valid");
  // The revision before has been compacted.
  assert.equal(await verdictAfter(null), "valid");
  assert.equal(await verdictAfter("no keys, compacted at 3", "no keys, compacted at 3"), "valid");
});

test("a hash of 0, or one that the last write has not changed, says nothing", () => {
  const summaryOf = (hash: string, more: object = {}): string => {
    const events = [{ atNs: 5, kind: "observed", check: "hashes", members: { n1: hash, n2: hash }, text: "", ...more }];
    const tables = { header: { members: ["n1", "n2"] }, operations: Operations.of(put), events };
    return (HASHES.check(tables as unknown as RunHistory, OPTIONS) as CheckResult).summary;
  };
  assert.match(summaryOf("0, compacted at 3"), /^Every member reported the hash 0/);
  assert.match(summaryOf("a", { isConstant: true }), /^The hash is the same before and after the last write/);
});
