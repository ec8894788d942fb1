/** The fault `fall-behind`: keeps a member down until it can catch up only by snapshot. */
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { allMemberNames, isMember, lastingMemberNames } from "../../cluster/cluster.ts";
import type { MemberChoice } from "../../model/plan.ts";
import { duration } from "../../plan/duration.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import {
  appendEntries,
  entriesToFallBehind,
  FALL_BEHIND_TIMEOUT_MS,
  SHORT_LOG_FLAGS,
  snapshotActivities,
} from "../members/behind.ts";
import { chooseMember, memberText, oneMember, validateMember } from "../members/choose.ts";
import { keepDown } from "../members/down.ts";
import { interruptTransfer, TRANSFER_INTERRUPTIONS, type TransferInterruption } from "../members/interrupt-transfer.ts";
import { lockMembership } from "../members/membership-lock.ts";
import { isTaskFailure, Operator } from "../members/operator.ts";
import { waitUntilServing } from "../members/rolling.ts";
import { expectSnapshot } from "../members/snapshot-counters.ts";
import { peerLinks } from "../network/links.ts";
import { addToxics, type PlacedToxic, removeToxics } from "../network/toxics.ts";

/** Time allowed for the member to start and for the leader to find that it needs a snapshot. */
const START_MS = 5000;
/** The number of recent revisions that the MVCC compaction keeps for readers and watchers. */
const KEPT_REVISIONS = 100;
/** The share of `transfer` after which it is interrupted. A snapshot can be much smaller than the database's file. */
const INTERRUPTED_AT = 0.15;

interface FallBehind {
  readonly member: MemberChoice;
  readonly transferMs: number;
  readonly interrupt?: TransferInterruption | undefined;
}

const settings: z.ZodType<FallBehind> = z
  .strictObject({
    member: oneMember,
    transfer: duration
      .prefault("1s")
      .describe(
        "Approximate duration of the snapshot transfer, so that another fault can hit during it (`after: snapshot`).",
      ),
    interrupt: z
      .enum(TRANSFER_INTERRUPTIONS)
      .meta({
        "x-random": false,
        description:
          "Break the first transfer, by killing the `receiver` or by closing the `connection`. The next one must succeed.",
      })
      .optional(),
  })
  .transform(({ member, transfer, ...rest }) => ({ member, transferMs: transfer, ...rest }));

/** Models a member that returns after hours: the entries it lacks have been compacted from every log. */
export const FALL_BEHIND: BuiltInFault<FallBehind> = {
  name: "fall-behind",
  description:
    "Stops a member until the others have compacted the log entries it lacks, then restarts it, so that it needs a snapshot. This can outlast the fault's duration.",
  explains: EXPLAINS.steps,
  settings,
  clusterNeeds: ["etcd-server", "etcd-profile"],
  ranges: {
    weight: 2.5,
    takesDown: true,
    countsOn: "voters",
    repeats: 1,
    // A full store takes no entries, and `quota` cannot make room while a member is down.
    claim: () => "free space",
    fires: "snapshot",
    settings: (draw) => ({ member: draw.pick(["leader", "follower"]), transfer: draw.duration(20, 1000) }),
    activities: snapshotActivities({ settings: (draw, member) => ({ member, transfer: draw.duration(100, 1000) }) }),
  },
  compacts: true,
  minMembers: () => 3,
  memberFlags: () => SHORT_LOG_FLAGS,
  validate: validateMember,
  async inject({ member: choice, ...transfer }, context) {
    const { cluster } = context;
    const operator = new Operator(context);
    const member = await chooseMember(choice, context, lastingMemberNames(cluster));
    return {
      members: [member],
      consequence: { demands: "floor", members: [member] },
      description: `${memberText(choice, member)} stopped until it needs a snapshot`,
      sustain: () => forceSnapshot(member, transfer, operator, context),
    };
  },
};

