/** Admin clients for faults that perform maintenance, and the loop that repeats a maintenance task. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import type { EtcdClient } from "../../../client/client.ts";
import type { Interceptor } from "../../../client/interceptor.ts";
import { GrpcError } from "../../../grpc/status.ts";
import { Maintenance } from "../../../proto/gen/rpc.ts";
import { clientOf } from "../../cluster/client.ts";
import { type LaunchedCluster, memberOf } from "../../cluster/cluster.ts";
import { isCompacted } from "../../model/etcd-errors.ts";
import { clip } from "../../model/format.ts";
import { duration } from "../../plan/duration.ts";
import type { Draw, FaultRanges } from "../../plan/ranges.ts";
import { type ActiveFault, type FaultContext, UnverifiedError } from "../fault.ts";
import { isHeld } from "../holds.ts";
import { pollingForElection, waitForLeader } from "./leaders.ts";
import { votersOf } from "./learners.ts";
import { lossOfSignal } from "./lost.ts";
import { Rotation } from "./rotation.ts";

/** No workload writes this key. Deleting it goes through Raft, but creates no revision. */
export const UNUSED_KEY = "faultline/admin";
/** The timeout of the requests that get no verdict, such as probes. */
export const BRIEFLY: { readonly timeoutMs: number } = { timeoutMs: 1000 };

/** What a task needs from the member that it is sent to: a quorum behind that member, or only a response. */
type Need = "quorum" | "response";

interface RepeatedTask {
  /** The noun after which the task's metrics are named. */
  readonly what: string;
  readonly everyMs: number;
  readonly description: string;
  /** Chooses the member for each repetition. */
  readonly rotation: Rotation;
  /**
   * Begins each repetition, and throws `TaskError` if there is nothing to do. No member is then chosen, which would add
   * a read to the plan's load, and could delay the next repetition.
   */
  readonly prepare?: () => Promise<void>;
}

/** A task that the state of the cluster rules out, or that did not have its effect. */
export class TaskError extends Error {}

/** Whether the store or another fault can be why a task failed. Any other exception is a bug in faultline. */
export function isTaskFailure(error: unknown): error is Error {
  return error instanceof GrpcError || error instanceof TaskError;
}

export interface RepeatSettings {
  readonly everyMs: number;
}

/** The settings of a fault that only repeats a task. */
export const repeatSettings: z.ZodType<RepeatSettings> = z
  .strictObject({ every: duration.prefault("1s").describe("Interval between repetitions.") })
  .transform(({ every }) => ({ everyMs: every }));

/** The `ranges` of such a fault. */
export function repeatRanges(weight: number, lowMs: number, highMs: number): FaultRanges {
  return { weight, durationMs: "phase", settings: (draw) => ({ every: draw.duration(lowMs, highMs) }) };
}

/** The longest interval at which a task counts as frequent. */
export const OFTEN_MS = 100;

/** The settings with which such a fault repeats its task often enough for a crash or another task to meet it. */
export function drawOften(draw: Draw): object {
  return { every: draw.duration(10, OFTEN_MS) };
}

/** Whether the task is under way for much of the time. Its events do not show the pauses between close calls. */
export function isOften({ everyMs }: RepeatSettings): boolean {
  return everyMs <= OFTEN_MS;
}

/** Go etcd panics on a Status request after its removal (etcd-io/etcd#21966), which would hide every other result. */
export function sparingIfLeaving(cluster: LaunchedCluster, member: string): Interceptor {
  return async ({ method }, next) => {
    if (method === Maintenance.Status.path && cluster.reconfiguration?.isLeaving(member) === true)
      throw new Error(`${member} is leaving the cluster`);
    return await next();
  };
}

/** Holds one admin client per member, bypassing the proxies. The clients are closed when the fault is undone. */
export class Operator {
  readonly #context: FaultContext;
  readonly #clients = new Map<string, EtcdClient>();

  constructor(context: FaultContext) {
    this.#context = context;
    const { interrupted } = context;
    // Without a quorum, the requests in flight would wait out their timeouts.
    const cancelIfLost = (): void => {
      if (lossOfSignal(interrupted) !== null) this.#closeClients();
    };
    interrupted.addEventListener("abort", cancelIfLost);
    context.undo(async () => {
      interrupted.removeEventListener("abort", cancelIfLost);
      this.#closeClients();
    });
  }

  at(member: string): EtcdClient {
    const { cluster, prng } = this.#context;
    const { directClientEndpoint } = memberOf(cluster, member) ?? {};
    if (directClientEndpoint === undefined) throw new TaskError(`the cluster has no member ${member}`);
    const known = this.#clients.get(member);
    if (known !== undefined) return known;
    const client = clientOf([directClientEndpoint], {
      wrapChannel: this.#context.accountFor?.(member),
      tls: cluster.tls,
      prng: prng.fork(),
      pinned: true,
      interceptors: [sparingIfLeaving(cluster, member), ...(cluster.ledger ? [cluster.ledger.interceptor] : [])],
      user: cluster.logins?.operator,
    });
    this.#clients.set(member, client);
    return client;
  }

