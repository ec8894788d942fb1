/** Mutations that apply a different command than the one that was committed. */
import { CORRECT_MEMBER } from "../etcd/member/mutation-points.ts";
import type { MemberOptions } from "../etcd/member/options.ts";
import type { InternalRaftRequest } from "../proto/gen/etcdserverpb.ts";

export type CommandMutation = (command: InternalRaftRequest) => InternalRaftRequest;

/** One command in this many is affected, so that the store looks healthy at first. */
const EVERY = 40;
/** A first byte that no workload's keys have. */
const ABOVE_ALL = 0xff;

/** Returns `options` for a member that passes each command through `mutate` before applying it. */
export function withCommandMutation(options: MemberOptions, mutate: CommandMutation): MemberOptions {
  return { ...options, memberMutationPoints: { ...CORRECT_MEMBER, toApply: mutate } };
}

/** Selects commands by their request ID, which is in the log, so that all members select the same ones. */
function isSelected(command: InternalRaftRequest): boolean {
  return command.header !== null && command.header.id % BigInt(EVERY) === 0n;
}

/** Zeroes the value, like a disk block that was never written. */
export const storeZeros: CommandMutation = (command) => {
  const { put } = command;
  if (put === null || !isSelected(command)) return command;
  return { ...command, put: { ...put, value: new Uint8Array(put.value.length) } };
};

export const keepDeleted: CommandMutation = (command) => {
  const { deleteRange } = command;
  if (deleteRange === null || !isSelected(command)) return command;
  return { ...command, deleteRange: { ...deleteRange, key: Uint8Array.of(ABOVE_ALL), rangeEnd: new Uint8Array(0) } };
};

/** Widens a single-key delete to a range: deleting k1 also deletes k2. */
export const deleteTwo: CommandMutation = (command) => {
  const { deleteRange } = command;
  if (deleteRange === null || deleteRange.rangeEnd.length > 0) return command;
  const { key } = deleteRange;
  const rangeEnd = Uint8Array.of(...key.subarray(0, -1), (key.at(-1) as number) + 1, 0);
  return { ...command, deleteRange: { ...deleteRange, rangeEnd } };
};

export const ignoreCompares: CommandMutation = (command) => {
  const { txn } = command;
  return txn === null || txn.compare.length === 0 ? command : { ...command, txn: { ...txn, compare: [] } };
};

/** Restricts a mutation to one member. */
export function onOneMember(options: MemberOptions, mutate: CommandMutation): CommandMutation {
  return isChosenMember(options) ? mutate : CORRECT_MEMBER.toApply;
}

/** True for exactly one member: the initial member with the lowest ID. */
export function isChosenMember({ identity, initialMembers }: MemberOptions): boolean {
  return initialMembers.every(({ id }) => identity.member <= id);
}
