/**
 * READ FIRST. The types shared by the server's modules, and the path of one write:
 *
 *   client -> grpc -> api decodes and validates -> member.write(command)
 *     -> the member's loop steps the Raft core with all inputs since its last turn, as one batch (D2)
 *     -> core.takeReady() says what to do next, in this order:
 *          messages               sent at once: appends and heartbeats do not depend on the leader's own disk
 *          hardState, entries     appended to the WAL in one write and one sync; the loop does not wait for it
 *          messagesAfterPersist   votes, vote requests and append responses: sent once that sync completes (D3)
 *          entriesToApply         committed by a quorum *and* synced locally: applied now, in order
 *     -> the completed sync is one more input: `persisted`
 *     -> apply runs each command on the store; the result goes to the waiting client, the events to the watch hub
 *
 * D2 and D3 are design decisions in docs/internals/decisions.md.
 */
import type { ClusterId, LogIndex, MemberId, Revision, Term } from "../base/ids.ts";
import type { AlarmMember, RequestHeader } from "../proto/gen/etcdserverpb.ts";

/** A Raft log entry. A leader's first entry in its term is a no-op: normal and empty (Raft, section 8). */
export interface Entry {
  readonly term: Term;
  readonly index: LogIndex;
  readonly kind: "normal" | "config";
  /** An encoded command, or empty for a no-op. Must not be modified once it is proposed. */
  readonly data: Uint8Array;
}

/**
 * The largest command or membership change, regardless of --max-request-bytes. Every release buffers at most 64 MiB of
 * a peer message, so a larger entry could never be replicated and would block the log.
 */
export const ENTRY_MAX_BYTES: number = 63 * 1024 ** 2;

/**
 * The Raft configuration. A majority of `voters` elects, commits and confirms reads; `learners` only receive the log.
 * Both lists are sorted and hold no id twice. It takes effect as soon as its entry is appended, committed or not (Raft
 * dissertation, section 4.1).
 */
export interface Configuration {
  readonly voters: readonly MemberId[];
  readonly learners: readonly MemberId[];
}

/**
 * The entry just before the log's first. It and all earlier entries are covered by a snapshot; index 0 means there are
 * none.
 */
export interface LogBase {
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration in effect at `index`. */
  readonly configuration: Configuration;
}

/**
 * A single-server membership change, which needs no joint consensus. "update" leaves the configuration unchanged; the
 * member's new URLs are in the entry's context.
 */
export interface Change {
  readonly kind: "add-voter" | "add-learner" | "promote" | "remove" | "update";
  readonly member: MemberId;
}

/**
 * Why a leader did not append a membership change. "learner-behind", "change-pending" and "no-leader" are transient.
 */
export type ChangeRefusal =
  | "member-exists"
  | "member-unknown"
  | "not-a-learner"
  | "last-voter"
  | "too-many-members"
  /**
   * "peer-url-exists" and "too-many-learners" are checked against the applied state, which includes changes proposed
   * through other members.
   */
  | "peer-url-exists"
  | "too-many-learners"
  /** A learner is promoted only when it has caught up with the leader. */
  | "learner-behind"
  /**
   * The previous change is not committed yet, or no entry of the leader's term is (dissertation, section 4.1, with the
   * author's 2015 correction), or a leadership transfer is in progress.
   */
  | "change-pending"
  | "no-leader";

/** Why a proposal of this member was definitely not appended. */
export type DropReason =
  /** This member is the leader, and has reached its limit of uncommitted bytes. */
  | "leader-full"
  /** This member is the leader, and is transferring its leadership. */
  | "transferring"
  /** The proposal is bound to a term that this member does not lead. */
  | "not-leader"
  /** No leader is known, or it changed before the proposal was forwarded. */
  | "no-leader"
  /** Too many bytes wait to be forwarded. */
  | "queue-full"
  /** The member that it was forwarded to is full, is transferring its leadership, or no longer leads. */
  | "refused";

/** Raft's persistent state (figure 2), apart from the log. `vote` is 0 if no vote was cast in this term. */
export interface HardState {
  readonly term: Term;
  readonly vote: MemberId;
  /** The commit index. Only a hint, which never triggers a sync. It covers only entries already synced locally. */
  readonly commit: LogIndex;
}

interface Addressed {
  readonly from: MemberId;
  readonly to: MemberId;
  /** The sender's term; a pre-vote carries the term it would campaign in. */
  readonly term: Term;
}

