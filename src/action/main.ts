/**
 * Runs faultline as root for the GitHub action. This part stays with the job's user, and starts `root-main.ts` through
 * sudo. All that it passes goes by standard input, because sudo resets the environment, logs its command line, and
 * may not relay the signals of its own process group.
 */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { exitAfterOutput } from "../env/node/exit.ts";
import { EXIT, SIGNAL_EXITS } from "../harness/model/exit.ts";
import { currentJob, exitCodeOf } from "./job.ts";

const ROOT_MAIN = fileURLToPath(new URL("./root-main.js", import.meta.url));
const NODE_AS_ROOT = ["-n", "--", process.execPath];

/** sudo refuses with the exit code 1, which would read as a FAIL, so it is tried first. */
function whyNoSudo(): string | null {
  const { status, stderr, error } = spawnSync("sudo", [...NODE_AS_ROOT, "--version"], { encoding: "utf8" });
  if (status === 0) return null;
  return error?.message ?? (stderr.trim().split("\n", 1)[0] || `sudo exited with ${status}`);
}

async function main(): Promise<number> {
  const refusal = whyNoSudo();
  if (refusal !== null) {
    console.error(`faultline: \`root: true\` needs sudo without a password: ${refusal}`);
    return EXIT.environment;
  }
  const sudo = spawn("sudo", [...NODE_AS_ROOT, ROOT_MAIN], { stdio: ["pipe", "inherit", "inherit"] });
  // A process that ends before it has read its input reports its own reason.
  sudo.stdin.on("error", () => undefined);
  for (const signal of Object.keys(SIGNAL_EXITS)) process.on(signal, () => sudo.stdin.write(`${signal}\n`));
  sudo.stdin.write(`${JSON.stringify(currentJob())}\n`);
  const [code, signal] = await once(sudo, "exit");
  return exitCodeOf(code, signal);
}

await exitAfterOutput(await main());
