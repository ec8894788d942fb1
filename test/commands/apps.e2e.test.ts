/** `run`, `check` and `report` on plans with applications: the shipped examples. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { sourceName } from "../../src/harness/model/outcome.ts";
import { readSamples, readVerdict, writeSamples } from "../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../support/faultline.ts";

const EXAMPLES = JSON.stringify(resolve("workloads/apps"));
const LEADS = String.raw`{ from: '^leading with token (?<token>\d+)', until: ^stepped down, token: token`;
const VIEW = "{ prefix: orders/, writes: { key: 'orders/{n}' }, snapshot: { event: ^loaded$ }, put: { event: ^put$ }";
/** The first fault waits until its instance has a watch, so the second phase finds all instances up. */
const FAULTS = `
phases: [{ name: first, duration: 2s }, { name: second, duration: 2s }]
faults:
  - { compact-watch: { app: cache, member: n1 }, phase: first }
  - { revoke-lease: { app: worker, member: holder }, phase: second }`;

/** Runs the plan, and resolves with its exit code, its folder, and each application check's verdict or violation. */
async function run(
  t: TestContext,
  plan: string,
  isBuggy = false,
): Promise<{ code: number | null; folder: string; results: object }> {
  const workspace = new Workspace(`name: apps\nseed: 1\nmembers: 1\n${plan}`);
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await workspace.run("--trust").ended;
  const [folder] = workspace.runs();
  ok(folder !== undefined && existsSync(join(folder, "verdict.json")), stdout + stderr);
  // These instances are wrong however slow the host is, but on one that stalls the checks could not know that.
  writeSamples(folder, { ...readSamples(folder), starvation: [] });
  if (isBuggy) equal((await faultline("check", folder)).code, 2);
  const results = readVerdict(folder).checks.map(({ check, verdict, findings }) => [
    check,
    findings[0]?.class ?? verdict,
  ]);
  return { code, folder, results: Object.fromEntries(results) };
}

test("the buggy examples are found out from the run's files, and their output stays text", async (t) => {
  // The markup is assembled, because a report would withhold it as a word of the plan's script.
  const { folder, results } = await run(
    t,
    `
apps:
  - { name: worker, dir: ${EXAMPLES}, command: [node, worker.mjs], count: 2, keys: worker/, leads: ${LEADS}, stepDown: 0s, outputDelay: 0s } }
  - { name: cache, dir: ${EXAMPLES}, command: [node, cache.mjs], count: 2, view: ${VIEW}, within: 2s } }
  - { name: rude, command: [sh, -c, "printf '<%s>%s</%s>\\\\n' script rude script; exit 3"], restart: never, verify: [sh, -c, exit 1] }
${FAULTS}
`,
    true,
  );
  deepEqual(results, {
    "app-exclusion": "two holders",
    "app-failover": "valid",
    "app-fencing": "valid",
    "app-view": "stale view",
    "app-exits": "unexpected exit",
    "app-verify": "failed verification",
  });
  const { headline, silentPhases, checks, outcome } = readVerdict(folder);
  deepEqual(silentPhases, []);
  ok(checks.some(({ situations }) => situations?.some(({ tests, arose }) => tests === "stepping down" && arose)));
  const leading = checks.find(({ check }) => check === sourceName(outcome.reasons[0], "check"));
  equal(leading?.subject, "application", headline);
  const exits = checks.find(({ check }) => check === "app-exits");
  match(exits?.summary ?? "", /"<script>rude/);
  deepEqual(
    readSamples(folder).failovers?.map(({ app }) => app),
    ["worker"],
  );
  const page = readFileSync(join(folder, "report.html"), "utf8");
  deepEqual(
    ["worker keys", "&lt;script&gt;rude", "<script>rude"].map((text) => page.includes(text)),
    [true, true, false],
  );
  rmSync(join(folder, "apps.jsonl.gz"));
  ok(![0, 2].includes((await faultline("check", folder)).code as number));
});

test("the fixed examples pass the same faults, over mutual TLS", async (t) => {
  const { code, results } = await run(
    t,
    `
clientTls: mutual
apps:
  - { name: worker, dir: ${EXAMPLES}, command: [node, worker-fixed.mjs], count: 2, leads: ${LEADS} }, verify: [sh, -c, exit 0] }
  - { name: cache, dir: ${EXAMPLES}, command: [node, cache-fixed.mjs], count: 2, view: ${VIEW} } }
${FAULTS}
thresholds: [worker.run.failover < 1m]
`,
  );
  deepEqual([code, Object.values(results)], [0, Array(6).fill("valid")]);
});
