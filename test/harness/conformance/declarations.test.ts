/** What `conformance` makes of a target's `lacks` and `deviations`, and what it proposes for them. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { ROWS } from "../../../src/harness/conformance/catalogue.ts";
import { evidenceOfTarget, type TargetConformance } from "../../../src/harness/conformance/conformance.ts";
import {
  type Declarations,
  declarationLines,
  observedDeclarations,
} from "../../../src/harness/conformance/declarations.ts";
import { exemptUnchanged } from "../../../src/harness/conformance/previous-build.ts";
import type { RowStatus } from "../../../src/harness/conformance/result.ts";
import { type RowResult, resultOf } from "../../../src/harness/conformance/verdict.ts";
import { API_ROWS } from "../../../src/harness/model/api-rows.ts";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { DEVIATIONS, type Profile } from "../../../src/harness/model/store-traits.ts";
import { parseTargetFile } from "../../../src/harness/targets/file/parse.ts";
import { wrongVersion } from "./differences.ts";

const NOTHING: Declarations = { lacks: [], deviations: [] };
const NESTED: Declarations = { lacks: ["txn.nested"], deviations: [] };

function resultsOf(
  statuses: Readonly<Record<string, RowStatus>>,
  declared = NOTHING,
  version = 0,
): readonly RowResult[] {
  const facts = { version: "3.5.0", knownIssues: [], ...declared };
  const observed = { difference: wrongVersion(version), detail: "", exchanges: [], durationMs: 1 };
  return ROWS.flatMap((row) => {
    const status = statuses[row.id];
    return status === undefined ? [] : resultOf(row, { status, ...observed }, facts);
  });
}

function statusOf(rows: readonly RowResult[], declared: Declarations, profile: Profile = "etcd"): string {
  const about = { target: "t", description: "", version: null, disposable: true };
  const target: TargetConformance = { ...about, ...declared, profile, crashed: [], verdicts: [], rows };
  return decideOutcome(["t"], evidenceOfTarget(target, false)).status;
}

test("only a refused row can be lacked, in either profile and whatever the previous build did", () => {
  const expected = { unsupported: "PASS", wrong: "FAIL", supported: "FAIL", "not-tested": "INCONCLUSIVE" } as const;
  for (const [status, outcome] of Object.entries(expected)) {
    const statuses = { "range.key": "supported", "txn.nested": status as RowStatus } as const;
    const rows = resultsOf(statuses, NESTED);
    equal(statusOf(rows, NESTED), outcome, status);
    equal(statusOf(rows, NESTED, "kubernetes"), outcome, status);
    equal(statusOf(exemptUnchanged(rows, resultsOf(statuses), "old"), NESTED), outcome, status);
  }
  equal(statusOf(resultsOf({ "range.key": "supported", "txn.nested": "unsupported" }), NOTHING), "FAIL");
  equal(statusOf(resultsOf({ "txn.nested": "unsupported" }, NESTED), NESTED), "INCONCLUSIVE");
});

test("a call that works apart from one odd error cannot be lacked", () => {
  const difference = { method: "KV.Txn", kind: "odd-error" };
  const observation = { status: "wrong", difference, detail: "", exchanges: [], durationMs: 1 };
  const row = ROWS.find(({ id }) => id === "txn.nested");
  const odd = resultOf(row, observation, { version: "3.5.0", knownIssues: [], ...NESTED });
  equal(odd.exemption, undefined);
  for (const profile of ["etcd", "kubernetes"] as const)
    equal(statusOf([...resultsOf({ "range.key": "supported" }), odd], NESTED, profile), "FAIL");
});

test("a store that lacks one row and fails the other as before cannot pass", () => {
  const statuses = { "txn.nested": "unsupported", "range.key": "wrong" } as const;
  const rows = exemptUnchanged(resultsOf(statuses, NESTED), resultsOf(statuses), "old");
  equal(statusOf(rows, NESTED), "INCONCLUSIVE");
});

test("a declaration does not excuse a row that the previous build passes", () => {
  const declared: Declarations = { ...NESTED, deviations: ["no-key-version"] };
  for (const [id, status] of [
    ["txn.nested", "unsupported"],
    ["key.version", "wrong"],
  ] as const) {
    const rows = resultsOf({ "range.key": "supported", [id]: status }, declared);
    equal(statusOf(exemptUnchanged(rows, resultsOf({ [id]: status }), "old"), declared), "PASS");
    equal(statusOf(exemptUnchanged(rows, resultsOf({ [id]: "supported" }), "old"), declared), "FAIL");
  }
});

test("the proposal has the refused rows and the deviations that were seen, and nothing else", () => {
  const declared: Declarations = { lacks: ["txn.abort", "auth.login"], deviations: ["revision-gaps"] };
  const statuses = {
    "txn.nested": "unsupported",
    "txn.abort": "wrong",
    "lease.list": "not-tested",
    "key.version": "wrong",
    "range.stream": "unsupported",
  } as const;
  const observe = (profile: Profile, version?: number): Declarations =>
    observedDeclarations(declared, profile, resultsOf(statuses, declared, version), ROWS);
  deepEqual(observe("etcd"), { lacks: ["txn.nested", "auth.login"], deviations: ["no-key-version", "revision-gaps"] });
  deepEqual(observe("kubernetes", 7), {
    lacks: ["auth.login"],
    deviations: ["revision-gaps"],
  });
});

test("the proposal can be pasted into a target file, and is not repeated then", () => {
  const lacks = API_ROWS.filter((row) => /^(lock|auth|lease\.r|watch\.f|maintenance\.[a-h]|range\.s)/.test(row));
  const observed = { lacks, deviations: DEVIATIONS };
  const lines = declarationLines(NOTHING, observed);
  match(lines.join("\n"), /, lock,.*no-key-version # gives up that a key's version/s);
  const file = parseTargetFile(['name: s\nroles: [{ name: s, command: [s, "{client}"] }]', ...lines].join("\n"), "s");
  deepEqual(declarationLines({ lacks: file.lacks ?? [], deviations: file.deviations }, observed), []);
  deepEqual(declarationLines(NESTED, NOTHING), ["lacks: []", "deviations: []"]);
});
