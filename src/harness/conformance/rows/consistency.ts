/** The rows for the guarantees of reads and writes under concurrent load. */
import { op } from "../../../client/txn.ts";
import type { RangeResponse, TxnResponse } from "../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../proto/gen/rpc.ts";
import { formatCount } from "../../model/format.ts";
import { BackgroundLoad, LoadBudget, tasks, WRITERS } from "../load.ts";
import { atLeast, Matcher, textOf } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { afterPut, create, revisionOf, type Stored, updateTxn } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { KUBERNETES, type Row, row } from "../row.ts";
import { anyOf, wrongLength } from "../symptoms.ts";

const READERS = 3;
const LISTS_MAX = 10_000;
/** Few enough that no store compacts them while the row runs. */
const PUTS_PER_WRITER = 40;

/** Lists the keys during the load and after it. Each list must be the state at the revision in its header. */
async function listsAreSnapshots(t: Probe, load: BackgroundLoad): Promise<void> {
  const lists: RangeResponse[] = [];
  const list = async (via: number): Promise<void> => {
    lists.push(await t.call(KV.Range, load.range, null, { via }));
  };
  await load.run(
    tasks(READERS, async (via) => {
      while (load.isRunning && lists.length < LISTS_MAX) await list(via);
    }),
  );
  for (const via of t.store.endpoints) await list(via);
  const differenceOf = (response: RangeResponse): RowEnded[] => {
    const revision = revisionOf(response);
    try {
      t.check(KV.Range, load.range, { header: { revision }, kvs: load.stateAt(revision) }, response);
      return [];
    } catch (error) {
      if (error instanceof RowEnded) return [error];
      throw error;
    }
  };
  const [first, ...more] = lists.flatMap(differenceOf);
  const counted = `${formatCount(more.length + 1)} of ${formatCount(lists.length)} lists`;
  if (first !== undefined)
    throw new RowEnded("wrong", `${counted} differ from the state at their revision. ${first.message}`, first.exchange);
  t.detail += `, ${formatCount(lists.length)} lists`;
}

/** Updates a key that no other client writes. */
async function advance(t: Probe, kv: Stored, via: number): Promise<Stored> {
  const value = `after ${kv.modRevision}`;
  const response = await t.call(KV.Txn, updateTxn(kv.key, kv.modRevision, value), { succeeded: true }, { via });
  return afterPut(kv.key, value, revisionOf(response), kv);
}

/** Increments a counter from all writers. Each value must be reached exactly once. */
async function compareAndSwap(t: Probe): Promise<void> {
  const [start, budget] = [await create(t, "counter", "0"), new LoadBudget(t)];
  const replaced = new Set<number>();
  const increment = async (via: number): Promise<void> => {
    let { modRevision, value } = start;
    while (budget.take()) {
      const request = updateTxn(start.key, modRevision, `${Number(value) + 1}`);
      const response: TxnResponse = await t.call(KV.Txn, request, null, { via });
      if (response.succeeded) {
        const succeeded = new Matcher(`false: another update replaced revision ${modRevision}`, () => false);
        if (replaced.has(modRevision)) t.check(KV.Txn, request, { succeeded }, response);
        replaced.add(modRevision);
        [modRevision, value] = [revisionOf(response), `${Number(value) + 1}`];
        continue;
      }
      const newer = { kvs: [{ modRevision: atLeast(modRevision + 1) }] };
      t.check(KV.Txn, request, { responses: [{ response: { kind: "responseRange", value: newer } }] }, response);
      const current = (response.responses[0]?.response?.value as RangeResponse | undefined)?.kvs[0];
      [modRevision, value] = [current?.modRevision ?? 0, textOf(current?.value ?? new Uint8Array())];
    }
  };
  await t.together(tasks(WRITERS, increment));
  await t.call(KV.Range, { key: start.key }, { kvs: [{ value: `${replaced.size}` }] });
  t.detail = `${formatCount(replaced.size)} of ${formatCount(budget.steps)} updates succeeded`;
}

