/** A suite that is started twice in the same instant runs once. */
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readJournals } from "../../../src/harness/suite/folder/journal.ts";
import { Faultline, Workspace } from "../../support/faultline.ts";

const PLAN = `
name: small
members: 1
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }]
`;
/** Freezes the command when it has found no running suite, and is about to create the folder of its own suite run. */
const FREEZE = `
const fs = require("node:fs");
const { mkdirSync } = fs;
fs.mkdirSync = (path, options) => {
  if (/\\d{8}-\\d{6}-own$/.test(path)) {
    fs.writeSync(2, "frozen\\n");
    process.kill(process.pid, "SIGSTOP");
  }
  return mkdirSync(path, options);
};
require("node:module").syncBuiltinESMExports();
`;

test("a second start is refused before the first has a folder, but not after the first was killed", async (t) => {
  const place = new Workspace(PLAN);
  const [suite, freeze] = [join(place.folder, "own.yaml"), join(place.folder, "freeze.cjs")];
  writeFileSync(suite, "name: own\nbudget: 1m\nmustFail: null\nplans: [small.yaml]\n");
  writeFileSync(freeze, FREEZE);
  const args = ["suite", suite, "--out", place.reports];
  const first = new Faultline(args, ["--require", freeze]);
  t.after(async () => {
    first.process.kill("SIGKILL");
    await first.ended;
    place.remove();
  });
  await first.waitForStderr(/^frozen$/m);
  const second = await new Faultline(args).ended;
  assert.equal(second.code, 64, second.stderr);
  assert.deepEqual(readJournals(place.reports, "own"), []);

  first.process.kill("SIGKILL");
  await first.ended;
  const { stderr } = await new Faultline(args).ended;
  const journals = readJournals(place.reports, "own");
  assert.deepEqual(
    journals.map(({ attempts }) => attempts.length > 0),
    [true],
    stderr,
  );
  assert.deepEqual(
    readdirSync(place.reports).filter((name) => name.startsWith(".")),
    [],
  );
});
