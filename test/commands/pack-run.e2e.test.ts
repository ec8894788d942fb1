/** Tests `faultline pack`, which exports a run as one file with a runnable plan and the run's evidence. */

import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import type { OperationRecord } from "../../src/harness/model/history.ts";
import { parsePlan } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import type { PackEvidence } from "../../src/harness/report/run/evidence.ts";
import { gate } from "../../src/harness/run/evaluate/gate.ts";
import { openHistory } from "../../src/harness/stored/reader.ts";
import { readPlan, readSamples, readVerdict, writeVerdict } from "../../src/harness/stored/run-files.ts";
import { Faultline } from "../support/faultline.ts";
import { temporaryFolder } from "../support/resources.ts";

const EXAMPLE = "reports/example";

async function firstPut(folder: string): Promise<OperationRecord> {
  const { records } = await openHistory(join(folder, "history.jsonl.gz"));
  for await (const record of records) if (record.type === "operation" && record.request.kind === "put") return record;
  return assert.fail("the example has puts");
}

test("a pack parses as the same plan and contains each finding with its operations and nearby log lines", async () => {
  const folder = temporaryFolder();
  try {
    cpSync(EXAMPLE, folder, { recursive: true });
    const put = await firstPut(folder);
    const verdict = readVerdict(folder);
    const finding = { text: 'a planted finding\nwith: "quotes" and # signs', operations: [put.id], atNs: put.endNs };
    const [first, ...others] = verdict.checks;
    assert.ok(first !== undefined);
    const checks = [{ ...first, verdict: "invalid" as const, findings: [finding], findingsTotal: 1 }, ...others];
    writeVerdict(folder, { ...verdict, verdict: "invalid", headline: "Consistency violation: planted", checks });
    // Simulate a verbose member: the pack must keep the log lines from the time of the finding.
    const foundMs = Date.parse(readSamples(folder).startedAt) + put.endNs / 1e6;
    const lines = Array.from({ length: 400 }, (_, i) => ({
      ts: new Date(foundMs + 5 * (i - 200)).toISOString(),
      msg: `line ${i}`,
    }));
    writeFileSync(join(folder, "logs", "n2.log"), lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    // Another member has applied a snapshot, and then reconnected to its peers.
    const chatter = lines.map(({ ts }, i) => ({ ts, msg: i === 0 ? "applied snapshot" : "stopped remote peer" }));
    writeFileSync(join(folder, "logs", "n3.log"), chatter.map((line) => `${JSON.stringify(line)}\n`).join(""));
    const out = join(folder, "packed.yaml");
    const written = await new Faultline(["pack", folder, "--out", out]).ended;
    assert.equal(written.code, 0);
    assert.ok(written.stderr.includes(`${out}\n`), written.stderr);
    const text = readFileSync(out, "utf8");
    assert.deepEqual(
      parsePlan(text, out, () => assert.fail("the seed is kept"), BUILT_IN),
      parsePlan(JSON.stringify(readPlan(folder)), "plan.json", () => 0, BUILT_IN),
    );
    const evidence = (parse(text) as { readonly "x-evidence": PackEvidence })["x-evidence"];
    assert.deepEqual(evidence.checks[first.check], [finding.text]);
    assert.equal(evidence.operations.length, 1);
    assert.match(
      evidence.operations[0] ?? "",
      new RegExp(`client ${put.client}\\b.*${put.member}: put ${put.request.key} = `),
    );
    assert.ok(evidence.logs["n2"]?.some((line) => line.includes('"line 200"')));
    assert.deepEqual(
      evidence.logs["n3"]?.map((line) => JSON.parse(line).msg),
      ["applied snapshot", "stopped remote peer"],
    );
    assert.ok((evidence.logs["n1"] ?? []).length > 0);
    assert.ok(text.length < 64 * 1024);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("the pack of a missed threshold quotes the logs of the threshold's interval, and no others", async (t) => {
  const folder = temporaryFolder(t);
  cpSync(EXAMPLE, folder, { recursive: true });
  const { startedAt, stretches = [], durationNs } = readSamples(folder);
  const cut = stretches.find(({ faults }) => faults.length > 0) ?? assert.fail("the example has a fault");
  const figure = `put.${cut.name}.errors`;
  const limit = { text: `${figure} < 1%`, figure, comparison: "<", limit: 0.01 } as const;
  const result = { ...limit, verdict: "missed", value: 0.3, unit: "share", samples: 100 } as const;
  writeVerdict(folder, gate(readVerdict(folder), [result]));
  const lineAt = (atNs: number, msg: string): string =>
    `${JSON.stringify({ ts: new Date(Date.parse(startedAt) + atNs / 1e6).toISOString(), msg })}\n`;
  const late = cut.startNs + cut.durationNs - 1e8;
  const log = [
    lineAt(0, "before"),
    lineAt(cut.startNs + 1e8, "early"),
    lineAt(late, "late"),
    lineAt(durationNs, "after"),
  ];
  writeFileSync(join(folder, "logs", "n2.log"), log.join(""));
  writeFileSync(join(folder, "logs", "n3.log"), lineAt(0, "before"));
  const { code, stdout } = await new Faultline(["pack", folder]).ended;
  assert.equal(code, 0);
  const { logs } = (parse(stdout) as { readonly "x-evidence": PackEvidence })["x-evidence"];
  assert.deepEqual(
    logs.n2?.map((line) => JSON.parse(line).msg),
    ["early", "late"],
  );
  assert.deepEqual(logs.n3.slice(1), ["before"], "a remark precedes the last lines, which stand in");
});
