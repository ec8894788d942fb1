/** The files of a plan's applications in a pack. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { writePlan } from "../../../src/harness/history/run-files.ts";
import { PlanError } from "../../../src/harness/plan/error.ts";
import { packRun } from "../../../src/harness/reproduce/pack/pack.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const PLAN = `
name: a
apps: [{ name: w, dir: app, prepare: [./set-up], command: [node, main.js, "--config={dir}/w.conf", blob, absent] }]
phases: [{ name: p, duration: 1s }]
`;
const FILES = {
  "package.json": '{ "name": "private", "type": "module" }',
  "src/app/main.js": 'import "../lib/shared.js";\n',
  "src/app/set-up": "#!/bin/sh\n",
  "src/app/w.conf": "  key: value\r\n\n",
  "src/app/blob": Buffer.of(0xff, 0xfe),
  "src/app/secret": "no command names this",
  "src/lib/shared.js": "export {};",
};

async function packed(t: TestContext, trust: boolean): Promise<{ text: string; logged: string[]; there: string }> {
  const [here, there, logged] = [temporaryDirectory(t), temporaryDirectory(t), [] as string[]];
  for (const [path, content] of Object.entries(FILES)) {
    mkdirSync(dirname(join(here, path)), { recursive: true });
    writeFileSync(join(here, path), content);
  }
  cpSync("reports/example", join(here, "run"), { recursive: true });
  writePlan(join(here, "run"), (await loadPlanText(PLAN, "plan", join(here, "src"), { trust: true })).plan);
  const text = await packRun(join(here, "run"), trust, (line) => logged.push(line));
  assert.ok(!text.includes(here) && !text.includes("no command names this") && !text.includes("private"));
  return { text, logged, there };
}

test("a pack has the files that the commands name or import, and writes them only with consent", async (t) => {
  const { text, logged, there } = await packed(t, true);
  assert.match(logged.at(-1) ?? "", /^left out .*blob/);
  await assert.rejects(loadPlanText(text, "pack", there, {}), PlanError);
  assert.deepEqual(readdirSync(there), []);
  const dir = (await loadPlanText(text, "pack", there, { trust: true })).plan.apps?.[0]?.dir ?? "";
  assert.deepEqual(readdirSync(dir).sort(), ["main.js", "set-up", "w.conf"]);
  const read = (path: string): string => readFileSync(join(dir, path), "utf8");
  assert.deepEqual(["w.conf", "../lib/shared.js", "../package.json"].map(read), [
    FILES["src/app/w.conf"],
    "export {};",
    '{"type":"module"}',
  ]);
  assert.ok(statSync(join(dir, "set-up")).mode & 0o100);
  assert.ok(existsSync(join(dir, "../node_modules/faultline/package.json")));

  writeFileSync(join(dir, "main.js"), "fixed");
  await loadPlanText(text, "pack", there, { trust: true });
  assert.equal(read("main.js"), "fixed");
});

test("without consent no file is read, and the applications run beside the pack", async (t) => {
  const { text, logged, there } = await packed(t, false);
  assert.deepEqual([text.includes("x-files"), logged.length], [false, 1]);
  assert.equal((await loadPlanText(text, "pack", there, { trust: true })).plan.apps?.[0]?.dir, there);
});

test("a path outside the pack's own folder is refused before anything is written", async (t) => {
  const there = temporaryDirectory(t);
  for (const path of ["other.js", "files-00000000/../other.js", join(there, "other.js")]) {
    const text = `${PLAN}x-files: ${JSON.stringify({ "files-00000000/a": "", [path]: "" })}`;
    await assert.rejects(loadPlanText(text, "pack", there, { trust: true }), PlanError);
  }
  assert.deepEqual(readdirSync(there), []);
});
