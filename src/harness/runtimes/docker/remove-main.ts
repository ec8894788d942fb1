/**
 * Removes the cluster whose ID is the one argument. `Host.killAll` and the watchdog run this as a process that
 * outlives faultline.
 */

import { exitAfterOutput } from "../../../env/node/exit.ts";
import { removeCluster } from "./cleanup.ts";
import { connectEngine } from "./engine/engine.ts";

const TIMEOUT_MS = 60_000;

const [, , cluster = ""] = process.argv;
if (/^[0-9a-f]{12}$/.test(cluster))
  try {
    const engine = await connectEngine(process.env).finally(() => {
      // Connecting has its own timeouts, and must not use up the removal's. The next run cleans up what is left.
      setTimeout(() => process.kill(process.pid, "SIGKILL"), TIMEOUT_MS).unref();
    });
    await removeCluster(engine, cluster);
  } catch {
    process.exitCode = 69;
  }
await exitAfterOutput();
