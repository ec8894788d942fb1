/** Statistics of the current process for `/metrics` and `/debug/vars`. File descriptor counts come from /proc. */
import { readdirSync, readFileSync } from "node:fs";
import { nodeClock } from "../../env/node/clock.ts";
import type { ProcessStats } from "../api/metrics.ts";

export const ownProcess: ProcessStats = {
  startedSeconds: nodeClock.wallMs() / 1000 - process.uptime(),
  commandLine: process.argv,
  get openFiles(): number | null {
    try {
      return readdirSync("/proc/self/fd").length;
    } catch {
      return null;
    }
  },
  get filesMax(): number | null {
    try {
      const limit = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
      return limit === null ? null : Number(limit[1]);
    } catch {
      return null;
    }
  },
};
