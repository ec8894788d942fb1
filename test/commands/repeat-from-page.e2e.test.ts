/** A reader who has only a run's page repeats the run, and learns none of its secrets. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readPlan } from "../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../support/faultline.ts";

const PLAN = `
name: small
description: "Has <b>markup</b> & 100% quotes: ' \\""
members: 1
env: { API_TOKEN: k7Fq2xOfThePlan }
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }]
`;

function runIn({ reports }: Workspace): string {
  return join(reports, readdirSync(reports).find((name) => name.includes("small")) as string);
}

test("the plan on a page repeats its run once the withheld values are supplied", async (t) => {
  const [author, reader] = [new Workspace(PLAN), new Workspace()];
  for (const place of [author, reader]) t.after(() => place.remove());
  const settings = ["--set", "env.DB_PASSWORD=z9Qw3vOfTheCommand", "--set", "keys.count=7", "--proxy", "embedded"];
  const first = await author.run("--trust", ...settings).ended;
  assert.equal(first.code, 0, first.stderr + first.stdout);

  const page = readFileSync(join(runIn(author), "report.html"), "utf8");
  const [, encoded, name] = /href="data:[^,]*,([^"]*)" download="([^"]*)"/.exec(page) ?? [];
  const text = decodeURIComponent(encoded.replaceAll("&#39;", "'"));
  assert.doesNotMatch(page + text, /OfThePlan|OfTheCommand/);
  assert.doesNotMatch(page, /<b>markup/);
  assert.ok(page.includes(`>faultline run ${name} --trust</pre>`));
  assert.match(page, /<p>[^<]*env\.API_TOKEN[^<]*env\.DB_PASSWORD/);

  const file = join(reader.folder, name);
  writeFileSync(file, text);
  const supplied = ["--set", "env.API_TOKEN=k7Fq2xOfThePlan", "--set", "env.DB_PASSWORD=z9Qw3vOfTheCommand"];
  const second = await faultline("run", file, "--trust", ...supplied, "--out", reader.reports);
  assert.equal(second.code, 0, second.stderr + second.stdout);
  assert.deepEqual(readPlan(runIn(reader)), readPlan(runIn(author)));
});
