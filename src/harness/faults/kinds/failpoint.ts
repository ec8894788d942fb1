/** The fault `failpoint`: makes a member panic or sleep at a named line of its code. */
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { lastingMemberNames } from "../../cluster/cluster.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import type { MemberChoice } from "../../model/plan.ts";
import { duration } from "../../plan/duration.ts";
import type { Draw } from "../../plan/ranges.ts";
import { FLOOR_TEXT } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { chooseMember, memberText, oneMember, unknownMember } from "../members/choose.ts";
import { keepDown, waitUntilStarted } from "../members/down.ts";
import { choosePoint, mayHaveDefragGate, whyUnreachable } from "../members/failpoint-reach.ts";
import { TRIGGERS, type Trigger, type TriggerContext } from "../members/failpoint-triggers.ts";
import { COMMON_POINTS, FAILPOINTS, NON_BLOCKING_POINTS, POINT_NAMES, type PointName } from "../members/failpoints.ts";
import { isLost, LostError } from "../members/lost.ts";
import { Operator } from "../members/operator.ts";
import { mergeFlags } from "../members/requirements.ts";

const SLEEP_MAX_MS = 10_000;
const POLL_INTERVAL_MS = 20;

/** A point, or alternatives that have the same trigger and role. */
type Points = PointName | readonly PointName[];

interface Settings {
  readonly point: Points;
  readonly member?: MemberChoice | undefined;
  readonly sleep?: number | undefined;
  readonly timeout?: number | undefined;
}

type Context = Omit<TriggerContext, "attempt">;

const pointName = z.enum(POINT_NAMES);

const settings: z.ZodType<Settings> = z
  .strictObject({
    point: z
      .union([pointName, z.array(pointName).min(1).max(POINT_NAMES.length)])
      .describe(
        "The [failpoint](#failpoints), by its name in Go etcd. Of a list, the seed chooses one that the member reaches.",
      )
      // A nemesis draws from these, so each must be reachable in every build.
      .meta({
        examples: COMMON_POINTS.map((point) => (needsGateOff(point) ? [point, ...NON_BLOCKING_POINTS] : point)),
      }),
    member: oneMember
      .describe("The affected member, by role or name. Default: the role that reaches the point, or a random member.")
      .meta({ examples: ["leader", "follower"] })
      .optional(),
    sleep: duration
      .refine((ms) => Number.isInteger(ms) && ms <= SLEEP_MAX_MS, "must be whole milliseconds, at most 10s")
      .describe("Sleep for this long at the point. Default: panic.")
      .optional(),
    timeout: duration
      .describe("Stop triggering the point after this long. Default: none, so a snapshot's points can take minutes.")
      .optional(),
  })
  .superRefine(({ point: points, member }, context) => {
    const point = listOf(points)[0];
    if (point === undefined) return;
    const { trigger, role } = FAILPOINTS[point];
    const other = listOf(points).find((one) => FAILPOINTS[one].trigger !== trigger || FAILPOINTS[one].role !== role);
    if (other !== undefined) {
      const message = `${point} and ${other} are provoked in different ways, so each needs a fault of its own`;
      context.addIssue({ code: "custom", path: ["point"], message });
    }
    if (role !== undefined && member === (role === "leader" ? "follower" : "leader"))
      context.addIssue({ code: "custom", path: ["member"], message: `only a ${role} reaches ${point}` });
  });

export const FAILPOINT: BuiltInFault<Settings> = {
  name: "failpoint",
  description:
    "Arms a [failpoint](#failpoints) and triggers it. A member that panics there is restarted on its data directory when the fault ends. This can outlast the fault's duration.",
  explains: `${FLOOR_TEXT}. With \`sleep\`, everything while that member leads, because it can stay in office and commit nothing.`,
  settings,
  clusterNeeds: ["etcd-server"],
  ranges: {
    takesDown: true,
    needsRunning: "throughout",
    weight: 7,
    durationMs: [1000, 3000],
    repeats: 2,
    settings: (draw) => ({
      point: drawPoint(draw),
      ...draw.sometimes({ sleep: draw.duration(5, 2000) }, 0.3),
      timeout: "10s",
    }),
    // Two roles may resolve to one member. Go etcd sends no second snapshot within the timeout, whatever the point.
    claim: ({ point }) => `failpoint ${factsOf(point).trigger === "snapshot" ? "snapshot" : listOf(point)[0]}`,
  },
  compacts: ({ point }) => triggerOf(point as Points).compacts === true,
  usesFailpoints: () => true,
  minMembers: ({ point, member = factsOf(point).role }) =>
    triggerOf(point).minMembers ?? (member === "follower" ? 2 : 1),
  memberFlags: ({ point }) =>
    mergeFlags((point === undefined ? POINT_NAMES : [point]).map((each) => triggerOf(each).flags ?? {})),
  validate: ({ member = null }, plan) => unknownMember(member, plan, "member"),
  refuse({ point }, builds) {
    if (![builds.initial, ...builds.others.values()].every(({ capabilities }) => capabilities.includes("failpoints")))
      return `every build in the run must have failpoints, such as ts or etcd@${NEWEST_ETCD}+failpoints`;
    if (mayHaveDefragGate(builds)) return null;
    const reasons = listOf(point).map((one) => whyUnreachable(one, "no-gate"));
    return reasons.includes(null) ? null : (reasons[0] ?? null);
  },
  async inject({ point: points, member: wanted = factsOf(points).role, sleep: sleepMs = null, timeout }, faultContext) {
    const { cluster, prng, undo } = faultContext;
    if (cluster.failpoints === undefined) throw new Error("the cluster was launched without failpoints");
    const initial = lastingMemberNames(cluster);
    const choice = wanted ?? (prng.pick(initial) as MemberChoice);
    const member = await chooseMember(choice, faultContext, initial);
    const point = await choosePoint(listOf(points), member, faultContext);
    const failpoint = cluster.failpoints.claim(member, { point, sleepMs });
    undo(async () => failpoint.release());
    const untilMs = performance.now() + (timeout ?? Infinity);
    const context = { ...faultContext, member, failpoint, untilMs, operator: new Operator(faultContext) };
    const action = sleepMs === null ? "panics" : `sleeps for ${sleepMs} ms`;
    return {
      members: [member],
      consequence:
        sleepMs === null ? { demands: "floor", members: [member] } : { demands: "floor", impaired: [member] },
      description: `${memberText(choice, member)} ${action} at ${point}`,
      sustain: (ended) => (sleepMs === null ? panic(point, context, ended) : sleep(point, sleepMs, context, ended)),
    };
  },
};

