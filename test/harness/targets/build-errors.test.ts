/** What is said about a build that has failed, or that cannot begin. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandFailure } from "../../../src/harness/host/exec.ts";
import { withBuildErrors } from "../../../src/harness/targets/build-errors.ts";
import { buildEtcd } from "../../../src/harness/targets/go-etcd-build.ts";
import { whyUnbuildable } from "../../../src/harness/targets/go-etcd-release.ts";

test("a failed build quotes its first error, and a failed system call is blamed on the cache", async ({ signal }) => {
  const compiler = new CommandFailure("go exited with 1", "./main.go:1:1: undefined: broken\n");
  await assert.rejects(withBuildErrors(Promise.reject(compiler), signal), {
    message: "the build failed: ./main.go:1:1: undefined: broken",
  });
  const system = Object.assign(new Error("ENOTDIR"), { code: "ENOTDIR", errno: -20, syscall: "mkdir" });
  await assert.rejects(withBuildErrors(Promise.reject(system), signal), {
    message: "ENOTDIR; set XDG_CACHE_HOME to a writable folder",
  });
});

test("an old release is not built", async () => {
  await assert.rejects(buildEtcd("3.3.27", "", {}), {
    message: "etcd 3.3.27 is too old to be built here: install that release and name it with --target etcd=BINARY",
  });
});

test("a release that cannot be built says why", () => {
  assert.equal(whyUnbuildable("3.3.27", { environment: {} }), "etcd 3.3.27 is too old to be built here");
  assert.equal(whyUnbuildable("3.7.3", { environment: { PATH: "" } }), "there is no Go toolchain to build etcd 3.7.3");
});
