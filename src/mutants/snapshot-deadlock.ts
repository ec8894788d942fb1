/**
 * A server that hangs if it installs a snapshot while it is compacting.
 *
 * etcd-ts compacts a small store within milliseconds, whatever its flags say. So that the same plans find this bug in
 * both stores, a compaction here counts as unfinished for as long as Go etcd would pause between its batches.
 */
import { withMethods } from "../base/with-methods.ts";
import type { Clock } from "../env/clock.ts";
import type { WriteBuffer } from "../etcd/backend/write-buffer.ts";
import { type MemberStorage, storageWith } from "../etcd/member/storage.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";

const DEFAULT_BATCH_LIMIT = 1000;
const BATCH_PAUSE_MS = 10;
const FINISHED = Buffer.from("finishedCompactRev");

export function snapshotDeadlock(flags: readonly string[]): MutationHooks {
  const batchLimit = Number(/compaction-batch-limit[= ](\d+)/.exec(flags.join(" "))?.[1]) || DEFAULT_BATCH_LIMIT;
  return { member: (options) => ({ ...options, storage: deadlocking(options.storage, options.clock, batchLimit) }) };
}

function deadlocking(storage: MemberStorage, clock: Clock, batchLimit: number): MemberStorage {
  let compactsUntilMs = 0;
  const isCompacting = (): boolean => clock.monotonicMs() < compactsUntilMs;

  /** Withholds the record of a compaction's end, so that a member that is killed before then resumes it. */
  const finishingLate = (real: WriteBuffer): WriteBuffer => {
    let withheld: Uint8Array | null = null;
    const finishIfDue = (): void => {
      if (withheld === null || isCompacting()) return;
      real.put("meta", FINISHED, withheld);
      withheld = null;
    };
    return withMethods(real, {
      put(bucket, key, value) {
        if (bucket === "meta" && FINISHED.equals(key)) {
          const pauses = Math.floor(countVersions(real) / batchLimit);
          compactsUntilMs = Math.max(compactsUntilMs, clock.monotonicMs()) + pauses * BATCH_PAUSE_MS;
          withheld = value;
        } else real.put(bucket, key, value);
        finishIfDue();
      },
      applied(...args) {
        finishIfDue();
        return real.applied(...args);
      },
    });
  };

  let buffer = finishingLate(storage.buffer);
  return {
    ...storageWith(storage, {}),
    get buffer() {
      return buffer;
    },
    async install(record) {
      if (isCompacting()) await new Promise(() => {});
      await storage.install(record);
      buffer = finishingLate(storage.buffer);
    },
  };
}

function countVersions(buffer: WriteBuffer): number {
  let count = 0;
  buffer.scan("key", {}, () => {
    count++;
  });
  return count;
}
