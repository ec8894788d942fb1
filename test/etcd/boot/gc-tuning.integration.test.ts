/** V8 silently accepts unknown and obsolete flags, so these tests check their effect in V8's own GC traces. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { heapGrowingPercent } from "../../../src/etcd/boot/gc-tuning.ts";

const COLLECTOR: string = new URL("../../../src/etcd/boot/gc-tuning.js", import.meta.url).href;
const MEBIBYTE = 1024 * 1024;
/**
 * Upper bound for V8's young generation: both semi-spaces, plus a page for allocations during a collection. By default
 * V8 would grow it to 32 MiB.
 */
const YOUNG_MAX_BYTES = 8 * MEBIBYTE;
const COLLECTIONS_MIN = 20;

/** A script whose objects survive their first collections, as written data does. */
const ALLOCATE = `
  import { getHeapSpaceStatistics } from "node:v8";
  let largest = 0;
  let kept = [];
  for (let i = 0; i < 400_000; i++) {
    kept.push({ number: i, list: [i, i + 1, i + 2, i + 3], text: String(i) });
    if (kept.length > 50_000) kept = kept.slice(25_000);
    if (i % 1000 !== 0) continue;
    await betweenSteps();
    const { space_size } = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
    largest = Math.max(largest, space_size);
  }
  // Use stderr, because V8's trace goes to stdout.
  console.error(largest);
`;

interface Collected {
  /** The largest observed size of the young generation. */
  readonly youngBytes: number;
  /** For each scavenge, whether its trace is consistent with a single thread. */
  readonly singleThreaded: readonly boolean[];
}

function collect(first: string, betweenSteps = "() => {}"): Collected {
  const script = `${first}\nconst betweenSteps = ${betweenSteps};\n${ALLOCATE}`;
  // While V8 14 marks the old generation, it adds pages to the young one instead of scavenging. How many depends on how
  // soon the marking thread gets a core, and not on the flags under test.
  const flags = ["--no-incremental-marking", "--trace-gc", "--trace-parallel-scavenge"];
  const args = [...flags, "--input-type=module", "-e", script];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", maxBuffer: 64 * MEBIBYTE });
  assert.equal(status, 0, stderr);
  return { youngBytes: Number(stderr), singleThreaded: collectionsIn(stdout) };
}

/**
 * Parses a GC trace. Before each scavenge's line, every thread reports the bytes it moved. In V8 14 a single thread may
 * report twice, cumulatively, so non-decreasing counts mean one thread. Counts from several threads go up and down.
 */
function collectionsIn(trace: string): readonly boolean[] {
  const collections = trace.split(/: Scavenge /).slice(0, -1);
  return collections.map((lines) => {
    const reports = [...lines.matchAll(/ copied=(\d+) promoted=(\d+)/g)].map(([, ...moved]) => moved.map(Number));
    const goesUp = (which: number): boolean =>
      reports.every((moved, i) => i === 0 || (moved[which] ?? 0) >= (reports[i - 1]?.[which] ?? 0));
    return reports.length > 0 && goesUp(0) && goesUp(1);
  });
}

test("the young generation stays small, however much survives, and scavenges are single-threaded", () => {
  const { youngBytes, singleThreaded } = collect(`
    import { keepCollectionsShort } from ${JSON.stringify(COLLECTOR)};
    keepCollectionsShort();`);
  assert.ok(youngBytes > 0 && youngBytes <= YOUNG_MAX_BYTES, `${youngBytes} bytes`);
  assert.ok(singleThreaded.length >= COLLECTIONS_MIN, `${singleThreaded.length} collections were seen`);
  assert.deepEqual(new Set(singleThreaded), new Set([true]));
});

test("between turns of the event loop, the young generation grows to two semi-spaces of 8 MiB and no further", () => {
  const { youngBytes } = collect(
    `import { keepCollectionsShort } from ${JSON.stringify(COLLECTOR)};
    keepCollectionsShort();`,
    "() => new Promise(setImmediate)",
  );
  assert.ok(youngBytes > YOUNG_MAX_BYTES && youngBytes <= 17 * MEBIBYTE, `${youngBytes} bytes`);
});

test("without the flags, V8 grows the young generation", () => {
  assert.ok(collect("").youngBytes > YOUNG_MAX_BYTES);
});

/** The heap's room to grow after the last major collection of a script that keeps 80 MB of buffers, as a Raft log. */
function roomBytes(first: string): number {
  const script = `${first}
    const kept = [];
    for (let i = 0; i < 4000; i++) {
      kept[i % 800] = Buffer.allocUnsafeSlow(100_000);
      await new Promise(setImmediate);
    }`;
  // Without background threads, the collections do not depend on when those get a core.
  const args = ["--single-threaded-gc", "--trace-gc", "--trace-gc-verbose", "--input-type=module", "-e", script];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(status, 0, stderr);
  const limits = [...stdout.matchAll(/\[HeapController\] Limit: old size: (\d+) KB, new limit: (\d+) KB/g)];
  const [, size, limit] = limits.at(-1) ?? assert.fail("V8 traced no limit");
  return (Number(limit) - Number(size)) * 1024;
}

test("under frequent collections of buffers, a small heap gets about 64 MiB of room, and far less by default", () => {
  const tuned = roomBytes(`
    import { keepMajorCollectionsRare } from ${JSON.stringify(COLLECTOR)};
    keepMajorCollectionsRare(Infinity);`);
  assert.ok(tuned > 48 * MEBIBYTE, `${tuned} bytes`);
  assert.ok(roomBytes("") < tuned - 24 * MEBIBYTE);
});

test("V8 keeps its own limit unless collections are frequent, the heap is small and the buffers are large", () => {
  const busy = { isFrequent: true, heapBytes: 16 * MEBIBYTE, bufferBytes: 64 * MEBIBYTE };
  assert.equal(heapGrowingPercent(busy), 400);
  assert.equal(heapGrowingPercent({ ...busy, isFrequent: false }), 0);
  assert.equal(heapGrowingPercent({ ...busy, heapBytes: 33 * MEBIBYTE }), 0);
  assert.equal(heapGrowingPercent({ ...busy, bufferBytes: 63 * MEBIBYTE }), 0);
});