  async atLeader(): Promise<EtcdClient> {
    return this.at(await this.leader());
  }

  /** Rejects if no leader emerges. A store that has none is reached through a running member. */
  async leader(): Promise<string> {
    const { cluster, interrupted, storeSettings } = this.#context;
    const member =
      cluster.builds.initial.role?.hasLeader === false
        ? cluster.members.find(({ pid }) => pid !== null)?.name
        : (await waitForLeader(cluster, interrupted, storeSettings))?.member;
    if (member === undefined) throw new Error("there is no leader");
    return member;
  }

  runningVoters(): readonly string[] {
    return votersOf(this.#context.cluster).flatMap(({ name, pid }) => (pid === null ? [] : name));
  }

  /** Takes turns among `members`. A read shows whether one of them has what a task needs. */
  rotation(need: Need, members: () => readonly string[] = () => this.runningVoters()): Rotation {
    const request = { key: (this.#context.cluster.keyPrefix ?? "") + UNUSED_KEY, serializable: need === "response" };
    const read = async (member: string): Promise<unknown> => await this.at(member).kv.range(request, BRIEFLY);
    return new Rotation({
      members,
      polling: pollingForElection(this.#context.interrupted, this.#context.storeSettings),
      serves: async (member) =>
        !isHeld(this.#context.cluster, member, "paused") &&
        (await read(member).then(
          () => true,
          () => false,
        )),
    });
  }

  /**
   * Returns a fault that runs `work` every `everyMs`, at least once, and reports counts named after `what`. The fault
   * is unproven if all attempts fail. `AdminSender` decides whether one fails the run.
   */
  repeating(task: RepeatedTask, work: (member: string) => Promise<void>): ActiveFault {
    const members = this.#context.cluster.members.map(({ name }) => name);
    return { members, description: task.description, sustain: (ended) => this.#repeat(task, ended, work) };
  }

  async #repeat(
    { what, everyMs, rotation, prepare }: RepeatedTask,
    ended: AbortSignal,
    work: (member: string) => Promise<void>,
  ): Promise<void> {
    const { interrupted, metric } = this.#context;
    let done = 0;
    let failed = 0;
    let slowestMs = 0;
    let reason = "";
    const unserved = { count: 0, reason: "" };
    for (let turn = 0; turn === 0 || !ended.aborted; turn++) {
      const dueMs = performance.now();
      try {
        const name = await this.untilInterrupted(async () => {
          await prepare?.();
          return await rotation.next();
        });
        if (interrupted.aborted) break;
        const startMs = performance.now();
        if (name === undefined) throw new TaskError("no member is running");
        await this.untilInterrupted(() => work(name));
        done++;
        slowestMs = Math.max(slowestMs, performance.now() - startMs);
      } catch (error) {
        // Another repetition does not make up for a member that has not come back.
        if (error instanceof UnverifiedError) throw error;
        if (!isTaskFailure(error)) return this.#context.recordBug(error);
        failed++;
        reason = error.message;
        if (error instanceof GrpcError && error.reached && !isCompacted(reason)) {
          unserved.count++;
          unserved.reason = reason;
        }
      }
      await delay(Math.max(0, dueMs + everyMs - performance.now()), undefined, { signal: ended }).catch(
        () => undefined,
      );
    }
    if (done === 0) throw new Error(`no ${what} succeeded: ${reason}`);
    metric({ name: `${what}s`, value: done, unit: "count" });
    // Refusals fail no run, but a task that is mostly refused has tested little.
    const warning = `the store refused or failed ${unserved.count} of ${done + failed} attempts; last error: ${clip(unserved.reason, 200)}`;
    if (failed > 0)
      metric({ name: `${what}s that failed`, value: failed, unit: "count", ...(unserved.count > done && { warning }) });
    metric({ name: `slowest ${what}`, value: Math.round(slowestMs * 1e6), unit: "ns" });
  }

  /** Runs `work`, and closes the clients on an interrupt to cancel its requests. */
  async untilInterrupted<Result>(work: () => Promise<Result>): Promise<Result> {
    const { interrupted } = this.#context;
    const cancel = (): void => this.#closeClients();
    interrupted.addEventListener("abort", cancel);
    return await work().finally(() => interrupted.removeEventListener("abort", cancel));
  }

  /** Cancels all requests. Later ones get new connections, and so do not wait out the backoff after a restart. */
  reconnect(): void {
    this.#closeClients();
  }

  #closeClients(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }
}
