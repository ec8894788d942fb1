/** The cases in which `faultline compare` ends early: consistency violations, invalid arguments, and Ctrl-C. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Comparison } from "../../../src/harness/bench/compare/comparison.ts";
import { COMPARISON_FILES } from "../../../src/harness/bench/compare/document.ts";
import { Faultline, Workspace } from "../../support/faultline.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { nightlyCases } from "../../support/nightly.ts";

const workspace = new Workspace();
after(() => workspace.remove());

const compare = (...args: readonly string[]): Faultline =>
  new Faultline(["compare", ...args, "--out", workspace.reports, "--seed", "7"]);

for (const [name, cause] of [
  [
    "read-locally",
    /^FAIL {2}safety run of mutant:read-locally: Consistency violation \(linearizable\).*stale read: client \d+'s get /ms,
  ],
  ...nightlyCases([
    "answer-early",
    /^FAIL {2}safety run of mutant:answer-early: Consistency violation \(linearizable\).*stale read: client \d+'s get /ms,
  ]),
] as const)
  test(`mutant:${name} fails its safety checks, so no pair is measured`, async () => {
    const [junit, markdown] = [join(workspace.folder, `${name}.xml`), join(workspace.folder, `${name}.md`)];
    // The duration also scales the capacity run, which would otherwise use both cores for longer than all the rest.
    const args = [`mutant:${name}`, "ts", "--duration", "4s", "--junit", junit, "--markdown", markdown, "--github"];
    const { code, stdout, stderr } = await compare(...args).ended;
    assert.equal(code, 2, stderr + stdout);
    assert.match(stdout, cause);
    assert.match(stderr, new RegExp(`^::error title=.*safety run of mutant%3A${name}::`, "m"));
    assert.match(readFileSync(junit, "utf8"), /failures="[1-9]"/);
    assert.match(readFileSync(markdown, "utf8"), new RegExp(`^### ❌ FAIL: .*mutant:${name}\\b`));
    const folder = /^report {3}(.*)\/report\.html$/m.exec(stdout)?.[1] ?? "";
    const text = readFileSync(join(folder, COMPARISON_FILES.comparison), "utf8");
    const { pairs, exitCode } = JSON.parse(text) as Comparison;
    assert.deepEqual([pairs, exitCode], [[], 2]);
    assert.match(readFileSync(join(folder, COMPARISON_FILES.page), "utf8"), /<span class="badge invalid">FAIL</);
    assert.equal(existsSync(join(folder, "data")), false);
  });

for (const args of [["ts", "ts"], ...nightlyCases(["--calibrate"])])
  test(`Ctrl-C leaves nothing behind: compare ${args.join(" ")}`, async () => {
    const before = existsSync(workspace.reports) ? readdirSync(workspace.reports) : [];
    const running = compare(...args);
    await running.waitForStderr(/measuring its capacity/);
    running.process.kill("SIGINT");
    const { code, stdout, stderr } = await running.ended;
    assert.deepEqual([code, stdout], [130, ""], stderr);
    assert.deepEqual(existsSync(workspace.reports) ? readdirSync(workspace.reports) : [], before);
  });

/** If an invalid option were accepted, this missing build would end the command before a comparison of many minutes. */
const MISSING = "ts=/no/such/build";

test("invalid arguments are reported in one line before anything starts", async () => {
  for (const [args, line] of [
    [["ts"], /^faultline compare: expected two builds/],
    [["ts", "tss"], /^faultline compare: "tss" is not a target; write ts, /],
    [["ts", "endpoints=127.0.0.1"], /is an external cluster; expected a target that faultline can launch/],
    [[MISSING, "ts", "--duration", "5m"], /must be between 1s and 1m/],
    [[MISSING, "ts", "--label", "two\nlines"], /a label must be one line/],
    [[MISSING, "ts", "--budget", "3m"], /must be between 8m and 24h/],
    [[MISSING, "ts", "--limit", "put.stedy.p99 +10%"], /^--limit: .* did you mean put\.steady\.p99\?/],
    [[MISSING, "ts", "--limit", "put.steady.p99 +1%", "--limit", "put.steady.p99 +2%"], /has two limits/],
  ] as const) {
    const { code, stdout, stderr } = await faultlineInProcess("compare", ...args);
    assert.deepEqual([code, stdout], [64, ""], stderr);
    assert.match(stderr, line);
    assert.equal(stderr.trimEnd().split("\n").length, 1, stderr);
  }
});
