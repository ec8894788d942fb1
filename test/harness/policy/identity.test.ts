/** Evidence carries the identities of its failures, and they are those that releases have stored. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { amendVerdict } from "../../../src/harness/checks/verdict.ts";
import { failureKey } from "../../../src/harness/model/failure.ts";
import { evidenceOf, failuresIn } from "../../../src/harness/model/outcome.ts";
import { matches } from "../../../src/harness/policy/match.ts";
import { mergeEvidence } from "../../../src/harness/policy/series.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { CRASH, EXPIRY, OUTAGE, VALID, verdictOf } from "../reproduce/failures.ts";

const FINDING = { text: "", operations: [], atNs: null };
const MISSED = { ...FINDING, shape: "txn", class: "missed event", rule: "Reliable" };
const FAILED = verdictOf({
  checks: [
    { ...VALID, verdict: "invalid", rules: ["Reliable"], findings: [MISSED, MISSED] },
    { ...VALID, check: "own", verdict: "invalid", findings: [{ ...FINDING, text: "Balance: 7 is not 8" }] },
  ],
  crashed: ["n1", "n2"],
  crashReasons: ["entry 7 is not in /a/wal", "entry 8 is not in /b/wal"],
  liveness: [OUTAGE],
});

test("each reason has its failures, with the keys that the findings of released hunts hold", () => {
  assert.deepEqual(
    FAILED.outcome.reasons.map(({ failures }) => failures?.map(failureKey)),
    [
      ["watch (Reliable)/missed event/txn"],
      ["own (Balance)//"],
      ["crash (entry N is not in PATH)"],
      ["liveness failure"],
    ],
  );
  assert.deepEqual(failuresIn(evidenceOf(verdictOf({}).outcome)), []);
});

test("a stored verdict of any release gives the JSON that the records of released bisections have hashed", (t) => {
  const hashed = [
    '{"kind":"violation","check":"watch","rule":"Reliable","class":"missed event","shape":"txn"}',
    '{"kind":"violation","check":"own","rule":"Balance"}',
    '{"kind":"crash","site":"entry N is not in PATH"}',
    '{"kind":"liveness","cause":"unavailable"}',
  ];
  const folder = temporaryDirectory(t);
  const readWithout = (...fields: readonly string[]): readonly string[] => {
    const json = JSON.stringify(FAILED, (key, value) => (fields.includes(key) ? undefined : value));
    writeFileSync(join(folder, "verdict.json"), json);
    return failuresIn(readVerdict(folder).outcome.reasons).map((failure) => JSON.stringify(failure));
  };
  assert.deepEqual(readWithout(), hashed);
  assert.deepEqual(readWithout("failures"), hashed);
  assert.deepEqual(readWithout("failures", "source"), hashed);
  // The releases without an outcome had no liveness check.
  assert.deepEqual(readWithout("outcome"), hashed.slice(0, -1));
});

test("the identity of a liveness failure does not depend on its text", () => {
  const { outcome } = amendVerdict(verdictOf({}), [OUTAGE, { ...OUTAGE, summary: "no leader", stuck: "put" }]);
  const expected = [{ kind: "liveness", cause: "unavailable" }];
  assert.deepEqual(
    outcome.reasons.map(({ failures }) => failures),
    [expected, expected],
  );
});

test("merged evidence has the failures of every run, up to a limit", () => {
  const merged = (sites: readonly string[]) =>
    mergeEvidence(
      sites.map((site) => ({ subject: "run", kind: "crash", summary: "", failures: [{ ...CRASH, site }] })),
    );
  assert.deepEqual(failuresIn(merged(["a", "b", "a"])).map(failureKey), ["crash (a)", "crash (b)"]);
  assert.equal(failuresIn(merged(Array.from({ length: 101 }, (_, i) => String(i)))).length, 100);
});

test("a pattern's absent field matches any value, and null only an absent one", () => {
  const early = { ...EXPIRY, class: "premature expiry" };
  const silent = { kind: "crash", site: null } as const;
  const all = [EXPIRY, early, CRASH, silent];
  for (const [pattern, expected] of [
    [{}, all],
    [{ check: "lease" }, [EXPIRY, early]],
    [{ check: "lease", class: null }, [EXPIRY]],
    [{ check: "lease", shape: "txn" }, []],
    [{ crash: "room" }, [CRASH]],
    [{ site: "room" }, []],
    [silent, [silent]],
  ] as const)
    assert.deepEqual(
      all.filter((failure) => matches(failure, pattern)),
      expected,
      JSON.stringify(pattern),
    );
});