/** A message that does not depend on the sender's disk, so it may be sent before the WAL sync. */
export type ImmediateMessage =
  | (Addressed & {
      readonly kind: "append";
      readonly previousIndex: LogIndex;
      readonly previousTerm: Term;
      readonly entries: readonly Entry[];
      readonly commit: LogIndex;
    })
  | (Addressed & {
      readonly kind: "heartbeat";
      readonly commit: LogIndex;
      /** The newest ReadIndex round that this heartbeat confirms, or 0 if none is in flight. */
      readonly readRound: number;
    })
  | (Addressed & { readonly kind: "heartbeat-response"; readonly readRound: number })
  /**
   * Proposals forwarded to the leader of `term`; the leader of any other term drops them. `sequence` increases with
   * each message from a sender, across restarts, so the leader can ignore duplicates. The message is never resent.
   * Proposals that were definitely not appended are reported by `propose-refused` and may be proposed again.
   */
  | (Addressed & { readonly kind: "propose"; readonly sequence: number; readonly data: readonly Uint8Array[] })
  /**
   * The leader appended only the first `taken` proposals of the `propose` message with this sequence number, and will
   * never append the rest: it is full or stepping down.
   */
  | (Addressed & { readonly kind: "propose-refused"; readonly sequence: number; readonly taken: number })
  /**
   * A forwarded membership change. It shares the rules and sequence of `propose`, and gets a response only if it is
   * rejected.
   */
  | (Addressed & {
      readonly kind: "propose-change";
      readonly sequence: number;
      readonly change: Change;
      readonly context: Uint8Array;
    })
  | (Addressed & { readonly kind: "change-refused"; readonly sequence: number; readonly reason: ChangeRefusal })
  /**
   * A follower's ReadIndex request for a batch of reads. It is resent until answered, so `id` must be unique across
   * restarts.
   */
  | (Addressed & { readonly kind: "read-index"; readonly id: number })
  /** A null `index` means that the leader could not confirm the read, and the follower drops it. */
  | (Addressed & { readonly kind: "read-index-response"; readonly id: number; readonly index: LogIndex | null })
  /** TimeoutNow: the leader tells an up-to-date voter to campaign immediately (dissertation, section 3.10). */
  | (Addressed & { readonly kind: "timeout-now" });

/**
 * A message that may be sent only after the term, vote and entries that it depends on are synced
 * (docs/internals/decisions.md, D3).
 */
export type AfterSyncMessage =
  | (Addressed & {
      readonly kind: "pre-vote" | "vote";
      readonly lastIndex: LogIndex;
      readonly lastTerm: Term;
      /**
       * Set in a leadership transfer: voters grant the vote even if they have a live leader (dissertation, sections
       * 3.10 and 4.2.3).
       */
      readonly transfer: boolean;
    })
  | (Addressed & { readonly kind: "pre-vote-response" | "vote-response"; readonly granted: boolean })
  | (Addressed & {
      readonly kind: "append-response";
      /** If accepted, the last index known to match. If rejected, the `previousIndex` that did not match. */
      readonly index: LogIndex;
      /** Null if accepted. Otherwise a hint for where the leader should probe next (Raft, section 5.3). */
      readonly rejected: { readonly hintIndex: LogIndex; readonly hintTerm: Term } | null;
    });

export type Message = ImmediateMessage | AfterSyncMessage;

export type RaftInput =
  /** One unit of logical time. Election and heartbeat timeouts are counted in ticks. */
  | { readonly kind: "tick" }
  /** Skips most of the running election timeout. Ignored by a member that has voted or knows a leader. */
  | { readonly kind: "advance-election" }
  | { readonly kind: "message"; readonly message: Message }
  /**
   * Proposes a command. `id` is returned in `Ready.droppedProposals` if the proposal is definitely not appended.
   * Success and message loss are not reported.
   */
  | {
      readonly kind: "propose";
      readonly id: number;
      readonly data: Uint8Array;
      /** If set, append only as the leader of this term, and never forward. Otherwise any leader may append it. */
      readonly term?: Term | null;
    }
  /** Requests a read index. `id` comes back in `Ready.readStates` or `Ready.droppedReads`. */
  | { readonly kind: "read-index"; readonly id: number }
  /** All Readys up to this number are synced. Numbers must increase, but may skip. */
  | { readonly kind: "persisted"; readonly number: number }
  /** The connection to a peer broke, so messages in flight to it may be lost. */
  | { readonly kind: "unreachable"; readonly peer: MemberId }
  /**
   * A membership change. Its entry carries `context` to the applier (`decodeConfigEntry`). `id` is returned in
   * `Ready.refusedChanges` if the change is definitely not appended. Success and message loss are not reported.
   */
  | { readonly kind: "change"; readonly id: number; readonly change: Change; readonly context: Uint8Array }
  /** Transfers leadership to this voter; aborted after an election timeout. Ignored on a non-leader. */
  | { readonly kind: "transfer"; readonly target: MemberId }
  /**
   * Discards entries up to `index`, which must be applied and durable in the store. Followers that need them get a
   * snapshot.
   */
  | { readonly kind: "compact"; readonly index: LogIndex }
  /**
   * A leader's snapshot file has arrived and is synced. If it must be installed, it appears in the next Ready's
   * `snapshot`. Otherwise this member already has those entries and tells the leader so, and the file can be deleted.
   */
  | { readonly kind: "snapshot-received"; readonly snapshot: LogBase }
  /**
   * The result of a request in `Ready.snapshotsToSend`, exactly one each: the index that the peer accepted, or null on
   * failure.
   */
  | { readonly kind: "snapshot-sent"; readonly peer: MemberId; readonly index: LogIndex | null };

