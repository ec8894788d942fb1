/** The cases in which `faultline compare` ends early: consistency violations, invalid arguments, and Ctrl-C. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Comparison } from "../../../src/harness/bench/compare/comparison.ts";
import { COMPARISON_FILES } from "../../../src/harness/bench/compare/document.ts";
import { safetySubject } from "../../../src/harness/bench/compare/safety.ts";
import { failuresIn } from "../../../src/harness/model/outcome.ts";
import { Faultline, Workspace } from "../../support/faultline.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { assertShows } from "../../support/shown.ts";

const workspace = new Workspace();
after(() => workspace.remove());

const compare = (...args: readonly string[]): Faultline =>
  new Faultline(["compare", ...args, "--out", workspace.reports, "--seed", "7"]);

for (const name of ["read-locally", ...nightlyCases("answer-early")])
  test(`mutant:${name} fails its safety checks, so no pair is measured`, async () => {
    const [junit, markdown] = [join(workspace.folder, `${name}.xml`), join(workspace.folder, `${name}.md`)];
    // The duration also scales the capacity run, which would otherwise use both cores for longer than all the rest.
    const args = [`mutant:${name}`, "ts", "--duration", "4s", "--junit", junit, "--markdown", markdown, "--github"];
    const { code, stdout, stderr } = await compare(...args).ended;
    assert.equal(code, 2, stderr + stdout);
    const subject = safetySubject(`mutant:${name}`);
    assertShows(/^::error title=.*?::/m.exec(stderr)[0], subject.replace(":", "%3A"));
    assert.match(readFileSync(junit, "utf8"), /failures="[1-9]"/);
    assert.match(readFileSync(markdown, "utf8"), new RegExp(`^### ❌ FAIL: .*mutant:${name}\\b`));
    const folder = /^report {3}(.*)\/report\.html$/m.exec(stdout)?.[1] ?? "";
    const text = readFileSync(join(folder, COMPARISON_FILES.comparison), "utf8");
    const { pairs, exitCode, headline, outcome } = JSON.parse(text) as Comparison;
    assert.deepEqual([pairs, exitCode, outcome.reasons[0].subject], [[], 2, subject]);
    const stale = failuresIn(outcome.reasons).find((failure) => failure.class === "stale read");
    assert.equal(stale?.check, "linearizable", stdout);
    assertShows(/^FAIL {2}.*/m.exec(stdout)[0], headline);
    assertShows(stdout, outcome.reasons[0].details[0]);
    assert.match(readFileSync(join(folder, COMPARISON_FILES.page), "utf8"), /<span class="badge invalid">FAIL</);
    assert.equal(existsSync(join(folder, "data")), false);
  });

for (const args of [["ts", "ts"], ...nightlyCases(["--calibrate"])])
  test(`Ctrl-C leaves nothing behind: compare ${args.join(" ")}`, async () => {
    const before = existsSync(workspace.reports) ? readdirSync(workspace.reports) : [];
    const running = compare(...args);
    await running.waitForStderr(/\bts\b.*\bcapacity\b/);
    running.process.kill("SIGINT");
    const { code, stdout, stderr } = await running.ended;
    assert.deepEqual([code, stdout], [130, ""], stderr);
    assert.deepEqual(existsSync(workspace.reports) ? readdirSync(workspace.reports) : [], before);
  });
