/**
 * The safety mutants: servers with one deliberate bug each, which the checkers must catch. A mutant only wraps the
 * dependencies that a member is started with, so none of this code is in the production server.
 */
import { type LogIndex, NO_MEMBER } from "../base/ids.ts";
import { withMethods } from "../base/with-methods.ts";
import { unsyncedDisk } from "../env/unsynced-disk.ts";
import { CORRECT_BACKEND } from "../etcd/backend/mutation-points.ts";
import { CORRECT_MEMBER } from "../etcd/member/mutation-points.ts";
import type { MemberOptions } from "../etcd/member/options.ts";
import { type MemberStorage, storageWith } from "../etcd/member/storage.ts";
import { CORRECT_RAFT, type RaftMutationPoints } from "../etcd/raft/mutation-points.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import {
  acceptsAnyPassword,
  appliesDenied,
  keepsRights,
  limitsNegative,
  narrowsRights,
  opensAdministration,
  opensAuthDisable,
  trustsNested,
} from "./access.ts";
import {
  deleteTwo,
  ignoreCompares,
  isChosenMember,
  keepDeleted,
  onOneMember,
  storeZeros,
  withCommandMutation,
} from "./commands.ts";
import { compactsTooMuch } from "./compaction.ts";
import { expiresEarly, forwardsExpiry, keepsCheckpoints, skipsLeaderCheck } from "./leases.ts";
import type { MutantName } from "./names.ts";
import { fromCache, withoutLocalHistory } from "./reads.ts";
import { losesNewest } from "./snapshots.ts";
import {
  cancelsOnCompaction,
  dropDeletes,
  dropSome,
  duplicateSome,
  mixUpPrevious,
  outOfOrder,
  sendOldValues,
  withEventMutation,
} from "./watches.ts";

const LATE_MS = 20;

export interface Mutant extends MutationHooks {
  readonly name: MutantName;
  /** The bug, as a phrase that completes "a server that ...". */
  readonly description: string;
}

const OF_ACCESS: readonly Mutant[] = [
  { name: "auth-nested", description: "does not authorize a transaction that contains another", ...trustsNested },
  { name: "auth-denied-put", description: "applies the puts that it denies", ...appliesDenied },
  { name: "auth-kept-rights", description: "leaves a user the rights of a revoked or deleted role", ...keepsRights },
  { name: "auth-narrow", description: "grants only the first key of a range", ...narrowsRights },
  { name: "auth-any-password", description: "lets any password log in", ...acceptsAnyPassword },
  {
    name: "auth-open-admin",
    description: "lets anyone change members, defragment, move the leader and downgrade",
    ...opensAdministration,
  },
  { name: "auth-open-disable", description: "lets anyone disable authentication", ...opensAuthDisable },
  { name: "negative-limit", description: "takes a limit of -1 for 1", ...limitsNegative },
];

