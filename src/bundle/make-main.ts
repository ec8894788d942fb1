/**
 * `npm run build`: brings dist up to date with src and, given `--tests`, with test. It runs in the package's root
 * before anything is compiled, so the npm script translates it with esbuild first.
 */

import { spawnSync } from "node:child_process";
import { chmodSync, readFileSync } from "node:fs";
import { exitAfterOutput } from "../env/node/exit.ts";
import { type Stage, updateStage } from "./stage.ts";

const TSC = "node_modules/.bin/tsc";

class StepFailure extends Error {}

function run(program: string, ...args: string[]): void {
  const { status, signal, error } = spawnSync(program, args, { stdio: "inherit" });
  if (status === 0) return;
  const reason = error?.message ?? signal ?? `exit code ${status}`;
  throw new StepFailure(`the build failed in ${[program, ...args].join(" ")} (${reason})`);
}

const PRODUCT: Stage = {
  folder: "src",
  compilerCaches: ["dist/.tsbuildinfo", "dist/.browser.tsbuildinfo"],
  compile() {
    run(TSC);
    run(TSC, "--project", "src/harness/report/plot/browser");
  },
  finish() {
    run(process.execPath, "dist/src/bundle/build-main.js");
    run(process.execPath, "dist/src/commands/schemas-main.js");
    const { bin } = JSON.parse(readFileSync("package.json", "utf8"));
    for (const program of Object.values<string>(bin)) chmodSync(program, 0o755);
  },
};

/** Each test file is translated on its own, so this stage does not depend on src. */
const TESTS: Stage = {
  folder: "test",
  compilerCaches: ["dist/test/.tsbuildinfo"],
  compile: () => run(TSC, "--project", "test", "--noResolve"),
};

try {
  updateStage(process.cwd(), PRODUCT);
  run(process.execPath, "dist/src/harness/targets/stamp-main.js");
  if (process.argv.includes("--tests")) updateStage(process.cwd(), TESTS);
} catch (error) {
  if (!(error instanceof StepFailure)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
await exitAfterOutput();
