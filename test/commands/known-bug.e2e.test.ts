/** `faultline run` and `compare` name a known bug of Go etcd whose trigger is only in a member's log. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { knownBugText } from "../../src/harness/report/run/verdict-head.ts";
import { readVerdict } from "../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../support/faultline.ts";
import { assertShows } from "../support/shown.ts";

const SERVER = fileURLToPath(new URL("../../src/etcd/main.js", import.meta.url));

const PLAN = `
name: restart
seed: 1
members: 1
phases:
  - { name: steady, open: { ratePerSecond: 20 }, duration: 1s, mix: { put: 1 } }
faults:
  - { kill: { member: n1 }, at: 0s, duration: 100ms }
`;

/** Poses as a release with the bug 19557. */
const POSE = `#!/bin/sh
case "$1" in
  --version) printf 'etcd Version: 3.5.19\\nGo Version: go1.23.7\\n'; exit ;;
  --help) exec '${process.execPath}' '${SERVER}' --help ;;
esac
`;

/** A fake etcd that, at its second start, logs the bug's trigger and shows its symptom. */
const FAKE_ETCD = `${POSE}
if mkdir "$0.started" 2>/dev/null; then exec '${process.execPath}' '${SERVER}' "$@"; fi
'${process.execPath}' -p 'JSON.stringify({ level: "info", ts: new Date(Date.now() - 100), msg: "promote member" })' >&2
echo 'panic: membership: too many learner members in cluster' >&2
exit 2
`;

function assertNamesBug(output: string, folder: string): void {
  const verdict = readVerdict(folder);
  const [bug] = verdict.knownBugs;
  assert.match(bug.evidence, /\bn1\b.*\blearner\b/);
  assertShows(knownBugText(bug, verdict), "19557", "3.5.20");
  assertShows(output, knownBugText(bug, verdict));
}
test("the terminal, the verdict and the report name the bug, and the run still fails", async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const program = join(workspace.folder, "etcd");
  writeFileSync(program, FAKE_ETCD, { mode: 0o755 });
  const { code, stdout, stderr } = await workspace.run("--target", `etcd=${program}`).ended;
  assert.equal(code, 1, stdout + stderr);
  const [folder = ""] = workspace.runs();
  for (const output of [stdout, readFileSync(join(folder, "report.html"), "utf8")]) assertNamesBug(output, folder);
});

/** Gives a member the trigger and the symptom of the same bug once the load has overwritten its key. */
const CRASH_UNDER_LOAD = `
const url = /--listen-client-urls[= ](\\S+)/.exec(process.argv.join(" "))[1];
const request = { method: "POST", body: JSON.stringify({ key: btoa("k/0") }) };
setInterval(async () => {
  const range = await fetch(url + "/v3/kv/range", request).then((response) => response.json(), () => ({}));
  if (Number(range.kvs?.[0].version ?? 0) < 2) return;
  console.error(JSON.stringify({ level: "info", ts: new Date(Date.now() - 100), msg: "promote member" }));
  console.error("panic: membership: too many learner members in cluster");
  process.exit(2);
}, 20).unref();
`;

test("a comparison names the bug that failed one of its benchmark runs", async (t) => {
  const workspace = new Workspace(`${PLAN}keys: { prefix: k/, count: 1 }\n`);
  t.after(() => workspace.remove());
  const program = join(workspace.folder, "etcd");
  writeFileSync(`${program}.cjs`, CRASH_UNDER_LOAD);
  writeFileSync(program, `${POSE}exec '${process.execPath}' --require "$0.cjs" '${SERVER}' "$@"\n`, { mode: 0o755 });
  const options = ["--plan", workspace.plan, "--out", workspace.reports];
  const { code, stdout, stderr } = await faultline("compare", `etcd=${program}`, "ts", ...options);
  assert.equal(code, 1, stdout + stderr);
  const [, folder = ""] = /main\.js run (\S+)/.exec(stdout) ?? assert.fail(stdout);
  assertNamesBug(stdout, folder);
});
