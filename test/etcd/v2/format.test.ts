/** The first format of v2 log entries and records stays readable. Never regenerate the fixture. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { V2Store } from "../../../src/etcd/v2/store.ts";
import { InternalRaftRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { V2Action } from "../../../src/proto/gen/v2pb.ts";

/** Five entries, and the records of the `meta` bucket after them, all in hex. */
const fixture: { entries: string[]; records: Record<string, string> } = JSON.parse(
  readFileSync("test/etcd/v2/first-format.json", "utf8"),
);

function keysOf(buckets: MemoryBuckets): readonly string[] {
  return buckets.range("meta", {}).map(({ key }) => Buffer.from(key).toString("hex"));
}

test("stored records and replayed entries give the same store", async () => {
  const buckets = new MemoryBuckets();
  for (const [key, value] of Object.entries(fixture.records))
    buckets.put("meta", Buffer.from(key, "hex"), Buffer.from(value, "hex"));
  const [loaded, replayed] = [new V2Store(), new V2Store()];
  await loaded.load(buckets, async () => {});
  const written = new MemoryBuckets();
  await replayed.load(written, async () => {});
  for (const entry of fixture.entries)
    replayed.apply(InternalRaftRequest.decode(Buffer.from(entry, "hex")).v2 ?? assert.fail("not a v2 entry"));
  assert.deepEqual(keysOf(written), keysOf(buckets), "a stored record is found again under its key");
  const file = {
    key: "/d/f",
    value: "\xff",
    dir: false,
    expiresMs: 1_700_000_005_000,
    createdIndex: 4,
    modifiedIndex: 5,
  };
  for (const store of [loaded, replayed]) {
    assert.deepEqual([store.find("/d/f"), store.tree.get("/q"), store.members], [file, null, ["a1", "b2"]]);
    assert.equal(store.tree.get("/d")?.expiresMs, 1_700_000_009_000);
    assert.deepEqual([store.history.index, store.history.at(7)?.action], [8, V2Action.DELETE]);
  }
  for (let index = 4; index <= 8; index++) assert.deepEqual(loaded.history.at(index), replayed.history.at(index));
});
