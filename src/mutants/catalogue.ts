/**
 * Servers broken on purpose, each by one wrong answer to one question of safety: the simulator must catch every one. None is
 * ever part of the healthy program: a mutant wraps what a member is handed at its start.
 */
import { type LogIndex, NO_MEMBER } from "../base/ids.ts";
import { withMethods } from "../base/with-methods.ts";
import type { DiskFile } from "../env/disk.ts";
import { CORRECT_BACKEND } from "../etcd/backend/mutation-points.ts";
import { CORRECT_MEMBER } from "../etcd/member/mutation-points.ts";
import type { MemberOptions } from "../etcd/member/options.ts";
import { type MemberStorage, storageWith } from "../etcd/member/storage.ts";
import { CORRECT_RAFT, type RaftMutationPoints } from "../etcd/raft/mutation-points.ts";
import type { ClientRequests, MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { applying, deleteTwo, ignoreCompares, isTheOne, keepDeleted, onOne, storeZeros } from "./commands.ts";
import { compactsTooMuch } from "./compaction.ts";
import { forwardsExpiry, hurriesLeases, keepsCheckpoints, provesNothing } from "./leases.ts";
import type { MutantName } from "./names.ts";
import { fromCache } from "./reads.ts";
import { losesNewest } from "./snapshots.ts";
import { loseDeletes, loseSome, mixUpPrevious, outOfOrder, telling, tellOldValues, tellTwice } from "./watches.ts";

const LATE_MS = 20;

export interface Mutant extends MutationHooks {
  readonly name: MutantName;
  /** What it does wrong, in one sentence. */
  readonly sin: string;
}

export const MUTANTS: readonly Mutant[] = [
  {
    name: "skip-sync",
    sin: "says that its log is synced, and has not synced it",
    disk: (disk) => ({ ...disk, open: async (name, { create }) => unsynced(await disk.open(name, { create })) }),
  },
  {
    name: "lose-last-record",
    sin: "loses the last entry of its log at a restart",
    member: (options) => stored(options, { entries: options.storage.entries.slice(0, -1) }),
  },
  {
    name: "forget-vote",
    sin: "forgets at a restart for whom it voted",
    member: (options) => stored(options, { hardState: { ...options.storage.hardState, vote: NO_MEMBER } }),
  },
  {
    name: "read-locally",
    sin: "serves a linearizable read from what it has, without asking anybody",
    requests: (requests) => reading(requests, (request) => requests.range({ ...request, serializable: true })),
  },
  {
    name: "stale-cache",
    sin: "answers serializable reads with what it has told others before",
    requests: (requests) =>
      reading(
        requests,
        fromCache((request) => requests.range(request)),
      ),
  },
  {
    name: "newest-page",
    sin: "reads the newest revision where an older one was asked for",
    requests: (requests) => reading(requests, (request) => requests.range({ ...request, revision: 0 })),
  },
  decided("vote-twice", "votes for everybody who asks in one term", { mayVote: () => true }),
  decided("ignore-log", "votes for candidates whose log misses what may be committed", { logUpToDate: () => true }),
  decided("unmatched-append", "takes entries that do not fit what is before them", { matches: () => true }),
  decided("truncate-always", "cuts its log wherever an append begins, committed or not", { conflicts: () => true }),
  decided("commit-earlier-terms", "commits entries of earlier terms by counting copies", { mayCommit: () => true }),
  decided("read-unconfirmed", "answers reads without knowing that it still leads", { readConfirmed: () => true }),
  decided("learner-votes", "counts the votes of learners", { voteCounts: () => true }),
  decided("stale-transfer", "hands leadership to members that lack entries", { transferReady: () => true }),
  decided("overlapping-changes", "changes the membership while a change is under way", { mayChange: () => true }),
  decided("forget-members", "installs a snapshot without its membership", { configurationOf: (_, before) => before }),
  {
    name: "answer-early",
    sin: "answers confirmed reads before it has applied up to them",
    member: (options) => ({ ...lateOnOne(options), memberMutationPoints: { ...CORRECT_MEMBER, mayRead: () => true } }),
  },
  {
    name: "apply-twice",
    sin: "applies an entry a second time after a restart",
    // Only one that the log still has: asked for another, the core refuses to start, and nothing is applied twice.
    member: (options) => {
      const begins = options.storage.base?.index ?? 0;
      const resumeAt = (stored: LogIndex): LogIndex => (stored > begins ? stored - 1 : stored) as LogIndex;
      return { ...options, memberMutationPoints: { ...CORRECT_MEMBER, resumeAt } };
    },
  },
  {
    name: "lease-unproven",
    sin: "renews leases, and lets them run out, without knowing that it still leads",
    lessor: provesNothing,
  },
  {
    name: "lease-forwarded",
    sin: "passes on to the next leader that leases have run out which it counted itself (etcd issue 15247)",
    lessor: forwardsExpiry,
  },
  {
    name: "lease-checkpoint-kept",
    sin: "renews leases without taking back the checkpoint by which the next leader would end them",
    lessor: keepsCheckpoints,
  },
  {
    name: "lease-hasty",
    sin: "ends leases that were never renewed before their time",
    lessor: hurriesLeases,
  },
  {
    name: "compact-too-much",
    sin: "removes with each change that is compacted the one behind it",
    member: (options) => ({ ...options, storage: compactsTooMuch(options.storage) }),
  },
  {
    name: "snapshot-short",
    sin: "installs a snapshot without its newest change",
    member: (options) => ({ ...options, storage: losesNewest(options.storage) }),
  },
  applied("store-zeros", "stores zeros for some values that it acknowledges", storeZeros),
  applied("keep-deleted", "says that it has deleted what it keeps", keepDeleted),
  applied("delete-two", "deletes with a key the one behind it", deleteTwo),
  applied("ignore-compares", "carries out transactions whose comparisons fail", ignoreCompares),
  {
    name: "drift",
    sin: "lets one member store other values than the rest",
    member: (options) => applying(options, onOne(options, storeZeros)),
  },
  told("watch-loss", "does not tell watchers of some revisions", () => loseSome),
  told("watch-twice", "tells watchers of some changes twice", () => tellTwice),
  told("watch-puts-only", "does not tell watchers what was deleted", () => loseDeletes),
  told("watch-previous", "tells watchers that a key held before what it holds now", () => mixUpPrevious),
  told("watch-old-value", "tells watchers of some changes with the value before", () => tellOldValues),
  told("watch-order", "tells watchers of some changes behind later ones", outOfOrder),
  {
    name: "defragment-brittle",
    sin: "defragments its store into a file that ends it at the next large commit, and at each start from then on",
    backend: { ...CORRECT_BACKEND, needsFreeList: () => false },
  },
];

/** Without those whose fault is in the store's file: the simulator has none. */
export const SIMULATED: readonly Mutant[] = MUTANTS.filter(({ backend }) => backend === undefined);

export function mutantOf(name: string): Mutant | null {
  return MUTANTS.find((mutant) => mutant.name === name) ?? null;
}

function decided(name: MutantName, sin: string, decisions: Partial<RaftMutationPoints>): Mutant {
  return { name, sin, member: (options) => ({ ...options, raftMutationPoints: { ...CORRECT_RAFT, ...decisions } }) };
}

function applied(name: MutantName, sin: string, change: Parameters<typeof applying>[1]): Mutant {
  return { name, sin, member: (options) => applying(options, change) };
}

/** `tell` is made anew for each start of a member. */
function told(name: MutantName, sin: string, tell: () => Parameters<typeof telling>[1]): Mutant {
  return { name, sin, member: (options) => telling(options, tell()) };
}

function stored(options: MemberOptions, changes: Partial<MemberStorage>): MemberOptions {
  return { ...options, storage: storageWith(options.storage, changes) };
}

/** One member's log takes its time, which is no fault: it applies what the others have committed visibly later than they do. */
function lateOnOne(options: MemberOptions): MemberOptions {
  const { storage, clock } = options;
  if (!isTheOne(options)) return options;
  return stored(options, {
    append: (batch, done) => storage.append(batch, (error) => void clock.after(LATE_MS, () => done(error))),
  });
}

function unsynced(file: DiskFile): DiskFile {
  return withMethods(file, { sync: async () => {} });
}

function reading(requests: ClientRequests, range: ClientRequests["range"]): ClientRequests {
  return {
    range,
    put: (request) => requests.put(request),
    deleteRange: (request) => requests.deleteRange(request),
    txn: (request) => requests.txn(request),
    compact: (request) => requests.compact(request),
  };
}
