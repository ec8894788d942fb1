/** The fault `admin`: the Maintenance, Cluster and Auth requests that the load does not send, which it may abandon. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { allMemberNames, memberOf } from "../../cluster/cluster.ts";
import { BACKUP } from "../../model/activities.ts";
import type { ApiRow } from "../../model/api-rows.ts";
import { type Consequence, MAINTENANCE, QUEUED_MAINTENANCE } from "../../model/consequence.ts";
import { duration } from "../../plan/duration.ts";
import type { Activity, Draw } from "../../plan/ranges.ts";
import { grantInvertedRange, invalidBeforeStart, invalidRequestsOf } from "../admin/invalid.ts";
import { type AdminRequest, AdminSession } from "../admin/session.ts";
import { ADD_ROLE, updateMember, VALID_GROUPS, VALID_REQUESTS } from "../admin/valid.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { changesOf, type NewLearner } from "../members/changes.ts";
import { votersOf } from "../members/learners.ts";
import { BRIEFLY, drawOften, isOften } from "../members/operator.ts";

const GROUPS = [...VALID_GROUPS, "invalid"] as const;
type Group = (typeof VALID_GROUPS)[number] | "invalid";

/** The groups that a member serves quickly, so that they do not pile up at any rate. */
const CHEAP: readonly Group[] = ["status", "lists"];

/** The requests that each group sends. */
const GROUP_ROWS: Readonly<Record<Group, readonly ApiRow[]>> = {
  status: ["maintenance.status"],
  lists: ["member.list", "maintenance.alarm", "lease.list", "auth.users", "auth.roles"],
  hashes: ["maintenance.hash", "maintenance.hash-kv"],
  defragment: ["maintenance.defragment"],
  snapshot: ["maintenance.snapshot"],
  "member-update": ["member.list", "member.learner"],
  downgrade: ["maintenance.status", "maintenance.downgrade"],
  auth: ["auth.users", "auth.roles", "auth.login"],
  invalid: [
    "maintenance.hash-kv",
    "maintenance.move-leader",
    "member.unknown",
    "member.learner",
    "auth.users",
    "auth.roles",
  ],
};

interface Admin {
  readonly requests: readonly Group[];
  readonly everyMs: number;
  readonly abandonAfterMs?: number;
}

const settings: z.ZodType<Admin> = z
  .strictObject({
    requests: z
      .array(z.enum(GROUPS))
      .min(1)
      .max(GROUPS.length)
      .default([...VALID_GROUPS])
      .meta({
        examples: [CHEAP],
        description: "The groups of requests to send. `invalid` are those that the store must refuse.",
      }),
    every: duration.prefault("100ms").describe("Interval between the requests to each member."),
    abandonAfter: duration
      .describe(
        "Cancel each valid request, or let it time out, after up to this long. Default: etcd's request timeout.",
      )
      .optional(),
  })
  .transform(({ requests, every, abandonAfter }) => ({
    requests,
    everyMs: every,
    ...(abandonAfter === undefined ? {} : { abandonAfterMs: abandonAfter }),
  }));

/** Besides their own verdict, these requests expose crashes, and damage that the load then sees. */
export const ADMIN: BuiltInFault<Admin> = {
  name: "admin",
  description:
    "Sends every member the requests of monitors and administrators. A temporary user and role are deleted when the fault ends.",
  explains: `${EXPLAINS.calls} With \`auth\` and users, also expired logins. \`status\` and \`lists\` explain nothing.`,
  settings,
  clusterNeeds: ["api", "etcd-profile"],
  requiresWith: ({ requests }) => requests.flatMap((group) => GROUP_ROWS[group]),
  ranges: {
    weight: 5,
    durationMs: "phase",
    settings: drawSettings,
    activities: [
      activityOf("hashing", "hashes"),
      activityOf(BACKUP, "snapshot"),
      activityOf("status request", "status"),
    ],
  },
  async inject(admin, context) {
    const session = new AdminSession(context, admin.abandonAfterMs);
    if (admin.requests.includes("auth")) context.undo(() => removeUser(session));
    return {
      members: context.cluster.members.map(({ name }) => name),
      description: `each member gets an admin request every ${admin.everyMs} ms: ${admin.requests.join(", ")}`,
      consequence: consequenceOf(admin, context),
      sustain: (ended) => sustain(admin, session, ended),
    };
  },
};

function activityOf(name: string, group: Group): Activity<Admin> {
  return {
    name,
    ...(!CHEAP.includes(group) && { shownBy: "calls" }),
    settings: (draw) => ({ requests: [group], ...drawOften(draw) }),
    isIn: (admin) => admin.requests.includes(group) && isOften(admin),
  };
}

