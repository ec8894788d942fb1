/** Each start number is far above the previous one, despite clock jumps and power loss. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { WalError } from "../../../src/etcd/wal/segment.ts";
import { takeStartNumber } from "../../../src/etcd/wal/start-number.ts";
import { MemoryDisk } from "../../support/disk.ts";

test("setting the clock back does not lower the start number", async () => {
  const disk = new MemoryDisk();
  const first = await takeStartNumber(disk, 1_700_000_000_000);
  assert.equal(first, 1_700_000_000_000_000);
  const second = await takeStartNumber(disk, 1_600_000_000_000);
  assert.ok(second >= first + 2 ** 32);
  assert.equal(await takeStartNumber(disk, 1_800_000_000_000), 1_800_000_000_000_000);
});

test("start numbers keep increasing across a power loss at any step", async () => {
  for (let seed = 0; seed < 300; seed++) {
    const rng = new Prng(seed);
    let disk = new MemoryDisk();
    let last = 0;
    for (let start = 0; start < 6; start++) {
      const callsLeft = rng.below(8);
      let calls = 0;
      disk.before = () => {
        if (++calls > callsLeft) throw new Error("power is gone");
      };
      const number = await takeStartNumber(disk, rng.below(10_000)).catch((error: Error) => {
        assert.equal(error.message, "power is gone", `seed ${seed}`);
        return null;
      });
      if (number !== null) {
        assert.ok(number > last, `seed ${seed}: ${number} after ${last}`);
        last = number;
      }
      disk = disk.crash(() => rng.float() < 0.5);
    }
  }
});

test("a file that is not a number is rejected", async () => {
  const disk = new MemoryDisk();
  disk.put("start-number", Buffer.from("17e5\n"));
  await assert.rejects(takeStartNumber(disk, 1), WalError);
});
