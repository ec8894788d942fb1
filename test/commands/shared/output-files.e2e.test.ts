/** Tests that no output option destroys a file of the user's. None of these commands launches a cluster. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, linkSync, mkdirSync, openSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { PACKAGE_FOLDER } from "../../../src/harness/host/package.ts";
import { FAULTLINE, SMALL_PLAN, Workspace } from "../../support/faultline.ts";
import { patternOf } from "../../support/shown.ts";

const place = new Workspace();
after(() => place.remove());
const pathOf = (name: string): string => join(place.folder, name);
const read = (name: string): string => readFileSync(pathOf(name), "latin1");
/** A valid command line that ends at once with exit code 69. */
const NO_LAUNCH = ["run", "small.yaml", "--target", "etcd=/nonexistent"];
const SUITE = "name: tiny\nbudget: 1m\nplans: [small.yaml]\n";
const SUITE_HISTORY = join(PACKAGE_FOLDER, "test/harness/suite/released/history.jsonl");
cpSync(join(PACKAGE_FOLDER, "reports/example"), pathOf("run"), { recursive: true });

function faultline(args: readonly string[], input: number | "ignore" = "ignore") {
  const options = { cwd: place.folder, encoding: "utf8" } as const;
  return spawnSync(process.execPath, [FAULTLINE, ...args], { ...options, stdio: [input, "pipe", "pipe"] });
}

function file(name: string, text: string | Buffer): string {
  writeFileSync(pathOf(name), text);
  return name;
}

function assertRefused(args: readonly string[], name: string, message: RegExp, input?: number): void {
  const before = read(name);
  const { status, stderr } = faultline(args, input);
  assert.equal(status, 64, stderr);
  assert.match(stderr, message);
  assert.equal(read(name), before);
}

test("a usage error changes no file of the user's, whenever it is found", () => {
  const notes = file("notes.md", "### ✅ Done\n\nMy notes.\n");
  assertRefused(["run", "--markdown", notes], notes, /\bplan\b/);
  assertRefused(["run", "--junit", notes, "--seed", "x"], notes, /--seed/);
  assertRefused(["run", "nowhere.yaml", "--bencher", notes], notes, /nowhere/);
  assertRefused(["run", "--markdown", "small.yaml"], "small.yaml", /\bplan\b/);
  assertRefused(["bench", "capacity", "--junit", "small.yaml"], "small.yaml", /^--junit .*small\.yaml.*\bplan\b/);
});

test("a valid command replaces another program's file, and a usage error the results of any release", () => {
  const files = ["junit", "markdown", "bencher", "perfdash"].map((key) => [`--${key}`, file(`old.${key}`, "old\n")]);
  assert.equal(faultline([...NO_LAUNCH, ...files.flat()]).status, 69);
  for (const [, name] of files) assert.notEqual(read(name), "old\n");
  const earlier = [
    ...files.map(([, name]) => name),
    file("empty", ""),
    file("0.1.0.md", "### ✅ valid\n\netcd-ts, run `20261218-173416-short-7`\n"),
  ];
  for (const name of earlier) {
    assert.equal(faultline(["run", "--markdown", name, "--seed", "x"]).status, 64);
    assert.match(read(name), /INCONCLUSIVE: .*seed/, name);
  }
});

test("no output replaces a plan, suite, pack or history, under any name", () => {
  symlinkSync("small.yaml", pathOf("link.md"));
  linkSync(place.plan, pathOf("hard.md"));
  for (const [name, kind] of [
    ["link.md", "plan"],
    ["hard.md", "plan"],
    ["./run/../run/plan.json", "plan"],
    [file("draft.txt", `${SMALL_PLAN}\nkeys: { oops\n`), "plan"],
    [file("utf-16.txt", Buffer.from(`\ufeff${SMALL_PLAN}`, "utf16le")), "plan"],
    [file("suite.txt", SUITE), "suite"],
    [file("pack.txt", faultline(["pack", "run"]).stdout), "pack"],
    [file("jepsen.txt", "{:type :invoke, :f :read, :value nil, :process 0}\n"), "history"],
    [file("nights.txt", readFileSync(SUITE_HISTORY)), "history"],
    ["run/history.jsonl.gz", "history"],
    ["run/samples.json", "run folder"],
  ] as const)
    assertRefused([...NO_LAUNCH, "--junit", name], name, new RegExp(`^--junit .*${RegExp.escape(name)}.*\\b${kind}`));
});

test("no output replaces an input of its command", () => {
  const limits = file("limits.txt", "- put.steady.p99 < 50ms\n");
  const plugin = file("plugin.mjs", "export default {};\n");
  file("plugged.yaml", `${SMALL_PLAN}plugins: [./${plugin}]\n`);
  file("suite.yaml", SUITE.replace("small", "plugged"));
  const message = /^--(markdown|junit) .*\binput\b/;
  assertRefused([...NO_LAUNCH, "--thresholds", limits, "--markdown", pathOf(limits)], limits, message);
  assertRefused(["run", "small.yaml", "--target", `etcd=./${plugin}`, "--junit", plugin], plugin, message);
  assertRefused(["suite", "suite.yaml", "--trust", "--junit", plugin], plugin, message);
  assertRefused([...NO_LAUNCH, "--thresholds", "-", "--junit", limits], limits, message, openSync(pathOf(limits), "r"));
});

test("pack --out replaces an earlier pack only if it is of the same run", () => {
  assertRefused(["pack", "run", "--out", "small.yaml"], "small.yaml", /^--out .*small\.yaml.*\bplan\b/);
  assertRefused(["pack", "run", "--out", "run/verdict.json"], "run/verdict.json", /^--out .*verdict\.json.*run folder/);
  file("bug.yaml", "old\n");
  for (let i = 0; i < 2; i++) assert.equal(faultline(["pack", "run", "--out", "bug.yaml"]).status, 0);
  file("bug.yaml", read("bug.yaml").replace(/^ {2}run: .*/m, "  run: another"));
  assertRefused(["pack", "run", "--out", "bug.yaml"], "bug.yaml", /^--out .*bug\.yaml.*\bpack\b/);
});

test("a folder with another program's index.html or history is refused before anything is written", () => {
  file("tiny.yaml", SUITE);
  mkdirSync(pathOf("shard"));
  cpSync(SUITE_HISTORY, pathOf("shard/history.jsonl"));
  for (const name of ["index.html", "history.jsonl", "carry-over.txt"]) {
    const out = `site-${name}`;
    mkdirSync(pathOf(out));
    const own = file(`${out}/${name}`, "<title>faultline: my notes</title>\n");
    const message = patternOf(own);
    assertRefused(["suite", "tiny.yaml", "--out", out], own, message);
    assertRefused(["merge", "shard", "--out", out], own, message);
    assert.deepEqual(readdirSync(pathOf(out)), [name]);
  }
  assertRefused(["report", "shard"], file("shard/index.html", "<h1>My site</h1>\n"), /shard\/index\.html/);
  file("shard/index.html", "<title>faultline: nights</title>\n");
  for (let i = 0; i < 2; i++) assert.equal(faultline(["report", "shard"]).status, 0);
});

test("an output to /dev/stdout continues the log that standard output is appended to", () => {
  const log = openSync(pathOf(file("build.log", "earlier lines\n")), "a");
  const args = [FAULTLINE, ...NO_LAUNCH, "--markdown", "/dev/stdout"];
  spawnSync(process.execPath, args, { cwd: place.folder, stdio: ["ignore", log, "ignore"] });
  assert.match(read("build.log"), /^earlier lines\n.*nonexistent/s);
});
