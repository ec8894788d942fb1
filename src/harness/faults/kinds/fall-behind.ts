import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import type { EtcdClient } from "../../../client/client.ts";
import { readMetrics } from "../../../client/metrics.ts";
import { allMemberNames, initialMemberNames, isMember } from "../../cluster/cluster.ts";
import { CATCHUP_ENTRIES_FLAG, canKeepFewEntries } from "../../cluster/targets/command-line.ts";
import { MEMBER_CHOICES, type MemberChoice } from "../../model/plan.ts";
import { duration } from "../../plan/duration.ts";
import type { FaultContext, FaultKind } from "../fault.ts";
import { chooseMember } from "../members/choose.ts";
import { keepDown } from "../members/down.ts";
import { Operator } from "../members/operator.ts";
import { comeBack } from "../members/rolling.ts";
import { takeTurn } from "../members/turns.ts";
import { peerLines } from "../network/links.ts";
import { neverWritten } from "../network/round-trips.ts";
import { addToxics, type PlacedToxic, removeToxics } from "../network/toxics.ts";

/** After so many entries members cut their logs, and as many they keep for those that lag. */
const SNAPSHOT_COUNT = 300;
/** Where no flag says how many they keep. */
const KEPT_ENTRIES = 5000;
const WRITERS = 64;
const WRITE_LIMIT_MS = 5000;
const AWAY_LIMIT_MS = 90_000;
/** For a member to start and be found lacking, before its snapshot is on its way. */
const START_MS = 5000;
/** Of the history, for whoever reads or watches it. */
const KEPT_REVISIONS = 100;
const RECEIVED = "etcd_network_snapshot_receive_success";

interface FallBehind {
  readonly member: MemberChoice;
  readonly transferMs: number;
}

const settings: z.ZodType<FallBehind> = z
  .strictObject({
    member: z.enum(MEMBER_CHOICES),
    transfer: duration
      .prefault("1s")
      .describe(
        "About so long its snapshot is on its way, so that something else can happen then (`after: snapshot`).",
      ),
  })
  .transform(({ member, transfer }) => ({ member, transferMs: transfer }));

/** As one that comes back after hours: what it lacks is in nobody's log any more. */
export const FALL_BEHIND: FaultKind<FallBehind> = {
  name: "fall-behind",
  description:
    "Stops a member until the others have thrown away what it lacks, and starts it again: it needs a snapshot. That takes as long as it takes.",
  settings,
  compacts: true,
  minMembers: () => 3,
  memberFlags: () => ({ "--snapshot-count": SNAPSHOT_COUNT, [CATCHUP_ENTRIES_FLAG]: SNAPSHOT_COUNT }),
  async inject({ member: choice, transferMs }, context) {
    const { cluster } = context;
    const operator = new Operator(context);
    const member = await chooseMember(choice, context, initialMemberNames(cluster));
    return {
      members: [member],
      description: `${choice} ${member} is away until it needs a snapshot`,
      sustain: () => keepAway(member, transferMs, operator, context),
    };
  },
};

/** Resolves when it is back and was sent a snapshot, or the run has been interrupted. */
async function keepAway(member: string, transferMs: number, operator: Operator, context: FaultContext): Promise<void> {
  const { cluster, undo, metric: figure } = context;
  const others = initialMemberNames(cluster).filter((name) => name !== member);
  const { directClientEndpoint = "" } = cluster.members.find(({ name }) => name === member) ?? {};
  const hadSnapshot = async (): Promise<boolean> =>
    ((await readMetrics(directClientEndpoint, [RECEIVED]))?.get(RECEIVED) ?? 0) > 0;
  let untilMs: number | undefined;
  const kept = canKeepFewEntries(cluster.builds.initial) ? SNAPSHOT_COUNT : KEPT_ENTRIES;
  // Members cut their logs behind what their disks hold, and nobody tells how far that is: fast writes can be well ahead of it.
  for (let behind = kept + 2 * SNAPSHOT_COUNT; ; behind *= 2) {
    const endTurn = await takeTurn(cluster);
    undo(async () => endTurn());
    untilMs ??= performance.now() + AWAY_LIMIT_MS;
    if (!isMember(cluster, member)) throw new Error(`${member} has left the cluster`);
    const start = await keepDown(cluster, [member]);
    undo(start);
    await cluster.terminate(member);
    figure({
      name: "entries behind",
      value: await writeOn(operator, others, behind, untilMs, context),
      unit: "count",
    });
    const storeBytes = await compact(others.map((other) => operator.at(other)));
    const toxics = narrowing(context.name, member, allMemberNames(cluster), storeBytes / transferMs);
    await addToxics(context, toxics);
    const startMs = performance.now();
    await start();
    endTurn();
    const back = comeBack(member, context);
    // The load may write more than the narrow line carries: behind it the member would never catch up.
    await atMost(START_MS + transferMs, back);
    await removeToxics(context.toxiproxy, toxics);
    await back;
    figure({ name: "back after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
    if (context.interrupted.aborted || (await hadSnapshot())) return;
    if (performance.now() > untilMs) throw new Error(`${member} came back without a snapshot`);
  }
}

/** Fills the others' logs with transactions that change nothing, so that the checks go on to know every revision. Resolves with their number. */
async function writeOn(
  operator: Operator,
  members: readonly string[],
  behind: number,
  untilMs: number,
  { interrupted }: FaultContext,
): Promise<number> {
  let written = 0;
  let reason = "";
  const write = async (_: unknown, writer: number): Promise<void> => {
    const { kv } = operator.at(members[writer % members.length] ?? "");
    while (written < behind && !interrupted.aborted) {
      if (performance.now() > untilMs) throw new Error(`the others wrote ${written} entries only: ${reason}`);
      await kv.txn(neverWritten(0), { timeoutMs: WRITE_LIMIT_MS }).then(
        () => written++,
        (error: Error) => (reason = error.message),
      );
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  return written;
}

/** All but the newest history, through any member that answers; others may have compacted further. Resolves with the store's bytes. */
async function compact(members: readonly EtcdClient[]): Promise<number> {
  const answers = members.map(async ({ kv, maintenance }) => ({ kv, ...(await maintenance.status()) }));
  const { kv, header, dbSize } = await Promise.any(answers).catch(({ errors }: AggregateError) =>
    Promise.reject(errors[0]),
  );
  const revision = (header?.revision ?? 0) - KEPT_REVISIONS;
  if (revision > 0) await kv.compact({ revision }).catch(() => undefined);
  return Number(dbSize);
}

/** What it gets from the others comes at `kilobytesPerSecond`, on each connection. */
function narrowing(
  fault: string,
  member: string,
  all: readonly string[],
  kilobytesPerSecond: number,
): readonly PlacedToxic[] {
  const rate = Math.max(1, Math.round(kilobytesPerSecond));
  const lines = all.flatMap((other) => (other === member ? [] : peerLines(other, member)));
  return lines.map(({ proxy, stream }) => {
    const name = `${fault}-${stream}`;
    return { proxy, toxic: { name, stream, toxicity: 1, type: "bandwidth", attributes: { rate } } };
  });
}

/** Waits for `work`, but no longer than `ms`. Rejects as it does within that time. */
async function atMost(ms: number, work: Promise<void>): Promise<void> {
  const over = new AbortController();
  await Promise.race([work, delay(ms, undefined, { signal: over.signal })]).finally(() => over.abort());
}
