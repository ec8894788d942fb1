/**
 * `npm run program -- system/v2/plans`: the shipped v2 plans give their documented results on etcd-ts and on Go etcd.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { whyUnavailable } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";

/** Runs a plan with a fresh seed, which the output names. */
function run(plan: string, target: string): { readonly status: number | null; readonly output: string } {
  const out = temporaryFolder();
  const args = ["dist/src/main.js", "run", plan, "--target", target, "--out", out];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  return { status, output: stderr + stdout };
}

for (const target of ["ts", "etcd"]) {
  const skip = (target === "etcd" && whyUnavailable("etcd")) || false;

  test(`${target}: in a partition, quorum reads are linearizable and plain reads are not`, { skip }, () => {
    const { status, output } = run("bugs/etcd-741", target);
    assert.match(output, /quorum reads: linearizable\. With [\d,]+ plain reads: not linearizable\./);
    assert.equal(status, 2, output);
  });

  test(`${target}: the plan v2 passes`, { skip }, () => {
    const { status, output } = run("v2", target);
    assert.equal(status, 0, output);
  });
}
