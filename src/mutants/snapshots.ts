/** A member that was sent the whole state, and has not kept all of it. */
import { type MemberStorage, storageWith } from "../etcd/member/storage.ts";

/** The newest change is gone when the store is opened. */
export function losesNewest(storage: MemberStorage): MemberStorage {
  return storageWith(storage, {
    async install(record) {
      await storage.install(record);
      let newest: Uint8Array | null = null;
      storage.buffer.scan("key", {}, (revision) => {
        newest = revision;
      });
      if (newest !== null) storage.buffer.delete("key", newest);
    },
  });
}
