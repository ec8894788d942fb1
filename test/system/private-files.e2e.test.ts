/** Which files the host's other users can read, after each command that writes or copies a run with a secret. */
import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { loadPlan, run } from "../../src/index.ts";
import { eventually } from "../support/etcd-server.ts";
import { Faultline, faultline } from "../support/faultline.ts";
import { temporaryFolder } from "../support/resources.ts";

const SECRET = "Zq9x-71kfT";
process.env["ORDERS_DSN"] = SECRET;
process.umask(0o022);

const PHASES = [{ name: "steady", duration: "300ms", open: { ratePerSecond: 100 }, mix: { put: 1 } }];
const PLAIN = { name: "plain", members: 1, phases: PHASES };
const WITH_TOKEN = { ...PLAIN, env: { VAULT_TOKEN: SECRET } };
const COMMAND = ["sh", "-c", "echo $ORDERS_DSN; exit 7"];
const APP = { name: "app", command: COMMAND, verify: COMMAND, restart: "never", finishWithin: "60s" };
const WITH_APP = { ...PLAIN, apps: [{ ...APP, passEnv: ["ORDERS_DSN"] }] };

const PRIVATE =
  /^((plan|verdict|samples|redactions)\.json|(plan|shrunk)\.yaml|(events|unfinished)\.jsonl|(apps|history|epochs)\.jsonl\.gz|.*\.log)$/;

/** Checks the mode of everything but the members' data, and returns the names of the private files. */
function privateFilesIn(reports: string): ReadonlySet<string> {
  const names = new Set<string>();
  for (const path of globSync("**", { cwd: reports, exclude: ["**/data/*"] }).filter((one) => one !== ".")) {
    const [name, stats] = [basename(path), statSync(join(reports, path))];
    const expected = stats.isDirectory() ? 0o755 : PRIVATE.test(name) ? 0o600 : 0o644;
    assert.equal((stats.mode & 0o777).toString(8), expected.toString(8), path);
    if (expected === 0o600) names.add(name);
    if (expected !== 0o644) continue;
    const bytes = readFileSync(join(reports, path));
    assert.ok(!(name.endsWith(".gz") ? gunzipSync(bytes) : bytes).includes(SECRET), path);
  }
  return names;
}

function assertPrivate(reports: string, ...expected: readonly string[]): void {
  const names = privateFilesIn(reports);
  assert.deepEqual(
    expected.filter((name) => !names.has(name)),
    [],
  );
}

function workspace(t: TestContext, plan: object) {
  const folder = temporaryFolder(t);
  const [file, reports] = [join(folder, "plan.yaml"), join(folder, "reports")];
  writeFileSync(file, JSON.stringify(plan));
  return { folder, file, reports };
}

async function exits(code: number, ...args: readonly string[]): Promise<void> {
  const ended = await faultline(...args);
  assert.equal(ended.code, code, ended.stderr + ended.stdout);
}

test("a suite's run with passEnv is private, and stays so when it is merged, checked and shrunk", async (t) => {
  const { folder, reports } = workspace(t, WITH_APP);
  const [suite, merged] = [join(folder, "suite.yaml"), join(folder, "merged")];
  writeFileSync(suite, "{ name: own, budget: 10m, targets: [ts], mustFail: null, plans: [./plan.yaml] }");
  const files = ["plan.json", "plan.yaml", "events.jsonl", "apps.jsonl.gz", "verdict.json", "redactions.json"];
  const logs = ["n1.log", "app-n1.log"];
  await exits(2, "suite", suite, "--trust", "--out", reports);
  assertPrivate(reports, ...files, ...logs);
  await exits(2, "merge", reports, "--out", merged);
  const [copy = ""] = globSync(join(merged, "**/verdict.json")).map((file) => dirname(file));
  await exits(2, "check", copy);
  await exits(0, "report", copy);
  assertPrivate(merged, ...files, ...logs);
  await exits(0, "shrink", copy, "--trust", "--out", join(folder, "trials"));
  assertPrivate(merged, "shrunk.yaml");
  assert.ok(existsSync(join(copy, "shrunk-run", "plan.json")));
});

test("a run in epochs is private, also after `check`", async (t) => {
  const { file, reports } = workspace(t, { ...WITH_TOKEN, epochs: { every: "1s" } });
  await exits(0, "run", file, "--trust", "--out", reports);
  await exits(0, "check", ...globSync(join(reports, "*-plain-*")));
  assertPrivate(reports, "epochs.jsonl.gz", "history.jsonl.gz", "events.jsonl", "verdict.json", "n1.log");
});

test("the logs of `up` are private, although it stores no plan", async (t) => {
  const faults = [{ pause: { member: "n1" }, phase: "steady", at: "10ms", duration: "50ms" }];
  const { file, reports } = workspace(t, { ...WITH_TOKEN, faults });
  const up = new Faultline(["up", "--plan", file, "--trust", "--keep", "--out", reports]);
  try {
    await eventually(() => globSync(join(reports, "*/logs/n1.log")).length > 0, "the member's log");
  } finally {
    up.process.kill("SIGINT");
    await up.ended;
  }
  assertPrivate(reports, "n1.log");
});

test("in one program, only the runs with a secret are private", async (t) => {
  const [secret, plain] = [workspace(t, WITH_TOKEN), workspace(t, PLAIN)];
  for (const { file, reports } of [secret, plain]) await run(await loadPlan(file, { trust: true }), { out: reports });
  assertPrivate(secret.reports, "plan.json", "verdict.json", "n1.log");
  const files = globSync(join(plain.reports, "*/{*.*,logs/*}"));
  assert.ok(files.some((file) => file.endsWith("n1.log")));
  assert.deepEqual(
    files.filter((file) => (statSync(file).mode & 0o777) !== 0o644),
    [],
  );
});
