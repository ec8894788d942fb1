/** What is said about a build that crashes when it is asked for its version. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandFailure } from "../../../src/harness/host/exec.ts";
import { throwIfCrashed } from "../../../src/harness/targets/start-crash.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("a crash with --version is the build's, and names the file that has its output", async (t) => {
  const failure = new CommandFailure("exit code 2", "panic: boom\n\nmain.culprit()\n");
  await assert.rejects(throwIfCrashed(failure, "bin/etcd", { XDG_CACHE_HOME: temporaryFolder(t) }), {
    name: "TargetError",
    message:
      /^the build bin\/etcd crashed at its start, with --version: panic: boom\nmain\.culprit\(\)\nIts output is in \S+output\.log$/,
  });
});
