/**
 * Decides what cannot return after a crash, so that nothing waits for it: a member, or the store's quorum. The crash
 * has failed the run by then. An exit that a fault causes or allows is no crash, and ends no wait.
 */
import { setTimeout as delay } from "node:timers/promises";
import { getOrAdd } from "../../../base/get-or-add.ts";
import { type LaunchedCluster, memberOf } from "../../cluster/cluster.ts";
import { isRaftGroup, lossOf } from "../../model/roles.ts";
import { type FaultContext, UnverifiedError } from "../fault.ts";
import { isHeld } from "../holds.ts";
import { SERVES_TIMEOUT_MS } from "../stuck-members.ts";
import { staysDown } from "./down.ts";
import { votersOf } from "./learners.ts";

/** It also gives a fault that has just begun the time to take hold of a crashed member, which it will restart. */
const WATCH_INTERVAL_MS = 250;

/** A member that a fault has stopped, and that starts again only after a change of the membership. */
interface Absence {
  /** Whether the member still counts towards the size of the quorum. */
  readonly isVoter: boolean;
  /** The fault has failed to bring it back. */
  readonly isFinal?: true;
}

const ABSENT = new WeakMap<LaunchedCluster, Map<string, Absence>>();

/** Ends a wait for what cannot return. The fault is then undone at once, and no undo step is retried after it. */
export class LostError extends UnverifiedError {
  constructor(reason: string) {
    super("no-effect", reason);
  }
}

/** Null says that the member no longer depends on a change of the membership. */
export function setAbsence(cluster: LaunchedCluster, member: string, absence: Absence | null): void {
  const absent = getOrAdd(ABSENT, cluster, () => new Map<string, Absence>());
  if (absence === null) absent.delete(member);
  else absent.set(member, absence);
}

/** Says that the fault which has stopped the member will not start it again. */
export function leaveDown(cluster: LaunchedCluster, member: string): void {
  setAbsence(cluster, member, { isVoter: true, ...ABSENT.get(cluster)?.get(member), isFinal: true });
}

/** Whether there has been a crash, and the member is down with no fault to restart it. */
export function isLost(cluster: LaunchedCluster, name: string): boolean {
  const member = memberOf(cluster, name);
  if (member === undefined || crashedIn(cluster).length === 0) return false;
  const absence = ABSENT.get(cluster)?.get(name);
  if (absence !== undefined) return absence.isFinal === true && member.pid === null;
  return staysDown(cluster, member) && !isHeld(cluster, name, "down");
}

/** Throws `LostError` if one of the members is lost. Call it in each attempt of a wait that needs them. */
export function requireMembers(cluster: LaunchedCluster, members: readonly string[]): void {
  const lost = members.find((member) => isLost(cluster, member));
  if (lost === undefined) return;
  const crashed = crashedIn(cluster);
  throw new LostError(
    crashed.includes(lost) ? `${crashText([lost])} and stays down` : `${crashText(crashed)}, and ${lost} stays down`,
  );
}

/** Throws `LostError` if a crash leaves no quorum, or none while the caller keeps the members `without` away. */
export function requireQuorum(cluster: LaunchedCluster, without: readonly string[] = []): void {
  const reason = whyNoQuorum(cluster, without);
  if (reason !== null) throw new LostError(reason);
}

/** Throws if the fault has been given up and the quorum is still lost, so that no further request waits for it. */
export function throwIfGivenUp({ cluster, interrupted }: Pick<FaultContext, "cluster" | "interrupted">): void {
  if (lossOfSignal(interrupted) !== null) requireQuorum(cluster);
}

/** The error with which a `QuorumWatch` has aborted the signal, or null. */
export function lossOfSignal({ reason }: AbortSignal): LostError | null {
  return reason instanceof LostError ? reason : null;
}

/**
 * Why the store can serve no more, or null. A read through each running member must fail too: a target file may promise
 * less than its store survives, and a removal may have taken effect without a response.
 */
export async function whyStoreIsLost(cluster: LaunchedCluster): Promise<string | null> {
  const roles = [...(cluster.roles?.values() ?? [cluster])];
  const serving = roles.find(({ namePrefix = "" }) => namePrefix === "") ?? cluster;
  const isNeeded = (role: LaunchedCluster): boolean =>
    role === serving || roles.some(({ linkedMembers = [] }) => linkedMembers.some((name) => memberOf(role, name)));
  const whyLost = (): string | null =>
    roles.filter(isNeeded).reduce<string | null>((reason, role) => reason ?? whyNoQuorum(role, []), null);
  if (whyLost() === null) return null;
  const running = serving.members.filter(({ pid }) => pid !== null);
  const served = await Promise.all(running.map(({ name }) => serving.servesLinearizable(name, SERVES_TIMEOUT_MS)));
  return served.includes(true) ? null : whyLost();
}

/** Watches from its construction until `stop`. */
export class QuorumWatch {
  readonly #lost = new AbortController();
  readonly #stopped = new AbortController();

  constructor(cluster: LaunchedCluster) {
    void this.#watch(cluster);
  }

  /** Aborts with a `LostError` once `whyStoreIsLost` has a reason. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** It polls, because faults take and release their members without an event. */
  async #watch(cluster: LaunchedCluster): Promise<void> {
    const { signal } = this.#stopped;
    while (await delay(WATCH_INTERVAL_MS, true, { signal, ref: false }).catch(() => false)) {
      const reason = await whyStoreIsLost(cluster);
      if (reason !== null && !signal.aborted) return this.#lost.abort(new LostError(reason));
    }
  }
}

function whyNoQuorum(cluster: LaunchedCluster, without: readonly string[]): string | null {
  const crashed = crashedIn(cluster);
  if (crashed.length === 0) return null;
  const absent = ABSENT.get(cluster);
  const voters = votersOf(cluster).filter(({ name }) => absent?.get(name)?.isVoter !== false);
  const left = voters.filter(({ name }) => !isLost(cluster, name) && !absent?.has(name) && !without.includes(name));
  if (left.length >= quorumOf(cluster, voters.length)) return null;
  const away = voters.filter((voter) => !left.includes(voter) && !voter.hasCrashed).map(({ name }) => name);
  return `${crashText(crashed)}, which leaves no quorum${away.length === 0 ? "" : ` without ${away.join(", ")}`}`;
}

/** How many of the processes must run. For a role that is no Raft group, only its target file can tell. */
function quorumOf({ builds }: LaunchedCluster, count: number): number {
  const { role } = builds.initial;
  const loss = role === undefined || isRaftGroup(role) ? "minority" : (role.mayLose ?? "all-but-one");
  return count - lossOf(loss, count);
}

function crashedIn({ members }: LaunchedCluster): readonly string[] {
  return members.flatMap(({ name, hasCrashed }) => (hasCrashed ? name : []));
}

function crashText(crashed: readonly string[]): string {
  return `${crashed.join(", ")} ${crashed.length === 1 ? "has" : "have"} crashed`;
}
