/** The fault `admin`: the Maintenance, Cluster and Auth requests that the load does not send, which it may abandon. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { sum } from "../../../base/sum.ts";
import type { EtcdClient } from "../../../client/client.ts";
import type { CallOptions } from "../../../client/retry.ts";
import { AlarmAction, DowngradeAction } from "../../../proto/gen/etcdserverpb.ts";
import { allMemberNames, memberOf } from "../../cluster/cluster.ts";
import { type Consequence, MAINTENANCE } from "../../model/consequence.ts";
import { duration } from "../../plan/duration.ts";
import type { FaultContext, FaultKind } from "../fault.ts";
import { lockMembership } from "../members/membership-lock.ts";
import { Operator } from "../members/operator.ts";

const TIMEOUT_MS = 1000;
/** The temporary role may only read this key, which no workload writes, so its user's password protects nothing. */
const KEY = new TextEncoder().encode("faultline/admin");
const PASSWORD = "faultline";

const GROUPS = ["status", "lists", "hashes", "defragment", "snapshot", "member-update", "downgrade", "auth"] as const;
type Group = (typeof GROUPS)[number];
type Send = (client: EtcdClient, options: CallOptions, context: FaultContext) => Promise<unknown>;

/** Each group's requests are sent in turn. The temporary user and role are named after the fault. */
const REQUESTS: Readonly<Record<Group, readonly Send[]>> = {
  status: [({ maintenance }, options) => maintenance.status(options)],
  lists: [
    ({ cluster }, options) => cluster.memberList({}, options),
    ({ cluster }, options) => cluster.memberList({ linearizable: true }, options),
    ({ maintenance }, options) => maintenance.alarm({ action: AlarmAction.GET }, options),
    ({ lease }, options) => lease.list(options),
    ({ auth }, options) => auth.status(options),
    ({ auth }, options) => auth.users(options),
    ({ auth }, options) => auth.roles(options),
  ],
  hashes: [
    ({ maintenance }, options) => maintenance.hash(options),
    ({ maintenance }, options) => maintenance.hashKv({}, options),
  ],
  defragment: [({ maintenance }, options) => maintenance.defragment(options)],
  snapshot: [abandonSnapshot],
  "member-update": [updateMember],
  downgrade: [
    async ({ maintenance }, options) => {
      const [major, minor] = (await maintenance.status(options)).version.split(".").map(Number);
      const version = `${major}.${(minor ?? 1) - 1}`;
      await maintenance.downgrade({ action: DowngradeAction.VALIDATE, version }, options);
    },
  ],
  auth: [
    ({ auth }, options, { name }) => auth.addRole(name, options),
    ({ auth }, options, { name }) => auth.grantPermission({ name, perm: { key: KEY } }, options),
    ({ auth }, options, { name }) => auth.addUser({ name, password: PASSWORD }, options),
    ({ auth }, options, { name }) => auth.grantRole(name, name, options),
    ({ auth }, options, { name }) => auth.user(name, options),
    ({ auth }, options, { name }) => auth.role(name, options),
    ({ auth }, options, { name }) => auth.changePassword(name, PASSWORD, options),
    ({ auth }, options, { name }) => auth.revokePermission({ role: name, key: KEY }, options),
    ({ auth }, options, { name }) => auth.revokeRole(name, name, options),
    ({ auth }, options, { name }) => auth.deleteRole(name, options),
    ({ auth }, options, { name }) => auth.deleteUser(name, options),
    // This asks for the mode that the cluster is in, because the load's clients cannot follow a change.
    ({ auth }, options, { cluster }) => (cluster.logins ? auth.enable(options) : auth.disable(options)),
  ],
};

/** The groups that a member serves quickly, so that they do not pile up at any rate. */
const CHEAP: readonly Group[] = ["status", "lists"];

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
      .default([...GROUPS])
      .meta({ examples: [CHEAP], description: "The groups of requests to send." }),
    every: duration.prefault("100ms").describe("Interval between the requests to each member."),
    abandonAfter: duration
      .describe("Cancel each request, or let it time out, after up to this long. Default: a timeout of 1s.")
      .optional(),
  })
  .transform(({ requests, every, abandonAfter }) => ({
    requests,
    everyMs: every,
    ...(abandonAfter === undefined ? {} : { abandonAfterMs: abandonAfter }),
  }));

