/** A contained process takes its daemons with it. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ManagedProcess } from "../../../src/harness/host/managed-process.ts";
import { isStopped, processStart } from "../../../src/harness/host/pid.ts";
import { ProcessRegistry } from "../../../src/harness/host/pid-registry.ts";
import { sweep } from "../../../src/harness/host/sweep.ts";
import { eventually, temporaryDirectory } from "../cluster/support.ts";

const skip = process.platform !== "linux" && "needs /proc";

/** The daemon has its own session, and its parent has exited. Its child has dropped the environment. */
async function withDaemon(t: TestContext) {
  const folder = temporaryDirectory(t, () => managed.kill());
  let output = "";
  const managed = ManagedProcess.start({
    name: "app",
    command: ["sh", "-c", `(setsid sh -c 'env -i sleep 600 & echo $$ $!; wait' &); echo orphaned; exec sleep 600`],
    logFile: join(folder, "app.log"),
    registry: new ProcessRegistry(join(folder, "run"), { keepData: false }),
    withDescendants: true,
    isContained: true,
    onOutput: (bytes) => (output += bytes),
  });
  await eventually(() => /\d+ \d+\n/.test(output) && output.includes("orphaned"));
  return { folder, managed, daemons: (output.match(/\d+/g) ?? []).map(Number) };
}

test("daemons are paused and resumed with the process, and end when it exits", { skip }, async (t) => {
  const { managed, daemons } = await withDaemon(t);
  managed.pause();
  await eventually(() => daemons.every(isStopped));
  managed.resume();
  await eventually(() => !daemons.some(isStopped));
  process.kill(managed.pid, "SIGTERM");
  assert.deepEqual(await managed.exited, { code: null, signal: "SIGTERM" });
  assert.deepEqual(daemons.map(processStart), [null, null]);
});

test("the sweep ends the daemons of a killed run, even if their process is gone", { skip }, async (t) => {
  const { folder, daemons } = await withDaemon(t);
  const file = join(folder, "run", "processes.json");
  const { harness, processes, ...rest } = JSON.parse(readFileSync(file, "utf8"));
  const gone = (identity: object): object => ({ ...identity, start: "0@another boot" });
  writeFileSync(file, JSON.stringify({ ...rest, harness: gone(harness), processes: processes.map(gone) }));
  await sweep(folder);
  await eventually(() => daemons.every((pid) => processStart(pid) === null));
});
