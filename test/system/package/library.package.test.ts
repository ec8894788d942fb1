/** The examples of the library's guide, in a project with strict TypeScript, under vitest and under `node:test`. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { isRunning } from "../../../src/harness/host/pid.ts";
import { passedTestsText, testEvidence } from "../../../src/harness/model/tests.ts";
import { readPage } from "../../docs/markdown.ts";
import { eventually } from "../../support/etcd-server.ts";
import { nightlyCases, nightlyTest } from "../../support/nightly.ts";
import { installedProject, USER_ENVIRONMENT } from "./project.ts";

const { project, exec } = installedProject("vitest", "@types/node", "@types/autocannon");
const VITEST = resolve("node_modules/.bin/vitest");
const RUNNERS = {
  "node:test": [process.execPath, "--test"],
  vitest: [VITEST, "run"],
  "vitest with threads": [VITEST, "run", "--pool=threads"],
};
const GUIDE = "docs/guide/library.md";
const [FIX, TO_NODE_TEST] = readPage(GUIDE, readFileSync(GUIDE, "utf8")).blocks.filter(
  ({ language }) => language === "diff",
);

/** Replaces each group of removed lines with the added lines that follow it. */
function patched(source: string, diff: { readonly text: string }): string {
  for (const [, removed, added] of `${diff.text}\n`.matchAll(/((?:^-.*\n)+)((?:^\+.*\n)+)/gm)) {
    const [before, after] = [removed, added].map((lines) => lines.replace(/^./gm, ""));
    assert.ok(source.includes(before), before);
    source = source.replace(before, () => after);
  }
  return source;
}

const documented = (name: string): string => readFileSync(join(project, name), "utf8");

/** A folder with the service, and its test as the runner needs it. */
function example(name: string, runner: string, { isFixed = false, edit = (source: string) => source } = {}): string {
  const folder = join(project, name.replace(/\W+/g, "-"));
  const [service, own] = [documented("service.ts"), documented("service.test.ts")];
  mkdirSync(folder);
  writeFileSync(join(folder, "service.ts"), isFixed ? patched(service, FIX) : service);
  writeFileSync(join(folder, "service.test.ts"), edit(runner === "node:test" ? patched(own, TO_NODE_TEST) : own));
  return folder;
}

function verdictsIn(folder: string) {
  const reports = join(folder, "reports");
  return readdirSync(reports).map((run) => JSON.parse(readFileSync(join(reports, run, "verdict.json"), "utf8")));
}

test("the examples compile under strict TypeScript, for both runners", () => {
  const ported = join(example("types", "node:test", { isFixed: true }), "service.test.ts");
  const strict = "--strict --noUncheckedIndexedAccess --exactOptionalPropertyTypes --verbatimModuleSyntax";
  const flags = `--noEmit ${strict} --module nodenext --target esnext --allowImportingTsExtensions --skipLibCheck`;
  const files = `failover.test.ts plan.test.ts service.test.ts ${ported}`;
  assert.equal(exec(0, `${resolve("node_modules/.bin/tsc")} ${flags} --types node ${files}`), "");
});

