/** The changes of the fault `change-and-restart`. Each group leaves the cluster as it was, apart from a compaction. */

import { assert } from "../../../base/assert.ts";
import { PermissionType } from "../../../proto/gen/authpb.ts";
import { AlarmAction, AlarmType } from "../../../proto/gen/etcdserverpb.ts";
import { lastingMemberNames } from "../../cluster/cluster.ts";
import type { ApiRow } from "../../model/api-rows.ts";
import { Membership } from "../members/membership.ts";
import { UNUSED_KEY } from "../members/operator.ts";
import { waitUntilServing } from "../members/rolling.ts";
import type { ChangeSequence, ChangeSession } from "./session.ts";

export const CHANGE_GROUPS = ["members", "alarms", "leases", "compaction", "auth"] as const;
export type ChangeGroup = (typeof CHANGE_GROUPS)[number];

/** The requests that each group sends. */
export const GROUP_ROWS: Readonly<Record<ChangeGroup, readonly ApiRow[]>> = {
  members: ["member.learner"],
  alarms: ["maintenance.alarm"],
  leases: ["lease.list", "lease.time-to-live"],
  compaction: ["compact.physical", "compact.range"],
  auth: ["auth.users", "auth.roles"],
};

/** The lease must outlive the fault. */
const TTL_SECONDS = 3600;

const SEQUENCES: Readonly<Record<ChangeGroup, ChangeSequence>> = {
  members: {
    changes: ["MemberAdd", "MemberUpdate", "MemberRemove of a learner", "MemberPromote", "MemberRemove of a voter"],
    async make(session) {
      await changeUnstartedLearner(session);
      await promoteAndRemove(session);
    },
  },
  alarms: { changes: ["Alarm ACTIVATE", "Alarm DEACTIVATE"], make: raiseAndDisarm },
  leases: { changes: ["LeaseGrant", "LeaseRevoke"], make: grantAndRevoke },
  compaction: { changes: ["Compact"], make: compact },
  auth: {
    changes: [
      "RoleAdd",
      "RoleGrantPermission",
      "UserAdd",
      "UserGrantRole",
      "UserChangePassword",
      "RoleRevokePermission",
      "UserRevokeRole",
      "RoleDelete",
      "UserDelete",
    ],
    make: changeUserAndRole,
  },
};

const DISABLE_AUTH: ChangeSequence = {
  changes: ["AuthDisable"],
  async make(session) {
    session.undoWith(({ auth }, options) => auth.enable(options));
    await session.change("AuthDisable", ({ auth }, options) => auth.disable(options));
  },
};

const ENABLE_AUTH: ChangeSequence = {
  changes: ["AuthEnable"],
  make: (session) => session.change("AuthEnable", ({ auth }, options) => auth.enable(options)),
};

/** The changes of these groups. Each is verified before the next, which could hide a loss by rewriting the record. */
export function sequencesOf(groups: readonly ChangeGroup[], hasUsers: boolean): readonly ChangeSequence[] {
  const chosen = CHANGE_GROUPS.filter((group) => groups.includes(group)).map((group) => SEQUENCES[group]);
  if (!groups.includes("auth") || !hasUsers) return chosen;
  // The learner joins while authentication is off, because Go etcd can crash on an authenticated request while it
  // applies a snapshot: see the plan bugs/etcd-auth-snapshot.
  return [DISABLE_AUTH, ...chosen.filter((sequence) => sequence !== SEQUENCES.auth), ENABLE_AUTH, SEQUENCES.auth];
}

/** Changes a learner that never starts. A start would publish its name, and so rewrite a record that was lost. */
async function changeUnstartedLearner(session: ChangeSession): Promise<void> {
  const [first, second] = session.context.cluster.spares;
  assert(first !== undefined && second !== undefined, "the fault has asked for two spares");
  const added = await session.send("MemberAdd", ({ cluster }, options) =>
    cluster.memberAdd({ peerUrls: [first.peerUrl], isLearner: true }, options),
  );
  const id = added.member?.id ?? 0n;
  session.undoWith(({ cluster }, options) => cluster.memberRemove(id, options));
  await session.verifyThen(
    async () => {
      await session.verify("MemberAdd");
      await session.change("MemberUpdate", ({ cluster }, options) =>
        cluster.memberUpdate(id, [second.peerUrl], options),
      );
    },
    () => session.send("MemberRemove", ({ cluster }, options) => cluster.memberRemove(id, options)),
  );
  await session.verify("MemberRemove", "MemberRemove of a learner");
}