function drawSettings(draw: Draw): Readonly<Record<string, unknown>> {
  const isAllowed = (group: Group): boolean => group !== "member-update" || !draw.avoids("update-promotes-learner");
  const avoidsPromotions = (draw.plan.clients.users ?? 0) > 0 && draw.avoids("follower-cannot-promote");
  if (draw.chance(0.4) && !avoidsPromotions && !draw.excludes("refused-update-replayed")) {
    const requests: Group[] = ["member-update", "invalid"];
    if (draw.chance(0.3) && !draw.avoids("inverted-permission")) requests.unshift("auth");
    return { requests: requests.filter(isAllowed), every: draw.duration(20, 200) };
  }
  const isMonitor = draw.chance(0.6);
  return {
    requests: isMonitor ? CHEAP : draw.some(VALID_GROUPS.filter(isAllowed), 4),
    every: isMonitor ? draw.duration(1, 20) : draw.duration(100, 1000),
    ...draw.sometimes({ abandonAfter: draw.duration(1, 200) }, 0.3),
  };
}

function consequenceOf({ requests, abandonAfterMs }: Admin, { cluster }: FaultContext): Consequence {
  if (requests.every((group) => CHEAP.includes(group))) return {};
  const calls = abandonAfterMs === undefined ? MAINTENANCE : QUEUED_MAINTENANCE;
  // After a change of users or roles, etcd rejects the requests that were authorized before it.
  return requests.includes("auth") && cluster.logins !== undefined ? { ...calls, errors: ["expired-login"] } : calls;
}

async function sustain(admin: Admin, session: AdminSession, ended: AbortSignal): Promise<void> {
  const { cluster } = session.context;
  const { beforeLearnerStarts } = changesOf(cluster);
  let aboutLearner = Promise.resolve();
  const onLearner = (learner: NewLearner): Promise<void> => {
    aboutLearner = sendAboutLearner(learner, admin, session);
    return aboutLearner;
  };
  beforeLearnerStarts.add(onLearner);
  await Promise.all(allMemberNames(cluster).map((member) => keepSending(member, admin, session, ended)));
  beforeLearnerStarts.delete(onLearner);
  await aboutLearner;
  session.report();
}

async function keepSending(
  member: string,
  { requests, everyMs }: Admin,
  session: AdminSession,
  ended: AbortSignal,
): Promise<void> {
  const all = requests.flatMap((group) => requestsOf(group, requests, session.context));
  // What the check covers must not depend on the machine's speed, so the first round outlasts the fault if necessary.
  const turnsMin = requests.includes("invalid") ? all.length : 0;
  for (let turn = 0; !ended.aborted || turn < turnsMin; turn++) {
    if (ended.aborted && (session.context.interrupted.aborted || !(await session.servesWrite(member)))) return;
    await sendIfRunning(all[turn % all.length] as AdminRequest, session, member);
    await delay(everyMs, undefined, { signal: ended }).catch(() => undefined);
  }
}

function requestsOf(group: Group, groups: readonly Group[], { cluster, prng }: FaultContext): readonly AdminRequest[] {
  if (group === "invalid") {
    // The order varies, so that each of them can meet the steps of another fault.
    const invalid = invalidRequestsOf(cluster);
    const first = prng.below(invalid.length);
    return [...invalid.slice(first), ...invalid.slice(0, first)];
  }
  const requests = VALID_REQUESTS[group].flatMap((request) =>
    request === ADD_ROLE && groups.includes("invalid") ? [request, grantInvertedRange] : request,
  );
  return CHEAP.includes(group) ? requests : requests.map(asMaintenance);
}

function asMaintenance(request: AdminRequest): AdminRequest {
  return (session, member) => session.context.maintain(() => request(session, member));
}

/** A learner may be promoted within milliseconds of its start, so the regular requests would rarely meet one. */
async function sendAboutLearner(learner: NewLearner, { requests }: Admin, session: AdminSession): Promise<void> {
  const all = [
    ...(requests.includes("invalid") ? invalidBeforeStart(learner) : []),
    ...(requests.includes("member-update") ? [asMaintenance(updateMember)] : []),
  ];
  for (const request of all)
    await Promise.all(votersOf(session.context.cluster).map(({ name }) => sendIfRunning(request, session, name)));
}

async function sendIfRunning(request: AdminRequest, session: AdminSession, member: string): Promise<void> {
  const { cluster, interrupted } = session.context;
  const isRunning = (memberOf(cluster, member)?.pid ?? null) !== null;
  if (isRunning && !interrupted.aborted) await session.run(request, member);
}

/** Errors are ignored: the two may not exist, and do no harm if another fault keeps them from being deleted. */
async function removeUser({ operator, context: { name } }: AdminSession): Promise<void> {
  const member = await operator.rotation("quorum").next();
  if (member === undefined) return;
  const { auth } = operator.at(member);
  await Promise.allSettled([auth.deleteUser(name, BRIEFLY), auth.deleteRole(name, BRIEFLY)]);
}
