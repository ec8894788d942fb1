/** A mutation that loses data while installing a snapshot. */
import { type MemberStorage, storageWith } from "../etcd/member/storage.ts";

/** Deletes the latest revision from each installed snapshot. */
export function losesNewest(storage: MemberStorage): MemberStorage {
  return storageWith(storage, {
    async install(record) {
      await storage.install(record);
      // Discard the index that was built from the intact snapshot.
      storage.takeLoader?.();
      let newest: Uint8Array | null = null;
      storage.buffer.scan("key", {}, (revision) => {
        newest = revision;
      });
      if (newest !== null) storage.buffer.delete("key", newest);
    },
  });
}
