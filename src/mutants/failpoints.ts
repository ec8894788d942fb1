/**
 * Failpoints for etcd-ts, under the names of their counterparts in Go etcd. They wrap the server's components, so the
 * production entry point has none of this code.
 */
import { withMethods } from "../base/with-methods.ts";
import type { Backend, Change } from "../etcd/backend/backend.ts";
import { CORRECT_BACKEND } from "../etcd/backend/mutation-points.ts";
import { CORRECT_MEMBER } from "../etcd/member/mutation-points.ts";
import type { MemberOptions } from "../etcd/member/options.ts";
import { type MemberStorage, storageWith } from "../etcd/member/storage.ts";
import type { Entry, Message } from "../etcd/model.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";

export const FAILPOINT_NAMES = [
  "beforeCommit",
  "afterCommit",
  "commitBeforePreCommitHook",
  "commitAfterPreCommitHook",
  "beforeStartDBTxn",
  "afterStartDBTxn",
  "beforeWritebackBuf",
  "afterWritebackBuf",
  "raftBeforeSave",
  "raftAfterSave",
  "raftBeforeLeaderSend",
  "raftBeforeFollowerSend",
  "beforeSendWatchResponse",
  "compactBeforeCommitScheduledCompact",
  "compactAfterCommitScheduledCompact",
  "compactBeforeSetFinishedCompact",
  "compactAfterSetFinishedCompact",
  "compactBeforeCommitBatch",
  "compactAfterCommitBatch",
  "defragBeforeCopy",
  "defragBeforeRename",
  "raftBeforeSaveSnap",
  "raftAfterSaveSnap",
  "raftBeforeApplySnap",
  "raftAfterApplySnap",
  "raftAfterWALRelease",
  "applyBeforeOpenSnapshot",
  "beforeApplyOneConfChange",
] as const;
type Point = (typeof FAILPOINT_NAMES)[number];

/** Called when the server reaches these points. It blocks or ends the process if one of them is armed. */
export type Reach = (...points: readonly Point[]) => void;

/** The points before and after a commit that contains a part of a compaction. */
const COMPACTION_POINTS: readonly (readonly [(change: Change) => boolean, Point, Point])[] = [
  [isMeta("scheduledCompactRev"), "compactBeforeCommitScheduledCompact", "compactAfterCommitScheduledCompact"],
  [({ bucket, value }) => bucket === "key" && value === null, "compactBeforeCommitBatch", "compactAfterCommitBatch"],
  [isMeta("finishedCompactRev"), "compactBeforeSetFinishedCompact", "compactAfterSetFinishedCompact"],
];

/** Adds the failpoints underneath a mutant's own hooks. */
export function withFailpoints(hooks: MutationHooks, reach: Reach): MutationHooks {
  const { member: broken = (options) => options, backend = CORRECT_BACKEND } = hooks;
  // The store is opened before the member exists, and after that only to install a snapshot.
  let hasMember = false;
  return {
    ...hooks,
    backend: { ...backend, beforeRename: () => reach("defragBeforeRename") },
    async openStore(open) {
      if (hasMember) reach("applyBeforeOpenSnapshot");
      return backendPoints(await open(), reach);
    },
    member(options) {
      hasMember = true;
      return memberPoints(broken({ ...options, storage: storagePoints(options.storage, reach) }), reach);
    },
  };
}

function isMeta(name: string): (change: Change) => boolean {
  const wanted = Buffer.from(name);
  return ({ bucket, key }) => bucket === "meta" && wanted.equals(key);
}

function backendPoints(backend: Backend, reach: Reach): Backend {
  return withMethods(backend, {
    commit(changes, base) {
      const all = [...changes];
      const parts = COMPACTION_POINTS.filter(([isPart]) => all.some(isPart));
      // One LMDB transaction holds the changes and the applied index, so Go etcd's steps before a commit are one here.
      reach("beforeStartDBTxn", "commitBeforePreCommitHook", "commitAfterPreCommitHook", "beforeCommit");
      reach(...parts.map(([, before]) => before));
      const { visible, durable } = backend.commit(changes, base);
      reach("afterStartDBTxn");
      const after = durable.then(() => reach("afterCommit", ...parts.map(([, , point]) => point)));
      // As with `durable`, a failure must not crash the process if nothing awaits it.
      after.catch(() => undefined);
      return { visible, durable: after };
    },
    defragment() {
      reach("defragBeforeCopy");
      return backend.defragment();
    },
  });
}

function storagePoints(storage: MemberStorage, reach: Reach): MemberStorage {
  /** The indexes of the configuration changes that have not been applied yet. */
  const configIndexes = new Set<number>();
  const appended = (entries: readonly Entry[]): void => {
    for (const { kind, index } of entries)
      if (kind === "config") configIndexes.add(index);
      else configIndexes.delete(index);
  };
  appended(storage.entries);
  const wrapBuffer = (buffer: MemberStorage["buffer"]): MemberStorage["buffer"] =>
    withMethods(buffer, {
      applied(base) {
        if (configIndexes.delete(base.index)) reach("beforeApplyOneConfChange");
        reach("beforeWritebackBuf");
        buffer.applied(base);
        reach("afterWritebackBuf");
      },
    });
  let current = { buffer: storage.buffer, wrapped: wrapBuffer(storage.buffer) };
  return {
    ...storageWith(storage, {
      append(batch, done) {
        const hasSnapshot = batch.snapshot?.kind === "received";
        appended(batch.entries);
        if (hasSnapshot) reach("raftBeforeSaveSnap");
        reach("raftBeforeSave");
        storage.append(batch, (error) => {
          // The WAL releases the segments that a snapshot covers as part of the append.
          if (error === null && hasSnapshot) reach("raftAfterSaveSnap", "raftAfterWALRelease");
          if (error === null) reach("raftAfterSave");
          done(error);
        });
      },
      async install(record) {
        reach("raftBeforeApplySnap");
        await storage.install(record);
        reach("raftAfterApplySnap");
      },
    }),
    get buffer() {
      const { buffer } = storage;
      if (buffer !== current.buffer) current = { buffer, wrapped: wrapBuffer(buffer) };
      return current.wrapped;
    },
  };
}

function memberPoints(options: MemberOptions, reach: Reach): MemberOptions {
  const { transport, memberMutationPoints = CORRECT_MEMBER } = options;
  const has = (messages: readonly Message[], wanted: Message["kind"]): boolean =>
    messages.some(({ kind }) => kind === wanted);
  return {
    ...options,
    transport: withMethods(transport, {
      send(to, messages) {
        if (has(messages, "append")) reach("raftBeforeLeaderSend");
        if (has(messages, "append-response")) reach("raftBeforeFollowerSend");
        return transport.send(to, messages);
      },
    }),
    memberMutationPoints: {
      ...memberMutationPoints,
      toPublish(changes) {
        if (changes.length > 0) reach("beforeSendWatchResponse");
        return memberMutationPoints.toPublish(changes);
      },
    },
  };
}
