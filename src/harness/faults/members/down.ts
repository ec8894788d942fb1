/** Takes members down for a fault, and restarts them once no fault holds them down. */

import { z } from "zod";
import { getOrAdd } from "../../../base/get-or-add.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { type ClusterMember, isMember, type LaunchedCluster } from "../../cluster/cluster.ts";
import { MEMBER_DOWN } from "../../model/activities.ts";
import type { Activity } from "../../plan/ranges.ts";
import type { FaultContext, StatedFault } from "../fault.ts";
import { hold, type Release } from "../holds.ts";
import { chooseMembers, type MembersChoice, membersText, someMembers } from "./choose.ts";

const SERVES_TIMEOUT_MS = 1000;
const START_TIMEOUT_MS = 30_000;

/** The members of each cluster that have exited rather than serve damaged data. */
const REFUSING = new WeakMap<LaunchedCluster, Set<string>>();

export interface TakeDownSettings {
  readonly member: MembersChoice;
}

/** The settings of `kill` and `power-loss`. */
export const takeDownSettings: z.ZodType<TakeDownSettings> = z.strictObject({
  member: someMembers,
});

/** The state that a fault holds by taking one member down. */
export const ONE_MEMBER_DOWN: Activity<TakeDownSettings> = {
  name: MEMBER_DOWN,
  isState: true,
  settings: (_, member) => ({ member }),
  isIn: ({ member }) => member !== "all",
};

/**
 * Takes the chosen members down with `end`, and restarts them when the fault is undone. `how` is the verb for the
 * description, such as "killed". Rejects if `end` does.
 */
export async function takeDown(
  { member: choice }: TakeDownSettings,
  how: string,
  context: FaultContext,
  end: (members: readonly string[]) => Promise<unknown>,
): Promise<StatedFault> {
  const { cluster, undo } = context;
  const members = await chooseMembers(choice, context);
  undo(await keepDown(cluster, members));
  await end(members);
  const running = async (): Promise<string | null> => {
    const found = cluster.members.find(({ name, pid }) => members.includes(name) && pid !== null);
    return found === undefined ? null : `${found.name} is still running`;
  };
  return {
    members,
    description: `${membersText(choice, members)} ${how}`,
    consequence: { members },
    verify: running,
    verifyAtEnd: running,
  };
}

/** Keeps other faults from restarting members that the caller is about to stop. The last release restarts them. */
export function keepDown(cluster: LaunchedCluster, members: readonly string[]): Promise<Release> {
  return hold(cluster, members, "down", async (member) => {
    if (isDown(cluster, member)) await cluster.restart(member);
  });
}

/**
 * Waits for at most 30 s until a restarted member serves, or is down again. One that does neither is left to the
 * liveness check.
 */
export async function waitUntilStarted(
  member: string,
  { cluster, interrupted }: Pick<FaultContext, "cluster" | "interrupted">,
): Promise<void> {
  const isSettled = async (): Promise<boolean> =>
    isDown(cluster, member) || !isMember(cluster, member) || cluster.servesLinearizable(member, SERVES_TIMEOUT_MS);
  await pollUntil(isSettled, { clock: nodeClock, intervalMs: 50, timeoutMs: START_TIMEOUT_MS, signal: interrupted });
}

/** Whether the member belongs to the cluster and has no process. */
export function isDown(cluster: LaunchedCluster, member: string): boolean {
  return cluster.members.some(({ name, pid }) => name === member && pid === null);
}

export function markRefusing(cluster: LaunchedCluster, member: string): void {
  getOrAdd(REFUSING, cluster, () => new Set<string>()).add(member);
}

/** Whether it is no use waiting for the member, because it has crashed or refuses to start. */
export function staysDown(cluster: LaunchedCluster, { name, pid, hasCrashed }: ClusterMember): boolean {
  return hasCrashed || (pid === null && REFUSING.get(cluster)?.has(name) === true);
}
