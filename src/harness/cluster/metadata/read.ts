/** Reads one section of a member's metadata. */

import { hex } from "../../../base/ids.ts";
import type { EtcdClient } from "../../../client/client.ts";
import type { CallOptions } from "../../../client/retry.ts";
import { AlarmAction } from "../../../proto/gen/etcdserverpb.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import { type MetadataSection, PRESENT } from "../../model/metadata.ts";
import { ROOT } from "../credentials.ts";
import {
  AUTHENTICATION,
  alarmEntry,
  authenticationValue,
  leaseEntry,
  MEMBER_COUNT,
  memberEntry,
  memberValue,
  peerUrlsEntry,
  permissionEntry,
  permissionValue,
  REPEATED,
  roleEntry,
  urlsValue,
  userEntry,
  userRoleEntry,
} from "./entries.ts";

export const BARRIER_KEY: Uint8Array = new TextEncoder().encode("faultline/probe");
/** Go etcd commits a log entry for each user or role that is read, so this many are read at once. */
const BATCH = 32;

type Entry = readonly [name: string, value: string];
type Reader = (client: EtcdClient, options: CallOptions) => Promise<readonly Entry[]>;

const READERS: Readonly<Record<MetadataSection, Reader>> = {
  async membership({ cluster }, options) {
    const { members } = await cluster.memberList({}, options);
    const entries = members.flatMap((member): Entry[] => [
      [memberEntry(member.id), memberValue(member)],
      [peerUrlsEntry(member.id), urlsValue(member.peerUrls)],
      [`name of ${memberEntry(member.id)}`, JSON.stringify(member.name)],
      [`client URLs of ${memberEntry(member.id)}`, urlsValue(member.clientUrls)],
    ]);
    return [...entries, [MEMBER_COUNT, String(members.length)]];
  },
  async alarms({ maintenance }, options) {
    const { alarms } = await maintenance.alarm({ action: AlarmAction.GET }, options);
    return alarms.map((alarm) => [alarmEntry(alarm), PRESENT]);
  },
  async leases({ lease }, options) {
    const { leases } = await lease.list(options);
    return leases.map(({ id }) => [leaseEntry(hex(id)), PRESENT]);
  },
  async users({ auth }, options) {
    const { users } = await auth.users(options);
    const details = await detailsOf(users, async (user) => {
      const { roles } = await auth.user(user, options);
      return roles.map((role) => [userRoleEntry(user, role), PRESENT]);
    });
    return [...users.map((user): Entry => [userEntry(user), PRESENT]), ...details];
  },
  async roles({ auth }, options) {
    const { roles } = await auth.roles(options);
    // Some releases list root's stored permissions, and others a made-up one for all keys.
    const ordinary = roles.filter((role) => role !== ROOT);
    const details = await detailsOf(ordinary, async (role) => {
      const { perm } = await auth.role(role, options);
      return perm.map((permission) => [permissionEntry(role, permission), permissionValue(permission)]);
    });
    return [...roles.map((role): Entry => [roleEntry(role), PRESENT]), ...details];
  },
  async "auth status"({ auth }, options) {
    const { enabled, authRevision } = await auth.status(options);
    return [
      [AUTHENTICATION, authenticationValue(enabled)],
      ["auth revision", String(authRevision)],
    ];
  },
};

/**
 * Resolves with the value of each entry, which reflects all that was committed before the call. `client` must be pinned
 * to one voter. Rejects with `GrpcError`.
 */
export async function readSection(
  client: EtcdClient,
  section: MetadataSection,
  options: CallOptions,
): Promise<ReadonlyMap<string, string>> {
  // etcd lists leases, and before 3.5 members, from its local state. A linearizable read brings that up to date.
  await client.kv.range({ key: BARRIER_KEY }, options);
  const entries = new Map<string, string>();
  for (const [name, value] of await READERS[section](client, options)) {
    const earlier = entries.get(name)?.split(REPEATED) ?? [];
    entries.set(name, [...new Set([...earlier, value])].sort().join(REPEATED));
  }
  return entries;
}

/** A user or role that was deleted after it was listed has no details. */
async function detailsOf(names: readonly string[], read: (name: string) => Promise<Entry[]>): Promise<Entry[]> {
  const unlessDeleted = (name: string): Promise<Entry[]> =>
    read(name).catch((error: Error) => (wasDeleted(error) ? [] : Promise.reject(error)));
  const batches: Entry[][] = [];
  for (let start = 0; start < names.length; start += BATCH)
    batches.push(...(await Promise.all(names.slice(start, start + BATCH).map(unlessDeleted))));
  return batches.flat();
}

function wasDeleted({ message }: Error): boolean {
  const errorClass = classifyError(message);
  return errorClass === "user-not-found" || errorClass === "role-not-found";
}
