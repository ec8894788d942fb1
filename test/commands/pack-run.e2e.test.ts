/** One small file of a run: a plan that runs again, and what it did. */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { openHistory } from "../../src/harness/history/reader.ts";
import { readPlan, readSamples, readVerdict, writeVerdict } from "../../src/harness/history/run-files.ts";
import type { OperationRecord } from "../../src/harness/model/history.ts";
import { parsePlan } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import type { Evidence } from "../../src/harness/report/evidence.ts";
import { Faultline } from "../support/faultline.ts";

const EXAMPLE = "reports/example";

async function someWrite(folder: string): Promise<OperationRecord> {
  const { records } = await openHistory(join(folder, "history.jsonl.gz"));
  for await (const record of records) if (record.type === "operation" && record.request.kind === "put") return record;
  return assert.fail("the example has puts");
}

test("what is packed runs again, and says what broke with the operations and log lines around it", async () => {
  const folder = mkdtempSync(join(tmpdir(), "faultline-pack-"));
  try {
    cpSync(EXAMPLE, folder, { recursive: true });
    const put = await someWrite(folder);
    const verdict = readVerdict(folder);
    const finding = { text: 'a planted finding\nwith: "quotes" and # signs', operations: [put.id], atNs: put.endNs };
    const [first, ...others] = verdict.checks;
    assert.ok(first !== undefined);
    const checks = [{ ...first, verdict: "invalid" as const, findings: [finding], findingsTotal: 1 }, ...others];
    writeVerdict(folder, { ...verdict, verdict: "invalid", headline: "Consistency violation: planted", checks });
    // A talkative member: what it said at the finding's moment is what counts.
    const foundMs = Date.parse(readSamples(folder).startedAt) + put.endNs / 1e6;
    const lines = Array.from({ length: 400 }, (_, i) => ({
      ts: new Date(foundMs + 5 * (i - 200)).toISOString(),
      msg: `line ${i}`,
    }));
    writeFileSync(join(folder, "logs", "n2.log"), lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    const out = join(folder, "packed.yaml");
    assert.equal((await new Faultline(["pack", folder, "--out", out]).ended).code, 0);
    const text = readFileSync(out, "utf8");
    assert.deepEqual(
      parsePlan(text, out, () => assert.fail("the seed is kept"), BUILT_IN),
      parsePlan(JSON.stringify(readPlan(folder)), "plan.json", () => 0, BUILT_IN),
    );
    const evidence = (parse(text) as { readonly "x-evidence": Evidence })["x-evidence"];
    assert.deepEqual(evidence.checks[first.check], [finding.text]);
    assert.equal(evidence.operations.length, 1);
    assert.match(
      evidence.operations[0] ?? "",
      new RegExp(`client ${put.client} at ${put.member}: put ${put.request.key} = `),
    );
    assert.ok(evidence.logs["n2"]?.some((line) => line.includes('"line 200"')));
    assert.ok((evidence.logs["n1"] ?? []).length > 0);
    assert.ok(text.length < 64 * 1024);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("a folder without a verdict is named in one line", async () => {
  const folder = mkdtempSync(join(tmpdir(), "faultline-pack-"));
  try {
    writeFileSync(join(folder, "plan.json"), "{}");
    const { code, stderr } = await new Faultline(["pack", folder]).ended;
    assert.equal(code, 64);
    assert.match(stderr, /^.* has no verdict\.json: name the folder of a run that wrote its verdict\n$/);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
