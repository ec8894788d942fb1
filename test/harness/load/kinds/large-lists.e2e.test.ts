/** Lists that are stored as differences, through the commands that write and read them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { EXIT } from "../../../../src/harness/model/exit.ts";
import { faultline, Workspace } from "../../../support/faultline.ts";

const PLAN = `
name: large-lists
seed: 7
members: 1
keys: { prefix: pods/, count: 5001, valueBytes: 16, preload: true }
clients: { deadline: 10s }
kubernetes: { apiServers: 2, pageKeys: 100, listEvery: 200ms, compactEvery: 1s, keysPerLease: 100 }
epochs: { every: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 300 }, duration: 3s, mix: { update: 7, remove: 1 } }
`;

test("a page from the wrong revision is found in a history of format 3, by the run and again by check", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const run = await place.run("--target", "mutant:newest-page").ended;
  assert.equal(run.code, EXIT.safety, run.stdout + run.stderr);
  const folder = place.runs()[0] as string;
  const checked = await faultline("check", folder);
  assert.equal(checked.code, EXIT.safety, checked.stdout + checked.stderr);
  for (const { stdout } of [run, checked]) assert.match(stdout, /pods\/\d{4}/);

  const file = join(folder, "epochs", "000001", "history.jsonl.gz");
  assert.match(gunzipSync(readFileSync(file)).toString(), /^\{"type":"history","version":3,.*"isEpoch":true/);
  assert.match((await faultline("check", file)).stderr, /history\.jsonl\.gz .*\bepoch\b/);
});
