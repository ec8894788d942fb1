/** Mutants that get members, alarms, leases, users or roles wrong. The simulator does not compare those lists. */

import { withMethods } from "../base/with-methods.ts";
import type { Bucket } from "../etcd/backend/backend.ts";
import { isEtcdError } from "../etcd/errors.ts";
import type { MemberStorage } from "../etcd/member/storage.ts";
import type { KvService } from "../etcd/service/kv.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { User } from "../proto/gen/authpb.ts";
import { AlarmAction, AuthUserChangePasswordRequest } from "../proto/gen/etcdserverpb.ts";
import { Member } from "../proto/gen/membershippb.ts";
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
  // Every member acknowledges the disarming of an alarm, and keeps it.
  ["keep-alarms", { member: (options) => withCommandMutation(options, keepAlarm) }],
  // The next four apply a change, but do not store it. The removal of a member is stored as an empty value.
  ["revive-members", unsaved("members", ({ value }) => value.length === 0)],
  ["unsaved-promotion", unsaved("members", isPromotion)],
  ["unsaved-password", unsaved("auth", isNewPassword)],
  ["unsaved-compaction", unsaved("meta", ({ key }) => Buffer.from(key).includes("Compact"))],
  // Lists an updated learner as a voter (etcd issue 21736), and lets a deleted user log in again.
  ["update-and-login", updateAndLogin()],
]);

type Store = MemberStorage["buffer"];

/** Has two bugs, so that a suite which accepts the first must still find the second. */
function updateAndLogin(): MutationHooks {
  let store: Store;
  return {
    member(options) {
      store = options.storage.buffer;
      markUpdatedMembers(store);
      return withCommandMutation(options, keepLogin(store));
    },
    // The server passes its whole service, which also lists the members.
    requests: (requests) => withUpdatedAsVoters(requests as KvService, store),
  };
}

function withUpdatedAsVoters(service: KvService, store: Store): KvService {
  return withMethods(service, {
    async members(options) {
      const members = await service.members(options);
      if (isEtcdError(members)) return members;
      return members.map((each) => (store.get("meta", updateMark(each.id)) ? { ...each, isLearner: false } : each));
    },
  });
}

/** The marks are stored, so that they survive a restart. */
function markUpdatedMembers(store: Store): void {
  const put = store.put.bind(store);
  const urlsOf = (record: Uint8Array) => Member.decode(record).raftAttributes?.peerUrls.join();
  store.put = (bucket, key, value) => {
    const previous = bucket === "members" && value.length > 0 ? store.get(bucket, key) : null;
    if (previous && urlsOf(previous) !== urlsOf(value)) put("meta", updateMark(Member.decode(value).id), Buffer.of(1));
    put(bucket, key, value);
  };
}

function updateMark(member: bigint): Uint8Array {
  return Buffer.from(`updated/${member}`);
}

/** Instead of deleting a user, sets its password again. */
function keepLogin(store: Store): CommandMutation {
  return (command) => {
    if (command.authUserDelete === null) return command;
    const { name } = command.authUserDelete;
    const record = store.get("auth", Buffer.from(`authUsers/${name}`));
    if (!record) return command;
    const hashedPassword = Buffer.from(User.decode(record).password).toString("base64");
    const authUserChangePassword = AuthUserChangePasswordRequest.create({ name, hashedPassword });
    return { ...command, authUserDelete: null, authUserChangePassword };
  };
}

function driftingBy(mutate: CommandMutation): MutationHooks {
  return { member: (options) => withCommandMutation(options, onOneMember(options, mutate)) };
}

interface Write {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The key's last value that was stored or dropped. */
  readonly previous: Uint8Array | null;
}

function unsaved(affected: Bucket, isDropped: (write: Write) => boolean): MutationHooks {
  return {
    member(options) {
      const { buffer } = options.storage;
      const put = buffer.put.bind(buffer);
      // Only the change itself is dropped, so the record's next write repairs the damage.
      const latest = new Map<string, Uint8Array>();
      buffer.put = (bucket, key, value) => {
        if (bucket !== affected) return put(bucket, key, value);
        const previous = latest.get(key.join()) ?? buffer.get(bucket, key) ?? null;
        if (!isDropped({ key, value, previous })) put(bucket, key, value);
        latest.set(key.join(), value);
      };
      return options;
    },
  };
}

function isPromotion({ value, previous }: Write): boolean {
  return previous !== null && value.length > 0 && isLearner(previous) && !isLearner(value);
}

function isLearner(record: Uint8Array): boolean {
  return Member.decode(record).raftAttributes?.isLearner === true;
}

function isNewPassword({ key, value, previous }: Write): boolean {
  const isUser = Buffer.from(key).indexOf("authUsers/") === 0;
  return (
    isUser && previous !== null && Buffer.compare(User.decode(previous).password, User.decode(value).password) !== 0
  );
}
