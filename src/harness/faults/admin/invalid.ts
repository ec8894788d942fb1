/**
 * The requests of the fault `admin` that a store must refuse. Each stays invalid whatever other faults do meanwhile,
 * because a partition may deliver its proposal much later.
 */
import { DowngradeAction, type Member } from "../../../proto/gen/etcdserverpb.ts";
import { clientsTalkToVoters, type LaunchedCluster, memberOf } from "../../cluster/cluster.ts";
import { ROOT } from "../../cluster/credentials.ts";
import { changesOf, type NewLearner } from "../members/changes.ts";
import { BRIEFLY, UNUSED_KEY } from "../members/operator.ts";
import type { AdminCall } from "./sender.ts";
import type { AdminRequest, AdminSession } from "./session.ts";

/** Member IDs are 64-bit hashes, so no member has this one. */
const UNKNOWN_ID = 0xfa17_11e0_fa17_11e0n;
const UNKNOWN_NAME = "faultline: no such name";
const FUTURE_REVISION = 2 ** 52;

const ANYWHERE: readonly AdminRequest[] = [
  invalid("HashKV", "at a future revision", ({ maintenance }, options) =>
    maintenance.hashKv({ revision: FUTURE_REVISION }, options),
  ),
  invalid("MoveLeader", "to an unknown member", ({ maintenance }, options) =>
    maintenance.moveLeader(UNKNOWN_ID, options),
  ),
  invalid("Downgrade", "by several versions", ({ maintenance }, options) =>
    maintenance.downgrade({ action: DowngradeAction.VALIDATE, version: "3.0" }, options),
  ),
  invalid("UserDelete", "of an unknown user", ({ auth }, options) => auth.deleteUser(UNKNOWN_NAME, options)),
  invalid("RoleDelete", "of an unknown role", ({ auth }, options) => auth.deleteRole(UNKNOWN_NAME, options)),
  invalid("UserGrantRole", "of an unknown role", ({ auth }, options) => auth.grantRole(ROOT, UNKNOWN_NAME, options)),
  invalid("RoleAdd", "without a name", ({ auth }, options) => auth.addRole("", options)),
];

const OF_MEMBERS: readonly AdminRequest[] = [
  invalidChange(
    "MemberRemove",
    "of an unknown member",
    () =>
      ({ cluster }, options) =>
        cluster.memberRemove(UNKNOWN_ID, options),
  ),
  invalidChange(
    "MemberUpdate",
    "of an unknown member",
    ({ clientUrls }) =>
      ({ cluster }, options) =>
        cluster.memberUpdate(UNKNOWN_ID, clientUrls, options),
  ),
  invalidChange(
    "MemberPromote",
    "of an unknown member",
    () =>
      ({ cluster }, options) =>
        cluster.memberPromote(UNKNOWN_ID, options),
  ),
  invalidChange(
    "MemberPromote",
    "of a voter",
    ({ id }) =>
      ({ cluster }, options) =>
        cluster.memberPromote(id, options),
  ),
  (session, member) =>
    asVoter(session, member, () => addLearner(session, member, "with a malformed peer URL", ["no URL"])),
  (session, member) =>
    asVoter(session, member, ({ peerUrls }) => addLearner(session, member, "with a peer URL that is in use", peerUrls)),
  updateToUsedUrl,
];

const WITH_AUTH: readonly AdminRequest[] = [
  invalid("UserDelete", "of root", ({ auth }, options) => auth.deleteUser(ROOT, options)),
  invalid("UserRevokeRole", "of root's own role", ({ auth }, options) => auth.revokeRole(ROOT, ROOT, options)),
];

/** The requests that this cluster must refuse at any time. Those that could damage it need a launched one. */
export function invalidRequestsOf(cluster: LaunchedCluster): readonly AdminRequest[] {
  if (cluster.keyPrefix !== undefined || !clientsTalkToVoters(cluster)) return ANYWHERE;
  return [...OF_MEMBERS, ...ANYWHERE, ...(cluster.logins === undefined ? [] : WITH_AUTH)];
}