/**
 * Reads with this id may be served from local state once `index` is applied (ReadIndex, Raft dissertation, section
 * 6.4).
 */
export interface ReadState {
  readonly id: number;
  readonly index: LogIndex;
}

export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

export interface Leadership {
  readonly role: Role;
  readonly term: Term;
  /** The current leader, or 0 if unknown. */
  readonly leader: MemberId;
}

/** The work that the driver must do before taking the next Ready, in the order of the fields. */
export interface Ready {
  /** Sequence number, from 1. If `mustSync` is set, the driver passes it back in a `persisted` input. */
  readonly number: number;
  readonly messages: readonly ImmediateMessage[];
  /**
   * Peers that need a snapshot because their next entries are compacted. The driver reports each result as
   * `snapshot-sent`.
   */
  readonly snapshotsToSend: readonly MemberId[];
  /**
   * A snapshot that replaces the whole log, or null. It is recorded before `hardState` and the entries, in the same
   * sync. After that sync it replaces the state, before any later entry is applied.
   */
  readonly snapshot: LogBase | null;
  /**
   * Null when unchanged since the last Ready. Written before the entries, so that a torn write leaves no entry above
   * the saved term.
   */
  readonly hardState: HardState | null;
  /** Whether the snapshot, hard state or entries must be synced. False if only the commit index changed. */
  readonly mustSync: boolean;
  /** Contiguous entries, which overwrite the log from their first index on. */
  readonly entriesToPersist: readonly Entry[];
  /** The last conflict since the previous Ready at which a leader's entries truncated the log, or null. */
  readonly conflict: LogConflict | null;
  /** Messages to send once this Ready and all earlier ones are synced. */
  readonly messagesAfterPersist: readonly AfterSyncMessage[];
  readonly entriesToApply: readonly Entry[];
  readonly readStates: readonly ReadState[];
  readonly droppedProposals: readonly { readonly id: number; readonly reason: DropReason }[];
  readonly droppedReads: readonly number[];
  readonly refusedChanges: readonly { readonly id: number; readonly reason: ChangeRefusal }[];
  /** The new role, term and leader, or null if unchanged since the last Ready. */
  readonly leadership: Leadership | null;
}

/** An index at which a leader's entry has another term than the member's own. */
export interface LogConflict {
  readonly index: LogIndex;
  readonly existingTerm: Term;
  readonly conflictingTerm: Term;
}

