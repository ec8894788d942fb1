/**
 * `npm run build`: brings dist up to date with src and, given `--tests`, with test. It runs in the package's root
 * before anything is compiled, straight from the source.
 */

import { spawnSync } from "node:child_process";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { exitAfterOutput } from "../env/node/exit.ts";
import { declarationRules, entryDeclarations } from "./declarations.ts";
import { type Stage, updateStage } from "./stage.ts";

const TSC = "node_modules/.bin/tsc";

class StepFailure extends Error {}

function run(program: string, ...args: string[]): void {
  execute(program, args, "inherit");
}

/** Returns the program's output if `output` is "pipe". */
function execute(program: string, args: readonly string[], output: "inherit" | "pipe"): string {
  const { status, signal, error, stdout } = spawnSync(program, args, { stdio: ["inherit", output, "inherit"] });
  if (status === 0) return stdout?.toString() ?? "";
  const reason = error?.message ?? signal ?? `exit code ${status}`;
  throw new StepFailure(`the build failed in ${[program, ...args].join(" ")} (${reason})`);
}

/** The files that the compiler reads for a project which imports `entries`. */
function reachedFrom(entries: readonly string[]): readonly string[] {
  const args = ["--ignoreConfig", "--listFilesOnly", "--module", "nodenext", ...entries];
  return execute(TSC, args, "pipe").trim().split("\n");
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
    const { bin, exports } = JSON.parse(readFileSync("package.json", "utf8"));
    for (const program of Object.values<string>(bin)) chmodSync(program, 0o755);
    // These rules come first, because npm tries each exception on every file that an earlier rule has left out.
    const rules = declarationRules(reachedFrom(entryDeclarations(exports)));
    writeFileSync("dist/src/.npmignore", rules + readFileSync("src/.npmignore", "utf8"));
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