/** Needs the fault's temporary role. Each member decides as it applies this, so those of two releases could diverge. */
export async function grantInvertedRange(session: AdminSession, member: string): Promise<void> {
  const { name, cluster } = session.context;
  if (cluster.builds.others.size > 0) return;
  const perm = { key: `${UNUSED_KEY}/b`, rangeEnd: `${UNUSED_KEY}/a` };
  await session.expectRefusal(member, "RoleGrantPermission", "of an inverted range", ({ auth }, options) =>
    auth.grantPermission({ name, perm }, options),
  );
}

/** The requests that are invalid while `learner` has not been started. */
export function invalidBeforeStart(learner: NewLearner): readonly AdminRequest[] {
  return [
    (session, member) => addExcessLearner(session, member, learner),
    invalidChange(
      "MemberPromote",
      "of a learner that has not started",
      () =>
        ({ cluster }, options) =>
          cluster.memberPromote(learner.id, options),
    ),
  ];
}

function invalid(method: string, what: string, call: AdminCall<unknown>): AdminRequest {
  return (session, member) => session.expectRefusal(member, method, what, call);
}

function invalidChange(method: string, what: string, callOf: (own: Member) => AdminCall<unknown>): AdminRequest {
  return (session, member) =>
    asVoter(session, member, (own) => session.expectRefusal(member, method, what, callOf(own)));
}

/**
 * Calls `change` with the entry of `member`, unless it may be leaving. A conflict with the member's own URL lasts as
 * long as its peers accept its proposals.
 */
function asVoter(
  session: AdminSession,
  member: string,
  change: (own: Member, members: readonly Member[]) => Promise<unknown>,
): Promise<void> {
  const { removed } = changesOf(session.context.cluster);
  return session.withMembers(member, async (members) => {
    const own = members.find(({ name }) => name === member);
    if (own !== undefined && !own.isLearner && !removed.has(own.id)) await change(own, members);
  });
}

/** A learner that is accepted costs no quorum. It is removed again, so that the run shows one failure. */
async function addLearner(
  session: AdminSession,
  member: string,
  what: string,
  peerUrls: readonly string[],
): Promise<void> {
  const accepted = await session.expectRefusal(member, "MemberAdd", what, ({ cluster }, options) =>
    cluster.memberAdd({ peerUrls, isLearner: true }, options),
  );
  if (accepted?.member) await session.operator.at(member).cluster.memberRemove(accepted.member.id, BRIEFLY);
}

/** Only the leader is asked, because a follower's proposal could arrive after the first learner's promotion. */
function addExcessLearner(session: AdminSession, member: string, learner: NewLearner): Promise<void> {
  const { cluster, storeSettings } = session.context;
  return asVoter(session, member, async (_, members) => {
    const isFull =
      storeSettings?.learnersMax === 1 && members.some(({ id, isLearner }) => id === learner.id && isLearner);
    // This address belongs to the run, and is no member's peer URL.
    const url = memberOf(cluster, learner.name)?.directClientEndpoint;
    if (isFull && url !== undefined && (await cluster.leader())?.member === member)
      await addLearner(session, member, "of more learners than allowed", [url]);
  });
}

function updateToUsedUrl(session: AdminSession, member: string): Promise<void> {
  return asVoter(session, member, async (own, members) => {
    const other = members.find(({ id }) => id !== own.id);
    if (other === undefined) return;
    const accepted = await session.expectRefusal(
      member,
      "MemberUpdate",
      "to a peer URL that is in use",
      ({ cluster }, options) => cluster.memberUpdate(other.id, own.peerUrls, options),
    );
    if (accepted !== null) await session.operator.at(member).cluster.memberUpdate(other.id, other.peerUrls, BRIEFLY);
  });
}
