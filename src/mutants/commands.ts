/** Members that carry out something else than what was committed. */
import { CORRECT_MEMBER } from "../etcd/member/mutation-points.ts";
import type { MemberOptions } from "../etcd/member/options.ts";
import type { InternalRaftRequest } from "../proto/gen/etcdserverpb.ts";

type Applied = (command: InternalRaftRequest) => InternalRaftRequest;

/** So seldom that a store looks well at first. */
const EVERY = 40;
/** No key of anybody's begins so. */
const ABOVE_ALL = 0xff;

/** `options` of a member that carries out what `applied` makes of a command. */
export function applying(options: MemberOptions, applied: Applied): MemberOptions {
  return { ...options, memberMutationPoints: { ...CORRECT_MEMBER, toApply: applied } };
}

/** Every so many commands of a kind; of the log, so that all members do the same. */
function now(command: InternalRaftRequest): boolean {
  return command.header !== null && command.header.id % BigInt(EVERY) === 0n;
}

/** As a block that was never written. */
export const storeZeros: Applied = (command) => {
  const { put } = command;
  if (put === null || !now(command)) return command;
  return { ...command, put: { ...put, value: new Uint8Array(put.value.length) } };
};

export const keepDeleted: Applied = (command) => {
  const { deleteRange } = command;
  if (deleteRange === null || !now(command)) return command;
  return { ...command, deleteRange: { ...deleteRange, key: Uint8Array.of(ABOVE_ALL), rangeEnd: new Uint8Array(0) } };
};

/** With k1 goes k2. */
export const deleteTwo: Applied = (command) => {
  const { deleteRange } = command;
  if (deleteRange === null || deleteRange.rangeEnd.length > 0) return command;
  const { key } = deleteRange;
  const rangeEnd = Uint8Array.of(...key.subarray(0, -1), (key.at(-1) as number) + 1, 0);
  return { ...command, deleteRange: { ...deleteRange, rangeEnd } };
};

export const ignoreCompares: Applied = (command) => {
  const { txn } = command;
  return txn === null || txn.compare.length === 0 ? command : { ...command, txn: { ...txn, compare: [] } };
};

/** What only one of the members does. */
export function onOne(options: MemberOptions, applied: Applied): Applied {
  return isTheOne(options) ? applied : CORRECT_MEMBER.toApply;
}

/** Of the founders exactly one. */
export function isTheOne({ identity, initialMembers: founders }: MemberOptions): boolean {
  return founders.every(({ id }) => identity.member <= id);
}
