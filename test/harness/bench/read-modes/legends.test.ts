/** The result of the read-modes benchmark explains itself, because its page goes to people who have no manual. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { answerTables } from "../../../../src/harness/bench/read-modes/answer.ts";
import { readModesDocument } from "../../../../src/harness/bench/read-modes/document.ts";
import type { ReadModesResult } from "../../../../src/harness/bench/read-modes/series.ts";
import { withEvidence } from "../../../../src/harness/model/outcome.ts";
import { headOf } from "../../../../src/harness/report/document/head.ts";
import { resultPage } from "../../../../src/harness/report/document/page.ts";
import { measured } from "./fake-runs.ts";

const documentOf = (result: ReadModesResult) => readModesDocument(result, "faultline bench read-modes", "out");

test("the page explains its pooled row, colours and runs, and shows the old values of an isolated member", async () => {
  const page = await resultPage(documentOf(await measured()));
  for (const text of [
    "the majority (leader and followers)",
    "pools the clients of its leader",
    "A cell is red if",
    "“Current”",
    "lags without bound<br>23 of 28 reads hit a changed key and got an old value",
    "A run with “rising rates”",
    "The check converged",
  ])
    assert.ok(page.includes(text), text);
});

test("the terminal explains a pooled row and a missing p99 only if it has them", async () => {
  const textOf = (result: ReadModesResult) => terminalText(documentOf(result), { verbose: false });
  assert.match(textOf(await measured()), /pools the clients.*A p99 is shown as –/s);
  const single = await measured({ members: [1] });
  for (const { linearizable, serializable, watch } of single.clusters.flatMap(({ byRole }) => byRole))
    for (const service of [linearizable, serializable, watch]) Object.assign(service, { p99Ns: 1e6 });
  assert.doesNotMatch(textOf(single), /pools the clients|A p99 is shown/);
});

test("the result gives no advice on its fixed faults, but says if availability was not checked at all", async () => {
  const result = await measured();
  const headWith = (checkedRequests: number) => {
    const coverage = { runs: 1, requests: 9, checkedRequests, runsWithFailover: 0, runsWithLoadAfterFaults: 0 };
    const outcome = withEvidence(result.outcome, [{ subject: "run", kind: "pass", summary: "checked", coverage }]);
    return headOf(documentOf({ ...result, outcome }));
  };
  assert.deepEqual([...headWith(8).waivers, ...headWith(8).notes], []);
  assert.match(headWith(0).waivers.join(), /^Availability was not checked/);
});

test("a member that is cut off never looks safe because no read hit a written key, or no write succeeded", async () => {
  const result = await measured({}, [], { readKey: "unwritten" });
  const page = await resultPage(documentOf(result));
  assert.match(page, /lags without bound<br>none of 28 reads happened to hit a changed key/);
  assert.doesNotMatch(page, /% returned an old value/);
  assert.match(terminalText(documentOf(result), { verbose: false }), / 0 of 69\n.*not that the read is safe/s);
  const { isolated } = result.clusters[0].partitions[0];
  Object.assign(isolated.serializable, { staleNs: 0 });
  assert.equal(answerTables(result.clusters[0])[1].rows[1].at(-1), "lags without bound");
  Object.assign(isolated.watch, { answered: null });
  assert.equal(answerTables(result.clusters[0])[1].rows[1].at(-1), "no write to miss");
});