/** The responses are not checked: these requests expose crashes, and damage that the load then sees. */
export const ADMIN: FaultKind<Admin> = {
  name: "admin",
  description:
    "Sends every member the requests of monitors and administrators. A temporary user and role are deleted when the fault ends.",
  settings,
  clusterNeeds: ["api", "etcd-profile"],
  ranges: {
    weight: 5,
    durationMs: "phase",
    settings(draw) {
      const isMonitor = draw.chance(0.6);
      return {
        requests: isMonitor ? CHEAP : draw.some(GROUPS, 4),
        every: isMonitor ? draw.duration(1, 20) : draw.duration(100, 1000),
        ...draw.sometimes({ abandonAfter: draw.duration(1, 200) }, 0.3),
      };
    },
  },
  async inject(admin, context) {
    const operator = new Operator(context);
    const members = allMemberNames(context.cluster);
    if (admin.requests.includes("auth")) context.undo(() => removeUser(operator, context));
    return {
      members: context.cluster.members.map(({ name }) => name),
      description: `each member gets an admin request every ${admin.everyMs} ms: ${admin.requests.join(", ")}`,
      consequence: consequenceOf(admin, context),
      async sustain(ended) {
        const counts = await Promise.all(members.map((member) => keepSending(member, admin, operator, context, ended)));
        const value = sum(counts);
        context.metric({ name: "admin requests", value, unit: "count" });
        if (value === 0) throw new Error("no admin request succeeded");
      },
    };
  },
};

function consequenceOf({ requests }: Admin, { cluster }: FaultContext): Consequence | undefined {
  // After a change of users or roles, etcd rejects the requests that were authorized before it.
  if (requests.includes("auth") && cluster.logins !== undefined) return undefined;
  return requests.every((group) => CHEAP.includes(group)) ? {} : MAINTENANCE;
}

function asMaintenance(send: Send): Send {
  return (client, options, context) => context.maintain(() => send(client, options, context));
}

/** Resolves with the number of requests that succeeded or were abandoned on purpose. */
async function keepSending(
  member: string,
  { requests, everyMs, abandonAfterMs }: Admin,
  operator: Operator,
  context: FaultContext,
  ended: AbortSignal,
): Promise<number> {
  const prng = context.prng.fork();
  const all = requests.flatMap((group) =>
    CHEAP.includes(group) ? REQUESTS[group] : REQUESTS[group].map(asMaintenance),
  );
  let count = 0;
  for (let turn = 0; !ended.aborted; turn++) {
    const timeoutMs = abandonAfterMs === undefined ? TIMEOUT_MS : 1 + prng.below(abandonAfterMs);
    const signal = AbortSignal.timeout(timeoutMs);
    const options = prng.below(2) === 0 ? { signal } : { timeoutMs };
    const startMs = performance.now();
    if ((memberOf(context.cluster, member)?.pid ?? null) !== null)
      await (all[turn % all.length] as Send)(operator.at(member), options, context).then(
        () => count++,
        () => (count += Number(abandonAfterMs !== undefined && performance.now() - startMs >= timeoutMs - 1)),
      );
    await delay(everyMs, undefined, { signal: ended }).catch(() => undefined);
  }
  return count;
}

/** Cancels the stream at its first chunk. A stream has no timeout, and ends with the fault's clients at the latest. */
async function abandonSnapshot({ maintenance }: EtcdClient): Promise<void> {
  const enough = new Error("the first chunk has arrived");
  const late = delay(TIMEOUT_MS, undefined, { ref: false }).then(() => Promise.reject(new Error("no chunk arrived")));
  await Promise.race([maintenance.snapshot(() => Promise.reject(enough)), late]).catch((error: unknown) => {
    if (error !== enough) throw error;
  });
}

/** Proposes a configuration change that changes nothing. Raft drops a second one, so it waits for other faults'. */
async function updateMember({ cluster }: EtcdClient, options: CallOptions, context: FaultContext): Promise<void> {
  const unlock = await lockMembership(context.cluster);
  try {
    const { id, peerUrls } = context.prng.pick((await cluster.memberList({}, options)).members);
    await cluster.memberUpdate(id, peerUrls, options);
  } finally {
    unlock();
  }
}

/** Errors are ignored: the two may not exist, and do no harm if another fault keeps them from being deleted. */
async function removeUser(operator: Operator, { cluster, name }: FaultContext): Promise<void> {
  const running = cluster.members.find(({ pid }) => pid !== null);
  if (running === undefined) return;
  const [{ auth }, options] = [operator.at(running.name), { timeoutMs: TIMEOUT_MS }];
  await Promise.allSettled([auth.deleteUser(name, options), auth.deleteRole(name, options)]);
}
