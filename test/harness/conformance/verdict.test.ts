/** What the verdicts and the head of a conformance result say about rows that fail. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { ROWS } from "../../../src/harness/conformance/catalogue.ts";
import { evidenceOfTarget } from "../../../src/harness/conformance/conformance.ts";
import { endingOf } from "../../../src/harness/conformance/exchange.ts";
import { conformanceHead } from "../../../src/harness/conformance/head.ts";
import { atLeast } from "../../../src/harness/conformance/pattern.ts";
import { evidenceOfRow, type RowResult, resultOf, verdictOf } from "../../../src/harness/conformance/verdict.ts";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";

const FACTS = { version: "3.7.0", knownIssues: [], deviations: [] };
const CRASH = { status: "not-tested", cause: "no-response", crashes: [{ member: "n1", reason: "no slot 17" }] };

function rowOf(id: string, observation: object): RowResult {
  const row = ROWS.find((one) => one.id === id);
  return resultOf(row, { detail: "", exchanges: [], durationMs: 1, ...observation }, FACTS);
}

const summaryOf = (row: RowResult): string => evidenceOfRow(row.id, row, "etcd")[0].summary;

test("a hang or a crash says on which cluster it was repeated", () => {
  const hang = { status: "not-tested", cause: "no-response", detail: "KV.Range: DEADLINE_EXCEEDED" };
  deepEqual(
    [
      { ...hang, repeated: { after: [] } },
      { ...hang, repeated: { after: ["range.key"] } },
      { ...CRASH, repeated: { after: [] } },
      CRASH,
    ].map((observation) => summaryOf(rowOf("range.missing", observation))),
    [
      "range.missing is hanging: KV.Range: DEADLINE_EXCEEDED, and again on a new cluster",
      "range.missing is hanging: KV.Range: DEADLINE_EXCEEDED, and again on a new cluster that first ran the 1 row before it",
      "During range.missing, n1 crashed: no slot 17, and again on a new cluster",
      "During range.missing, n1 crashed: no slot 17",
    ],
  );
});

test("the answer no names the rows that are wrong or unsupported", () => {
  const answerTo = (id: string, status: string) => verdictOf("kubernetes", [rowOf(id, { status })], ROWS).summary;
  equal(answerTo("txn.create-conflict", "wrong"), "safe under Kubernetes: no, because txn.create-conflict is wrong");
  equal(answerTo("range.limit", "unsupported"), "safe under Kubernetes: no, because range.limit is unsupported");
});

test("the head leads with a lost event, then a crash, and then a difference with its deviation", () => {
  const rows = [
    { ...rowOf("key.consecutive-revisions", { status: "wrong" }), deviation: "revision-gaps" },
    rowOf("lease.list", CRASH),
    rowOf("delivery.complete", { status: "wrong" }),
  ];
  const outcome = decideOutcome(
    [],
    rows.flatMap((row) => evidenceOfRow(row.id, row, "etcd")),
  );
  const { headline, proof } = conformanceHead({ outcome, targets: [{ target: "t", profile: "etcd", rows }] });
  equal(headline, "t differs from etcd in 3 of 3 rows; the most harmful is delivery.complete");
  match(proof[1], /\(lease\.list\) is crashing on t/);
  match(proof[2], /consecutive-revisions.*A store that does this by design can declare the deviation revision-gaps\.$/);
});

test("a wrong field is named with its value and the expected one", () => {
  const detailFor = (expected: object, actual: object) =>
    endingOf({ method: KV.Range, request: KV.Range.request.create(), expected }, KV.Range.response.create(actual))
      .message;
  match(detailFor({ count: 3 }, { count: 2 }), /count is 2, expected 3$/);
  match(detailFor({ count: atLeast(3) }, { count: 2 }), /count is 2, expected at least 3$/);
  match(detailFor({ kvs: [] }, { kvs: [{}] }), /kvs has length 1, expected 0$/);
  match(detailFor({ header: { revision: 2 } }, {}), /header is absent/);
});

test("a target to which no selected row applies is not tested", () => {
  const target = { target: "t", profile: "etcd", rows: [], crashed: [], verdicts: [] };
  match(evidenceOfTarget(target, false).at(-1).summary, /no selected row applies to it/);
});
