import assert from "node:assert/strict";
import { test } from "node:test";
import { flushedShare, flushesDone } from "../../../../src/harness/series/compare/flushes.ts";
import { unsynced } from "../../../../src/harness/series/compare/syncs.ts";

test("flushes of all disks count, and kernels that count none say nothing", () => {
  const disk = "254 0 vda 75474 23970 1970962 15891 13128 108160 2807248 52565 0 14268 74074 7253 76 248888 4833";
  assert.equal(flushesDone(`   7 0 loop0${" 0".repeat(17)}\n ${disk} 439 784\n ${disk} 16 784\n`), 455);
  assert.equal(flushesDone(` ${disk}\n`), null);
  assert.equal(flushesDone(""), null);
});

/** Each put flushes so often by itself; others flush the disk, too, while every `others`-th of them is under way. */
async function putsWith(flushes: number, others: number): Promise<number> {
  let done = 1000;
  let puts = 0;
  const put = async (): Promise<void> => {
    done += flushes + (puts++ % others === 0 ? 3 : 0);
  };
  return await flushedShare(put, () => done);
}

test("a server that syncs has a flush in every put; one that does not is found beside others that do", async () => {
  assert.equal(await putsWith(1, 7), 1);
  assert.equal(unsynced(1), null);
  const careless = await putsWith(0, 2);
  assert.ok(careless < 1, String(careless));
  assert.match(unsynced(careless) ?? "", /^acknowledges puts before they are synced: .* for \d+ % of them$/);
  assert.equal(unsynced(null), null);
});
