/**
 * etcd's Hash RPC: CRC-32C over every bucket's name, keys and values. Backends with equal contents have equal hashes.
 */
import { bytesAfter } from "../../base/bytes.ts";
import { Crc32cOfParts } from "../../base/crc32c.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { BUCKETS, type BucketReader } from "./backend.ts";

/**
 * Hashes in slices and awaits `pause` between them, so concurrent writes may or may not be included. Resolves with null
 * if `pause` returns false, which means that the backend was closed or replaced.
 */
export async function hashBuckets(
  reader: Pick<BucketReader, "scan">,
  pause: () => Promise<boolean>,
  slice: Knobs["scan"] = KNOBS.scan,
): Promise<number | null> {
  const hash = new Crc32cOfParts();
  for (const bucket of BUCKETS) {
    hash.add(Buffer.from(bucket));
    let from: Uint8Array = new Uint8Array(0);
    for (;;) {
      const last = reader.scan(bucket, { from, ...slice }, (key, value) => {
        hash.add(key);
        hash.add(value);
      });
      if (last === null) break;
      from = bytesAfter(last);
      if (!(await pause())) return null;
    }
  }
  return hash.value();
}
