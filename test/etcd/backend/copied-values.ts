/** Reads values through `copyValues`. */
import type { Bucket, BucketReader } from "../../../src/etcd/backend/backend.ts";
import { copyValues } from "../../../src/etcd/backend/copy-values.ts";

/** Returns each key's value, or null. The target leaves gaps between values, and replaces its buffer for each. */
export function copiedValues(reader: BucketReader, bucket: Bucket, keys: readonly Uint8Array[]): (Uint8Array | null)[] {
  const values: (Uint8Array | null)[] = [];
  let start = 0;
  const target = {
    bytes: Buffer.alloc(0),
    place(length: number): number {
      start = this.bytes.length + 3;
      this.bytes = Buffer.concat([this.bytes, Buffer.alloc(3 + length, 0xaa)]);
      return start;
    },
  };
  copyValues(reader, bucket, target, (copier) => {
    for (const key of keys) values.push(copier.copy(key, null, 0) ? target.bytes.subarray(start) : null);
  });
  return values;
}
