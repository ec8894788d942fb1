/**
 * The types of the deterministic simulator; start reading here. A seed determines a Scenario, and running that always
 * gives the same SeedResult:
 *
 *   seed -> Scenario     plain data: cluster, load and fault schedule            scenario.ts, episodes.ts, edit.ts
 *        -> Simulation   machines, network, disks and clients on one scheduler   simulation.ts
 *        -> World        shared state: time, PRNGs, trace, first failure         world/
 *        -> network      a model of messages, or the peer transport over TCP     world/, transport/
 *        -> aims         faults and clients that wait for a member's transition  situations.ts, world/aim.ts
 *        -> clients      writes, reads, watches, leases, compaction, membership  clients/
 *        -> checkers     invariants after every event, checks of responses       checkers/
 *        -> Recovery     liveness, whenever the faults rest                      recovery.ts
 *        -> SeedResult   counts, coverage, and the failure if there is one
 *
 * Machines are numbered from 0 and named n1, n2, ... Simulated time is in whole microseconds since the start.
 */

import type { Knobs } from "../etcd/knobs.ts";
import type { Change, Message, Retention } from "../etcd/model.ts";
import type { ClusterService } from "../etcd/service/cluster.ts";
import type { KvService } from "../etcd/service/kv.ts";
import type { LeaseService } from "../etcd/service/lease.ts";
import type { ClientRequests } from "../etcd/service/mutation-hooks.ts";
import type { DoubtCause } from "../harness/model/doubts.ts";
import type { Transition } from "./situations.ts";
import type { TransportPlan } from "./transport/plan.ts";

/**
 * A machine number, or a role at the time the fault begins: the leader, any other member, the voter with the highest
 * number, or in an aim the subject or the peer of its transition. If no machine has that role, the fault is skipped.
 */
export type Target = number | "leader" | "follower" | "last voter" | "subject" | "peer";

/**
 * What a burst of requests consists of. A mixed one also renews leases, compacts the store and changes watches.
 * "changes" writes to every kind of state, and may then compact the store.
 */
export type Burst = "writes" | "reads" | "mixed" | "changes" | "short lease";

/** For as long as it lasts, an aim waits for members to reach a transition, and injects its strikes there. */
export interface Aim {
  readonly kind: "aim";
  readonly at: Transition;
  readonly strikes: readonly StrikeFault[];
  /** Probability that it strikes when the transition is reached, and the number of times that it does so at most. */
  readonly probability: number;
  readonly times: number;
  /** Mean delay between the transition and the strikes. */
  readonly delayMs: number;
  /** How long the strikes last; null until those on the next subject. They end with the aim at the latest. */
  readonly lastsMs: number | null;
}

export type SimFault =
  | StrikeFault
  | Aim
  /** Ends all faults, and delays the later ones until the cluster has recovered, perhaps with one member cut off. */
  | { readonly kind: "respite"; readonly isolated: Target | null };

/** A fault that takes effect at once. */
export type StrikeFault =
  /** A partition: messages on the directed `links` (from, to) are dropped, or with `holds` delayed until it ends. */
  | {
      readonly kind: "cut";
      readonly shape: "symmetric" | "one-way" | "bridge" | "ring" | "flapping";
      readonly links: readonly (readonly [number, number])[];
      /** For a flapping partition, the length of each on and off period; otherwise 0. */
      readonly flapMs: number;
      readonly holds: boolean;
    }
  /** Transfers leadership from the current leader to `target`. */
  | { readonly kind: "transfer"; readonly target: Target }
  /** Requests a membership change. With `leader`, a remove or update concerns the current leader. */
  | {
      readonly kind: "membership";
      readonly change: Change["kind"];
      readonly leader: boolean;
      /** The member that gets the request. Default: any. */
      readonly via?: Target;
    }
  /** Partitions one member from its peers, in one direction or both. */
  | {
      readonly kind: "isolate";
      readonly target: Target;
      readonly direction: "both" | "in" | "out";
      readonly holds: boolean;
    }
  /** Clients send a few requests to one member. */
  | { readonly kind: "burst"; readonly target: Target; readonly of: Burst }
  /** A member gets some of its earlier messages again. */
  | { readonly kind: "replay"; readonly target: Target }
  /**
   * `kill` keeps unsynced writes. `power` loses a random subset of them. `mid-sync` is a power loss during a sync.
   * `stop` is a graceful shutdown.
   */
  | { readonly kind: "crash"; readonly target: Target; readonly how: "kill" | "power" | "mid-sync" | "stop" }
  /** All machines lose power at once. */
  | { readonly kind: "blackout" }
  | { readonly kind: "pause"; readonly target: Target }
  | { readonly kind: "slow-disk"; readonly target: Target; readonly factor: number }
  | { readonly kind: "full-disk"; readonly target: Target }
  /** The next sync fails, and the data it covered may be lost. */
  | { readonly kind: "failed-sync"; readonly target: Target }
  /**
   * Moves the wall clock. A null `byMs` resets it to its value at process start, like a machine without an RTC battery.
   */
  | { readonly kind: "wall-jump"; readonly target: Target; readonly byMs: number | null }
  /** Drops messages of one kind only. Appends with and without entries count as different kinds. */
  | { readonly kind: "picky-loss"; readonly lost: LostKind; readonly probability: number }
  /** Raises the packet loss on all links. */
  | { readonly kind: "storm"; readonly dropProbability: number }
  /** Compacts the Raft log as often as possible, keeping `catchUpEntries` entries for slow followers. */
  | { readonly kind: "compact-log"; readonly target: Target; readonly catchUpEntries: number };

