/**
 * The options of a member. Clock, storage, transport, logging and randomness are injected, so the simulator runs the
 * production code.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import type { Clock } from "../../env/clock.ts";
import type { Trace } from "../../env/trace.ts";
import type { ClusterTransport } from "../../env/transport.ts";
import type { Knobs } from "../knobs.ts";
import type { ClusterMember, Identity, Message } from "../model.ts";
import type { RaftMutationPoints } from "../raft/mutation-points.ts";
import type { RaftLimits } from "../raft/state.ts";
import type { MemberMutationPoints } from "./mutation-points.ts";
import type { MemberStorage } from "./storage.ts";

export interface MemberOptions {
  readonly identity: Identity;
  readonly name: string;
  readonly clientUrls: readonly string[];
  /** The members named by the flags or by a peer, including this one. Used until the store has a member list. */
  readonly initialMembers: readonly ClusterMember[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /**
   * etcd's --initial-election-tick-advance: a member of a new cluster shortens its election timeout once, when it is
   * connected to all other voters. Default: it waits for the whole timeout.
   */
  readonly electionAdvance?: { isConnected(peer: MemberId): boolean } | undefined;
  readonly requestMaxBytes: number;
  /** --max-txn-read-bytes. Default: 128 MiB. */
  readonly readMaxBytes?: number;
  /**
   * Starting point for request ids and sequence numbers (wal/start-number.ts). It must exceed every number used before
   * a restart; these grow by at most one per microsecond.
   */
  readonly startNumber: number;
  /** The WAL and the store. The code that opens them must report their failures to `Member.fail`. */
  readonly storage: MemberStorage;
  readonly clock: Clock;
  readonly transport: ClusterTransport<Message>;
  readonly trace: Trace;
  readonly prng: Prng;
  /** Overrides for the default Raft limits. Tests use small ones to reach them sooner. */
  readonly raftLimits?: Partial<RaftLimits>;
  /** Default: the production values. */
  readonly knobs?: Knobs;
  /** etcd's --max-learners. Default: unlimited. */
  readonly learnersMax?: number;
  /**
   * etcd's --snapshot-count: entries between log compactions. Default: 10,000. Read on each use, like `catchUpEntries`
   * and `logBytes`.
   */
  readonly snapshotCount?: number;
  /**
   * etcd's --snapshot-catchup-entries: entries kept in memory after compaction for lagging followers. Default: 5,000.
   */
  readonly catchUpEntries?: number;
  /**
   * Bytes of new entries that trigger a log compaction, regardless of `snapshotCount`. Also the most entry data kept
   * for lagging followers. Default: 64 MiB.
   */
  readonly logBytes?: number;
  /** etcd's --watch-progress-notify-interval. Default: 10 minutes. */
  readonly watchProgressMs?: number;
  /** Set only by mutants (deliberately broken servers). Default: the correct implementations. */
  readonly raftMutationPoints?: RaftMutationPoints;
  readonly memberMutationPoints?: MemberMutationPoints;
  /** Schedules a callback to run after pending I/O and before any timer. */
  readonly soon: (turn: () => void) => void;
  /**
   * Called at most once, when durability can no longer be guaranteed (docs/internals/decisions.md, D3). Nothing is
   * acknowledged afterwards; the owner must exit.
   */
  readonly failed: (error: Error) => void;
  /**
   * Called at most once, when this member was removed from the cluster and has failed all pending requests. The owner
   * must exit.
   */
  readonly removed: () => void;
  /**
   * Checked after the member has published its URLs, before it serves clients. On false it never serves, and the caller
   * must stop it. Default: true.
   */
  readonly mayServe?: () => Promise<boolean>;
}
