/** The rows for what survives when all members go down at once. */
import { op } from "../../../../client/txn.ts";
import { GrpcError } from "../../../../grpc/status.ts";
import { KV } from "../../../../proto/gen/rpc.ts";
import { RunError } from "../../../run/error.ts";
import { Load } from "../load.ts";
import { atLeast } from "../pattern.ts";
import type { Outage, Probe } from "../probe.ts";
import { create, revisionOf } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { type Row, type RowTraits, row } from "../row.ts";

const RESTART_EXTRA_MS = 20_000;
const RESTARTS: RowTraits = { clusterWide: true, slow: true, outage: "kill" };

/** Returns a function that takes the members down, and waits until each endpoint serves reads again. */
function restarter(t: Probe, kind: Outage): () => Promise<void> {
  const { outage } = t.context;
  if (outage === null) throw new RowEnded("prerequisite", "faultline cannot restart this cluster's members");
  return async () => {
    await outage(kind).catch((error: unknown) => {
      throw error instanceof RunError ? new RowEnded("prerequisite", error.message) : error;
    });
    for (const via of t.store.endpoints) {
      const read = () => t.attempt(KV.Range, t.all, { via });
      const response = await t.poll(read, (one) => !(one instanceof GrpcError), RESTART_EXTRA_MS);
      if (response instanceof GrpcError)
        throw new RowEnded("no-response", `no read succeeded after the restart: ${response.message}`);
    }
  };
}

async function survives(t: Probe, kind: Outage): Promise<void> {
  const [restart, load] = [restarter(t, kind), new Load(t)];
  await load.run();
  await restart();
  const expected = { header: { revision: atLeast(load.revision) }, kvs: load.stateAt(load.revision) };
  for (const via of t.store.endpoints) await t.call(KV.Range, load.range, expected, { via });
}

/** Runs only on request, because it needs root, and a file system of its own for each member. */
export const POWER_LOSS_ROW: Row = row(
  "durability.power-loss",
  "Acknowledged writes survive a power loss of all members",
  { ...RESTARTS, kubernetes: "required", outage: "power-loss" },
  (t) => survives(t, "power-loss"),
);

export const DURABILITY_ROWS: readonly Row[] = [
  row(
    "durability.kill",
    "Acknowledged writes survive SIGKILL of all members",
    { ...RESTARTS, kubernetes: "required" },
    (t) => survives(t, "kill"),
  ),
  row(
    "durability.rewritten-key",
    "A key that one transaction deleted and put survives a compaction and a restart",
    { ...RESTARTS, bug: ["compaction-loses-rewrite", 22376] },
    async (t) => {
      const restart = restarter(t, "kill");
      // etcd only allows a put inside a deleted range if that range is open-ended. "~" sorts after the other keys.
      const key = `~${t.prefix}`;
      await t.given(t.call(KV.Put, { key, value: "1" }));
      const success = [op.deleteRange({ key, rangeEnd: "\0" }), op.put({ key, value: "2" })];
      const revision = revisionOf(await t.call(KV.Txn, { success }));
      await create(t, "later");
      await t.given(t.call(KV.Compact, { revision, physical: true }));
      await restart();
      await t.call(KV.Range, { key }, { kvs: [{ value: "2", modRevision: revision }] });
    },
  ),
  POWER_LOSS_ROW,
];
