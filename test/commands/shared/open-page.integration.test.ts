/** `--open`, with a fake browser. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { programFor } from "../../../src/commands/program.ts";
import { OPEN } from "../../../src/commands/shared/open-page.ts";
import { publishResult } from "../../../src/commands/shared/outputs.ts";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { eventually } from "../../support/etcd-server.ts";
import { FakeBrowser } from "../../support/fake-browser.ts";
import { FAULTLINE } from "../../support/faultline.ts";
import { faultlineInProcess, printedBy } from "../../support/in-process.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { RESULTS } from "../golden/results.ts";
import { parsed } from "./parsed.ts";

function setUp(t: TestContext, script?: string) {
  const folder = temporaryFolder(t);
  const browser = new FakeBrowser(folder, script);
  process.env["BROWSER"] = browser.program;
  const report = join(folder, "a #1 $HOME.html");
  writeFileSync(report, "");
  return { folder, browser, report };
}

function publish(pages: object, options: object = { open: true }) {
  const outcome = decideOutcome(["run"], [{ subject: "run", kind: "pass", summary: "fine" }]);
  const document = { name: "run", outcome, headline: "fine", json: {}, sections: [], ...pages };
  return printedBy(() => publishResult(document, options));
}

test("the page goes to the browser as one URL, only with --open, and the output stays the same", async (t) => {
  const { browser, report } = setUp(t);
  assert.deepEqual(await publish({ report }, { json: true, open: true }), await publish({ report }, { json: true }));
  assert.deepEqual(browser.lines(), [pathToFileURL(report).href]);
});

test("BROWSER may have flags", async (t) => {
  const { browser, report } = setUp(t);
  process.env["BROWSER"] = `${browser.program} -P work --new-tab`;
  await publish({ report });
  assert.deepEqual(browser.lines(), ["-P", "work", "--new-tab", pathToFileURL(report).href]);
});

test("report --open shows the stored page of a result that is not a run", async (t) => {
  const { folder, browser } = setUp(t);
  const page = join(folder, "report.html");
  writeFileSync(page, "");
  assert.equal((await faultlineInProcess("report", folder, "--open")).code, 0);
  assert.deepEqual(browser.lines(), [pathToFileURL(page).href]);
});

test("a suite opens its dashboard, and repeated runs open a report even if all passed", async (t) => {
  for (const result of Object.values(RESULTS["suite"])) assert.match((await result()).opens, /index\.html$/);
  for (const result of Object.values(RESULTS["run-repeat"])) assert.match((await result()).opens, /report\.html$/);
  const { browser, report } = setUp(t);
  await publish({ opens: report });
  assert.deepEqual(browser.lines(), [pathToFileURL(report).href]);
});

test("a missing page, a failing browser and a missing one each get a warning, and keep the exit code", async (t) => {
  const { browser, report } = setUp(t, "exit 3");
  const warnsOf = async (pages: object, warning: RegExp): Promise<void> => {
    const { code, stderr } = await publish(pages);
    assert.equal(code, 0);
    assert.match(stderr, warning);
  };
  await warnsOf({}, /^warning: [^/]*\n$/);
  await warnsOf({ report }, /^warning: .*\.html.* 3\b.* BROWSER .*\n$/);
  rmSync(browser.program);
  await warnsOf({ report }, new RegExp(`^warning: .*\\.html.*${RegExp.escape(browser.program)}\\D* BROWSER .*\n$`));
});

test("report --open ends while the browser goes on", async (t) => {
  const { folder, browser } = setUp(t, `printf '%s\\n' $$ "$1"; exec sleep 600`);
  const run = join(folder, "run");
  cpSync("reports/example", run, { recursive: true });
  const ended = spawnSync(process.execPath, [FAULTLINE, "report", run, "--open"], { encoding: "utf8" });
  await eventually(() => browser.lines().length === 2, "the browser's start");
  const [pid, url] = browser.lines();
  assert.ok(process.kill(Number(pid)));
  assert.deepEqual([ended.status, ended.stderr, url], [0, "", pathToFileURL(join(run, "report.html")).href]);
});

test("without a program in BROWSER, the system's opener gets the page", {
  skip: process.platform !== "linux" && "needs xdg-open, which is the opener only on Linux",
}, async (t) => {
  const { folder, browser } = setUp(t);
  const page = join(folder, "report.html");
  writeFileSync(page, "");
  // Without a desktop, xdg-open tries run-mailcap, and then the programs in BROWSER or, by default, www-browser.
  writeFileSync(join(folder, "run-mailcap"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  writeFileSync(join(folder, "www-browser"), `#!/bin/sh\nexec '${browser.program}' "$@"\n`, { mode: 0o755 });
  for (const [i, BROWSER] of ["", "none:www-browser --tab=%s"].entries()) {
    const env = { PATH: `${folder}:${process.env["PATH"]}`, HOME: folder, BROWSER };
    const ended = spawnSync(process.execPath, [FAULTLINE, "report", folder, "--open"], { encoding: "utf8", env });
    assert.deepEqual([ended.status, ended.stderr], [0, ""]);
    await eventually(() => browser.lines().length > i, "the browser's start");
  }
  assert.deepEqual(browser.lines(), [page, `--tab=${pathToFileURL(page).href}`]);
});

test("every command that writes a page takes --open, and no repeat command has it", async () => {
  const names =
    "run,conformance,suite,merge,fetch,bench capacity,bench read-modes,compare,hunt,shrink,fixed,bisect,report,up";
  for (const words of names.split(",").map((name) => name.split(" "))) {
    let command = await programFor(words, () => undefined);
    for (const word of words) command = command.commands.find((one) => one.name() === word);
    assert.ok(
      command.options.some(({ long }) => long === "--open"),
      words.join(" "),
    );
  }
  assert.doesNotMatch((await parsed({ open: OPEN }, ["--open"])).line.repeat(), /--open/);
});

test("--open is refused where no page will be written", async () => {
  for (const line of ["report reports/example --csv", "up", "suite nightly --list", "conformance --list"]) {
    const { code, stderr } = await faultlineInProcess(...line.split(" "), "--open");
    assert.equal(code, 64, line);
    assert.match(stderr, /^--open .*\n$/);
  }
});
