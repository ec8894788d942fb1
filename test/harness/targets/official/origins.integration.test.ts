/** Which origin a release gets: in a run, a restore, a target file, a suite, a comparison and a bisection. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { shellLine } from "../../../../src/base/shell-word.ts";
import { originEvidence } from "../../../../src/harness/bench/compare/qualify.ts";
import { onPath } from "../../../../src/harness/host/exec.ts";
import { formatTarget, readLaunchedTarget } from "../../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { readSamples } from "../../../../src/harness/stored/run-files.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { referenceProbeName } from "../../../../src/harness/suite/reference.ts";
import { knownOf } from "../../../../src/harness/suite/result/known.ts";
import { runOnce } from "../../../../src/harness/suite/run/run-once.ts";
import { jobsOf } from "../../../../src/harness/suite/schedule.ts";
import { missingTargets } from "../../../../src/harness/suite/start/warnings.ts";
import { etcdTsCommand } from "../../../../src/harness/targets/etcd-ts.ts";
import { findRoles } from "../../../../src/harness/targets/file/programs.ts";
import { lineageOf } from "../../../../src/harness/targets/lineage.ts";
import { withOneOrigin } from "../../../../src/harness/targets/one-origin.ts";
import { FAULTLINE } from "../../../support/faultline.ts";
import { etcdScript, fails, Machine, skip } from "./machine.ts";

const options = { skip, timeout: 60_000 };
const parse = (text: string) => readLaunchedTarget(text, BUILT_IN.targets, "test");

function suiteWith(keys: object) {
  const text = JSON.stringify({ name: "ours", budget: "5m", mustFail: null, plans: ["steady"], ...keys });
  return loadSuite("-", { registry: BUILT_IN }, text);
}

test(
  "a plain release is a cached build, the PATH's, a new build or the download, in that order",
  options,
  async (t) => {
    const machine = new Machine(t);
    const originOf = async (text: string) => (await machine.find(text)).identity.origin;
    await machine.publish("3.7.5");
    assert.equal(await originOf("etcd@3.7.5"), "mirror");
    assert.match(machine.messages.at(-1), /\bGo .*, so etcd@3\.7\.5 is the binary from a mirror$/);
    machine.installGo("3.7.5");
    assert.equal(await originOf("etcd@3.7.5"), "mirror");
    assert.match(machine.messages.at(-1), /^etcd 3\.7\.5 could not be built \(.*\), so /);
    machine.installGo();
    machine.install("etcd", etcdScript("3.7.5"));
    assert.equal(await originOf("etcd@3.7.5"), "path");
    machine.install("etcd", etcdScript("3.7.4"));
    assert.equal(await originOf("etcd@3.7.5"), "source");
    machine.install("etcd", etcdScript("3.7.5"));
    assert.deepEqual([await originOf("etcd@3.7.5"), await originOf("etcd@3.7.5+official")], ["source", "mirror"]);
  },
);

test(
  "nothing is downloaded for a suffix, for the tool of a given binary, or if the mirror is off",
  options,
  async (t) => {
    const machine = new Machine(t);
    await machine.publish("3.7.5");
    machine.install("own", etcdScript("3.7.5"));
    await assert.rejects(machine.find("etcd@3.7.5+failpoints"), fails(/no Go toolchain to build it: install Go/));
    await assert.rejects(machine.find("etcd=own", true), fails(/^restoring a backup needs etcdutl 3\.7\.5/));
    machine.environment["FAULTLINE_ETCD_MIRROR"] = "off";
    await assert.rejects(machine.find("etcd@3.7.5"), fails(/no Go toolchain to build it: install Go/));
    await assert.rejects(machine.find("etcd@3.7.5+official"), fails(/^FAULTLINE_ETCD_MIRROR is off/));
    assert.deepEqual(machine.downloads(), []);
  },
);

test("a download restores with its own tool, which also serves a build that has none", options, async (t) => {
  const machine = new Machine(t);
  for (const version of ["3.4.23", "3.7.4", "3.7.5"]) await machine.publish(version);
  const toolOf = async (text: string) => readFileSync((await machine.find(text, true)).restoreTool.command[0], "utf8");
  machine.install("etcdutl", "#!/bin/sh\necho etcdutl version: 3.7.5");
  machine.addBuild("3.7.4");
  assert.deepEqual(
    [await toolOf("etcd@3.7.5"), await toolOf("etcd@3.4.23"), await toolOf("etcd@3.7.4")],
    ["utl", "ctl", "utl"],
  );
  machine.addBuild("3.7.3");
  await assert.rejects(machine.find("etcd@3.7.3", true), { missing: "restore-program" });
});

test("a target file names the origin of its release", options, async (t) => {
  const machine = new Machine(t);
  await machine.publish("3.7.5");
  const { label, identity } = await findRoles(parse("grpc-proxy@3.7.5"), machine.context, "process");
  assert.deepEqual([label, identity.origin], ["grpc-proxy 3.7.5 (binary from a mirror, go1.1)", "mirror"]);
});

test("a suite downloads its targets, but its reference only with +official", options, async (t) => {
  const machine = new Machine(t);
  await machine.publish("3.7.5");
  const missingOf = async (reference: string) =>
    await missingTargets(await suiteWith({ targets: ["etcd@3.7.5"], reference }), machine.environment);
  assert.deepEqual(await missingOf("etcd@3.7.5+official"), []);
  assert.match(
    (await missingOf("etcd@3.7.5")).map(({ text }) => text).join("\n"),
    /^the reference build .* write etcd@3.7.5\+official$/,
  );
  const job = jobsOf(await suiteWith({ reference: "etcd@3.7.5" }), []).find(({ part }) => part === "before");
  const interruption = { signal: machine.abort.signal, by: null, again: new Promise(() => undefined) };
  const args = ["run", "steady", "--target", job.target];
  const request = { job, seed: 1, args, command: "", folder: machine.folder, status: () => undefined, interruption };
  const { exitCode } = await runOnce(request, {
    program: [process.execPath, FAULTLINE],
    environment: machine.environment,
  });
  assert.deepEqual([exitCode, machine.downloads()], [69, []]);
});

test("a downloaded reference is not compared with the host's speed under a built one", () => {
  const build = { version: "3.7.5", commit: null, dirty: false };
  const origins = [undefined, "source", "path", "official", "mirror"];
  assert.deepEqual(
    origins.map((origin) => referenceProbeName({ ...build, origin })),
    ["reference", "reference", "reference", "official reference", "mirror reference"],
  );
});

const realEtcd = onPath("etcd", process.env);

test("the archive of a real etcd unpacks to the same program", {
  skip: skip || (!realEtcd && "needs etcd"),
}, async (t) => {
  const machine = new Machine(t);
  const [, version] = /etcd Version: (\S+)/.exec(spawnSync(realEtcd, ["--version"], { encoding: "utf8" }).stdout);
  const program = readFileSync(realEtcd);
  await machine.publish(version, { etcd: program });
  const { command, identity } = await machine.find(`etcd@${version}+official`);
  assert.ok(readFileSync(command[0]).equals(program));
  assert.match(identity.compiler, /^go1\.\d+/);
});

test("either form of a release matches a known entry, and another release does not", options, async () => {
  const forms = ["etcd@3.7.5", "etcd@3.7.5+official"];
  for (const [listed, target] of [forms, forms.toReversed()]) {
    const { known } = await suiteWith({ targets: [target], known: [{ target: listed, plan: "steady", crash: "x" }] });
    assert.equal(knownOf(known, { plan: "steady", target }).length, 1);
    assert.equal(knownOf(known, { plan: "steady", target: "etcd@3.7.4+official" }).length, 0);
  }
});

test("a comparison warns only of different origins or compilers", options, async (t) => {
  const machine = new Machine(t);
  machine.addBuild("3.7.4");
  machine.install("own", etcdScript("3.7.5"));
  await machine.publish("3.7.5");
  const side = async (text: string) => ({ text, target: parse(text), runtime: await machine.find(text) });
  const warningsOf = async (a: string, b: string) => originEvidence({ a: await side(a), b: await side(b) });
  const [{ summary }] = await warningsOf("etcd@3.7.4", "etcd@3.7.5");
  assert.match(summary, /^etcd@3.7.4 \(.*source, go1.2\) .* etcd@3.7.5 \(.*mirror, go1.1\)/);
  assert.deepEqual(await warningsOf("etcd@3.7.5", "etcd@3.7.5+official"), []);
  assert.deepEqual(await warningsOf("etcd@3.7.5", "etcd=own"), []);
  machine.install("other", etcdScript("3.7.5", "go1.3"));
  for (const baseline of ["etcd@3.7.4", "etcd@3.7.5+official", "etcd=own"]) {
    const [warning] = await warningsOf(baseline, "etcd=other");
    assert.match(warning.summary, /go1\.[12]\) .* etcd=other \(go1\.3\) .*compilers/);
  }
  // The compiler of a published binary is part of its release.
  await machine.publish("3.7.3", { etcd: etcdScript("3.7.3", "go1.0") });
  assert.deepEqual(await warningsOf("etcd@3.7.3+official", "etcd@3.7.5+official"), []);
  machine.install("silent", "#!/bin/sh\necho etcd Version: 3.7.5");
  assert.deepEqual(await warningsOf("etcd=own", "etcd=silent"), []);
});

/** Runs the whole command. The machine's servers exit at once, so it ends soon after it has found them. */
function faultline(machine: Machine, ...args: string[]) {
  const env = machine.environment;
  return spawnSync(process.execPath, [FAULTLINE, ...args], { env, cwd: machine.folder, encoding: "utf8" });
}