/** Resolves when the member is back and has received a snapshot, or when the run is interrupted. */
async function forceSnapshot(
  member: string,
  { transferMs, interrupt }: Omit<FallBehind, "member">,
  operator: Operator,
  context: FaultContext,
): Promise<void> {
  const { cluster, undo, metric } = context;
  const others = lastingMemberNames(cluster).filter((name) => name !== member);
  let untilMs: number | undefined;
  // Members compact their logs only up to what their backends have persisted. That index is not exposed and can lag far
  // behind fast writes, so retry with twice as many entries until a snapshot is needed.
  for (let behind = entriesToFallBehind(cluster); ; behind *= 2) {
    const unlock = await lockMembership(cluster);
    undo(async () => unlock());
    untilMs ??= performance.now() + FALL_BEHIND_TIMEOUT_MS;
    if (!isMember(cluster, member)) throw new Error(`${member} has left the cluster`);
    const start = await keepDown(cluster, [member]);
    undo(start);
    // Go etcd takes up to 7 s to shut down while clients are watching, and a missed interruption repeats this.
    await (interrupt === undefined ? cluster.terminate(member) : cluster.kill(member));
    metric({
      name: "entries behind",
      value: await appendEntries(operator, others, behind, { untilMs }, context),
      unit: "count",
    });
    const hasSnapshot = await expectSnapshot(cluster, member);
    const storeBytes = await compact(others, operator, context);
    const toxics = bandwidthLimits(context.name, member, allMemberNames(cluster), storeBytes / transferMs);
    await addToxics(context, toxics);
    const startMs = performance.now();
    await start();
    unlock();
    const wasMissed =
      interrupt !== undefined && !(await interruptTransfer(member, interrupt, INTERRUPTED_AT * transferMs, context));
    const back = waitUntilServing(member, context);
    // Lift the bandwidth limit in time: the load may exceed it, and the member would then never catch up.
    if (interrupt === undefined) await atMost(START_MS + transferMs, back);
    await removeToxics(context.toxiproxy, toxics);
    await back;
    metric({ name: "back after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
    if (context.interrupted.aborted) return;
    const isReceived = await hasSnapshot();
    if (isReceived === true && !wasMissed) return;
    if (performance.now() <= untilMs) continue;
    if (isReceived === true) throw new Error(`no sender counted an interrupted snapshot transfer to ${member}`);
    if (isReceived === null) throw new Error(`cannot read ${member}'s metrics to tell whether it received a snapshot`);
    throw new Error(`${member} came back without a snapshot`);
  }
}

/**
 * Compacts all but the newest revisions through a member that serves, and resolves with the database size in bytes.
 * The fault goes on if the compaction fails, as it does when another client has compacted further.
 */
async function compact(members: readonly string[], operator: Operator, context: FaultContext): Promise<number> {
  const serving = await operator.rotation("quorum", () => members).serving();
  const statuses = serving.map(async (member) => ({ member, ...(await operator.at(member).maintenance.status()) }));
  const { member, header, dbSize } = await Promise.any(statuses).catch(({ errors }: AggregateError) =>
    Promise.reject(errors[0]),
  );
  const revision = (header?.revision ?? 0) - KEPT_REVISIONS;
  try {
    if (revision > 0) await new Maintenance(context, operator).compact(member, revision, { physical: false });
  } catch (error) {
    if (!isTaskFailure(error)) throw error;
  }
  return Number(dbSize);
}

/** Toxics that limit each connection from the peers to `member` to `kilobytesPerSecond`. */
function bandwidthLimits(
  fault: string,
  member: string,
  all: readonly string[],
  kilobytesPerSecond: number,
): readonly PlacedToxic[] {
  const rate = Math.max(1, Math.round(kilobytesPerSecond));
  const links = all.flatMap((other) => (other === member ? [] : peerLinks(other, member)));
  return links.map(({ proxy, stream }) => {
    const name = `${fault}-${stream}`;
    return { proxy, toxic: { name, stream, toxicity: 1, type: "bandwidth", attributes: { rate } } };
  });
}

/** Waits for `work`, for at most `ms`. Rejects if `work` rejects within that time. */
async function atMost(ms: number, work: Promise<void>): Promise<void> {
  const over = new AbortController();
  await Promise.race([work, delay(ms, undefined, { signal: over.signal })]).finally(() => over.abort());
}
