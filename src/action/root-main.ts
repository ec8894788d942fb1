/** The part of the action that sudo starts: runs faultline for a `Job`, and gives its files to the job's user. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { exitAfterOutput } from "../env/node/exit.ts";
import { EXIT, SIGNAL_EXITS } from "../harness/model/exit.ts";
import { exitCodeOf, type Job } from "./job.ts";
import { giveNewFiles, outputPaths } from "./ownership.ts";

const FAULTLINE = fileURLToPath(new URL("../main.js", import.meta.url));

const input = createInterface({ input: process.stdin });

async function run(job: Job): Promise<number> {
  const paths = outputPaths(job);
  process.umask(job.umask);
  // git lets root use another user's repository only if SUDO_UID names that user.
  const env = { ...job.environment, SUDO_UID: String(job.uid) };
  const faultline = spawn(process.execPath, [FAULTLINE, ...job.args], { env, stdio: ["ignore", "inherit", "inherit"] });
  input.on("line", (signal) => faultline.kill(signal as NodeJS.Signals));
  // The input ends early if the runner has killed the step. It may not kill root's processes.
  input.on("close", () => faultline.kill("SIGTERM"));
  for (const signal of Object.keys(SIGNAL_EXITS)) process.on(signal, () => faultline.kill(signal as NodeJS.Signals));
  const [code, signal] = await once(faultline, "exit");

  const failure = giveNewFiles(paths, job, performance.timeOrigin);
  if (failure !== null) console.error(`faultline: cannot give all files to the job's user: ${failure.message}`);
  return failure !== null && code === EXIT.pass ? EXIT.environment : exitCodeOf(code, signal);
}

input.once("line", async (line) => exitAfterOutput(await run(JSON.parse(line) as Job)));
