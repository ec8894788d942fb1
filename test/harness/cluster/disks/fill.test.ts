/** Filling a simulated disk to its last byte. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fillUp } from "../../../../src/harness/cluster/disks/fill.ts";

/** A disk with `free` bytes of space. Another `later` bytes are freed at the first single-byte write. */
function disk(free: number, later = 0): { write(zeros: Uint8Array): Promise<number>; writes: number; free: number } {
  let isFreed = false;
  return {
    writes: 0,
    free,
    async write({ length }) {
      this.writes++;
      if (length === 1 && !isFreed) {
        isFreed = true;
        this.free += later;
      }
      const written = Math.min(length, this.free);
      this.free -= written;
      return written;
    },
  };
}

test("a disk is filled to its last byte", async () => {
  for (const free of [0, 1, 4095, 4096, 5 * 1024 * 1024, 5 * 1024 * 1024 + 4097]) {
    const full = disk(free);
    assert.equal(await fillUp((zeros) => full.write(zeros)), free);
    assert.equal(full.free, 0);
  }
});

test("space that is freed at the end is not filled byte by byte", async () => {
  const later = 200 * 1024 * 1024;
  const full = disk(10_000, later);
  assert.equal(await fillUp((zeros) => full.write(zeros)), 10_000 + later);
  assert.ok(full.writes < 15_000, `${full.writes} writes`);
});
