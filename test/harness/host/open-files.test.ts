/** Too few file descriptors are a problem of the environment. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { uncaughtFailure } from "../../../src/commands/bug-text.ts";
import { requireSockets } from "../../../src/harness/host/open-files.ts";
import { EXIT } from "../../../src/harness/model/exit.ts";

test("a load that cannot fit the limit on open files is refused with both numbers", () => {
  assert.throws(() => requireSockets(282, 256), /about 346 file descriptors, but the limit on open files is 256/);
  requireSockets(282, 346);
  requireSockets(282, null);
});

test("an uncaught lack of file descriptors names the limit, and is no bug", () => {
  for (const code of ["EMFILE", "ENFILE", "ERR_WORKER_INIT_FAILED"]) {
    const [exitCode, message] = uncaughtFailure(Object.assign(new Error("EMFILE"), { code }), []);
    assert.equal(exitCode, EXIT.environment);
    assert.match(message, /^EMFILE; .*limit on open files.*$/);
  }
  assert.equal(uncaughtFailure(new TypeError("EMFILE"), [])[0], EXIT.bug);
});
