/**
 * Removes the cluster whose ID is the one argument. `Host.killAll` and the watchdog run this as a process that
 * outlives faultline.
 */

import { removeCluster } from "./cleanup.ts";
import { connectEngine } from "./engine/engine.ts";

const TIMEOUT_MS = 60_000;

// Give up after the timeout; the next run cleans up what is left.
setTimeout(() => process.kill(process.pid, "SIGKILL"), TIMEOUT_MS).unref();
const [, , cluster = ""] = process.argv;
if (/^[0-9a-f]{12}$/.test(cluster))
  try {
    await removeCluster(await connectEngine(process.env), cluster);
  } catch {
    process.exitCode = 69;
  }
