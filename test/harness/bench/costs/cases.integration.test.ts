/** Every case's requests and checks, on etcd-ts. Nothing is timed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findCostBuild } from "../../../../src/harness/bench/costs/builds.ts";
import { CaseRun, CostSide } from "../../../../src/harness/bench/costs/side.ts";
import { FilledStore } from "../../../../src/harness/bench/costs/store.ts";
import { COST_CASES } from "../../../../src/harness/model/costs.ts";
import { withCluster } from "../../../../src/harness/run/launch/with-cluster.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";
import { KV } from "../../../../src/proto/gen/rpc.ts";
import { Workspace } from "../../../support/faultline.ts";

const SIZES = "costs={keys: 100, versions: 3, leases: 2, leaseKeys: 10, watches: 2, users: 2}";

for (const hasBatches of [true, false])
  test(`a correct store passes the checks of ${hasBatches ? "all cases" : "a fill without batches"}`, async (t) => {
    const workspace = new Workspace();
    t.after(() => workspace.remove());
    const { folder } = workspace;
    const set = [SIZES, `members=${hasBatches ? 2 : 1}`, "flags.bcrypt-cost=4"];
    const { plan, registry } = await loadPlanFile("costs", { set, seed: 1, acceptsCosts: true });
    const interruption = { by: null, signal: new AbortController().signal, again: new Promise(() => {}) };
    const options = { plan, registry, interruption, environment: process.env, reportsDir: folder, progress: console };
    const { runtime } = await findCostBuild({ text: "ts", target: plan.target }, [plan.target], options);
    await withCluster({ plan, via: runtime, folder }, interruption, async (subject) => {
      const store = new FilledStore(subject, subject.cluster.members[0], () => hasBatches);
      t.after(() => store.close());
      await store.fill();
      for (const costCase of COST_CASES.filter(({ kind }) => hasBatches && kind !== "idle")) {
        await store.authenticateFor(costCase.caller);
        const run = new CaseRun(new CostSide(store), costCase);
        await assert.doesNotReject(run.warmUp(costCase.kind === "job" ? 1 : 2), costCase.name);
        run.close();
      }
      // No case may change the filled keys, or a repetition of some cases would find another store.
      const { kvs } = await store.connect("anonymous").call(KV.Range, store.keys);
      assert.deepEqual(
        kvs.map(({ version }) => version),
        Array(100).fill(3),
      );
      store.close();
    });
  });
