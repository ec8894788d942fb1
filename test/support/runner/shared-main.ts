/**
 * Runs the test files in its arguments one after the other, so that the modules which they share are loaded once. Each
 * file is loaded inside a suite, which confines its hooks to its own tests.
 */
import { describe } from "node:test";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { ALWAYS_SELECTED, FILE_SUITE, send } from "./messages.ts";
import { listHandlesOnSignal, reportCpuTime, reportFinished } from "./status.ts";

// If a test waits for something that can no longer happen, Node reports no later test, so the remaining files need
// another process.
let isStuck = false;
async function giveUp(): Promise<void> {
  isStuck = true;
  console.error("A test or hook awaits a promise that nothing can settle.");
  await setImmediate();
  process.exit(1);
}
process.once("beforeExit", giveUp);
listHandlesOnSignal();

for (const [index, file] of process.argv.splice(2).entries()) {
  if (isStuck) break;
  if (index > 0) {
    reportCpuTime();
    send({ kind: "next-file" });
  }
  await describe(FILE_SUITE, async () => {
    describe(ALWAYS_SELECTED, () => {});
    await import(pathToFileURL(file).href);
  });
  // The reporter gets the file's last results through a stream.
  await setImmediate();
}
process.off("beforeExit", giveUp);
if (!isStuck) reportFinished();
