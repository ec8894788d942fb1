/** The errors and warnings that golden/refusals.txt cannot hold, because they are not one line with exit code 64. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { publishUnfinished } from "../../src/commands/shared/outputs.ts";
import { Workspace } from "../support/faultline.ts";
import { faultlineInProcess } from "../support/in-process.ts";

const place = new Workspace();
after(() => place.remove());

test("the Markdown of an unknown option lacks its value", async () => {
  for (const [i, args] of [
    ["compare", "--user=root:Example123"],
    ["run", "--usr=root:Example123"],
    ["run", "--user root:Example123"],
    ["run", "-uroot:Example123"],
    ["run", "-user=root:Example123"],
    ["run", "--docker=Example123"],
    ["run", "--yes=Example123"],
    ["--password=Example123", "run"],
    ["bench", "--password=Example123"],
    ["bench", "disk", "--password", "Example123"],
  ].entries()) {
    const markdown = join(place.folder, `unknown-${i}.md`);
    assert.equal((await faultlineInProcess(...args, "--markdown", markdown)).code, 64);
    assert.doesNotMatch(readFileSync(markdown, "utf8"), /Example123/);
  }
});

test("a missing plan is reported by name", async () => {
  const { code, stderr } = await faultlineInProcess("run", "no-such-plan.yaml");
  assert.equal(code, 64);
  assert.match(stderr, /^no-such-plan\.yaml: no such plan\n/);
});

test("faultline run without a plan lists the plans with which faultline plans begins", async () => {
  const [run, plans] = [await faultlineInProcess("run"), await faultlineInProcess("plans")];
  assert.deepEqual([run.code, run.stdout, plans.code, plans.stderr], [64, "", 0, ""]);
  assert.match(run.stderr, /^faultline run: missing argument: a plan\n/);
  assert.match(plans.stdout, /^ {2}read-heavy +Nine reads in ten, .*\n/m);
  const starters = /^Start here:\n(.*?\n)\n/s.exec(plans.stdout)?.[1];
  assert.ok(run.stderr.endsWith(`Start with one of these:\n${starters}`), run.stderr);
});

test("until a command ends, its files say that it did not finish", () => {
  const junit = join(place.folder, "unfinished.xml");
  publishUnfinished("run", { junit }, new Map());
  assert.match(readFileSync(junit, "utf8"), /<error message="faultline did not finish"/);
});

test("validate warns of a tracked percentile that the load cannot supply", async () => {
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(suite, "{ name: own, budget: 5m, mustFail: null, plans: [small.yaml], metrics: [put.steady.p99] }");
  const { code, stdout, stderr } = await faultlineInProcess("validate", suite);
  assert.equal(code, 0, stderr);
  assert.match(stdout.replace(/\s+/g, " "), /tracked metric put\.steady\.p99 is unlikely to be measured/);
});
