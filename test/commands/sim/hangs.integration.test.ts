/** A simulator that hangs or crashes ends with an error that names its seeds, on a thread or in another process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ForwardedSimulator } from "../../../src/commands/sim/forward.ts";
import { simulateAll } from "../../../src/commands/sim/pool.ts";
import { SimThread } from "../../../src/commands/sim/thread.ts";
import { FakeBuild } from "./fake-build.ts";

const NEVER_MS = 600_000;

/** Runs the seeds on one thread, which executes `code` for seed 3. */
function simulateWith(code: string, seeds: readonly number[], timeoutMs: number): Promise<void> {
  const script = `import { parentPort } from "node:worker_threads";
    parentPort.on("message", ({ seed }) => {
      if (seed === 3) { ${code} }
      parentPort.postMessage({ done: { result: { seed } } });
    });`;
  const newThread = () => new SimThread(new URL(`data:text/javascript,${encodeURIComponent(script)}`), timeoutMs);
  return simulateAll(seeds, { mutant: null }, () => "continue", { threads: 1, newThread });
}

test("a seed that loops, throws or ends its thread is named", async () => {
  await assert.rejects(simulateWith("for (;;);", [3, 4], 100), { name: "NoResult", message: /^seed 3 hung/ });
  for (const code of ['throw new Error("lost")', "process.exit(0)"])
    await assert.rejects(simulateWith(code, [1, 2, 3, 4], NEVER_MS), { name: "NoResult", message: /^seed 3 / });
});

test("another build's simulator is killed once it is silent, even if it ignores signals", async () => {
  const { main } = new FakeBuild('process.on("SIGTERM", () => {}); for (;;);');
  const interruption = { signal: new AbortController().signal, by: null, again: new Promise(() => undefined) };
  const simulator = new ForwardedSimulator([process.execPath, main], { environment: {}, interruption }, 200);
  const seeds = { base: 7, count: 2, shard: { index: 1, of: 1 }, mutant: null };
  await assert.rejects(
    simulator.simulateAll(seeds, () => "continue"),
    { name: "NoResult", message: /hung in seeds 7 to 8/ },
  );
});
