/** `--runtime docker` reaches every command that launches a cluster, and all plans of a suite. Needs no engine. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { Command } from "commander";
import { programFor } from "../../src/commands/program.ts";
import { validate } from "../../src/commands/validate.ts";
import { prepareComparison } from "../../src/harness/bench/compare/prepare.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { loadSuite } from "../../src/harness/suite/load.ts";
import { digestOf } from "../../src/harness/suite/run/digest.ts";
import { argumentsOf } from "../../src/harness/suite/run/run-arguments.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { faultline } from "../support/faultline.ts";

const WITHOUT_CLUSTER = [
  "bench disk",
  "check",
  "doctor",
  "fetch",
  "init",
  "inspect",
  "kinds",
  "merge",
  "pack",
  "plans",
  "report",
  "schema",
  "sim",
  "worker",
];

/** The arguments that each of the other commands needs. */
const LAUNCHING: Readonly<Record<string, string>> = {
  "bench capacity": "steady",
  "bench http": "",
  "bench read-modes": "--target ts --members 1 --delays 0",
  bisect: "short --good etcd@3.6.3 --bad etcd@3.6.4",
  compare: "ts ts",
  conformance: "",
  fixed: "short --old ts --new ts",
  hunt: "--plans 1",
  run: "short",
  shrink: "short",
  suite: "release --against ts",
  up: "",
};

async function allCommands(): Promise<ReadonlyMap<string, Command>> {
  const all = new Map<string, Command>();
  for (const stub of (await programFor([], assert.fail)).commands) {
    const name = stub.name();
    const command = (await programFor([name], assert.fail)).commands.find((one) => one.name() === name) as Command;
    if (command.commands.length === 0) all.set(name, command);
    for (const one of command.commands) all.set(`${name} ${one.name()}`, one);
  }
  return all;
}

test("a command takes --runtime docker unless it is listed as launching no cluster", async () => {
  const all = await allCommands();
  const taking = (runtime: string): string[] =>
    [...all.keys()]
      .filter((name) =>
        all
          .get(name)
          ?.options.find(({ long }) => long === "--runtime")
          ?.argChoices?.includes(runtime),
      )
      .sort();
  assert.deepEqual(taking("docker"), [...all.keys()].filter((name) => !WITHOUT_CLUSTER.includes(name)).sort());
  assert.deepEqual(taking("docker"), [...Object.keys(LAUNCHING), "validate"]);
  assert.deepEqual(taking("kubernetes"), ["hunt", "run", "sim", "suite", "validate"]);
});

for (const [name, words] of Object.entries(LAUNCHING))
  test(`${name} --runtime docker asks for the engine, and does not fall back to processes`, async (t) => {
    const folder = temporaryDirectory(t);
    process.env["DOCKER_HOST"] = `unix://${join(folder, "absent.sock")}`;
    delete process.env["DOCKER_CONTEXT"];
    const args = [...`${name} ${words}`.trim().split(" "), "--runtime", "docker", "--out", folder];
    const { code, stdout, stderr } = await faultline(...args);
    assert.ok((stdout + stderr).includes(`${process.env["DOCKER_HOST"]} (DOCKER_HOST)`), stdout + stderr);
    assert.notEqual(code, 0);
  });

test("the shipped suites run in containers, with baselines of their own, and resume only there", async () => {
  const suites = { nightly: {}, release: { target: ["ts@git:."], against: "ts=last" } };
  for (const [name, overrides] of Object.entries(suites)) {
    const plain = await loadSuite(name, { ...overrides, registry: BUILT_IN });
    const suite = await loadSuite(name, { ...overrides, registry: BUILT_IN, runtime: "docker" });
    assert.notEqual(digestOf(suite), digestOf(plain));
    for (const entry of suite.entries) {
      const onHost = plain.entries.find(
        ({ part, name, target }) => part === entry.part && name === entry.name && target === entry.target,
      );
      const job = { entry, target: entry.target };
      // A simulation has no members to put into containers.
      if (entry.kind === "simulation") assert.deepEqual(argumentsOf(job, suite, 1), argumentsOf(job, plain, 1));
      else assert.match(argumentsOf(job, suite, 1).join(" "), / --runtime docker( |$)/);
      assert.doesNotMatch(argumentsOf(job, plain, 1).join(" "), /--runtime/);
      assert.notEqual(entry.fingerprint.id, onHost.fingerprint.id);
      assert.equal(entry.fingerprint.isRevised, true);
    }
  }
});

test("a suite refuses what containers cannot run when it is loaded", async () => {
  const load = (entries: string, more: object = {}) =>
    loadSuite("-", { registry: BUILT_IN, runtime: "docker", ...more }, `name: a\nbudget: 1h\n${entries}`);
  await assert.rejects(load("plans: [short, power]"), /plans\.1: .*\bDocker\b/);
  await assert.rejects(load("compare: [steady]", { against: "grpc-proxy" }), /`image`/);
  await assert.rejects(load("plans: [steady]", { target: ["endpoints=127.0.0.1:1"] }), /--runtime/);
  await load("plans: [short, power]", { runtime: undefined });
});

test("validate checks a plan or a suite in the runtime", async () => {
  await assert.rejects(validate("power", { runtime: "docker" }), /\bDocker\b/);
  await assert.rejects(validate("power", { runtime: "kubernetes" }), /\bpod\b/);
  assert.equal((await validate("release", { runtime: "docker", target: "ts=next" })).kind, "suite");
});

test("a comparison's safety run has the runtime of its pairs", async () => {
  const { plan, safety } = await prepareComparison({ plan: "steady", safetyPlan: "safety", runtime: "docker" }, {});
  assert.deepEqual([plan.runtime, safety.runtime], ["docker", "docker"]);
});