export const MUTANTS: readonly Mutant[] = [
  {
    name: "skip-sync",
    description: "acknowledges WAL writes without syncing them",
    disk: (disk) => ({ ...disk, open: unsyncedDisk(disk).open }),
  },
  {
    name: "lose-last-record",
    description: "loses the last log entry on restart",
    member: (options) => withStorage(options, { entries: options.storage.entries.slice(0, -1) }),
  },
  {
    name: "forget-vote",
    description: "forgets its vote on restart",
    member: (options) => withStorage(options, { hardState: { ...options.storage.hardState, vote: NO_MEMBER } }),
  },
  {
    name: "read-locally",
    description: "serves linearizable reads from local state, without ReadIndex",
    requests: (requests) =>
      withMethods(requests, {
        range: (request, ...rest) => requests.range({ ...request, serializable: true }, ...rest),
      }),
  },
  {
    name: "stale-cache",
    description: "serves serializable reads from a stale response cache",
    requests: (requests) => withMethods(requests, { range: fromCache(requests.range.bind(requests)) }),
  },
  {
    name: "newest-page",
    description: "ignores the requested revision and reads the latest",
    requests: (requests) =>
      withMethods(requests, { range: (request, ...rest) => requests.range({ ...request, revision: 0 }, ...rest) }),
  },
  raftMutant("vote-twice", "votes for several candidates in one term", { mayVote: () => true }),
  raftMutant("ignore-log", "votes for candidates whose log is not up to date", { logUpToDate: () => true }),
  raftMutant("unmatched-append", "accepts appends without the log matching check", { matches: () => true }),
  raftMutant("truncate-always", "truncates its log at every append, even without a conflict", {
    conflicts: () => true,
  }),
  raftMutant("commit-earlier-terms", "commits entries of earlier terms by counting replicas", {
    mayCommit: () => true,
  }),
  raftMutant("read-unconfirmed", "serves ReadIndex without confirming its leadership", { readConfirmed: () => true }),
  raftMutant("learner-votes", "counts the votes of learners", { voteCounts: () => true }),
  raftMutant("stale-transfer", "transfers leadership to a follower that has not caught up", {
    transferReady: () => true,
  }),
  raftMutant("overlapping-changes", "starts a membership change while another is pending", { mayChange: () => true }),
  raftMutant("forget-members", "ignores the membership in a snapshot that it installs", {
    configurationOf: (_, before) => before,
  }),
  {
    name: "answer-early",
    description: "serves linearizable reads before it has applied the read index",
    member: (options) => ({
      ...delayOneWal(options),
      memberMutationPoints: { ...CORRECT_MEMBER, mayRead: () => true },
    }),
  },
  {
    name: "apply-twice",
    description: "applies an entry twice after a restart",
    // Resume one entry early only if the log still has that entry: otherwise the Raft core would fail at startup, and
    // nothing would be reapplied.
    member: (options) => {
      const baseIndex = options.storage.base?.index ?? 0;
      const resumeAt = (stored: LogIndex): LogIndex => (stored > baseIndex ? stored - 1 : stored) as LogIndex;
      return { ...options, memberMutationPoints: { ...CORRECT_MEMBER, resumeAt } };
    },
  },
  {
    name: "lease-unproven",
    description: "renews and expires leases without confirming its leadership",
    lessor: skipsLeaderCheck,
  },
  {
    name: "lease-forwarded",
    description: "forwards lease expirations to the new leader after it was deposed (etcd issue 15247)",
    lessor: forwardsExpiry,
  },
  {
    name: "lease-checkpoint-kept",
    description: "renews a lease without resetting its checkpoint, so the next leader expires it early",
    lessor: keepsCheckpoints,
  },
  {
    name: "lease-hasty",
    description: "expires leases early if they were never renewed",
    lessor: expiresEarly,
  },
  {
    name: "compact-too-much",
    description: "deletes the next revision along with each one that it compacts",
    member: (options) => ({ ...options, storage: compactsTooMuch(options.storage) }),
  },
  {
    name: "snapshot-short",
    description: "loses the latest change in a snapshot that it installs",
    member: (options) => ({ ...options, storage: losesNewest(options.storage) }),
  },
  applyMutant("store-zeros", "stores zeros instead of some acknowledged values", storeZeros),
  applyMutant("keep-deleted", "acknowledges some deletes without applying them", keepDeleted),
  applyMutant("delete-two", "deletes the next key along with the requested one", deleteTwo),
  applyMutant("ignore-compares", "runs a transaction's success branch even if its comparisons fail", ignoreCompares),
  {
    name: "drift",
    description: "stores different values on one member than on the others",
    member: (options) => withCommandMutation(options, onOneMember(options, storeZeros)),
  },
  ...OF_ACCESS,
  watchMutant("watch-loss", "drops the watch events of some revisions", () => dropSome),
  watchMutant("watch-twice", "delivers some watch events twice", () => duplicateSome),
  watchMutant("watch-puts-only", "drops all DELETE watch events", () => dropDeletes),
  watchMutant("watch-previous", "sends the new value as prev_kv in some watch events", () => mixUpPrevious),
  watchMutant("watch-old-value", "sends the previous value in some watch events", () => sendOldValues),
  watchMutant("watch-order", "delivers some watch events out of order", outOfOrder),
  {
    name: "watch-cancelled",
    description: "cancels the watchers that started below a compaction, even if they are up to date",
    requests: (requests, member) => withMethods(requests, { compact: cancelsOnCompaction(requests, member) }),
  },
  {
    name: "future-revision",
    description: 'rejects serializable reads of past revisions as "future revision"',
    requests: (requests) => withMethods(requests, { range: withoutLocalHistory(requests.range.bind(requests)) }),
  },
  {
    name: "defragment-brittle",
    description: "defragments into a file that crashes it at the next large commit and at every later start",
    backend: { ...CORRECT_BACKEND, needsFreeList: () => false },
  },
];

/** The mutants that the simulator can run. It has no LMDB file, no restricted user and no edge values. */
export const SIMULATED: readonly Mutant[] = MUTANTS.filter(
  (mutant) => mutant.backend === undefined && !OF_ACCESS.includes(mutant),
);

export function mutantOf(name: string): Mutant | null {
  return MUTANTS.find((mutant) => mutant.name === name) ?? null;
}

function raftMutant(name: MutantName, description: string, points: Partial<RaftMutationPoints>): Mutant {
  return {
    name,
    description,
    member: (options) => ({ ...options, raftMutationPoints: { ...CORRECT_RAFT, ...points } }),
  };
}

function applyMutant(name: MutantName, description: string, change: Parameters<typeof withCommandMutation>[1]): Mutant {
  return { name, description, member: (options) => withCommandMutation(options, change) };
}

/**
 * Builds a mutant that alters watch events. `create` is called at each start of a member, since a mutation may keep
 * state.
 */
function watchMutant(
  name: MutantName,
  description: string,
  create: () => Parameters<typeof withEventMutation>[1],
): Mutant {
  return { name, description, member: (options) => withEventMutation(options, create()) };
}

function withStorage(options: MemberOptions, changes: Partial<MemberStorage>): MemberOptions {
  return { ...options, storage: storageWith(options.storage, changes) };
}

/** Delays one member's WAL appends. That is legal, but makes the member apply visibly later than the others. */
function delayOneWal(options: MemberOptions): MemberOptions {
  const { storage, clock } = options;
  if (!isChosenMember(options)) return options;
  return withStorage(options, {
    append: (batch, done) => storage.append(batch, (error) => void clock.after(LATE_MS, () => done(error))),
  });
}
