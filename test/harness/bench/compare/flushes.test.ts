/** The sync probe, with fake disk statistics. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { flushedShare, flushesDone } from "../../../../src/harness/bench/compare/flushes.ts";
import { unsynced } from "../../../../src/harness/bench/compare/syncs.ts";

test("flushes are summed over all disks, and are unknown if the kernel does not count them", () => {
  const disk = "254 0 vda 75474 23970 1970962 15891 13128 108160 2807248 52565 0 14268 74074 7253 76 248888 4833";
  assert.equal(flushesDone(`   7 0 loop0${" 0".repeat(17)}\n ${disk} 439 784\n ${disk} 16 784\n`), 455);
  assert.equal(flushesDone(` ${disk}\n`), null);
  assert.equal(flushesDone(""), null);
});

/** Each put causes `flushes` flushes. Other processes also flush the disk during every `others`-th put. */
async function putsWith(flushes: number, others: number): Promise<number> {
  let done = 1000;
  let puts = 0;
  const put = async (): Promise<void> => {
    done += flushes + (puts++ % others === 0 ? 3 : 0);
  };
  return await flushedShare(put, () => done);
}

test("a server that does not sync is detected even while other processes flush the disk", async () => {
  assert.equal(await putsWith(1, 7), 1);
  assert.equal(unsynced({ flushed: 1 }), null);
  const withoutSyncs = await putsWith(0, 2);
  assert.ok(withoutSyncs < 1, String(withoutSyncs));
  assert.match(
    unsynced({ flushed: withoutSyncs }) ?? "",
    /^acknowledges puts before they are synced: .* for \d+ % of them$/,
  );
  assert.equal(unsynced({ flushed: null }), null);
});

test("a disk that other processes flush all the time proves nothing", async () => {
  let [done, puts] = [0, 0];
  const put = async (): Promise<void> => void puts++;
  assert.equal(
    await flushedShare(
      put,
      () => done++,
      () => puts === 20,
    ),
    null,
  );
});

test("a probe whose time is up before any flush has shown nothing", async () => {
  let puts = 0;
  const put = async (): Promise<void> => void puts++;
  assert.equal(
    await flushedShare(
      put,
      () => 0,
      () => puts === 2,
    ),
    null,
  );
});