export const CONSISTENCY_ROWS: readonly Row[] = [
  row("consistency.reads", "A read through any endpoint sees every acknowledged write", KUBERNETES, async (t) => {
    const budget = new LoadBudget(t);
    const client = async (index: number): Promise<void> => {
      for (let kv = await create(t, `${index}`); budget.take();) {
        kv = await advance(t, kv, index);
        const expected = { header: { revision: atLeast(kv.modRevision) }, kvs: [kv] };
        await t.call(KV.Range, { key: kv.key }, expected, { via: index + budget.steps });
      }
    };
    await t.together(tasks(WRITERS, client));
    t.detail = `${formatCount(budget.steps)} reads`;
  }),
  row("consistency.lists", "A list is the state at the revision in its header", KUBERNETES, (t) =>
    listsAreSnapshots(t, new BackgroundLoad(t)),
  ),
  row(
    "consistency.compare-and-swap",
    "Of concurrent updates of one revision, one succeeds",
    KUBERNETES,
    compareAndSwap,
  ),
  row("consistency.put-delete", "Every acknowledged Put and DeleteRange takes effect", {}, (t) =>
    listsAreSnapshots(t, new BackgroundLoad(t, "plain")),
  ),
  row("consistency.concurrent-puts", "Concurrent Puts of one key each get their own revision", {}, async (t) => {
    const { key } = await create(t, "a");
    const puts: { readonly value: string; readonly revision: number }[] = [];
    const write = async (via: number): Promise<void> => {
      for (let i = 0; i < PUTS_PER_WRITER; i++) {
        const value = `${via}-${i}`;
        puts.push({ value, revision: revisionOf(await t.call(KV.Put, { key, value }, null, { via })) });
      }
    };
    await t.together(tasks(WRITERS, write));
    for (const { value, revision } of puts)
      await t.call(KV.Range, { key, revision }, { kvs: [{ value, modRevision: revision }] });
    t.detail = `${puts.length} puts`;
  }),
  row("consistency.transactions", "A read sees all writes of a transaction or none", {}, async (t) => {
    const [keys, budget] = [["a", "b", "c"].map((name) => t.key(name)), new LoadBudget(t)];
    const write = (via: number): Promise<unknown> =>
      t.call(KV.Txn, { success: keys.map((key) => op.put({ key, value: `${budget.steps}` })) }, null, { via });
    await write(0);
    const client = async (via: number): Promise<void> => {
      while (budget.take()) {
        await write(via);
        const response = await t.call(KV.Range, t.all, null, { via: via + 1 });
        const { value = "", modRevision = 0 } = response.kvs[0] ?? {};
        t.check(KV.Range, t.all, { kvs: keys.map((key) => ({ key, value, modRevision })) }, response);
      }
    };
    await t.together(tasks(WRITERS, client));
    t.detail = `${formatCount(budget.steps)} transactions`;
  }),
  row(
    "consistency.serializable",
    "A serializable read is not older than an earlier response on its connection",
    {
      deviation: "cached-serializable-reads",
      symptom: anyOf((one) => one.kind === "condition" && one.path.endsWith("revision"), wrongLength("kvs", 0)),
    },
    async (t) => {
      const [constant, budget] = [await create(t, "constant"), new LoadBudget(t)];
      const client = async (via: number): Promise<void> => {
        for (let kv = await create(t, `${via}`); budget.take();) {
          kv = await advance(t, kv, via + 1);
          const { key } = kv;
          const seen = await t.call(KV.Range, { key, keysOnly: true }, null, { via });
          const header = { revision: atLeast(revisionOf(seen)) };
          const kvs = [{ modRevision: atLeast(seen.kvs[0]?.modRevision ?? 0) }];
          await t.call(KV.Range, { key, serializable: true }, { header, kvs }, { via });
          await t.call(KV.Range, { key: constant.key, serializable: true }, { header }, { via });
        }
      };
      await t.together(tasks(READERS, client));
      t.detail = `${formatCount(2 * budget.steps)} reads`;
    },
  ),
];
