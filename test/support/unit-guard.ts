/** Preloaded into unit tests: a test that starts a process or opens a socket fails, and belongs in another tier. */
import childProcess from "node:child_process";
import dgram from "node:dgram";
import { existsSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { basename } from "node:path";

/** The programs that a system without /proc, such as macOS, is asked for what Linux has in files there. */
const HOST_QUERIES = existsSync("/proc/self") ? [] : ["mount", "ps", "sysctl"];

function forbid(owner: object, names: readonly string[], allowedPrograms: readonly string[] = []): void {
  for (const name of names) {
    const original = Reflect.get(owner, name);
    Reflect.set(owner, name, (first: unknown, ...rest: unknown[]) => {
      if (typeof first === "string" && allowedPrograms.includes(basename(first))) return original(first, ...rest);
      // Exit instead of throwing, because the code under test could catch an error.
      console.error(new Error(`a unit test called ${name}(); rename its file to *.integration.test.ts`));
      process.exit(1);
    });
  }
}

forbid(childProcess, ["spawn", "exec", "execSync", "fork"]);
forbid(childProcess, ["spawnSync", "execFile", "execFileSync"], HOST_QUERIES);
forbid(net.Server.prototype, ["listen"]);
forbid(net.Socket.prototype, ["connect"]);
forbid(dgram, ["createSocket"]);
syncBuiltinESMExports();
