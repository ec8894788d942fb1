/** A worker thread that simulates the seeds it receives, one at a time. */
import { parentPort, workerData } from "node:worker_threads";
import { NO_EDIT } from "../../sim/edit.ts";
import type { SeedResult } from "../../sim/model.ts";
import { mutantNamed, runSeed, type SimWork } from "./work.ts";

const mutant = mutantNamed((workerData as SimWork).mutant);
/** The first unhandled rejection during the current seed. It counts as a failure of the server. */
let unhandled: unknown = null;
process.on("unhandledRejection", (error) => {
  unhandled ??= error;
});

parentPort?.on("message", (seed: number) => void work(seed));

async function work(seed: number): Promise<void> {
  unhandled = null;
  const result = await runSeed(seed, NO_EDIT, mutant, null);
  // Node reports unhandled rejections only after the current macrotask.
  await new Promise((resolve) => setImmediate(resolve));
  parentPort?.postMessage(withUnhandled(result));
}

function withUnhandled(result: SeedResult): SeedResult {
  if (unhandled === null || result.failure !== null) return result;
  const text = `unhandled rejection: ${unhandled instanceof Error ? unhandled.stack : String(unhandled)}`;
  return { ...result, failure: { kind: "assertion", text, atUs: result.simulatedMs * 1000 } };
}