async function promoteAndRemove(session: ChangeSession): Promise<void> {
  const { context } = session;
  const { cluster } = context;
  const [spare] = cluster.spares;
  assert(spare !== undefined, "the fault has asked for spares");
  const membership = new Membership(context);
  await membership.startSpare(spare, true);
  // Wait until the learner serves, which shows that it has published its name. Publishing after the promotion would
  // rewrite its record and hide a lost promotion. The voters' lists are no proof: the learner publishes again if a
  // snapshot has hidden its first entry from it.
  await session.awaitLearner(spare.name);
  for (const voter of lastingMemberNames(cluster)) await membership.awaitAgreement(voter, spare.name);
  await membership.promote(spare.name);
  await waitUntilServing(spare.name, context);
  // A Status request can crash a Go member that is removed while it runs (etcd issue 21966).
  const stopSpare = async (): Promise<void> => {
    context.recordStanding(spare.name, "changing");
    await cluster.terminate(spare.name);
  };
  await session.verifyThen(
    () => session.verify("MemberPromote").finally(stopSpare),
    () => membership.removeSpares(),
  );
  await session.verify("MemberRemove", "MemberRemove of a voter");
}

async function raiseAndDisarm(session: ChangeSession): Promise<void> {
  const { header } = await session.send("Status", ({ maintenance }, options) => maintenance.status(options));
  const raise = { action: AlarmAction.ACTIVATE, memberId: header?.memberId ?? 0n, alarm: AlarmType.NOSPACE };
  const disarm = { ...raise, action: AlarmAction.DEACTIVATE };
  session.undoWith(({ maintenance }, options) => maintenance.alarm(disarm, options));
  await session.send("Alarm", ({ maintenance }, options) => maintenance.alarm(raise, options));
  await session.verifyThen(
    () => session.verify("Alarm", "Alarm ACTIVATE"),
    () => session.send("Alarm", ({ maintenance }, options) => maintenance.alarm(disarm, options)),
  );
  await session.verify("Alarm", "Alarm DEACTIVATE");
}

async function grantAndRevoke(session: ChangeSession): Promise<void> {
  const { id } = await session.send("LeaseGrant", ({ lease }, options) => lease.grant({ ttl: TTL_SECONDS }, options));
  session.state.expectLease(id, TTL_SECONDS);
  await session.verify("LeaseGrant");
  session.state.expectLease(id, null);
  await session.change("LeaseRevoke", ({ lease }, options) => lease.revoke(id, options));
}

async function compact(session: ChangeSession): Promise<void> {
  session.state.expectCompaction(await session.compact());
  await session.verify("Compact");
}

/** The user may only use a key that no workload does, so its passwords protect nothing. */
async function changeUserAndRole(session: ChangeSession): Promise<void> {
  const { name } = session.context;
  const key = new TextEncoder().encode(UNUSED_KEY);
  const perm = { key, permType: PermissionType.READWRITE };
  await session.change("RoleAdd", ({ auth }, options) => auth.addRole(name, options));
  await session.change("RoleGrantPermission", ({ auth }, options) => auth.grantPermission({ name, perm }, options));
  session.state.expectLogin(name, "first", true);
  await session.change("UserAdd", ({ auth }, options) => auth.addUser({ name, password: "first" }, options));
  await session.change("UserGrantRole", ({ auth }, options) => auth.grantRole(name, name, options));
  session.state.expectLogin(name, "second", true);
  await session.change("UserChangePassword", ({ auth }, options) => auth.changePassword(name, "second", options));
  await session.change("RoleRevokePermission", ({ auth }, options) =>
    auth.revokePermission({ role: name, key }, options),
  );
  await session.change("UserRevokeRole", ({ auth }, options) => auth.revokeRole(name, name, options));
  // Deleting a role must also take it from its users.
  await session.send("UserGrantRole", ({ auth }, options) => auth.grantRole(name, name, options));
  await session.change("RoleDelete", ({ auth }, options) => auth.deleteRole(name, options));
  session.state.expectLogin(name, "second", false);
  await session.change("UserDelete", ({ auth }, options) => auth.deleteUser(name, options));
}
