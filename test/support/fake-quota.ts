/** Makes a command believe that a CPU quota throttles it all the time, which needs no privileges. */

/** The option of Node with which faultline reads a quota of `cores` from every cgroup. */
export function fakeQuotaOption(cores: number): string {
  const preload = `import fs from "node:fs";
    import { syncBuiltinESMExports } from "node:module";
    const read = fs.readFileSync;
    fs.readFileSync = (path, ...rest) => {
      if (String(path).endsWith("/cpu.max")) return "${cores * 100_000} 100000";
      if (String(path).endsWith("/cpu.stat")) return "throttled_usec " + Math.round(1000 * performance.now());
      return read(path, ...rest);
    };
    syncBuiltinESMExports();`;
  return `--import=data:text/javascript,${encodeURIComponent(preload)}`;
}
