import assert from "node:assert/strict";
import { test } from "node:test";
import { fillUp } from "../../../../src/harness/cluster/disks/fill.ts";

/** A disk with so much room, and more when the first single byte is written. */
function disk(room: number, later = 0): { write(zeros: Uint8Array): Promise<number>; writes: number; room: number } {
  let isFreed = false;
  return {
    writes: 0,
    room,
    async write({ length }) {
      this.writes++;
      if (length === 1 && !isFreed) {
        isFreed = true;
        this.room += later;
      }
      const written = Math.min(length, this.room);
      this.room -= written;
      return written;
    },
  };
}

test("a disk is filled to its last byte", async () => {
  for (const room of [0, 1, 4095, 4096, 5 * 1024 * 1024, 5 * 1024 * 1024 + 4097]) {
    const full = disk(room);
    assert.equal(await fillUp((zeros) => full.write(zeros)), room);
    assert.equal(full.room, 0);
  }
});

test("room that comes up at the end is not filled byte by byte", async () => {
  const later = 200 * 1024 * 1024;
  const full = disk(10_000, later);
  assert.equal(await fillUp((zeros) => full.write(zeros)), 10_000 + later);
  assert.ok(full.writes < 15_000, `${full.writes} writes`);
});
