/** Stores that stop writing under a network fault, although a majority is connected, through the whole command. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { HOST_STALLED } from "../../../src/harness/model/doubts.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { AILMENTS } from "./ailments.ts";
import { runOnBroken } from "./broken-store.ts";

describe("a network fault does not excuse the store", { concurrency: true }, () => {
  for (const ailment of ["never-steps-down", ...nightlyCases("waits-for-slowest", "no-failover-beside-delay")] as const)
    test(ailment, async () => {
      const { code, stdout, stderr } = await runOnBroken(ailment, "--seed", "1", "--verbose");
      const isStalled = /^VERDICT INCONCLUSIVE/m.test(stdout) && stdout.includes(HOST_STALLED);
      assert.equal(code, isStalled ? 3 : 1, stdout + stderr);
      assert.match(stdout, AILMENTS[ailment].cause);
    });
});
