/**
 * HashKV and the hashes of compactions against the reference model, in stores that are large enough for the hash to
 * walk the index in slices, to meet false positives of its filter, and to fold its input.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import type { RevisionHash } from "../../../src/etcd/mvcc/hash.ts";
import { keyRange } from "../../../src/etcd/mvcc/key.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { ReferenceStore } from "../../support/reference-store.ts";

const KEYS = 300;
const ROUNDS = 12;
const NO_END = new Uint8Array(0);

/** A store and its model, which get the same random writes. */
class Stores {
  readonly model = new ReferenceStore();
  readonly store: MvccStore;
  readonly prng: Prng;

  constructor(seed: number, scanLimit: number) {
    this.prng = new Prng(seed);
    const knobs = { ...KNOBS, scan: { ...KNOBS.scan, limit: scanLimit }, compactionStep: { keys: 20, changes: 5 } };
    this.store = new MvccStore(new MemoryBuckets(), { knobs });
  }

  /** Writes one revision. Key 0 is hot, so it can have more obsolete versions than a slice of the walk. */
  write(): void {
    const { prng, model, store } = this;
    const keys = new Set([0, prng.below(KEYS), prng.below(KEYS)].slice(prng.below(3)));
    for (const key of [...keys].map((number) => `key ${number}`)) {
      if (prng.below(4) === 0) {
        model.delete(key);
        store.deleteRange(keyRange(Buffer.from(key), NO_END));
      } else {
        const value = "v".repeat(prng.below(60));
        model.put(key, value, 0n);
        store.put(Buffer.from(key), Buffer.from(value), 0n);
      }
    }
    model.commit();
    store.commit();
  }

  /** Between the slices of a hash, the store is written and compacted. */
  readonly pause = async (): Promise<void> => {
    if (this.prng.below(8) === 0) this.write();
    this.store.compactStep();
  };

  /** A revision that is above the compacted one. */
  readableRevision(): number {
    const { revision, compacted } = this.model;
    return revision - this.prng.below(revision - Math.max(compacted, 1));
  }
}

for (const scanLimit of [1, 4, KNOBS.scan.limit])
  test(`hashes match the model during writes and unfinished compactions, in slices of ${scanLimit}`, async () => {
    const stores = new Stores(scanLimit, scanLimit);
    const { model, store, pause } = stores;
    for (let round = 0; round < ROUNDS; round++) {
      for (let write = 0; write < 100; write++) stores.write();
      while (store.compactStep());
      const compacted = stores.readableRevision();
      const ofCompaction = model.hash(compacted);
      model.compact(compacted);
      store.compact(compacted);
      assert.equal((await store.compactionHash(compacted, pause))?.hash, ofCompaction, `round ${round}`);
      for (const revision of [compacted, model.revision, stores.readableRevision()]) {
        const expected = model.hash(revision);
        const { hash } = (await store.hashByRevision(revision, pause)) as RevisionHash;
        assert.equal(hash, expected, `round ${round}, revision ${revision}`);
      }
    }
  });
