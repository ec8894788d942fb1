/** The failpoints that etcd's robustness tests use, by their names in Go etcd, and what makes a member reach each. */

/** "load": the plan's own writes suffice. "batches": a compaction of more revisions than one batch holds. */
export type FailpointTrigger = "load" | "compaction" | "batches" | "defragmentation" | "snapshot" | "replay";

/** The feature gate with which Go etcd copies its database while it serves, and blocks only to catch up. */
export const DEFRAG_GATE = "NonBlockingDefrag";

interface PointFacts {
  readonly trigger: FailpointTrigger;
  /** The only role that reaches the point. Default: any. */
  readonly role?: "leader" | "follower";
  /** The state of `DEFRAG_GATE` that the point needs. The gate is off in a build that lacks it. Default: any. */
  readonly defragGate?: "on" | "off";
}

const FACTS = {
  beforeCommit: { trigger: "load" },
  afterCommit: { trigger: "load" },
  commitBeforePreCommitHook: { trigger: "load" },
  commitAfterPreCommitHook: { trigger: "load" },
  beforeStartDBTxn: { trigger: "load" },
  afterStartDBTxn: { trigger: "load" },
  beforeWritebackBuf: { trigger: "load" },
  afterWritebackBuf: { trigger: "load" },
  raftBeforeSave: { trigger: "load" },
  raftAfterSave: { trigger: "load" },
  raftBeforeLeaderSend: { trigger: "load", role: "leader" },
  raftBeforeFollowerSend: { trigger: "load", role: "follower" },
  beforeSendWatchResponse: { trigger: "load" },
  compactBeforeCommitScheduledCompact: { trigger: "compaction" },
  compactAfterCommitScheduledCompact: { trigger: "compaction" },
  compactBeforeSetFinishedCompact: { trigger: "compaction" },
  compactAfterSetFinishedCompact: { trigger: "compaction" },
  compactBeforeCommitBatch: { trigger: "batches" },
  compactAfterCommitBatch: { trigger: "batches" },
  defragBeforeCopy: { trigger: "defragmentation", defragGate: "off" },
  defragNonBlockBeforeCopy: { trigger: "defragmentation", defragGate: "on" },
  defragNonBlockBeforeCatchup: { trigger: "defragmentation", defragGate: "on" },
  defragBeforeRename: { trigger: "defragmentation" },
  raftBeforeSaveSnap: { trigger: "snapshot", role: "follower" },
  raftAfterSaveSnap: { trigger: "snapshot", role: "follower" },
  raftBeforeApplySnap: { trigger: "snapshot", role: "follower" },
  raftAfterApplySnap: { trigger: "snapshot", role: "follower" },
  raftAfterWALRelease: { trigger: "snapshot", role: "follower" },
  applyBeforeOpenSnapshot: { trigger: "snapshot", role: "follower" },
  beforeApplyOneConfChange: { trigger: "replay" },
} as const;

export type PointName = keyof typeof FACTS;
export const FAILPOINTS: Readonly<Record<PointName, PointFacts>> = FACTS;
export const POINT_NAMES = Object.keys(FAILPOINTS) as readonly PointName[];
/** The points that every build with failpoints has. */
export const COMMON_POINTS: readonly PointName[] = POINT_NAMES.filter((name) => FAILPOINTS[name].defragGate !== "on");
/** The points that take the place of the one that needs `DEFRAG_GATE` off. */
export const NON_BLOCKING_POINTS: readonly PointName[] = POINT_NAMES.filter((name) => !COMMON_POINTS.includes(name));
