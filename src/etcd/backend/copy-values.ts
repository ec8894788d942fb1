/** Copies many values from any reader into one buffer. */
import type { Bucket, BucketReader, ValueCopier, ValueTarget } from "./backend.ts";

/** Like `BucketReader.copyValues`, also for a reader that lacks it. */
export function copyValues(
  reader: BucketReader,
  bucket: Bucket,
  target: ValueTarget,
  read: (copier: ValueCopier) => void,
): void {
  if (reader.copyValues === undefined)
    read({ copy: (key) => placeValue(target, reader.peek(bucket, key)), copyFrom: () => false, prefetch() {} });
  else reader.copyValues(bucket, target, read);
}

/** Appends `value` to the target. Returns false if it is null. */
export function placeValue(target: ValueTarget, value: Uint8Array | null): boolean {
  if (value === null) return false;
  const at = target.place(value.length);
  target.bytes.set(value, at);
  return true;
}
