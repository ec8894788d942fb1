/** The rows for Compact, and for reads and watches of compacted revisions. */
import { GrpcError } from "../../../grpc/status.ts";
import { KV, Watch } from "../../../proto/gen/rpc.ts";
import type { Probe } from "../probe.ts";
import { create, expectKeys, remove, type Stored, update } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { CLUSTER_WIDE, KUBERNETES, type Row, type RowTraits, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { anyOf, missingError, wrongField, wrongLength } from "../symptoms.ts";
import {
  createRequest,
  deleteEvent,
  eventsUnlessRefused,
  expectEvents,
  joined,
  putEvent,
  responsesUntil,
  watch,
} from "../watcher.ts";
import { COMPACTED, FAR_FUTURE, FUTURE_REVISION } from "./errors.ts";

const FOR_KUBERNETES: RowTraits = { ...KUBERNETES, ...CLUSTER_WIDE };
/** A store that decides when it compacts may still serve what it was asked to compact. */
const ON_REQUEST: RowTraits = {
  clusterWide: true,
  deviation: "own-compaction",
  symptom: anyOf(missingError(COMPACTED.message), wrongField("canceled", false)),
};

/** Writes one key four times, and compacts at the third write. */
async function compacted(t: Probe, physical = true): Promise<readonly [Stored, Stored, Stored, Stored]> {
  const first = await create(t, "a");
  const second = await update(t, first, "2");
  const third = await update(t, second, "3");
  const fourth = await update(t, third, "4");
  await t.call(KV.Compact, { revision: third.modRevision, physical });
  return [first, second, third, fourth];
}

export const COMPACT_ROWS: readonly Row[] = [
  row("compact.keeps", "Compact keeps the state at its revision, and all later changes", FOR_KUBERNETES, async (t) => {
    const old = await create(t, "old");
    const [, , third, fourth] = await compacted(t, false);
    await t.call(KV.Range, { ...t.all, revision: third.modRevision }, { kvs: [third, old] });
    await expectKeys(t, [fourth, old]);
    const { stream } = await watch(t, { ...t.all, startRevision: fourth.modRevision });
    await expectEvents(stream, [putEvent(fourth)]);
  }),
  row("compact.physical", "A physical compaction removes nothing after its revision", CLUSTER_WIDE, async (t) => {
    const [, , third, fourth] = await compacted(t);
    for (const kv of [third, fourth]) await t.call(KV.Range, { ...t.all, revision: kv.modRevision }, { kvs: [kv] });
  }),
  row("compact.no-silent-gap", "Compacted history is either served in full or refused", FOR_KUBERNETES, async (t) => {
    const kvs = await t.given(compacted(t));
    const [first, , , fourth] = kvs;
    const request = { ...t.all, revision: first.modRevision };
    const response = await t.attempt(KV.Range, request);
    t.check(KV.Range, request, response instanceof GrpcError ? COMPACTED : { kvs: [first] }, response);
    const stream = new Stream(t, Watch.Watch, createRequest({ ...t.all, startRevision: first.modRevision }));
    const all = await eventsUnlessRefused(stream, fourth.modRevision);
    if (all !== null) stream.check({ events: kvs.map(putEvent) }, all);
  }),
  row("compact.range", "Reading a compacted revision is an error", ON_REQUEST, async (t) => {
    const [, second] = await t.given(compacted(t));
    await t.rejects(KV.Range, { ...t.all, revision: second.modRevision }, COMPACTED);
  }),
  row(
    "compact.watch",
    "A watcher of a compacted revision is cancelled with compact_revision",
    ON_REQUEST,
    async (t) => {
      const [, second, third] = await t.given(compacted(t));
      const { stream } = await watch(t, { ...t.all, startRevision: second.modRevision });
      const all = joined(await responsesUntil(stream, second.modRevision));
      stream.check({ canceled: true, compactRevision: third.modRevision, events: [] }, all);
    },
  ),
  row(
    "compact.watch-delete",
    "A watcher from the compaction's revision gets a delete at that revision",
    {
      kubernetes: "optional",
      clusterWide: true,
      bug: "18089",
      symptom: wrongLength("events", 1),
    },
    async (t) => {
      const a = await create(t, "a");
      const [revision, b] = [await remove(t, a), await create(t, "b")];
      await t.given(t.call(KV.Compact, { revision, physical: true }));
      const stream = new Stream(t, Watch.Watch, createRequest({ ...t.all, startRevision: revision }));
      const all = await eventsUnlessRefused(stream, b.modRevision);
      // kube-apiserver lists again after a cancellation. After a lost delete, its cache keeps the object.
      if (all === null) throw new RowEnded("unsupported", "Watch.Watch: the watcher was cancelled as compacted");
      stream.check({ canceled: false, events: [deleteEvent(a.key, revision), putEvent(b)] }, all);
    },
  ),
  row("compact.watch-synced", "Compact does not cancel a watcher that is up to date", FOR_KUBERNETES, async (t) => {
    const first = await create(t, "a");
    const { stream } = await t.given(watch(t, { ...t.all, startRevision: first.modRevision }));
    let newest = await update(t, first, "2");
    await t.given(expectEvents(stream, [putEvent(first), putEvent(newest)]));
    await t.given(t.call(KV.Compact, { revision: newest.modRevision }));
    // A store may notice the compaction only when it sends the next event.
    for (const value of ["3", "4"]) {
      newest = await update(t, newest, value);
      await expectEvents(stream, [putEvent(newest)]);
    }
  }),
  row("compact.invalid", "Compacting a compacted or a future revision is an error", ON_REQUEST, async (t) => {
    const [, , third] = await t.given(compacted(t));
    await t.rejects(KV.Compact, { revision: FAR_FUTURE }, FUTURE_REVISION);
    await t.rejects(KV.Compact, { revision: third.modRevision }, COMPACTED);
  }),
];
