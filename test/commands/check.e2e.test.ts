/** Tests `faultline check` on third-party histories and on run folders that were modified afterwards. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { checkHistory } from "../../src/harness/run/evaluate/evaluate.ts";
import { checkRunFolder } from "../../src/harness/run/layouts.ts";
import { STALLED_RUN } from "../harness/stored/released-results.ts";
import { FAULTLINE } from "../support/faultline.ts";
import { temporaryFolder } from "../support/resources.ts";
import { assertShows } from "../support/shown.ts";

const folder = temporaryFolder();

const HEADER = '{"type":"history","initialRevision":1}';
const PUT =
  '{"type":"operation","client":0,"member":"n1","request":{"kind":"put","key":"a","value":"0"},"startNs":10,"endNs":20,"outcome":{"kind":"ok","response":{"kind":"put","revision":2}}}';
const KV = '"revision":2,"kv":{"value":"0","createRevision":2,"modRevision":2,"version":1}';
const get = (serializable: boolean): string =>
  `{"type":"operation","client":0,"member":"n1","request":{"kind":"get","key":"a","serializable":${serializable}},"startNs":30,"endNs":40,"outcome":{"kind":"ok","response":{"kind":"get",${KV}}}}`;

async function verdictOf(...lines: readonly string[]): Promise<readonly [string, readonly string[]]> {
  const file = join(folder, "history");
  writeFileSync(file, [HEADER, ...lines].join("\n"));
  const { verdict, checks } = await checkHistory(file, BUILT_IN);
  return [verdict, checks.map(({ check }) => check)];
}

test("only the checks that apply to a history's records are run", async () => {
  assert.deepEqual(await verdictOf(PUT, get(false)), ["valid", ["linearizable"]]);
  assert.deepEqual(await verdictOf(PUT, get(true)), ["valid", ["linearizable", "serializable"]]);
  assert.deepEqual(await verdictOf(PUT, get(true).replace('"value":"0"', '"value":"1"')), [
    "invalid",
    ["linearizable", "serializable"],
  ]);
  assert.deepEqual(await verdictOf(), ["unknown", []]);
});

test("a history can be read from standard input", () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [FAULTLINE, "check", "-"], {
    input: `${HEADER}\n${PUT}\n${get(false)}\n`,
    encoding: "utf8",
  });
  assert.equal(status, 0, stderr);
  assert.match(stdout, /PASS .*linearizable$/m);
});

test("a history that is too large for the heap is rejected before memory runs out", async () => {
  const file = join(folder, "long");
  writeFileSync(file, [HEADER, PUT, get(false)].join("\n"));
  await assert.rejects(checkHistory(file, BUILT_IN, { bytesMax: 180 }), /long: .*NODE_OPTIONS=/);
  assert.equal((await checkHistory(file, BUILT_IN, { bytesMax: 200 })).verdict, "valid");
});

test("a few lines that stand for millions of listed keys are refused in one line", () => {
  const pair = ["a", "0", 2, 2, 1];
  // The key follows itself, so the count can be expanded without end.
  const keys = { type: "list-keys", offset: 0, after: "", kvs: [pair, pair, 15_999_998] };
  const request = { from: "a", to: "b", limit: 0, revision: 0, countOnly: false, stream: false };
  const outcome = { kind: "ok", revision: 2, count: 16e6, more: false, keys: 16e6 };
  const list = { type: "list", member: "n1", request, startNs: 30, endNs: 40, outcome };
  const lines = [{ ...JSON.parse(HEADER), version: 3 }, JSON.parse(PUT), keys, list];
  const { status, stderr } = spawnSync(process.execPath, ["--max-old-space-size=128", FAULTLINE, "check", "-"], {
    input: lines.map((line) => `${JSON.stringify(line)}\n`).join(""),
    encoding: "utf8",
  });
  assert.equal(status, 64, stderr);
  assert.match(stderr, /^.*:3: .*\bheap\b.*\n$/);
});

test("a run whose history has been decompressed gets the same verdict", async () => {
  const run = join(folder, "run");
  cpSync("test/harness/report/released-run", run, { recursive: true });
  const packed = join(run, "history.jsonl.gz");
  writeFileSync(join(run, "history.jsonl"), gunzipSync(readFileSync(packed)));
  rmSync(packed);
  assert.equal((await checkRunFolder(run, BUILT_IN)).verdict, "valid");
});

test("a run that lacks its samples does not pass on its history alone", async () => {
  const run = join(folder, "unfinished");
  cpSync("test/harness/report/released-run", run, { recursive: true });
  rmSync(join(run, "samples.json"));
  const { exitCode, headline } = await checkRunFolder(run, BUILT_IN);
  assert.equal(exitCode, 3);
  assertShows(headline, "samples.json");
  rmSync(join(run, "plan.json"));
  assert.equal((await checkRunFolder(run, BUILT_IN)).exitCode, 0);
});

test("a folder without a history is rejected with the name of the missing file", () => {
  const { status, stderr } = spawnSync(process.execPath, [FAULTLINE, "check", folder], { encoding: "utf8" });
  assert.equal(status, 64);
  assertShows(stderr, "history.jsonl.gz");
});

test("a stalled run of 0.9.0 keeps its result, and its JSON says what the terminal says", () => {
  const run = join(folder, "stalled");
  cpSync(STALLED_RUN, run, { recursive: true });
  const stored = JSON.parse(readFileSync(join(run, "verdict.json"), "utf8"));
  const check = (option: string) =>
    spawnSync(process.execPath, [FAULTLINE, "check", run, option], { encoding: "utf8" });
  const [terminal, json] = [check("--verbose"), check("--json")];
  assert.deepEqual([terminal.status, json.status], [stored.exitCode, stored.exitCode], terminal.stderr);
  assert.doesNotMatch(json.stdout, /"shown"|"rewording"|"caveats"/);
  const { headline, outcome } = JSON.parse(json.stdout);
  assert.deepEqual(
    outcome.reasons.map(({ kind, cause, summary }) => [kind, cause, summary]),
    stored.outcome.reasons.map(({ kind, cause, shown }) => [kind, cause, shown.summary]),
  );
  for (const sentence of [headline, ...outcome.reasons.map(({ summary }) => summary)])
    assert.ok(terminal.stdout.includes(sentence), `${sentence}\n${terminal.stdout}`);
});