/** One member as the cluster knows it; `name` and `clientUrls` are empty until it has published itself. */
export interface ClusterMember {
  readonly id: MemberId;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/**
 * The cluster and member that a WAL belongs to, stored as its first record. A restart under another identity is
 * rejected.
 */
export interface Identity {
  readonly cluster: ClusterId;
  readonly member: MemberId;
}

/** Whether a peer applies v2 entries. "unknown" if it is not connected, since it may restart as an older release. */
export type V2Support = "yes" | "no" | "unknown";

/** A point-in-time view of the member, for the Status RPC and metrics. */
export interface MemberStatus {
  readonly identity: Identity;
  readonly role: Role;
  readonly term: Term;
  /** The current leader, or 0 if unknown. */
  readonly leader: MemberId;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  readonly alarms: readonly AlarmMember[];
  /** The target version of the downgrade in progress, or null. */
  readonly downgradeTarget: string | null;
  readonly leaderChangesTotal: number;
  readonly proposalsPending: number;
  readonly proposalsFailedTotal: number;
}

/**
 * The user behind a request, and the auth revision at which it was authenticated. Replicated in the request's header.
 */
export interface Caller extends Pick<RequestHeader, "username" | "authRevision"> {
  /**
   * Becomes true when the caller's token expires or is revoked, which may happen while its request waits. The caller is
   * anonymous from then on.
   */
  readonly isRevoked?: boolean;
}

/** A client's call, for work that is dropped when the client stops waiting. */
export interface Cancellable {
  readonly cancelled: boolean;
  /** Returns a function that unregisters `action`. */
  whenCancelled(action: () => void): () => void;
}

/** The caller of a request without credentials, and of every request while authentication is disabled. */
export const ANONYMOUS: Caller = { username: "", authRevision: 0 };
/** The name of the superuser and of its role. */
export const ROOT = "root";
/** The caller for requests that the server makes itself, such as lease expiry. Its auth revision is never stale. */
export const SERVER_CALLER: Caller = { username: ROOT, authRevision: Number.MAX_SAFE_INTEGER };

/**
 * One version of one key, shaped like the API's KeyValue so that responses can include it without copying. A tombstone
 * has `version`, `createRevision` and `lease` 0 and an empty value. Immutable; its bytes belong to the store.
 */
export interface StoredKeyValue {
  readonly key: Uint8Array;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** The number of puts since the key was created, from 1. 0 marks a tombstone. */
  readonly version: number;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

/** One key change, as delivered to watchers. All events of a revision are delivered together. */
export interface StoreEvent {
  readonly kind: "put" | "delete";
  readonly kv: StoredKeyValue;
  /** The previous version, or null if the key was absent. */
  readonly previous: PreviousVersion | null;
}

/** The version that a change has replaced. Few requests and watchers ask for it, so it is read only on demand. */
export interface PreviousVersion {
  /** The size of its key and value, or an upper bound of that. */
  readonly bytes: number;
  /** Call it at the latest when its change is published, because a later compaction may remove the version. */
  read(): StoredKeyValue;
}

/** A token bucket's refill rate and size, in requests. */
export interface RateLimit {
  readonly perSecond: number;
  readonly burst: number;
}

/** How much history auto-compaction retains: a duration or a number of revisions. */
export type Retention =
  { readonly kind: "time"; readonly ms: number } | { readonly kind: "revisions"; readonly count: number };

/**
 * Keys and bytes that a large read may process per event-loop turn: a few milliseconds, even before the JIT has warmed
 * up.
 */
export const READ_SLICE: { readonly limit: number; readonly maxBytes: number } = { limit: 250, maxBytes: 128 * 1024 };

/** What one slice of a large request may process, in one event loop turn. */
export interface SliceLimits {
  /** Keys that are read or written. */
  readonly keys: number;
  /** Bytes of keys and values that are read. */
  readonly bytes: number;
  /** Keys that are only looked at in the index, including deleted ones. */
  readonly scannedKeys: number;
}

/** A few milliseconds of work. */
export const SLICE_LIMITS: SliceLimits = { keys: 1000, bytes: 256 * 1024, scannedKeys: 10_000 };
/** A key-value that is decoded counts as this many keys. Before the JIT has warmed up, a thousand take 30 ms. */
export const DECODED_WEIGHT = 4;

/**
 * The largest revision that is handed to watchers in one turn: its changes, and the bytes to read for them. Reading
 * recent values is cheap, so that limit is higher than a slice's.
 */
export function heldEventsOf({ keys, bytes }: SliceLimits): { readonly changes: number; readonly bytes: number } {
  return { changes: keys, bytes: 16 * bytes };
}

/**
 * Decides whether a large read that needs `bytes` so far may run its next slice. Returns null if so. Otherwise the read
 * must drop what it holds, and ask again after the returned promise. Throws if the read was cancelled.
 */
export type SliceGate = (bytes: number) => Promise<void> | null;

/** Schedules a large read, which builds its response in slices. */
export type ReadQueue = <Result>(read: (gate: SliceGate) => Promise<Result>) => Promise<Result>;

/** Counts the buffers that are kept for a client against the memory budget. The end of its call releases them all. */
export interface BufferAccount {
  hold(buffer: Uint8Array): void;
  release(buffer: Uint8Array): void;
}

/** Approximate heap overhead of each key-value held for a response, charged on top of its key and value. */
export const KV_OVERHEAD_BYTES = 512;