test("compare warns of different origins, and a benchmark says that it falls back", options, async (t) => {
  const machine = new Machine(t);
  machine.addBuild("3.7.4");
  await machine.publish("3.7.5");
  const benchmark = faultline(
    machine,
    "bench",
    "read-modes",
    "--target",
    "etcd@3.7.5",
    "--members",
    "1",
    "--rate",
    "9",
  );
  assert.match(benchmark.stderr, /\bGo .*, so etcd@3\.7\.5 is the binary from a mirror\n/);
  const comparison = faultline(machine, "compare", "etcd@3.7.4", "etcd@3.7.5", "--plan", "costs");
  assert.match(comparison.stderr, /warning: etcd@3\.7\.4 \(.*source, go1\.2\) .*origins/);
  machine.install("own", etcdScript("3.7.5", "go1.3"));
  const { stderr } = faultline(machine, "compare", "etcd=own", "etcd@3.7.4", "--plan", "costs");
  assert.match(stderr, /warning: etcd=own \(go1\.3\) and .*go1\.2\) have different compilers/);
});

test("a bisection names its origin, and is not resumed with another one", options, async (t) => {
  const machine = new Machine(t);
  for (const version of ["3.7.4", "3.7.5"]) {
    machine.addBuild(version);
    await machine.publish(version);
  }
  const bisect = (bad: string, ...more: string[]) =>
    faultline(machine, "bisect", "steady", "--good", "etcd@3.7.4", "--bad", bad, "--budget", "10s", ...more);
  assert.match(bisect("etcd@3.7.5").stderr, /has one origin: built from source/);
  const [folder] = readdirSync(join(machine.folder, "reports")).filter((name) => name.includes("bisect"));
  const { status, stderr } = bisect("etcd@3.7.5+official", "--resume", join("reports", folder));
  assert.match(stderr, /have another origin \(built from source\) than these \(binary from a mirror\)/);
  assert.equal(status, 64);
});

