/** Reads the parts of the machine's state that the local Kubernetes must leave as it found them. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";

/** Writable files that hold a counter, or that belong to one network interface, which other programs may add. */
const VOLATILE = /^kernel\/ns_last_pid$|^vm\/stat_refresh$|^net\/\w+\/(conf|neigh)\/(?!all\/|default\/)/;

/** Returns null for a file that is write-only or has disappeared. */
function contentOf(file: string): string | null {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return null;
  }
}

/** Returns every writable setting in /proc/sys with its value. */
export function kernelSettings(): Map<string, string | null> {
  const settings = new Map<string, string | null>();
  for (const name of readdirSync("/proc/sys", { recursive: true, encoding: "utf8" })) {
    const file = join("/proc/sys", name);
    const status = VOLATILE.test(name) ? undefined : statSync(file, { throwIfNoEntry: false });
    if (status?.isFile() && (status.mode & 0o200) !== 0) settings.set(name, contentOf(file));
  }
  return settings;
}

/** Returns the IDs of the processes that are in one of the cgroups, or below one. */
export function processesIn(cgroups: readonly string[]): string[] {
  const names = [...new Set(cgroups.map((cgroup) => `/${basename(cgroup)}/`))];
  return readdirSync("/proc").filter(
    (pid) => /^\d+$/.test(pid) && names.some((name) => contentOf(`/proc/${pid}/cgroup`)?.includes(name)),
  );
}
