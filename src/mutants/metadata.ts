/** Mutants that get members, alarms, leases, users or roles wrong. The simulator does not compare those lists. */
import type { MemberOptions } from "../etcd/member/options.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { AlarmAction, AuthUserChangePasswordRequest } from "../proto/gen/etcdserverpb.ts";
import { type CommandMutation, onOneMember, withCommandMutation } from "./commands.ts";

const keepUser: CommandMutation = (command) => {
  if (command.authUserDelete === null) return command;
  const authUserChangePassword = AuthUserChangePasswordRequest.create({ name: command.authUserDelete.name });
  return { ...command, authUserDelete: null, authUserChangePassword };
};

const shiftPermission: CommandMutation = (command) => {
  const grant = command.authRoleGrantPermission;
  if (grant?.perm == null) return command;
  const perm = { ...grant.perm, key: Uint8Array.of(...grant.perm.key, 0) };
  return { ...command, authRoleGrantPermission: { ...grant, perm } };
};

const keepLease: CommandMutation = (command) =>
  command.leaseRevoke === null ? command : { ...command, leaseRevoke: { ...command.leaseRevoke, id: 0n } };

const keepAlarm: CommandMutation = (command) =>
  command.alarm?.action === AlarmAction.DEACTIVATE
    ? { ...command, alarm: { ...command.alarm, action: AlarmAction.GET } }
    : command;

export const METADATA_MUTANTS: ReadonlyMap<string, MutationHooks> = new Map([
  // Every member acknowledges the deletion of a user, and only clears the password.
  ["keep-users", { member: (options) => withCommandMutation(options, keepUser) }],
  // One member leaves the first key out of each permission.
  ["drift-roles", driftingBy(shiftPermission)],
  // One member revokes no lease.
  ["drift-leases", driftingBy(keepLease)],
  // One member disarms no alarm.
  ["drift-alarms", driftingBy(keepAlarm)],
  // A removed member is listed again after a restart.
  ["revive-members", { member: withUnsavedRemovals }],
]);

function driftingBy(mutate: CommandMutation): MutationHooks {
  return { member: (options) => withCommandMutation(options, onOneMember(options, mutate)) };
}

/** A removal is stored as an empty value. */
function withUnsavedRemovals(options: MemberOptions): MemberOptions {
  const { buffer } = options.storage;
  const put = buffer.put.bind(buffer);
  buffer.put = (bucket, key, value) => {
    if (bucket !== "members" || value.length > 0) put(bucket, key, value);
  };
  return options;
}
