/**
 * Histories of real runs keep their verdicts. `recorded/` has one for each known etcd bug and each mutant that showed a
 * violation, and passing ones with timeouts (`ok-*`). `verdicts.json` holds what the per-key checks of commit 2e826eb5
 * said. Never regenerate these files.
 *
 * Most histories are a prefix of their run, in which the requests that were in flight have an unknown outcome.
 */
import { deepEqual, equal } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type RunChecksOptions, runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { VerdictKind } from "../../../src/harness/model/verdict.ts";
import { readTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { historyOf, readEvents } from "../../../src/harness/stored/run-files.ts";

interface Recorded {
  readonly target: string;
  readonly isPrefix: boolean;
  readonly options: Pick<RunChecksOptions, "leases" | "hasUnrecordedCompactions">;
  readonly verdict: VerdictKind;
  /** The check that names the bug. Other checks' failures follow from it, and need not remain. */
  readonly detectedBy: string | null;
  readonly checks: Readonly<Record<string, VerdictKind>>;
}

const FOLDER = "test/harness/checks/recorded";
const VERDICTS = "verdicts.json";
const RECORDED: Readonly<Record<string, Recorded>> = JSON.parse(readFileSync(join(FOLDER, VERDICTS), "utf8"));

test("every recorded history has a verdict", () => {
  deepEqual(readdirSync(FOLDER).sort(), [...Object.keys(RECORDED), VERDICTS].sort());
});

for (const [name, { options, verdict, detectedBy, checks }] of Object.entries(RECORDED))
  test(`${name} ${detectedBy === null ? "passes" : `fails the ${detectedBy} check`}`, async () => {
    const folder = join(FOLDER, name);
    const history = await readTables(historyOf(folder), readEvents(folder));
    const now = runChecks(history, {
      ...options,
      checks: Object.keys(checks),
      windows: [],
      interruptedBy: null,
      nowMs: () => 0,
    });
    const results = now.checks.map((check) => `${check.check}: ${check.findings[0]?.text ?? check.summary}`).join("\n");
    equal(now.verdict, verdict, results);
    for (const { summary, findings } of now.checks.filter(
      ({ check, findings }) => check === "watch" && findings.length > 0,
    )) {
      const total = /(\d+) anomal/.exec(summary)?.[1];
      const elsewhere = /for (\d+) of them/.exec(summary)?.[1] ?? 0;
      const listed = findings.reduce((sum, { count = 1, related = 0 }) => sum + count + related, 0);
      equal(listed + Number(elsewhere), Number(total), summary);
    }
    if (detectedBy !== null) equal(now.checks.find(({ check }) => check === detectedBy)?.verdict, "invalid", results);
  });

// These are from hunts on an overloaded host. Most writes timed out, and few orders of them fit the responses.
for (const name of ["put-needed-later", "delete-needed-later", "rewrite-needed-later", "no-delete-left"])
  test(`the search finds the log of ${name}`, async () => {
    const history = await readTables(`test/harness/checks/tight/${name}.jsonl.gz`, []);
    const options = { checks: ["linearizable"], windows: [], interruptedBy: null, nowMs: () => 0 };
    equal(runChecks(history, options).verdict, "valid");
  });
