/** Preloaded into unit tests: a test that starts a process or opens a socket fails, and belongs in another tier. */
import childProcess from "node:child_process";
import dgram from "node:dgram";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";

function forbid(owner: object, names: readonly string[]): void {
  for (const name of names)
    Reflect.set(owner, name, () => {
      // Exit instead of throwing, because the code under test could catch an error.
      console.error(new Error(`a unit test called ${name}(); rename its file to *.integration.test.ts`));
      process.exit(1);
    });
}

// The test runner itself has to start the processes of the test files.
if (process.env["NODE_TEST_CONTEXT"] !== undefined) {
  forbid(childProcess, ["spawn", "spawnSync", "exec", "execSync", "execFile", "execFileSync", "fork"]);
  forbid(net.Server.prototype, ["listen"]);
  forbid(net.Socket.prototype, ["connect"]);
  forbid(dgram, ["createSocket"]);
  syncBuiltinESMExports();
}
