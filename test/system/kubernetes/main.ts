/**
 * Brings up a Kubernetes of three nodes in namespaces of this machine, loads the images of this checkout, runs the
 * scenarios (`*.kubernetes.test.ts`), takes it down, and checks that the machine is as it was:
 *
 *   npm run program -- system/kubernetes [--cluster STATE] [--tag TAG] [--test-name-pattern PATTERN] [SCENARIO...]
 *
 * SCENARIO is the start of a file's name. --cluster uses a cluster that `.ci/kubernetes/cluster STATE up` has started,
 * and leaves it running. Checkouts that share one need a --tag each for their images.
 *
 * Exits with 1 if a check fails, and with 3 if a prerequisite of .ci/kubernetes/cluster is missing.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { killOnExit } from "../../support/resources.ts";
import { CLUSTER_SCRIPT, loadImages } from "./local/images.ts";
import { kernelSettings, processesIn } from "./local/traces.ts";

const FOLDER = "test/system/kubernetes";
const IMAGES = ["etcd-ts", "toxiproxy", "etcd-ts-mutant", "faultline"];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    cluster: { type: "string" },
    tag: { type: "string", default: "test" },
    "test-name-pattern": { type: "string" },
  },
});
const state = resolve(values.cluster ?? join(tmpdir(), `faultline-kubernetes-${process.pid}`));

function scenarioFiles(): string[] {
  const all = readdirSync(FOLDER).filter((file) => file.endsWith(".kubernetes.test.ts"));
  const chosen = (positionals.length === 0 ? [""] : positionals).flatMap((start) => {
    const files = all.filter((file) => file.startsWith(start));
    assert.ok(files.length > 0, `no scenario starts with "${start}": there are ${all.join(", ")}`);
    return files;
  });
  return chosen.sort().map((file) => join("dist", FOLDER, file.replace(/ts$/, "js")));
}

async function cluster(args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  const child = spawn(CLUSTER_SCRIPT, [state, ...args], { stdio: "inherit", env: { ...process.env, ...env } });
  killOnExit(child);
  const [code] = (await once(child, "exit")) as [number | null];
  return code ?? 1;
}

function runScenarios(files: readonly string[]): Promise<number> {
  loadImages(state, values.tag, IMAGES);
  const pattern = values["test-name-pattern"];
  const options = ["--enable-source-maps", "--test", "--test-reporter=spec", "--test-concurrency=1"];
  if (pattern !== undefined) options.push(`--test-name-pattern=${pattern}`);
  return cluster(["run", process.execPath, ...options, ...files], { KUBERNETES_STATE: state, IMAGE_TAG: values.tag });
}

async function runOnNewCluster(files: readonly string[]): Promise<number> {
  const settings = kernelSettings();
  const down = (): number | null => spawnSync(CLUSTER_SCRIPT, [state, "down"], { stdio: "inherit" }).status;
  // Runs after an interrupt too. After SIGKILL, the cluster notices that its owner is gone.
  process.once("exit", down);
  const started = await cluster(["up", "3"], { KUBERNETES_OWNER: String(process.pid) });
  if (started !== 0) return started;
  const cgroups = readFileSync(join(state, "cgroups"), "utf8").trim().split("\n");
  assert.notDeepEqual(processesIn(cgroups), []);

  const code = await runScenarios(files);

  assert.equal(down(), 0);
  assert.deepEqual(processesIn(cgroups), [], "processes are left");
  assert.deepEqual([state, ...cgroups].filter(existsSync), [], "folders or cgroups are left");
  assert.ok(!readFileSync("/proc/self/mountinfo", "utf8").includes(state), "mounts are left");
  assert.deepEqual(kernelSettings(), settings, "kernel settings have changed");
  console.log(`nothing is left, and ${settings.size} kernel settings are unchanged`);
  return code;
}

process.exitCode = await (values.cluster === undefined ? runOnNewCluster : runScenarios)(scenarioFiles());
