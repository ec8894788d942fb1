/** Where a launched cluster keeps its data and logs in the run folder. */
import { join } from "node:path";

export function memberDataDir(runDir: string, name: string): string {
  return join(runDir, "data", name);
}

/** The log file of a member, or of a helper process such as the proxy. */
export function memberLogFile(runDir: string, name: string): string {
  return join(runDir, "logs", `${name}.log`);
}