export type LostKind = Exclude<Message["kind"], "append"> | "entries" | "empty-append";

export type FaultKind = SimFault["kind"];

/** The fault kinds that are chosen from the seed's main random stream. */
export type ShuffledKind = Exclude<FaultKind, "compact-log" | "aim" | "respite" | "burst">;

export const SHUFFLED_KINDS: readonly ShuffledKind[] = [
  "cut",
  "isolate",
  "transfer",
  "membership",
  "replay",
  "crash",
  "blackout",
  "pause",
  "slow-disk",
  "full-disk",
  "failed-sync",
  "wall-jump",
  "picky-loss",
  "storm",
];

export interface PlannedFault {
  /** Position in the seed's full fault list. It does not change when shrinking removes other faults. */
  readonly number: number;
  readonly atMs: number;
  readonly durationMs: number;
  readonly fault: SimFault;
}

/** The network's background delays and faults. Probabilities are per packet, between 0 and 1. */
export interface NetworkPlan {
  readonly delayMs: number;
  /** Probability of a much longer delay (mean `lateMs`), which reorders packets. */
  readonly lateProbability: number;
  readonly lateMs: number;
  readonly dropProbability: number;
  readonly duplicateProbability: number;
  /** Probability that a batch is split into single messages, each with its own delay. */
  readonly splitProbability: number;
  /** Probability that the connection breaks, per snapshot chunk or peer request. */
  readonly breakProbability: number;
}

/** Raft's flow control limits. Small values split appends that would otherwise be sent together. */
export interface LimitsPlan {
  readonly appendBytes: number;
  readonly windowAppends: number;
  /** With a small value, a leader refuses proposals. Default: the production limit. */
  readonly uncommittedBytes?: number;
}

/** Raft log compaction outside of faults. The values are usually small, so that followers often need snapshots. */
export interface LogCompactionPlan {
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  /** Interval between backend commits. The longer it is, the more entries are replayed after a restart. */
  readonly commitMs: number;
}

export interface DiskPlan {
  readonly writeMs: number;
  readonly syncMs: number;
  readonly segmentMaxBytes: number;
  /** Mean time until a commit of the store is visible. Default: at once. */
  readonly visibleMs?: number;
  /** Changes per commit. With few, a slow commit holds up the apply loop. Default: the production limit. */
  readonly commitOperations?: number;
}

/** Relative weights of the operations; 0 disables one. */
export interface OperationMix {
  readonly put: number;
  readonly delete: number;
  readonly linearizable: number;
  readonly serializable: number;
  /** Compare-and-swap: puts if the key is unchanged since the client last saw it, and otherwise reads it. */
  readonly cas: number;
  /** A multi-key transaction on separate keys, checked by the reference model only. */
  readonly multi: number;
}

export type OperationKind = keyof OperationMix;

export interface LoadPlan {
  readonly clients: number;
  /** Mean pause between a response and the client's next request. */
  readonly thinkMs: number;
  readonly deadlineMs: number;
  readonly keys: number;
  readonly mix: OperationMix;
  readonly valueMaxBytes: number;
  readonly watchersPerMember: number;
  /** Interval between progress notifications to idle watches. Default: longer than a run. */
  readonly progressMs?: number;
}

/** Relative weights of the lease operations; 0 disables one. */
export interface LeaseMix {
  readonly grant: number;
  readonly keepAlive: number;
  readonly timeToLive: number;
  readonly revoke: number;
  /** Writes that attach one or two keys to a lease, detach them, or delete them. */
  readonly put: number;
}

export interface LeasePlan {
  /** Mean interval between requests (open loop). */
  readonly everyMs: number;
  /** The TTLs that clients choose from. The server may grant more. */
  readonly ttlSeconds: readonly number[];
  /** Mean time for which a lease is kept alive. */
  readonly keptMs: number;
  /** Interval between lease checkpoints. */
  readonly checkpointSeconds: number;
  readonly mix: LeaseMix;
}

/** Relative weights of the operations on past revisions; 0 disables one. */
export interface HistoryMix {
  readonly compact: number;
  /** Reads at a revision, linearizable and serializable. */
  readonly read: number;
  /** Transactions with a put and a read at a revision. */
  readonly txn: number;
  readonly hash: number;
}

