/** The rows for what survives when all members go down at once. */
import { op } from "../../../client/txn.ts";
import { GrpcError } from "../../../grpc/status.ts";
import type { TxnResponse } from "../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../proto/gen/rpc.ts";
import { formatCount } from "../../model/format.ts";
import { RunError } from "../../run/error.ts";
import { LoadBudget, tasks, WRITERS } from "../load.ts";
import { textOf } from "../pattern.ts";
import type { OutageKind, Probe, ProbeContext } from "../probe.ts";
import { afterPut, create, createTxn, revisionOf, type Stored } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { type Row, type RowTraits, row } from "../row.ts";
import { wrongLength } from "../symptoms.ts";

const RESTART_EXTRA_MS = 20_000;
const WRITES_PER_WRITER_MAX = 1250;
const RESTARTS: RowTraits = { clusterWide: true, slow: true, outage: "kill" };

/** Returns a function that takes the members down, and waits until each endpoint serves reads again. */
function restarter(t: Probe, kind: OutageKind): () => Promise<void> {
  const outage = outageOf(t);
  return () => outage(kind, () => recovered(t)).catch(notInjected);
}

export function outageOf({ context: { outage } }: Probe): NonNullable<ProbeContext["outage"]> {
  if (outage === null) throw new RowEnded("prerequisite", "faultline cannot restart this cluster's members");
  return outage;
}

/** Waits until each endpoint serves reads. */
export async function recovered(t: Probe): Promise<void> {
  for (const via of t.store.endpoints) {
    const read = () => t.attempt(KV.Range, t.all, { via });
    const response = await t.poll(read, (one) => !(one instanceof GrpcError), RESTART_EXTRA_MS);
    if (response instanceof GrpcError)
      throw new RowEnded("no-response", `no read succeeded after the restart: ${response.message}`);
  }
}

/** Rethrows the error of an outage so that its row is not tested. */
export function notInjected(error: unknown): never {
  throw error instanceof RunError ? new RowEnded("prerequisite", error.message) : error;
}

/** Creates keys until the members go down in the middle of it. Every acknowledged key must exist afterwards. */
async function survives(t: Probe, kind: OutageKind): Promise<void> {
  const [restart, budget] = [restarter(t, kind), new LoadBudget(t)];
  const acknowledged: Stored[] = [];
  let restarting: Promise<void> | undefined;
  let isOver = false;
  // Behind a proxy that retries, the writers may never see an error.
  const end = (): void => {
    isOver = true;
  };
  const write = async (via: number): Promise<void> => {
    for (let i = 0; i < WRITES_PER_WRITER_MAX && !isOver; i++) {
      if (!budget.take() && restarting === undefined) {
        restarting = restart();
        restarting.then(end, end);
      }
      const key = t.key(`${via}-${i}`);
      const response = await t.attempt(KV.Txn, createTxn(key, "1"), { via });
      if (response instanceof GrpcError && restarting !== undefined) return;
      t.check(KV.Txn, createTxn(key, "1"), { succeeded: true }, response);
      acknowledged.push(afterPut(key, "1", revisionOf(response as TxnResponse), null));
    }
  };
  await t.together(tasks(WRITERS, write)).finally(() => restarting);
  if (restarting === undefined) await restart();
  t.detail = `${formatCount(acknowledged.length)} writes`;
  for (const via of t.store.endpoints) {
    const { kvs } = await t.call(KV.Range, t.all, null, { via });
    const found = new Map(kvs.map(({ key, modRevision }) => [textOf(key), modRevision]));
    const lost = acknowledged.filter(({ key, modRevision }) => found.get(key) !== modRevision);
    const shown = lost[0] ?? (acknowledged.at(-1) as Stored);
    const counted = `${formatCount(lost.length)} of ${t.detail} that were acknowledged are lost`;
    await t.call(KV.Range, { key: shown.key }, { kvs: [shown] }, { via }).catch((error: unknown) => {
      const isWrong = error instanceof RowEnded && error.status === "wrong" && lost.length > 0;
      throw isWrong ? new RowEnded("wrong", `${counted}. ${error.message}`, error.exchange) : error;
    });
    if (lost.length > 0) throw new RowEnded("wrong", counted);
  }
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
  POWER_LOSS_ROW,
  // The last row of all, because its bug can also crash a member.
  row(
    "durability.rewritten-key",
    "A key that one transaction deleted and put survives a compaction and a restart",
    { ...RESTARTS, bug: "22376", symptom: wrongLength("kvs", 0) },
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
];
