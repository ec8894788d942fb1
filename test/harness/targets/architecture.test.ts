/** The variable that etcd 3.4 needs on arm64. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { architectureOptIn, memberEnvironment } from "../../../src/harness/targets/command-line.ts";

test("ETCD_UNSUPPORTED_ARCH is set on arm64, and is the only variable of etcd that members inherit", () => {
  assert.deepEqual(architectureOptIn({}, "arm64"), { ETCD_UNSUPPORTED_ARCH: "arm64" });
  assert.deepEqual(architectureOptIn({}, "x64"), {});
  const optIn = { ETCD_UNSUPPORTED_ARCH: "riscv64" };
  assert.deepEqual(memberEnvironment({ ...optIn, ETCD_NAME: "other" }), optIn);
});