/** Store compactions, and the reads and watches that run into them. */
export interface HistoryPlan {
  readonly everyMs: number;
  readonly mix: HistoryMix;
  /** Probability that a reopened watch starts at a different revision. */
  readonly rewindProbability: number;
  /** Mean lifetime of a watch, if watchers rewind. */
  readonly watchMs: number;
  /** The auto-compaction retention; null disables auto-compaction. */
  readonly retention: Retention | null;
}

/** Tiny knobs, so that small requests take the paths of large ones, and the clients that send such requests. */
export interface SlicePlan {
  /** The scenario's own settings for appends and WAL segments take precedence. */
  readonly knobs: Knobs;
  /** Mean length of an event loop turn while an entry is unfinished. */
  readonly pauseMs: number;
  /** Probability of a crash in each such turn, until the faults end. */
  readonly crashProbability: number;
  /** Mean length of a slow slice of a large read, until the faults end. */
  readonly readSliceMs: number;
  /** Probability that a watcher sends a request in a turn of its member's long work, until the faults end. */
  readonly watchRequestProbability: number;
  /** Mean interval between writes to a range of keys. */
  readonly everyMs: number;
}

export interface Scenario {
  readonly seed: number;
  /** Number of initial members. */
  readonly members: number;
  /** Number of machines that may join later. */
  readonly spares: number;
  /** Default: no limit. */
  readonly learnersMax?: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** The rate of each machine's monotonic clock; 1 is true time. */
  readonly clockRates: readonly number[];
  readonly network: NetworkPlan;
  /** Null if a model stands in for the peer transport. */
  readonly transport: TransportPlan | null;
  readonly disk: DiskPlan;
  readonly limits: LimitsPlan;
  readonly logCompaction: LogCompactionPlan;
  /** Number of chunks in which a snapshot is sent. */
  readonly snapshotPieces: number;
  readonly load: LoadPlan;
  /** Null if the scenario has no lease clients. */
  readonly leases: LeasePlan | null;
  /** Null if the scenario has no store compactions and no historical reads. */
  readonly history: HistoryPlan | null;
  /** Null if the members use their production knobs, which no simulated request reaches. */
  readonly slices: SlicePlan | null;
  readonly faults: readonly PlannedFault[];
  /** When all faults end and the network becomes reliable. */
  readonly healMs: number;
  /** Liveness bound: the cluster must recover within this time, in a respite and after healing (recovery.ts). */
  readonly liveWithinMs: number;
  /** The simulation runs at least until this time. */
  readonly endMs: number;
}

/** The services that clients call on a member. */
export interface MemberApi {
  readonly kv: ClientRequests;
  readonly leases: Pick<LeaseService, "grant" | "revoke" | "keepAlive" | "timeToLive">;
  readonly maintenance: Pick<KvService, "hashKv" | "members" | "defragment">;
  readonly cluster: ClusterService;
}

/**
 * The kinds of failure. The values appear in `--json` output and must not change; `failureLabel` gives the text to
 * display.
 */
export type FailureKind =
  /** A failed assertion or an unexpected error in the server. */
  | "assertion"
  | "two leaders"
  | "not elected"
  | "vote changed"
  | "committed entries differ"
  | "not on a quorum"
  | "applied before synced"
  | "went back"
  | "changes overlap"
  | "stale transfer"
  | "false message"
  | "disruption"
  | "applied twice"
  | "restart"
  | "state differs from the twin"
  | "answer differs from the twin"
  | "stale read"
  | "lease promise"
  | "transport"
  | "not live"
  | "members disagree"
  | "check";

const FAILURE_LABELS: Partial<Record<FailureKind, string>> = {
  "not elected": "leader without a quorum of votes",
  "not on a quorum": "not durable on a quorum",
  "went back": "monotonicity violation",
  "changes overlap": "overlapping configuration changes",
  "stale transfer": "leadership transfer to a stale follower",
  "false message": "message ahead of the disk or the log",
  disruption: "needless disruption of the quorum",
  "applied twice": "request committed twice",
  restart: "incorrect recovery",
  "state differs from the twin": "state differs from the reference model",
  "answer differs from the twin": "response differs from the reference model",
  "lease promise": "lease guarantee violated",
  transport: "peer transport guarantee violated",
  "not live": "liveness failure",
  check: "history check failed",
};

export function failureLabel(kind: FailureKind): string {
  return FAILURE_LABELS[kind] ?? kind;
}

export interface SeedFailure {
  readonly kind: FailureKind;
  readonly text: string;
  readonly atUs: number;
}

export interface SeedResult {
  readonly seed: number;
  readonly failure: SeedFailure | null;
  /** The checks that were inconclusive. */
  readonly undecided: readonly string[];
  /** The cause of each entry of `undecided`. */
  readonly causes: readonly DoubtCause[];
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: { readonly ok: number; readonly failed: number; readonly unknown: number };
  readonly faults: Readonly<Record<string, number>>;
  readonly coverage: Readonly<Record<string, number>>;
  /** A hash of everything that happened, in order. Two runs of one seed have the same digest. */
  readonly digest: number;
}
