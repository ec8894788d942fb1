/** test/run.ts on small projects: which files share a process, and what it reports however they end. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { PASSES, run } from "./project.ts";

test("files share a process and keep their own hooks, unless they change a global", () => {
  const { status, stdout, totals } = run({
    a: `before(() => log.push("before"));
        await new Promise((resolve) => setTimeout(resolve, 1));
        beforeEach(() => log.push("each"));
        after(() => log.push("after"));
        test("first", () => console.log("noise"));`,
    b: 'process.env.CHANGED = "yes"; test("alone", () => assert.deepEqual(log, []));',
    c: `log.push("loaded");
        test("second", () => assert.deepEqual(log, ["before", "each", "after", "loaded"]));
        test("third", { skip: "no Go" }, () => {});`,
  });
  assert.deepEqual([status, totals], [0, "3 passed, 0 failed, 1 skipped"], stdout);
  assert.match(stdout, /^﹣ skipped: third \(test\/c\.test\.ts\) # no Go\n3 passed/m);
  assert.doesNotMatch(stdout, /noise|first/);
});

test("a failure is reported once, with its suite, file and error", () => {
  const { status, stdout, totals } = run({
    a: PASSES,
    b: 'describe("sums", () => { test("adds", () => { throw new Error("off by one"); }); });',
    c: PASSES,
  });
  assert.deepEqual([status, totals], [1, "2 passed, 1 failed, 0 skipped"]);
  assert.match(stdout, /failing tests:\n\n✖ sums > adds \(test\/b\.test\.ts\)\n {2}Error: off by one$/m);
});

const BREAKS = {
  "exits with 0": 'test("x", () => process.exit(0));',
  "is killed": 'test("x", () => process.kill(process.pid, "SIGKILL"));',
  "starts a process": 'test("x", () => execFileSync("true"));',
  "cannot be loaded": 'import "./missing.js";',
  "never finishes loading": "await new Promise(() => {});",
  "has a failing hook": `after(() => { throw new Error("hook"); }); ${PASSES}`,
};
for (const [how, text] of Object.entries(BREAKS))
  test(`a file that ${how} fails, shared or alone, and the other files run`, () => {
    const files = { a: PASSES, b: text, c: 'test("later", () => {});', d: `// Needs its own process\n${text}` };
    const { status, stdout, failed } = run(files, ["unit", "--verbose"]);
    assert.deepEqual([status, failed.sort()], [1, ["b", "d"]], stdout);
    assert.match(stdout, /^✔ later$/m);
  });

test("a test that can never finish fails, and the other files of its process run", () => {
  const { status, totals, failed } = run({ a: 'test("x", () => new Promise(() => {}));', b: PASSES });
  assert.deepEqual([status, failed], [1, ["a"]]);
  assert.match(totals, /^1 passed/);
});

test("an error after the end of its test fails the run", () => {
  const leaks = 'test("leaks", () => { setTimeout(() => { throw new Error("too late"); }, 20); });';
  const { status, stdout } = run({ a: leaks, b: PASSES });
  assert.equal(status, 1);
  assert.match(stdout, /leaks.*too late/s);
});

test("a name pattern selects tests in a shared process, and does not match paths", () => {
  const files = {
    a: PASSES,
    b: `${PASSES} test("wal", () => assert.fail());`,
    c: 'test("wal", () => {});',
    wal: PASSES,
  };
  const { stdout, totals, failed } = run(files, ["unit", "--test-name-pattern=wal"]);
  assert.deepEqual([totals, failed], ["1 passed, 1 failed, 0 skipped", ["b"]], stdout);
});

test("an interrupted run fails, and names the file that was running", () => {
  const hangs = 'test("x", () => new Promise(() => { setInterval(() => {}, 1000); process.kill(process.ppid); }));';
  const { status, failed } = run({ a: PASSES, b: hangs, c: PASSES });
  assert.deepEqual([status, failed], [1, ["b"]]);
});

test("what the tier unit leaves out runs in the tier thorough, and if no tier is named", () => {
  const files = {
    a: `import { runs, slowTest } from "./support/effort.ts";
        test(runs(500) + " cases", () => {});
        slowTest("slow", { skip: false }, (t) => t.diagnostic("its body ran"));`,
    b: PASSES,
  };
  const passed = (word: string) => run(files, [word, "--verbose"]).stdout.match(/(?<=^✔ ).*/gm);
  assert.deepEqual(passed("unit"), ["50 cases", "passes"]);
  assert.deepEqual(passed("thorough"), ["500 cases", "slow"]);
  assert.deepEqual(passed("test"), ["500 cases", "slow", "passes"]);
  assert.match(run(files, ["thorough", "--verbose"]).stdout, /its body ran/);
});

