/** Each of faultline's uses once in containers, in small. It takes minutes, so `.ci/nightly containers` runs it. */
import assert from "node:assert/strict";
import { appendFileSync, cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { before, type TestContext, test } from "node:test";
import type { Comparison } from "../../../src/harness/bench/compare/comparison.ts";
import { connectEngine } from "../../../src/harness/runtimes/docker/engine/engine.ts";
import { embeddedProxyImage } from "../../../src/harness/runtimes/docker/images/images.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";
import { faultline, STALE_PLAN } from "../../support/faultline.ts";

const LAST_RELEASE = "ts@git:.#HEAD";
const BUGGY = "mutant:read-locally";

// A plan without faults would otherwise try to pull Shopify's image.
before(async () => {
  const engine = await connectEngine(process.env);
  const { image } = await embeddedProxyImage({ ...engine, log: console.log, signal: new AbortController().signal });
  process.env["FAULTLINE_TOXIPROXY_IMAGE"] = image;
});

/** A temporary folder with a small plan, for commands that run in containers. */
class Project {
  readonly folder: string;
  readonly reports: string;
  readonly plan: string;

  constructor(t: TestContext) {
    this.folder = temporaryDirectory(t);
    this.reports = join(this.folder, "reports");
    this.plan = this.write("small.yaml", STALE_PLAN);
  }

  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  /** Resolves with the command's output. It must exit with one of `codes`, and store only plans for containers. */
  async run(codes: readonly number[], ...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await faultline(...args, "--runtime", "docker", "--out", this.reports);
    console.log(stderr);
    assert.ok(codes.includes(code as number), `exit code ${code}\n${stdout}`);
    for (const plan of this.stored("plan.json")) assert.equal(JSON.parse(plan).runtime, "docker");
    return stdout;
  }

  /** The contents of all results with this file name. */
  stored(name: string): readonly string[] {
    return readdirSync(this.reports, { recursive: true, encoding: "utf8" })
      .filter((path) => basename(path) === name)
      .map((path) => readFileSync(join(this.reports, path), "utf8"));
  }

  /** A target with this package's version, whose server also runs `code`. */
  changedBuild(code: string): string {
    const root = join(this.folder, "build");
    for (const name of ["package.json", "docker", "dist/src"]) cpSync(name, join(root, name), { recursive: true });
    symlinkSync(resolve("node_modules"), join(root, "node_modules"));
    appendFileSync(join(root, "dist/src/etcd/main.js"), `\n${code}\n`);
    return `ts=${root}`;
  }
}

test("suite: it tracks a metric, upgrades from the last release, and catches its mutant", async (t) => {
  const project = new Project(t);
  const suite = project.write(
    "suite.yaml",
    `name: small
budget: 10m
mustFail: { plan: small.yaml }
upgrades: [{ plan: upgrade, rate: 100 }]
plans: [{ plan: steady, rate: 300, duration: 5s, metrics: [request.steady.cpu] }]`,
  );
  const target = project.changedBuild("// The next release.");
  const json = await project.run([0], "suite", suite, "--target", target, "--against", LAST_RELEASE, "--json");
  assert.match(json, /run steady .*--runtime docker/);
  assert.match(json, /request\.steady\.cpu/);
});

test("report: the page of the read modes has the command that repeats it", async (t) => {
  const project = new Project(t);
  await project.run([0], "bench", "read-modes", "--targets", "ts", "--members", "3", "--delays", "0", "--rate", "1200");
  assert.match(project.stored("read-modes.html").join(), /--runtime docker/);
  assert.notEqual(project.stored("plan.json").length, 0);
});

test("hunt: its plans run", async (t) => {
  const json = await new Project(t).run([0], "hunt", "--plans", "3", "--seed", "1", "--json");
  assert.equal(JSON.parse(json).plans, 3);
});

test("reproduce: a partition bug is shrunk to a plan for containers, and its fix is verified", async (t) => {
  const project = new Project(t);
  assert.match(await project.run([0], "shrink", project.plan, "--target", BUGGY, "--runs", "3"), /^runtime: docker$/m);
  await project.run([0], "fixed", project.plan, "--old", BUGGY, "--new", "ts", "--old-rate", "50/50");
});

test("gate: a comparison measures the CPU and memory that a build wastes", async (t) => {
  const project = new Project(t);
  const wasteful = project.changedBuild(`
globalThis.ballast = Buffer.alloc(200e6, 1);
const { prototype } = process.getBuiltinModule("node:net").Socket;
const { emit } = prototype;
prototype.emit = function (event, ...args) {
  const requests = event === "data" ? Buffer.from(args[0]).toString().split("costly/").length - 1 : 0;
  const before = process.cpuUsage();
  while (Object.values(process.cpuUsage(before)).reduce((user, system) => user + system) < 4000 * requests);
  return emit.call(this, event, ...args);
};`);
  const load = "{ name: steady, open: { ratePerSecond: 25 }, duration: 2s, mix: { put: 1, get-linearizable: 4 } }";
  const plan = project.write(
    "load.yaml",
    `{ name: load, members: 1, keys: { prefix: costly/, count: 20 }, phases: [${load}] }`,
  );
  const args = ["--plan", plan, "--safety-plan", plan, "--duration", "10s", "--budget", "8m", "--json"];
  const comparison: Comparison = JSON.parse(await project.run([1], "compare", LAST_RELEASE, wasteful, ...args));
  const { judged, others, command } = comparison;
  const added = (measure: string): number => {
    const change = [...judged, ...others].find(({ figure }) => figure.endsWith(`.${measure}`));
    assert.ok(change !== undefined, measure);
    return change.b - change.a;
  };
  assert.ok(Math.abs(added("cpu") - 4e6) < 1e6, `${added("cpu")} ns per request instead of 4 ms`);
  assert.ok(Math.abs(added("memory") - 200e6) < 40e6, `${added("memory")} bytes instead of 200 MB`);
  assert.match(command, /--runtime docker/);
});
