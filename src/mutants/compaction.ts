/** A mutation in which compaction deletes too much. */
import { getOrAdd } from "../base/get-or-add.ts";
import { type MemberStorage, storageWith } from "../etcd/member/storage.ts";

type Buffer = MemberStorage["buffer"];
type Bucket = Parameters<Buffer["delete"]>[0];

/** Whenever a revision is deleted from the key bucket, also deletes the next one. */
export function compactsTooMuch(storage: MemberStorage): MemberStorage {
  const greedy = new WeakMap<Buffer, Buffer>();
  return {
    ...storageWith(storage, {}),
    get buffer() {
      const { buffer } = storage;
      return getOrAdd(greedy, buffer, () => greedyBuffer(buffer));
    },
  };
}

function greedyBuffer(buffer: Buffer): Buffer {
  return new Proxy(buffer, {
    get: (target, name) => {
      if (name === "delete") return (bucket: Bucket, key: Uint8Array) => deleteTwo(target, bucket, key);
      const found: unknown = Reflect.get(target, name, target);
      return typeof found === "function" ? found.bind(target) : found;
    },
  });
}

function deleteTwo(buffer: Buffer, bucket: Bucket, key: Uint8Array): void {
  const next = bucket === "key" ? buffer.range(bucket, { from: key, limit: 2 })[1] : undefined;
  buffer.delete(bucket, key);
  if (next !== undefined) buffer.delete(bucket, next.key);
}
