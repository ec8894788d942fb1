/** What a pack quotes of a crash, and which run it shows. */
import assert from "node:assert/strict";
import { appendFileSync, cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { parse } from "yaml";
import { packRun } from "../../../src/harness/reproduce/pack/pack.ts";
import { uploadedPackOf, writePack } from "../../../src/harness/run/pack/file.ts";
import { keepShrunkRun, readShrunkRun } from "../../../src/harness/run/pack/shrunk-run.ts";
import { findPlan, loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { addSecrets } from "../../../src/harness/secrets/known.ts";
import { readVerdict, writeVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const ENTRY = '{"level":"info","ts":"2000-01-01T00:00:00Z","msg":"ordinary"}';

const panicOf = (message: string, frame: string) => [`panic: ${message}`, "", "goroutine 7 [running]:", frame];
const pack = (run: string): Promise<string> => packRun(run, false, () => undefined);

function storedRun(t: TestContext): string {
  const run = temporaryDirectory(t);
  cpSync("test/harness/report/released-run", run, { recursive: true });
  return run;
}

/** The lines that a pack quotes for each of n1's crashes, which have these signatures. */
async function quoted(t: TestContext, log: readonly string[], ...reasons: readonly string[]): Promise<string[][]> {
  const run = storedRun(t);
  mkdirSync(join(run, "logs"), { recursive: true });
  writeFileSync(join(run, "logs/n1.log"), log.join("\n"));
  const exit = { kind: "member-exited", atNs: 1e9, member: "n1", code: 2, signal: null, planned: false, crashed: true };
  for (const reason of reasons) appendFileSync(join(run, "events.jsonl"), `${JSON.stringify({ ...exit, reason })}\n`);
  return parse(await pack(run))["x-evidence"].crashes.map((text: string) => text.split("\n").slice(1));
}

test("each kind of crash has its own stack, among restarts and a failpoint's panic", async (t) => {
  const [first, second] = [panicOf("first", "main.apply()"), panicOf("second", "main.boot()")];
  const log = [panicOf("failpoint panic: a", "main.save()"), first, second, second].flatMap((one) => [...one, ENTRY]);
  assert.deepEqual(await quoted(t, log, "first", "second", "second"), [first, second]);
});

test("a stack inside a JSON entry is unfolded, also if other entries follow", async (t) => {
  const fatal = JSON.stringify({ level: "fatal", msg: "no WAL", stacktrace: "wal.Open\n\twal.go:7" });
  const [lines] = await quoted(t, [fatal, ...Array(30).fill(ENTRY)], "no WAL");
  assert.deepEqual(lines?.slice(1), ["wal.Open", "  wal.go:7"]);
});

test("a race that halts the member is quoted from the end of its log", async (t) => {
  const race = ["WARNING: DATA RACE", "Write at 0x1:", "  main.put()", "Previous read at 0x1:", "  main.get()"];
  const [lines] = await quoted(t, [ENTRY, ...race], "data race between main.get and main.put");
  assert.deepEqual(lines?.slice(1), race);
});

test("a stack is limited, and no limit leaves a part of a secret", async (t) => {
  addSecrets(["open-millet-9012"]);
  const log = [...panicOf("deep", `${"x".repeat(388)} open-millet-9012`), ...Array(5000).fill("main.recurse()")];
  const [lines = []] = await quoted(t, log, "deep");
  assert.equal(lines.length, 121);
  assert.doesNotMatch(lines.join(), /millet/);
});

test("a store's text cannot leave the leading comment", async (t) => {
  const run = storedRun(t);
  writeVerdict(run, { ...readVerdict(run), headline: "a\rb\nc\u2028d" });
  assert.match(await pack(run), /^# a b c d\n/);
});

test("the run of the shrunk plan is packed, unless it is a link", async (t) => {
  const [run, shrunk] = [storedRun(t), storedRun(t)];
  writeVerdict(shrunk, { ...readVerdict(shrunk), headline: "of the shrunk plan" });
  keepShrunkRun(run, shrunk, assert.fail);
  assert.match(await pack(run), /of the shrunk plan/);
  rmSync(join(run, "shrunk-run"), { recursive: true });
  symlinkSync(shrunk, join(run, "shrunk-run"));
  assert.doesNotMatch(await pack(run), /of the shrunk plan/);
});

test("a run folder from a CI job's artifact stands for its pack", (t) => {
  const [downloaded, whole] = [temporaryDirectory(t), storedRun(t)];
  for (const folder of [downloaded, whole]) writeFileSync(join(folder, "pack.yaml"), "");
  assert.deepEqual([downloaded, whole].map(findPlan), [join(downloaded, "pack.yaml"), join(whole, "plan.json")]);
});

test("a pack with many long stacks can still be run", async (t) => {
  const run = storedRun(t);
  const lines = ["main.innermost()", ...Array(2000).fill("main.f()")];
  const logged = { kind: "failure-logged", atNs: 1e9, member: "n1", lines };
  for (const signature of "abcdefghij")
    appendFileSync(join(run, "events.jsonl"), `${JSON.stringify({ ...logged, signature })}\n`);
  const text = await pack(run);
  writeFileSync(join(run, "bug.yaml"), text);
  await loadPlanFile(join(run, "bug.yaml"));
  assert.equal(text.match(/main\.innermost/g)?.length, 10);
});

test("a pack or a shrunk run that cannot be written is only logged, and no earlier shrunk run stays", async (t) => {
  const run = storedRun(t);
  const lines: string[] = [];
  keepShrunkRun(run, storedRun(t), assert.fail);
  mkdirSync(join(run, "pack.yaml"));
  await writePack(run, (line) => lines.push(line));
  keepShrunkRun(run, join(run, "absent"), (line) => lines.push(line));
  assert.match(lines.join("\n"), /^cannot write \S+pack\.yaml: .*\ncannot write \S+shrunk-run, /);
  assert.equal(readShrunkRun(run), null);
});

test("the pack of a shrunk run is not offered for the original plan's other failures", (t) => {
  process.env["CI"] = "true";
  const run = storedRun(t);
  const file = join(run, "pack.yaml");
  writeFileSync(file, "");
  assert.deepEqual([uploadedPackOf(run, "original"), uploadedPackOf(run, "shrunk")], [file, null]);
  keepShrunkRun(run, storedRun(t), assert.fail);
  assert.deepEqual([uploadedPackOf(run, "original"), uploadedPackOf(run, "shrunk")], [null, file]);
});

test("the original run is packed if the shrunk one has lost a file", async (t) => {
  const run = storedRun(t);
  const original = await pack(run);
  keepShrunkRun(run, storedRun(t), assert.fail);
  rmSync(join(run, "shrunk-run/events.jsonl"));
  const lines: string[] = [];
  assert.equal(await packRun(run, false, (line) => lines.push(line)), original);
  assert.match(lines.join(), /shrunk-run cannot be read/);
});

test("a member that is silent in an outage is quoted with its last lines, up to its dump", async (t) => {
  const run = storedRun(t);
  const verdict = readVerdict(run);
  const outage = {
    subject: "liveness",
    kind: "liveness",
    summary: "down",
    window: { startNs: 1e9, endNs: 2e9 },
  } as const;
  writeVerdict(run, { ...verdict, outcome: { ...verdict.outcome, reasons: [outage] } });
  mkdirSync(join(run, "logs"), { recursive: true });
  writeFileSync(join(run, "logs/n1.log"), [ENTRY, "SIGQUIT: quit", "PC=0x1"].join("\n"));
  assert.deepEqual(parse(await pack(run))["x-evidence"].logs.n1.slice(1), ["info  ordinary"]);
});