test("a bisection keeps to one origin, whatever the cache and the PATH have", options, async (t) => {
  const machine = new Machine(t);
  const middleOf = async (bad: string, earlier: "mirror" | null = null) => {
    const written = await lineageOf(parse("etcd@3.7.1"), parse(bad), machine.context);
    const { lineage, prepare } = await withOneOrigin(written, earlier, machine.context);
    await prepare(lineage.line[1]);
    return (await machine.find(formatTarget(lineage.targetOf(lineage.line[1]), BUILT_IN.targets))).identity.origin;
  };
  for (const version of ["3.7.1", "3.7.3"]) machine.addBuild(version);
  for (const version of ["3.7.1", "3.7.2", "3.7.3"]) await machine.publish(version);
  machine.install("etcd", etcdScript("3.7.2"));
  assert.equal(await middleOf("etcd@3.7.3"), "mirror");
  machine.installGo("3.7.2");
  await assert.rejects(middleOf("etcd@3.7.3"), fails(/^go get /));
  machine.installGo();
  assert.equal(await middleOf("etcd@3.7.3"), "source");
  assert.equal(await middleOf("etcd@3.7.3+official"), "mirror");
  assert.equal(await middleOf("etcd@3.7.3", "mirror"), "mirror");
});

test("a run without Go says that it falls back, and stores the origin and the compiler", options, async (t) => {
  const machine = new Machine(t);
  await machine.publish("3.7.5", {
    etcd: etcdScript("3.7.5", "go1.1", `${shellLine("exec", etcdTsCommand(null))} "$@"`),
  });
  const plan = join(machine.folder, "p.yaml");
  writeFileSync(
    plan,
    "name: p\nmembers: 1\nphases: [{ name: a, open: { ratePerSecond: 50 }, duration: 200ms, mix: { put: 1 } }]",
  );
  const reports = join(machine.folder, "reports");
  const args = [FAULTLINE, "run", plan, "--target", "etcd@3.7.5", "--out", reports];
  const { stderr } = spawnSync(process.execPath, args, { env: machine.environment, encoding: "utf8" });
  assert.match(stderr, /\bGo .* etcd 3\.7\.5, so etcd@3\.7\.5 is the binary from a mirror/);
  const { build, buildName } = readSamples(
    join(
      reports,
      readdirSync(reports).find((name) => /^\d/.test(name)),
    ),
  ).environment;
  assert.deepEqual(
    [build.origin, build.compiler, buildName],
    ["mirror", "go1.1", "etcd 3.7.5 (binary from a mirror, go1.1)"],
  );
});
