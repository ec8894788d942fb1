/** The faults of the disk that are refused before a run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { whyNoDiskFault } from "../../../../src/harness/cluster/disks/process-disks.ts";
import { FAULT_KINDS } from "../../../../src/harness/faults/catalogue.ts";
import { buildOf } from "../../cluster/programs.ts";

test("a disk fault that the target does not support is refused before the run, with the reason", () => {
  const kind = FAULT_KINDS.find(({ name }) => name === "disk");
  const etcd = buildOf("etcd@3.7.3");
  const other = buildOf("ts=elsewhere");
  const refusal = (own: typeof etcd, is: string): string =>
    kind?.refuse?.(
      { is, member: "leader" },
      { initial: own, others: new Map(), whyNoDiskFault: (each) => whyNoDiskFault(own, each) },
    ) ?? "none";
  assert.match(refusal(etcd, "lossy"), /^no lossy disk: .*only this package's etcd-ts/);
  assert.match(refusal(other, "slow"), /^no slow disk: this target's syncs cannot be delayed/);
});

test("a nemesis with only power-loss is refused before the run if the host does not support it", () => {
  const builds = { initial: buildOf("ts"), others: new Map(), whyNoDiskFault: () => "no root" };
  const refusal = (kinds: object) => FAULT_KINDS.find(({ name }) => name === "nemesis")?.refuse?.({ kinds }, builds);
  assert.equal(refusal({ "power-loss": 1 }), "cannot simulate power loss: no root");
  assert.equal(refusal({ "power-loss": 1, kill: 1 }), null);
});
