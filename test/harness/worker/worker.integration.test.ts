/** The real worker, as a local process in place of a pod, and the user's files that it is given or refused. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { PACKAGE_FOLDER } from "../../../src/harness/host/package.ts";
import { BUILT_IN as registry } from "../../../src/harness/registry.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { runSuiteInPods } from "../../../src/harness/suite/run/fan-out.ts";
import { UNSHARDED } from "../../../src/harness/suite/start/shard.ts";
import type { FanOutRuntime } from "../../../src/harness/worker/fan-out.ts";
import { FAULTLINE } from "../../support/faultline.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { FakeContext } from "../run/series/series-context.ts";

const root = temporaryFolder();

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
}

/** A Job of one pod. `onStart` is called once the coordinator has read the user's files. */
function localJob(onStart: () => void): FanOutRuntime {
  return {
    parallel: 1,
    clock: nodeClock,
    startTimeoutMs: 60_000,
    async withJob(_, body) {
      onStart();
      const folder = mkdtempSync(join(root, "pod-"));
      mkdirSync(join(folder, "inbox"));
      const child = spawn(process.execPath, [FAULTLINE, "worker", folder], { stdio: ["ignore", "pipe", "inherit"] });
      const closed = new Promise<void>((resolve) => child.on("close", () => resolve()));
      const pod = { name: "pod", shard: 1, node: null, isEvicted: false, reason: null, isFatal: false };
      try {
        return await body({
          async read() {
            const phase = child.exitCode === null ? "running" : "ended";
            return {
              pods: [{ ...pod, phase }],
              failedShards: phase === "ended" ? [1] : [],
              failure: null,
              warning: null,
            };
          },
          followLog(_, onLine) {
            createInterface({ input: child.stdout }).on("line", onLine);
            return closed;
          },
          checkImage: async () => undefined,
          deliver: async (_, file, text) => writeFileSync(join(folder, "inbox", file), text),
          download: async (_, from, to) => cpSync(from, to, { recursive: true }),
        });
      } finally {
        child.kill("SIGKILL");
        await closed;
      }
    },
  };
}

async function runInWorker(file: string, onStart: () => void = () => undefined) {
  const suite = await loadSuite(join(root, file), { registry, trust: true, pluginArguments: ["--trust"] });
  const { progress, interruption } = new FakeContext();
  const fixed = { seed: 1, randomSeed: () => 1, now: () => new Date(), startOver: true, version: "1", program: "mine" };
  const options = { suite, reportsDir: join(root, "reports"), shard: UNSHARDED, sharesNodes: false };
  return await runSuiteInPods(
    { ...fixed, ...options, readHistory: readSuiteHistory, progress, interruption, environment: {} },
    localJob(onStart),
  );
}

test("a worker runs the user's plan with its plugin from its own copies, and the failed run's folder arrives", async () => {
  write({
    "project/package.json": '{ "type": "module", "private": "not for the pods" }',
    "project/ci/suite.yaml": "{ name: own, budget: 5m, mustFail: null, plans: [../plans/tiny.yaml] }",
    "project/plans/tiny.yaml": `{ name: tiny, members: 1, plugins: [../plugin.js], checks: [never],
      phases: [{ name: p, open: { ratePerSecond: 100 }, duration: 300ms, mix: { put: 1 } }] }`,
    "project/plugin.js": `import "faultline"; import { check } from "./lib/check.js";
      export default { checks: [{ name: "never", label: "Never", description: "Always fails.", check }] };`,
    "project/lib/check.js": 'export const check = () => ({ checked: 1, findings: [{ text: "from the import" }] });',
  });
  mkdirSync(join(root, "project/node_modules"));
  symlinkSync(PACKAGE_FOLDER, join(root, "project/node_modules/faultline"));
  const hide = (): void => renameSync(join(root, "project"), join(root, "hidden"));
  const { exitCode, headline, runs } = await runInWorker("project/ci/suite.yaml", hide);
  assert.equal(exitCode, 2, headline);
  assert.ok(runs[0]?.command.startsWith(`mine run ${root}/project/plans/tiny.yaml --target ts --trust --seed `));
  const report = readFileSync(join(root, "reports", runs[0]?.report ?? ""), "utf8");
  assert.match(report, /from the import/);
  assert.match(report, /mine run [./]+\S+\/project\/plans\/tiny\.yaml/);
});

test("a target that the image lacks ends the command before any run", async () => {
  write({ "absent.yaml": "{ name: absent, budget: 5m, targets: [etcd=/no/such/etcd], plans: [trial] }" });
  const message = /^no shard could start: the image lacks the target etcd=\/no\/such\/etcd: /;
  await assert.rejects(runInWorker("absent.yaml"), { kind: "environment", message });
});
