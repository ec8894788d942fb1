/** Streams a bbolt file from sorted buckets, without holding the file in memory or on disk. */
import { assert } from "../../base/assert.ts";
import { BUCKET_BYTES, encodeMeta, PAGE_HEADER_BYTES, PAGE_KIND } from "./format.ts";
import { PAGE_BYTES, PageSequence, TreeWriter } from "./tree.ts";

/** Adds a row, which is a key of `keyBytes` followed by its value. The bytes need only be valid during the call. */
export type AddRow = (row: Uint8Array, keyBytes: number) => void;

export interface BoltBucket {
  readonly name: string;
  /**
   * Adds all rows in key order, and yields after each slice of them. It is called twice and must add the same rows both
   * times. With `sizesOnly`, only the lengths of the values are used.
   */
  rows(add: AddRow, sizesOnly: boolean): AsyncIterable<void> | Iterable<void>;
}

export interface BoltFile {
  readonly bytes: number;
  /** Streams the whole file. Call it once. */
  read(): AsyncGenerator<Uint8Array>;
}

/**
 * Returns a bbolt file that is generated while it is read. The meta pages come first and hold the page count, so a
 * first pass counts pages from the row sizes, and a second pass writes them.
 */
export async function boltFileOf(buckets: readonly BoltBucket[]): Promise<BoltFile> {
  const ordered = [...buckets].sort((a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name)));
  const counted = new PageSequence(false);
  let root = 0;
  for await (const done of writeBuckets(ordered, counted, true)) root = done;
  const { count: pages } = counted;
  return {
    bytes: pages * PAGE_BYTES,
    async *read() {
      // Both meta pages describe the same state; bbolt uses the one with the higher transaction id.
      for (const number of [0, 1]) yield metaPage(number, root, pages);
      const sequence = new PageSequence(true);
      let writtenRoot = 0;
      for await (writtenRoot of writeBuckets(ordered, sequence, false)) yield* sequence.take();
      assert(sequence.count === pages && writtenRoot === root, "both passes see the same rows", {
        counted: pages,
        written: sequence.count,
      });
    },
  };
}

/**
 * Writes each bucket's tree, then the tree of bucket names. Yields 0 after each slice of rows, and finally the root's
 * page id.
 */
async function* writeBuckets(
  buckets: readonly BoltBucket[],
  pages: PageSequence,
  sizesOnly: boolean,
): AsyncGenerator<number> {
  const names = new TreeWriter(pages);
  for (const { name, rows } of buckets) {
    const tree = new TreeWriter(pages);
    for await (const _ of rows((row, keyBytes) => tree.add(row, keyBytes), sizesOnly)) yield 0;
    const bucket = Buffer.alloc(BUCKET_BYTES);
    bucket.writeBigUInt64LE(BigInt(tree.finish()));
    const key = Buffer.from(name);
    names.add(Buffer.concat([key, bucket]), key.length, true);
  }
  yield names.finish();
}

function metaPage(number: number, root: number, pages: number): Uint8Array {
  const page = Buffer.alloc(PAGE_BYTES);
  page.writeBigUInt64LE(BigInt(number), 0);
  page.writeUInt16LE(PAGE_KIND.meta, 8);
  const meta = encodeMeta({ pageBytes: PAGE_BYTES, root, pages, transaction: BigInt(2 - number) });
  page.set(meta, PAGE_HEADER_BYTES);
  return page;
}
