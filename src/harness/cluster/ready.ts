/** Waits for a starting cluster, or one of its helpers, to come up. */
import type { Prng } from "../../base/prng.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import type { ProcessExit } from "../host/managed-process.ts";
import { LaunchError, type LaunchedCluster } from "./cluster.ts";
import { MemberProbe } from "./probe.ts";

const READY_TIMEOUT_MS = 30_000;
const NOT_READY = `was not ready within ${READY_TIMEOUT_MS / 1000} s`;

interface ReadyOptions {
  readonly cluster: Pick<LaunchedCluster, "members" | "builds" | "leader" | "tls">;
  readonly prng: Prng;
  readonly signal: AbortSignal | undefined;
  /** Returns the path and the last lines of a member's or a helper's log, for an error message. */
  readonly logTail: (name: string) => Promise<string>;
  /** Rejects with `LaunchError` if a process has exited. */
  readonly throwIfExited: () => Promise<void>;
}

/**
 * Waits until the target's `isReady` accepts the members' statuses, read through their proxies. Rejects with
 * `LaunchError` if a process exits or time runs out, or with the signal's reason.
 */
export async function waitUntilReady({ cluster, prng, signal, logTail, throwIfExited }: ReadyOptions): Promise<void> {
  const probes = cluster.members.map(({ name, clientEndpoint }) => ({
    name,
    probe: new MemberProbe(clientEndpoint, prng.fork(), { tls: cluster.tls }),
  }));
  let unready = "";
  const isReady = async (): Promise<boolean> => {
    const responses = await Promise.all(
      probes.map(async ({ name, probe }) => ({ name, status: await probe.status() })),
    );
    await throwIfExited();
    unready = (responses.find(({ status }) => status === null || status.leaderId === 0n) ?? responses[0])?.name ?? "";
    const statuses = responses.map(({ status }) => status);
    if (!cluster.builds.initial.isReady(statuses)) return false;
    // The cluster's direct probes must also learn which member has which ID before they can name the leader.
    return !statuses.some((status) => status?.leaderId) || (await cluster.leader()) !== null;
  };
  try {
    if (!(await pollStartup(isReady, signal)))
      throw new LaunchError(`${unready} ${NOT_READY}; ${await logTail(unready)}`);
  } finally {
    for (const { probe } of probes) probe.close();
  }
}

export function exitText({ code, signal }: ProcessExit): string {
  return `exited with ${signal ?? `code ${code}`}`;
}

/** Retries `request` to a program that is starting. Rejects with the last error on timeout or once `hasExited`. */
export async function firstResponse<T>(
  request: () => Promise<T>,
  signal: AbortSignal | undefined,
  hasExited: () => boolean = () => false,
): Promise<T> {
  let failure: unknown;
  const failed = (error: unknown): null => {
    if (hasExited()) throw error;
    failure = error;
    return null;
  };
  const answered = await pollStartup(() => request().then((response) => ({ response }), failed), signal);
  if (answered === null) throw failure;
  return answered.response;
}

/** Polls `attempt` until it returns a value. Resolves with null on timeout, and rejects with the signal's reason. */
export async function pollStartup<T>(
  attempt: () => Promise<T | null>,
  signal: AbortSignal | undefined,
  timeoutMs: number = READY_TIMEOUT_MS,
): Promise<T | null> {
  const result = await pollUntil(attempt, { clock: nodeClock, intervalMs: 25, timeoutMs, signal });
  if (result === null) signal?.throwIfAborted();
  return result;
}
