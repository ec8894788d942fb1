/** The mutants that only `api.permissions` and `api.edgeValues` can catch. The simulator's clients have neither. */
import { ETCD_ERRORS } from "../etcd/errors.ts";
import type { Caller } from "../etcd/model.ts";
import type { ClientRequests, MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { Cluster, Maintenance } from "../proto/gen/rpc.ts";
import { withCommandMutation } from "./commands.ts";

/** No change of users makes this revision old. */
const ROOT: Caller = { username: "root", authRevision: Number.MAX_SAFE_INTEGER };
const NO_END = new Uint8Array(0);

/** Runs a transaction as root if it contains another. */
export const trustsNested: MutationHooks = withRequests((requests) => ({
  txn(request, caller, ...rest) {
    const isNested = [...request.success, ...request.failure].some((part) => part.request?.kind === "requestTxn");
    return requests.txn(request, isNested ? ROOT : caller, ...rest);
  },
}));

export const appliesDenied: MutationHooks = withRequests((requests) => ({
  async put(request, caller) {
    const result = await requests.put(request, caller);
    if (result === ETCD_ERRORS.permissionDenied) await requests.put(request, ROOT);
    return result;
  },
}));

export const limitsNegative: MutationHooks = withRequests((requests) => ({
  range: (request, ...rest) => requests.range({ ...request, limit: Math.abs(request.limit) }, ...rest),
}));

/** Grants a role to root, which changes nothing, instead of revoking or deleting it. */
export const keepsRights: MutationHooks = {
  member: (options) =>
    withCommandMutation(options, (command) => {
      const role = (command.authUserRevokeRole ?? command.authRoleDelete)?.role;
      if (role === undefined) return command;
      const authUserGrantRole = { user: ROOT.username, role };
      return { ...command, authUserRevokeRole: null, authRoleDelete: null, authUserGrantRole };
    }),
};

/** Shortens each permission with an upper bound to its first key. */
export const narrowsRights: MutationHooks = {
  member: (options) =>
    withCommandMutation(options, (command) => {
      const grant = command.authRoleGrantPermission;
      if (grant?.perm == null || grant.perm.rangeEnd.length <= 1) return command;
      return { ...command, authRoleGrantPermission: { ...grant, perm: { ...grant.perm, rangeEnd: NO_END } } };
    }),
};

export const acceptsAnyPassword: MutationHooks = {
  passwords: (passwords) => ({ hash: passwords.hash.bind(passwords), matches: async () => true }),
};

export const opensAdministration: MutationHooks = {
  unguardedPaths: [
    Cluster.MemberAdd,
    Cluster.MemberRemove,
    Cluster.MemberUpdate,
    Cluster.MemberPromote,
    Maintenance.Defragment,
    Maintenance.MoveLeader,
    Maintenance.Downgrade,
  ].map(({ path }) => path),
};

/** Applies AuthDisable of any caller as root. */
export const opensAuthDisable: MutationHooks = {
  member: (options) =>
    withCommandMutation(options, (command) => {
      const { authDisable, header } = command;
      return authDisable === null || header === null ? command : { ...command, header: { ...header, ...ROOT } };
    }),
};

function withRequests(replace: (requests: ClientRequests) => Partial<ClientRequests>): MutationHooks {
  return {
    requests: (requests) => ({
      range: requests.range.bind(requests),
      put: requests.put.bind(requests),
      deleteRange: requests.deleteRange.bind(requests),
      txn: requests.txn.bind(requests),
      compact: requests.compact.bind(requests),
      ...replace(requests),
    }),
  };
}
