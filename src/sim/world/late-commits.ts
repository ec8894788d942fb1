/** Makes the commits of the in-memory backend visible after a delay, and its defragmentation last, as in LMDB. */
import type { Clock } from "../../env/clock.ts";
import type { Backend } from "../../etcd/backend/backend.ts";

/** Until a commit is visible, only the write buffer has its changes, and a full buffer holds up the apply loop. */
export function withLateCommits(backend: Backend, clock: Clock, delayMs: () => number): Backend {
  const delay = (): Promise<void> => new Promise((resolve) => clock.after(delayMs(), resolve));
  return {
    get base() {
      return backend.base;
    },
    get sizeBytes() {
      return backend.sizeBytes;
    },
    get sizeInUseBytes() {
      return backend.sizeInUseBytes;
    },
    get: (bucket, key) => backend.get(bucket, key),
    peek: (bucket, key) => backend.peek(bucket, key),
    range: (bucket, range) => backend.range(bucket, range),
    scan: (bucket, range, visit) => backend.scan(bucket, range, visit),
    commit: (changes, base) => {
      const committed = delay().then(() => backend.commit(changes, base));
      return { visible: committed.then(({ visible }) => visible), durable: committed.then(({ durable }) => durable) };
    },
    view: () => backend.view(),
    copyTo: (name) => backend.copyTo(name),
    defragment: () => delay().then(() => backend.defragment()),
    close: () => backend.close(),
  };
}
