/** The rows for Range and RangeStream. */
import type { Input } from "../../../client/request.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import { type RangeRequest, RangeResponse, SortOrder, SortTarget } from "../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../proto/gen/rpc.ts";
import { EtcdError } from "../exchange.ts";
import { atLeast } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { create, createEach, createThree, expectKeys, remove, type Stored, update } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { CLUSTER_WIDE, KUBERNETES, type Row, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { FAR_FUTURE, FUTURE_REVISION, NO_KEY } from "./errors.ts";

/** etcd's first two chunks have 10 and 20 keys, so these ranges have two chunks and three. */
const STREAMED_KEYS = [14, 35];
/**
 * These follow the keys a, b and c. A store may read one key beyond a limit, to learn whether there are more. With only
 * three keys, it would have read them all, and could count, sort and filter just those.
 */
const FURTHER_KEYS = ["d", "e", "f", "g", "h", "i"];

/** The first key of a sorted or filtered range. A store may refuse the limit, for which `range.limit` stands. */
async function expectFirst(t: Probe, range: Input<RangeRequest>, first: Stored): Promise<void> {
  const request = { ...t.all, ...range, limit: 1 };
  const response = await t.attempt(KV.Range, request);
  if (!(response instanceof GrpcError)) t.check(KV.Range, request, { kvs: [first], more: true }, response);
}

/** The chunks of a RangeStream over the row's keys must add up to these. */
async function expectStreamed(t: Probe, kvs: readonly Stored[]): Promise<void> {
  const stream = new Stream(t, KV.RangeStream, t.all);
  let all = RangeResponse.create();
  try {
    await stream.drain(({ rangeResponse: chunk }) => {
      all = { ...(chunk ?? all), kvs: [...all.kvs, ...(chunk?.kvs ?? [])] };
    });
  } catch (error) {
    // kube-apiserver falls back to Range only on this code, and fails the list on any other.
    const isUnsupported = error instanceof RowEnded && error.status === "unsupported";
    if (!isUnsupported || stream.error?.code === StatusCode.UNIMPLEMENTED) throw error;
    throw new RowEnded("wrong", `${error.message}, expected a response or UNIMPLEMENTED`, error.exchange);
  }
  const header = { revision: atLeast(kvs.at(-1)?.modRevision ?? 0) };
  stream.check({ rangeResponse: { header, kvs, count: kvs.length, more: false } }, { rangeResponse: all });
}

export const RANGE_ROWS: readonly Row[] = [
  row("range.key", "A key is returned with its value and revisions", KUBERNETES, async (t) => {
    const [, b, c] = await createThree(t);
    const header = { revision: atLeast(c.modRevision) };
    await t.call(KV.Range, { key: b.key }, { header, kvs: [b], count: 1, more: false });
  }),
  row("range.missing", "A missing key gives an empty response", KUBERNETES, async (t) => {
    const header = { revision: atLeast((await create(t, "ab")).modRevision) };
    await t.call(KV.Range, { key: t.key("a") }, { header, kvs: [], count: 0 });
  }),
  row("range.prefix", "A prefix selects its live keys and no others", KUBERNETES, async (t) => {
    const [, b, a] = [await create(t, "p"), await create(t, "p/b"), await create(t, "p/a")];
    await create(t, "p0");
    await remove(t, await create(t, "p/c"));
    await t.call(KV.Range, { key: t.key("p/"), rangeEnd: t.key("p0") }, { kvs: [a, b], count: 2, more: false });
  }),
  row("range.interval", "An interval includes its start and excludes its end", {}, async (t) => {
    const [, b, c] = await createThree(t);
    await t.call(KV.Range, { key: b.key, rangeEnd: c.key }, { kvs: [b], count: 1 });
    await t.call(KV.Range, { key: c.key, rangeEnd: b.key }, { kvs: [], count: 0 });
  }),
  row("range.from-key", "A range_end of \\0 has no upper bound", CLUSTER_WIDE, async (t) => {
    const [, b, c] = await createThree(t);
    await t.call(KV.Range, { key: b.key, rangeEnd: "\0", limit: 2 }, { kvs: [b, c] });
  }),
  row("range.byte-order", "Keys are compared as bytes, without collation or wildcards", KUBERNETES, async (t) => {
    const kvs: Stored[] = [];
    for (const name of ["é", "b", "axb/k", "a_b/k", "a-b/k", "a%b/k", "B"]) kvs.unshift(await create(t, name));
    await expectKeys(t, kvs);
    await t.call(KV.Range, { key: t.key("a_b/"), rangeEnd: t.key("a_b0") }, { kvs: kvs.slice(3, 4) });
  }),
  row("range.limit", "A limit sets more, and count still covers the whole range", KUBERNETES, async (t) => {
    const [a, b, c] = await createThree(t);
    await t.call(KV.Range, { ...t.all, limit: 2 }, { kvs: [a, b], more: true, count: 3 });
    await t.call(KV.Range, { ...t.all, limit: 3 }, { kvs: [a, b, c], more: false, count: 3 });
    // A deleted key and an overwritten value take no place in a page, and are not counted.
    await remove(t, a);
    const kvs = [await update(t, b, "newer"), c, ...(await createEach(t, FURTHER_KEYS))];
    const count = kvs.length;
    for (const limit of [1, 2, count - 1, count, count + 1])
      await t.call(KV.Range, { ...t.all, limit }, { kvs: kvs.slice(0, limit), more: limit < count, count });
  }),
  row("range.pages", "A later page at the first page's revision ignores newer writes", KUBERNETES, async (t) => {
    const [a, b, c] = await createThree(t);
    await update(t, b, "newer");
    await remove(t, c);
    await create(t, "aa");
    const page = { ...t.all, revision: c.modRevision, limit: 1 };
    await t.call(KV.Range, { ...page, key: `${a.key}\0` }, { kvs: [b], more: true, count: 2 });
    await t.call(KV.Range, { ...page, key: `${b.key}\0` }, { kvs: [c], more: false, count: 1 });
    // In this list, more than one key follows a page, and their number has changed since its revision.
    const kvs = await createEach(t, FURTHER_KEYS);
    const longer = { ...t.all, revision: (kvs.at(-1) as Stored).modRevision, limit: 2 };
    await createEach(t, ["x", "y"]);
    await remove(t, kvs[1] as Stored);
    for (let from = 0; from < kvs.length; from += longer.limit) {
      const [key, count] = [`${(kvs[from - 1] ?? c).key}\0`, kvs.length - from];
      const expected = { kvs: kvs.slice(from, from + longer.limit), more: count > longer.limit, count };
      await t.call(KV.Range, { ...longer, key }, expected);
    }
  }),
  row("range.revision", "A past revision shows the key as it was", KUBERNETES, async (t) => {
    const first = await create(t, "a");
    const second = await update(t, first, "second");
    const deletedAt = await remove(t, second);
    for (const kv of [first, second]) await t.call(KV.Range, { key: kv.key, revision: kv.modRevision }, { kvs: [kv] });
    await t.call(KV.Range, { key: first.key, revision: deletedAt }, { kvs: [] });
  }),
  row("range.revision-header", "A read of a past revision has the current one in its header", {}, async (t) => {
    const [a, , c] = await createThree(t);
    await t.call(KV.Range, { ...t.all, revision: a.modRevision }, { header: { revision: atLeast(c.modRevision) } });
  }),
  row("range.future-revision", "A future revision is an error", KUBERNETES, (t) =>
    t.rejects(KV.Range, { ...t.all, revision: FAR_FUTURE }, FUTURE_REVISION),
  ),
  row("range.error-code", "An error has etcd's gRPC status code, and not only its text", {}, (t) => {
    const expected = new EtcdError(FUTURE_REVISION.message, StatusCode.OUT_OF_RANGE);
    return t.rejects(KV.Range, { ...t.all, revision: FAR_FUTURE }, expected);
  }),
  row("range.count-only", "count_only returns the count and no keys", KUBERNETES, async (t) => {
    await remove(t, (await createThree(t))[0]);
    await t.call(KV.Range, { ...t.all, countOnly: true }, { kvs: [], count: 2 });
  }),
  row("range.keys-only", "keys_only omits the values", KUBERNETES, async (t) => {
    const kvs = (await createThree(t)).map((kv) => ({ ...kv, value: "" }));
    await t.call(KV.Range, { ...t.all, keysOnly: true }, { kvs, count: 3 });
  }),
  row("range.serializable", "A serializable read is served", {}, async (t) => {
    const a = await create(t, "a");
    await t.given(expectKeys(t, [a]));
    await t.call(KV.Range, { key: a.key, serializable: true }, { kvs: [a] });
  }),
  row("range.sort-key", "A descending sort applies before the limit", {}, async (t) => {
    const [, b, c] = await createThree(t);
    const request = { ...t.all, sortOrder: SortOrder.DESCEND, limit: 2 };
    await t.call(KV.Range, request, { kvs: [c, b], more: true });
    const kvs = await createEach(t, FURTHER_KEYS);
    await t.call(KV.Range, request, { kvs: kvs.slice(-2).reverse(), more: true });
  }),
  row("range.sort-target", "Keys can be sorted by version, revisions and value", {}, async (t) => {
    const [b0, c0, a] = [await create(t, "b"), await create(t, "c"), await create(t, "a", "2")];
    const c1 = await update(t, c0, "x");
    const [c, b] = [await update(t, c1, "1"), await update(t, b0, "3")];
    const sorted = (sortTarget: SortTarget, sortOrder: SortOrder, kvs: readonly Stored[]): Promise<unknown> =>
      t.call(KV.Range, { ...t.all, sortTarget, sortOrder }, { kvs });
    await sorted(SortTarget.CREATE, SortOrder.ASCEND, [b, c, a]);
    await sorted(SortTarget.MOD, SortOrder.ASCEND, [a, c, b]);
    await sorted(SortTarget.VALUE, SortOrder.ASCEND, [c, a, b]);
    await sorted(SortTarget.VERSION, SortOrder.DESCEND, [c, b, a]);
    // So far, the versions have had the order of the keys.
    const d = await create(t, "d", "0");
    await sorted(SortTarget.VERSION, SortOrder.DESCEND, [
      await update(t, await update(t, b, "4"), "5"),
      c,
      await update(t, a, "6"),
      d,
    ]);
    await expectFirst(t, { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND }, d);
  }),
  row("range.revision-filters", "Bounds on the create and mod revision filter keys, but not count", {}, async (t) => {
    const [first, b, c] = await createThree(t);
    const a = await update(t, first, "newer");
    await t.call(KV.Range, { ...t.all, minModRevision: c.modRevision }, { kvs: [a, c], count: 3 });
    await t.call(KV.Range, { ...t.all, maxModRevision: b.modRevision }, { kvs: [b], count: 3 });
    await t.call(KV.Range, { ...t.all, minCreateRevision: c.modRevision }, { kvs: [c], count: 3 });
    await t.call(KV.Range, { ...t.all, maxCreateRevision: b.modRevision }, { kvs: [a, b], count: 3 });
    const [d] = await createEach(t, ["d", "e"]);
    await expectFirst(t, { minCreateRevision: a.modRevision + 1 }, d as Stored);
  }),
  row("range.empty-key", "An empty key is an error", CLUSTER_WIDE, (t) => t.rejects(KV.Range, {}, NO_KEY)),
  row("range.stream", "RangeStream returns the range in chunks", { kubernetes: "optional", since: 7 }, async (t) => {
    const kvs: Stored[] = [];
    for (const count of STREAMED_KEYS) {
      while (kvs.length < count) kvs.push(await create(t, `k${10 + kvs.length}`));
      await expectStreamed(t, kvs);
    }
  }),
];
