/** The environment variables of unit tests, which hide the host's programs, home folder, caches and settings. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NO_DOWNLOADS } from "../no-downloads.ts";

/** The programs that supply process and mount information on a system without /proc, such as macOS. */
export const HOST_QUERIES: readonly string[] = existsSync("/proc/self") ? [] : ["mount", "ps", "sysctl"];
const SYSTEM_FOLDERS = ["/bin", "/usr/bin", "/sbin", "/usr/sbin"];

/** The options of the tests themselves, and of the Node that runs them. */
const INHERITED = ["FAULTLINE_SEED", "UPDATE", "NODE_OPTIONS", "LD_LIBRARY_PATH"];

/** Creates the folders that the variables name. They are removed when this process exits. */
export function createUnitEnvironment(): NodeJS.ProcessEnv {
  const root = mkdtempSync(join(tmpdir(), "faultline-unit-"));
  process.once("exit", () => rmSync(root, { recursive: true, force: true }));
  const folders = { HOME: join(root, "home"), PATH: join(root, "bin"), TMPDIR: join(root, "tmp") };
  for (const folder of Object.values(folders)) mkdirSync(folder);
  symlinkSync(process.execPath, join(folders.PATH, "node"));
  for (const name of HOST_QUERIES) {
    const program = SYSTEM_FOLDERS.map((folder) => join(folder, name)).find(existsSync);
    if (program !== undefined) symlinkSync(program, join(folders.PATH, name));
  }
  const inherited = Object.fromEntries(INHERITED.map((name) => [name, process.env[name]]));
  return { ...inherited, ...NO_DOWNLOADS, ...folders, LC_ALL: "C", TZ: "UTC" };
}