function listOf(points: Points): readonly PointName[] {
  return typeof points === "string" ? [points] : points;
}

function factsOf(points: Points): Pick<(typeof FAILPOINTS)[PointName], "trigger" | "role"> {
  return FAILPOINTS[listOf(points)[0] as PointName];
}

function triggerOf(points: Points): Trigger {
  return TRIGGERS[factsOf(points).trigger];
}

function needsGateOff(point: PointName): boolean {
  return FAILPOINTS[point].defragGate === "off";
}

/** Only a running member tells how it defragments, so a plan gets one point for each way, and always arms the same. */
function drawPoint(draw: Draw): Points {
  const point = draw.pick(COMMON_POINTS);
  return needsGateOff(point) && draw.mayMeet("defrag-gate") ? [point, draw.pick(NON_BLOCKING_POINTS)] : point;
}

/** Resolves when the member has panicked, and keeps it down until the fault is undone. Rejects if it did not panic. */
async function panic(point: PointName, context: Context, ended: AbortSignal): Promise<void> {
  const { cluster, member, failpoint, undo, metric, log } = context;
  const startMs = performance.now();
  const whyNot = await fire(point, context, ended, async () => failpoint.hasPanicked);
  const start = await keepDown(cluster, [member]);
  undo(async () => {
    await start();
    await waitUntilStarted(member, context);
  });
  // Disarming would not do: the panic may be under way, and would then count as a crash.
  if (whyNot !== null) await cluster.kill(member);
  if (whyNot !== null && !failpoint.hasPanicked) throw new Error(whyNot);
  log(`${member} panicked at ${point}, as planned`);
  metric({ name: "panicked after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
}

/** Makes the member sleep once, or again and again if the load is the trigger. Rejects if it never slept. */
async function sleep(point: PointName, sleepMs: number, context: Context, ended: AbortSignal): Promise<void> {
  const { failpoint, interrupted, undo, metric } = context;
  // A member that does not respond is down, which disarms it, or paused, and then sleeps at most once more.
  undo(() => failpoint.disarm().catch(() => undefined));
  const hasSlept = async (): Promise<boolean> => ((await failpoint.count().catch(() => null)) ?? 0) > 0;
  const whyNot = await fire(point, context, ended, hasSlept);
  if (whyNot !== null) throw new Error(whyNot);
  for (let sleeps = 1; ; sleeps++) {
    metric({ name: "sleeps", value: sleeps, unit: "count" });
    await delay(sleepMs, undefined, { signal: interrupted }).catch(() => undefined);
    if (ended.aborted || FAILPOINTS[point].trigger !== "load") return;
    await failpoint.disarm().catch(() => undefined);
    if ((await fire(point, context, ended, hasSlept)) !== null) return;
  }
}

/**
 * Arms the point and pulls its trigger until `hasFired`, and resolves with null. Resolves with the reason if the
 * fault's time ran out first, or if a crash rules it out.
 */
async function fire(
  point: PointName,
  context: Context,
  ended: AbortSignal,
  hasFired: () => Promise<boolean>,
): Promise<string | null> {
  const { cluster, member, failpoint, interrupted, untilMs } = context;
  const { pull, waitMs, attemptsMin = 1 } = triggerOf(point);
  const polling = { clock: nodeClock, intervalMs: POLL_INTERVAL_MS, timeoutMs: waitMs, signal: interrupted };
  let obstacle = "";
  let isHopeless = false;
  for (let attempt = 0; !interrupted.aborted && (attempt < attemptsMin || !ended.aborted); attempt++) {
    try {
      // Another fault may have restarted the member, which disarms it.
      if ((await failpoint.count()) === null) await failpoint.arm();
      await pull({ ...context, attempt });
      obstacle = "";
    } catch (error) {
      obstacle = `: ${(error as Error).message}`;
      isHopeless = error instanceof LostError;
    }
    if ((await pollUntil(hasFired, polling)) !== null) return null;
    if (performance.now() >= untilMs || isHopeless || (ended.aborted && isLost(cluster, member))) break;
  }
  return `${point} did not fire on ${member}${obstacle}`;
}
