/** Carries out the last orders of a faultline process that has died (watchdog.ts). */

import { spawn } from "node:child_process";
import { rm } from "node:fs/promises";
import { nodeClock } from "../../env/node/clock.ts";
import { exitAfterOutput } from "../../env/node/exit.ts";
import { pollUntil } from "../../env/poll.ts";
import { sweepThrottles } from "./cgroup-io.ts";
import { killTree } from "./family.ts";
import { hasExited, isRunning, killGroup, signalEach } from "./pid.ts";
import type { WatchdogOrders } from "./watchdog.ts";

const EXIT_TIMEOUT_MS = 5000;

const { harness, cleanups } = JSON.parse(process.argv[2] ?? "") as WatchdogOrders;
const removals: Promise<void>[] = [];
for (const cleanup of cleanups) {
  switch (cleanup.kind) {
    case "tree":
      killTree(cleanup, harness);
      // A leader that wrote to the harness may have just died of SIGPIPE, and left the rest of its group behind.
      if (hasExited(cleanup.pid)) killGroup(cleanup.pid);
      break;
    case "process":
      if (isRunning(cleanup)) signalEach([cleanup], "SIGKILL");
      break;
    case "folder":
      removals.push(rm(cleanup.path, { recursive: true, force: true }).catch(() => undefined));
      break;
    case "script":
      removals.push(
        new Promise((resolve) => {
          spawn(process.execPath, cleanup.args, { stdio: "ignore" })
            .on("error", () => undefined)
            .on("close", () => resolve());
        }),
      );
  }
}
// The harness has closed its pipe, but the sweep spares its cgroups until it has exited.
await pollUntil(() => !isRunning(harness), { clock: nodeClock, intervalMs: 10, timeoutMs: EXIT_TIMEOUT_MS });
sweepThrottles();
await Promise.all(removals);
await exitAfterOutput();
