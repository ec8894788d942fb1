/** The valid requests of the fault `admin`, by group. They leave the cluster as it was. */

import { onAbort } from "../../../client/callbacks.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { cancelled } from "../../../client/errors.ts";
import type { CallOptions } from "../../../client/retry.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import { AlarmAction, DowngradeAction } from "../../../proto/gen/etcdserverpb.ts";
import { lacksAuthStatus } from "../../cluster/cluster.ts";
import { changesOf } from "../members/changes.ts";
import { BRIEFLY, UNUSED_KEY } from "../members/operator.ts";
import type { AdminRequest, AdminSession } from "./session.ts";

/** The temporary role may only read this key, so its user's password protects nothing. */
const KEY = new TextEncoder().encode(UNUSED_KEY);
const PASSWORD = "faultline";

export const VALID_GROUPS = [
  "status",
  "lists",
  "hashes",
  "defragment",
  "snapshot",
  "member-update",
  "downgrade",
  "auth",
] as const;

/** Creates the temporary role. */
export const ADD_ROLE: AdminRequest = request("RoleAdd", ({ auth }, options, name) => auth.addRole(name, options));

/** Each group's requests are sent in turn. The temporary user and role are named after the fault. */
export const VALID_REQUESTS: Readonly<Record<(typeof VALID_GROUPS)[number], readonly AdminRequest[]>> = {
  status: [request("Status", ({ maintenance }, options) => maintenance.status(options))],
  lists: [
    request("MemberList", ({ cluster }, options) => cluster.memberList({ linearizable: false }, options)),
    request("MemberList", ({ cluster }, options) => cluster.memberList({ linearizable: true }, options)),
    request("Alarm", ({ maintenance }, options) => maintenance.alarm({ action: AlarmAction.GET }, options)),
    request("LeaseLeases", ({ lease }, options) => lease.list(options)),
    readAuthStatus,
    request("UserList", ({ auth }, options) => auth.users(options)),
    request("RoleList", ({ auth }, options) => auth.roles(options)),
  ],
  hashes: [
    request("Hash", ({ maintenance }, options) => maintenance.hash(options)),
    request("HashKV", ({ maintenance }, options) => maintenance.hashKv({}, options)),
  ],
  defragment: [request("Defragment", ({ maintenance }, options) => maintenance.defragment(options))],
  snapshot: [request("Snapshot", abandonSnapshot)],
  "member-update": [updateMember],
  downgrade: [validateDowngrade],
  auth: [
    ADD_ROLE,
    request("RoleGrantPermission", ({ auth }, options, name) =>
      auth.grantPermission({ name, perm: { key: KEY } }, options),
    ),
    request("UserAdd", ({ auth }, options, name) => auth.addUser({ name, password: PASSWORD }, options)),
    request("UserGrantRole", ({ auth }, options, name) => auth.grantRole(name, name, options)),
    request("UserGet", ({ auth }, options, name) => auth.user(name, options)),
    request("RoleGet", ({ auth }, options, name) => auth.role(name, options)),
    request("UserChangePassword", ({ auth }, options, name) => auth.changePassword(name, PASSWORD, options)),
    request("RoleRevokePermission", ({ auth }, options, name) =>
      auth.revokePermission({ role: name, key: KEY }, options),
    ),
    request("UserRevokeRole", ({ auth }, options, name) => auth.revokeRole(name, name, options)),
    request("RoleDelete", ({ auth }, options, name) => auth.deleteRole(name, options)),
    request("UserDelete", ({ auth }, options, name) => auth.deleteUser(name, options)),
    // This asks for the mode that the cluster is in, because the load's clients cannot follow a change.
    (session, member) =>
      session.context.cluster.logins === undefined
        ? session.send(member, "AuthDisable", ({ auth }, options) => auth.disable(options))
        : session.send(member, "AuthEnable", ({ auth }, options) => auth.enable(options)),
  ],
};

async function readAuthStatus(session: AdminSession, member: string): Promise<void> {
  if (lacksAuthStatus(session.context.cluster)) return;
  await session.send(member, "AuthStatus", ({ auth }, options) => auth.status(options));
}

function request(
  method: string,
  call: (client: EtcdClient, options: CallOptions, faultName: string) => Promise<unknown>,
): AdminRequest {
  return (session, member) =>
    session.send(member, method, (client, options) => call(client, options, session.context.name));
}

/** Cancels the stream at its first chunk. A stream has no timeout, and ends with the fault's clients at the latest. */
async function abandonSnapshot({ maintenance }: EtcdClient, options: CallOptions): Promise<void> {
  const { timeoutMs = BRIEFLY.timeoutMs, signal } = options;
  const enough = new Error("the first chunk has arrived");
  let timer: NodeJS.Timeout | undefined;
  await new Promise<void>((resolve, reject) => {
    timer = setTimeout(() => reject(new GrpcError(StatusCode.DEADLINE_EXCEEDED, "no chunk arrived", true)), timeoutMs);
    if (signal !== undefined) onAbort(signal, () => reject(cancelled()));
    maintenance
      .snapshot(() => Promise.reject(enough))
      .then(resolve, (error: unknown) => (error === enough ? resolve() : reject(error)));
  }).finally(() => clearTimeout(timer));
}

async function validateDowngrade(session: AdminSession, member: string): Promise<void> {
  const status = await session.operator.at(member).maintenance.status(BRIEFLY);
  const [major, minor] = status.version.split(".").map(Number);
  const version = `${major}.${(minor ?? 1) - 1}`;
  await session.send(member, "Downgrade", ({ maintenance }, options) =>
    maintenance.downgrade({ action: DowngradeAction.VALIDATE, version }, options),
  );
}

/** Proposes a configuration change that must change nothing, for a learner if there is one. */
export function updateMember(session: AdminSession, member: string): Promise<void> {
  const { cluster, prng } = session.context;
  return session.withMembers(member, async (members) => {
    const { id, peerUrls, isLearner } = members.find((each) => each.isLearner) ?? prng.pick(members);
    const response = await session.send(member, "MemberUpdate", (client, options) =>
      client.cluster.memberUpdate(id, peerUrls, options),
    );
    const updated = response.members.find((each) => each.id === id);
    if (updated === undefined || (isLearner && changesOf(cluster).promoted.has(id))) return;
    const hasSameUrls = updated.peerUrls.toSorted().join() === peerUrls.toSorted().join();
    const sent = `MemberUpdate of a ${isLearner ? "learner" : "voter"}`;
    session.check("Unchanged", updated.isLearner === isLearner && hasSameUrls, member, sent);
  });
}
