/** Makes a member do the work in which a failpoint lies: compact, defragment, install a snapshot or replay its log. */
import { allMemberNames, lastingMemberNames } from "../../cluster/cluster.ts";
import type { Failpoint } from "../../cluster/failpoints.ts";
import { CATCHUP_ENTRIES_FLAG, COMPACTION_BATCH_FLAG } from "../../targets/command-line.ts";
import type { FaultContext } from "../fault.ts";
import { Cut } from "../network/cut.ts";
import { peerLinks } from "../network/links.ts";
import { appendEntries } from "./behind.ts";
import { keepDown, waitUntilStarted } from "./down.ts";
import type { FailpointTrigger } from "./failpoints.ts";
import { lockConfiguration, lockMembership } from "./membership-lock.ts";
import type { Operator } from "./operator.ts";
import type { FlagNumbers } from "./requirements.ts";

/** Members compact their Raft logs after this many entries, and keep as many for slow followers. */
const SNAPSHOT_COUNT = 100;
/** The number of revisions that Go etcd examines in one batch of a compaction. */
const BATCH_REVISIONS = 10;
const REQUEST_TIMEOUT_MS = 5000;
/** Timeout for a compaction, a defragmentation, or the entries that leave a member behind. */
const WORK_TIMEOUT_MS = 30_000;

export interface TriggerContext extends FaultContext {
  readonly member: string;
  readonly failpoint: Failpoint;
  readonly operator: Operator;
  /** Counts the attempts, from 0. */
  readonly attempt: number;
  /** When the fault's `timeout` passes, on the clock of `performance.now`. */
  readonly untilMs: number;
}

export interface Trigger {
  /**
   * Makes one attempt. May reject because the member panicked, or because of another fault. Its requests therefore get
   * no verdict from `AdminSender`, and may fail any number of times without failing the run.
   */
  pull(context: TriggerContext): Promise<unknown>;
  /** How long the point may take to fire after an attempt. */
  readonly waitMs: number;
  /** The number of attempts that are made even if the fault's time is over. Default: 1. */
  readonly attemptsMin?: number;
  readonly flags?: FlagNumbers;
  readonly compacts?: true;
  /** The smallest cluster in which it works. Default: 1. */
  readonly minMembers?: number;
}

const COMPACTION: Trigger = { pull: compact, waitMs: 500, compacts: true };

export const TRIGGERS: Readonly<Record<FailpointTrigger, Trigger>> = {
  load: { pull: async () => undefined, waitMs: 100 },
  compaction: COMPACTION,
  batches: { ...COMPACTION, flags: { [COMPACTION_BATCH_FLAG]: BATCH_REVISIONS } },
  defragmentation: {
    pull: ({ operator, member, untilMs }) => operator.at(member).maintenance.defragment({ timeoutMs: workMs(untilMs) }),
    waitMs: 200,
  },
  snapshot: {
    pull: cutOffUntilBehind,
    waitMs: 3000,
    // A Go etcd leader does not compact its log for 30 s after it has sent a snapshot.
    attemptsMin: 12,
    flags: { "--snapshot-count": SNAPSHOT_COUNT, [CATCHUP_ENTRIES_FLAG]: SNAPSHOT_COUNT },
    minMembers: 3,
  },
  replay: { pull: replayConfigChange, waitMs: 200, attemptsMin: 2 },
};

function workMs(untilMs: number): number {
  return Math.max(1, Math.min(WORK_TIMEOUT_MS, Math.ceil(untilMs - performance.now())));
}

async function compact({ operator, member, untilMs }: TriggerContext): Promise<void> {
  const { kv, maintenance } = operator.at(member);
  const options = { timeoutMs: REQUEST_TIMEOUT_MS };
  const { header } = await maintenance.status(options);
  // A physical compaction responds after its last batch, and so after the last of its points.
  await kv.compact({ revision: header?.revision ?? 0, physical: true }, { timeoutMs: workMs(untilMs) });
}

/** Cuts the running member off until its peers have compacted the entries that it lacks. */
async function cutOffUntilBehind(context: TriggerContext): Promise<void> {
  const { cluster, member, operator, attempt } = context;
  const links = allMemberNames(cluster).flatMap((other) =>
    other === member ? [] : [...peerLinks(member, other), ...peerLinks(other, member)],
  );
  const others = lastingMemberNames(cluster).filter((name) => name !== member);
  // A membership change during the partition could cost the quorum.
  const unlock = await lockMembership(cluster);
  const cut = new Cut(context, "reject", links);
  try {
    await cut.place();
    // Members compact their logs only up to what their backends have persisted, so later attempts write more.
    const entries = 4 * SNAPSHOT_COUNT * Math.min(attempt + 1, 3);
    await appendEntries(operator, others, entries, { untilMs: performance.now() + workMs(context.untilMs) }, context);
  } finally {
    await cut.lift().finally(unlock);
  }
}

/**
 * Restarts the member with the point armed, so that it fires while the member replays its log. The log may hold no
 * configuration change any more, so a MemberUpdate that changes nothing follows.
 */
async function replayConfigChange(context: TriggerContext): Promise<void> {
  const { cluster, member, operator, failpoint, attempt, undo } = context;
  if (attempt === 0) {
    const start = await keepDown(cluster, [member]);
    undo(start);
    await cluster.kill(member);
    failpoint.armAtNextStart();
    await start();
    await waitUntilStarted(member, context);
    return;
  }
  const options = { timeoutMs: REQUEST_TIMEOUT_MS };
  const client = operator.at(member).cluster;
  const unlock = await lockMembership(cluster);
  const unlockConfiguration = await lockConfiguration(cluster);
  try {
    const own = (await client.memberList({}, options)).members.find(({ name }) => name === member);
    if (own === undefined) throw new Error(`${member} is not in the member list`);
    await client.memberUpdate(own.id, own.peerUrls, options);
  } finally {
    unlockConfiguration();
    unlock();
  }
}
