/** Tests the CSV files of a run. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { csvText, writeCsv } from "../../../src/harness/report/csv.ts";
import { readSamples } from "../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("text is never a formula, wherever a spreadsheet may split it, and numbers stay numbers", () => {
  const cells: readonly (readonly [string | number | null, string])[] = [
    ["=1+1", `"'=1+1"`],
    ["+1", `"'+1"`],
    ["-A1", `"'-A1"`],
    ["@SUM(A1)", `"'@SUM(A1)"`],
    ["  =1", `"'  =1"`],
    ["\t=1", `"\t'=1"`],
    ["＝1", `"'＝1"`],
    ["a;=1\n=2", `"a;'=1\n'=2"`],
    ['a",=1', `"a"",=1"`],
    ["put.kill-n1+pause-n2.p99", "put.kill-n1+pause-n2.p99"],
    [-1.5, "-1.5"],
    [Number.NaN, ""],
    [null, ""],
  ];
  for (const [value, cell] of cells) assert.equal(csvText([[value, 0]]), `${cell},0\r\n`);
});

test("the series of a run add up to its metrics", (t) => {
  const folder = temporaryFolder(t);
  cpSync("reports/example", folder, { recursive: true });
  const [metrics = [], requests = [], members = []] = writeCsv(folder).map((file) => {
    const [header = [], ...rows] = readFileSync(file, "utf8")
      .trimEnd()
      .split("\r\n")
      // A comma within quotes, as in a caveat, separates nothing.
      .map((line) => line.split(/,(?=(?:[^"]*"[^"]*")*[^"]*$)/));
    for (const row of rows) assert.equal(row.length, header.length);
    return rows.map((row) => Object.fromEntries(header.map((name, i) => [name, row[i]])));
  });
  const okOf = (column: string): number =>
    requests.reduce((sum, row) => sum + (row[column] === "all" ? Number(row["ok"]) : 0), 0);
  const ok = readSamples(folder).total?.requests?.ok;
  const throughput = metrics.find(({ metric }) => metric === "request.run.throughput");
  assert.deepEqual([okOf("class"), okOf("member"), Number(throughput?.["samples"])], [ok, ok, ok]);
  assert.deepEqual([...new Set(requests.map(({ faults }) => faults))], ["", "partition-leader"]);
  assert.ok(members.some(({ series, value }) => series === "cpu_cores" && Number(value) > 0));
});
