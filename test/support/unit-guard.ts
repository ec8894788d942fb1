/**
 * Preloaded into unit tests: a test that starts a process or opens a socket fails, and belongs in another tier. Every
 * test also sees the same ordinary user, even if root runs it.
 */
import childProcess from "node:child_process";
import dgram from "node:dgram";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { basename } from "node:path";
import { isMainThread } from "node:worker_threads";
import { HOST_QUERIES } from "./runner/unit-environment.ts";

/** An ID that real users are unlikely to have, so that a test that needs the real one fails on every machine. */
const USER_ID = 54_321;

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
for (const name of ["getuid", "geteuid", "getgid", "getegid"]) Reflect.set(process, name, () => USER_ID);
// A worker thread shares the umask, and may not set it.
if (isMainThread) process.umask(0o022);
syncBuiltinESMExports();