test("nightly cases run with --nightly, which selects only their files, and if no tier is named", () => {
  const files = {
    "a.e2e": `import { nightlyCases, nightlyTest, sized } from "./support/nightly.ts";
        test([sized({ usual: 1, nightly: 9 }), ...nightlyCases("more")].join(), () => {});
        nightlyTest("wide", () => {});`,
    "b.e2e": PASSES,
  };
  const passed = (...args: string[]) =>
    run(files, [...args, "--verbose", "--test-concurrency=1"]).stdout.match(/(?<=^✔ ).*/gm);
  assert.deepEqual(passed("e2e"), ["1", "passes"]);
  assert.deepEqual(passed("e2e", "--nightly"), ["9,more", "wide"]);
  assert.deepEqual(passed("test"), ["9,more", "wide", "passes"]);
});

test("integration and e2e are one pool, which starts the listed slow files first and the others by size", () => {
  const named = (name: string, padding = 0) => `test("${name}", () => {});${" ".repeat(padding)}`;
  const files = {
    "a.integration": named("a"),
    "b.e2e": named("b", 100),
    "c.integration": named("c"),
    "d.e2e": named("d"),
    "slow-files.txt": "test/d.e2e.test.ts\ntest/gone.e2e.test.ts\ntest/c.integration.test.ts\n",
  };
  const { stdout } = run(files, ["integration", "e2e", "--verbose", "--test-concurrency=1"]);
  assert.deepEqual(stdout.match(/(?<=^✔ ).*/gm), ["d", "c", "b", "a"]);
});

test("a fourth file starts beside three that leave the cores idle", () => {
  const twoIdleCores = `import os from "node:os";
    import { syncBuiltinESMExports } from "node:module";
    os.availableParallelism = () => 2;
    os.cpus = () => Array(2).fill({ times: { idle: performance.now() } });
    syncBuiltinESMExports();`;
  const meetsTheOthers = `import fs from "node:fs";
    import { setTimeout } from "node:timers/promises";
    test("meets", { timeout: 120_000 }, async ({ signal }) => {
      fs.appendFileSync("started", "x");
      while (fs.statSync("started").size < 4) await setTimeout(20, null, { signal });
    });`;
  const files = Object.fromEntries(["a", "b", "c", "d"].map((name) => [`${name}.e2e`, meetsTheOthers]));
  const env = { NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(twoIdleCores)}` };
  assert.equal(run(files, ["e2e"], env).totals, "4 passed, 0 failed, 0 skipped");
});

test("unit tests see none of the host's programs, home folder, variables or user, and other tests do", () => {
  const isolated = `import fs from "node:fs";
    import os from "node:os";
    test("isolated", () => {
      console.log("home: " + os.homedir());
      assert.equal(process.env.XDG_CACHE_HOME, undefined);
      assert.deepEqual(fs.readdirSync(os.homedir()), []);
      assert.deepEqual(fs.readdirSync(process.env.PATH).filter((name) => !/^(mount|ps|sysctl)$/.test(name)), ["node"]);
      assert.deepEqual([process.getuid(), new Date(0).getHours(), process.env.FAULTLINE_SEED], [54321, 0, "7"]);
    });`;
  const files = { a: isolated, "b.thorough": isolated, "c.integration": isolated };
  const host = { HOME: process.cwd(), XDG_CACHE_HOME: "/cache", TZ: "Asia/Tokyo", FAULTLINE_SEED: "7" };
  const { stdout, failed } = run(files, ["test", "--verbose"], host);
  assert.deepEqual(failed, ["c.integration"], stdout);
  assert.deepEqual(stdout.match(/(?<=^home: ).*/gm)?.map(existsSync), [false, false, true]);
});

test("a unit test may run ps only where there is no /proc, and no other program even there", {
  skip: process.platform !== "linux" && "needs Linux",
}, () => {
  const files = {
    a: 'test("ps", () => { execFileSync("ps", ["-p", String(process.pid)]); });',
    b: 'test("true", () => { execFileSync("true"); });',
    c: 'test("platform", () => assert.equal(process.platform, "darwin"));',
  };
  const asMacos = { NODE_OPTIONS: `--import ${new URL("../support/as-macos.js", import.meta.url)}` };
  assert.deepEqual(run(files).failed, ["a", "b", "c"]);
  assert.deepEqual(run(files, ["unit"], asMacos).failed, ["b"]);
});