test("the first example passes", () => {
  assert.match(exec(0, "node --test --test-reporter=tap failover.test.ts"), /^# pass 1$/m);
});

test("the README's example passes, under the first lines of the guide's", () => {
  const { blocks } = readPage("README.md", readFileSync("README.md", "utf8"));
  const body = blocks.find(({ text }) => text.includes("launchCluster")).text;
  const [head] = /^.*?async \(t\) => \{/s.exec(documented("failover.test.ts"));
  writeFileSync(join(project, "readme.test.ts"), `${head}\n${body}\n});`);
  assert.match(exec(0, "node --test --test-reporter=tap readme.test.ts"), /^# pass 1$/m);
});

nightlyTest("the example of a plan passes", () => {
  assert.match(exec(0, "node --test --test-reporter=tap plan.test.ts"), /^# pass 1$/m);
});

// These limit times, so they need a quiet host.
for (const runner of ["vitest", "node:test"]) {
  nightlyTest(
    `under ${runner}, the service's bug fails its test and its report, and two fixed copies pass at once`,
    () => {
      const command = RUNNERS[runner].join(" ");
      const buggy = example(`buggy ${runner}`, runner);
      exec(1, command, buggy);
      const [failed] = verdictsIn(buggy);
      assert.equal(failed.outcome.status, "FAIL");
      assert.match(failed.headline, /failed: the service was \d+ ms behind etcd$/);

      const fixed = example(`fixed ${runner}`, runner, { isFixed: true });
      copyFileSync(join(fixed, "service.test.ts"), join(fixed, "copy.test.ts"));
      exec(0, runner === "vitest" ? `${command} --maxWorkers=2` : `${command} --test-concurrency=2`, fixed);
      const ending = runner === "vitest" ? undefined : "not-failed";
      const test = "the cache stays current in a failover";
      const passed = passedTestsText({ notes: testEvidence([{ kind: "test-ended", test, ending }]) });
      assert.deepEqual(
        verdictsIn(fixed).map(({ headline }) => headline),
        [passed, passed],
      );
    },
  );
}

/** Ends the example's test while a member is frozen, after it has written down the cluster's processes. */
function ending(how: string): (source: string) => string {
  const body = `
  await cluster.inject({ pause: { member: "n1" } });
  const fs = await import("node:fs");
  fs.copyFileSync(cluster.folder + "/processes.json", "processes.tmp");
  fs.renameSync("processes.tmp", "processes.json");
  ${how === "a failure" ? 'assert.fail("on purpose");' : "await new Promise(() => {});"}
});`;
  return (source) => {
    const [head, hook] = source.replace("members: 5", "members: 1").split(/(?=^test\()|^ {2}const \[ofService/m);
    if (how !== "a timeout") return head + hook + body;
    // The launch precedes the test, so that the timeout cannot end it instead.
    const launch = "const cluster = await launchCluster({ members: 1, report: true });\n";
    const steps = body.replace(/\n.*\n\}\);$/, "");
    const short = hook.replace("120_000", "100").replace(/^ {2}const cluster = .*\n/m, "");
    return `${head}${launch}${steps}\n${short}await new Promise(() => {});\n});`;
  };
}

const ENDINGS = [
  ["vitest", "a timeout", /Test timed out/],
  ["vitest", "Ctrl-C"],
  ["node:test", "a failure", /failed: on purpose$/],
  ...nightlyCases(
    ["vitest", "a failure", /failed: on purpose$/],
    ["vitest with threads", "a timeout", /Test timed out/],
    ["vitest with threads", "Ctrl-C"],
    ["node:test", "a timeout", /test timed out/],
    ["node:test", "Ctrl-C"],
  ),
];

for (const [runner, how, headline] of ENDINGS)
  test(`under ${runner}, ${how} leaves no process`, async (t) => {
    const folder = example(`${runner} ${how}`, runner, { edit: ending(how) });
    const [program, ...args] = RUNNERS[runner];
    const child = spawn(program, args, { cwd: folder, env: USER_ENVIRONMENT, stdio: "ignore", detached: true });
    t.after(() => child.kill("SIGKILL"));
    const exited = once(child, "exit");
    const listed = join(folder, "processes.json");
    await eventually(() => existsSync(listed) || child.exitCode !== null, "the cluster is up");
    const { processes } = JSON.parse(readFileSync(listed, "utf8"));
    assert.ok(processes.length >= 2);
    // A terminal signals the whole process group.
    if (how === "Ctrl-C") process.kill(-child.pid, "SIGINT");
    const [code] = await exited;
    assert.notEqual(code, 0);
    await eventually(() => !processes.some(isRunning), "the cluster's processes are gone");
    if (headline !== undefined) assert.match(verdictsIn(folder)[0].headline, headline);
  });
