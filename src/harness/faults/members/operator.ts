/** Admin clients for faults that perform maintenance, and the loop that repeats a maintenance task. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { withTimeout } from "../../../base/with-timeout.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { clientOf } from "../../cluster/client.ts";
import { memberOf } from "../../cluster/cluster.ts";
import { duration } from "../../plan/duration.ts";
import type { FaultRanges } from "../../plan/ranges.ts";
import type { ActiveFault, FaultContext } from "../fault.ts";
import { waitForLeader } from "./leaders.ts";
import { votersOf } from "./learners.ts";

/** Timeout for one maintenance task, generous enough for a large store. */
const TASK_TIMEOUT_MS = 120_000;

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

/** Holds one admin client per member, bypassing the proxies. The clients are closed when the fault is undone. */
export class Operator {
  readonly #context: FaultContext;
  readonly #clients = new Map<string, EtcdClient>();

  constructor(context: FaultContext) {
    this.#context = context;
    context.undo(async () => this.#closeClients());
  }

  at(member: string): EtcdClient {
    const { cluster, prng } = this.#context;
    const { directClientEndpoint } = memberOf(cluster, member) ?? {};
    if (directClientEndpoint === undefined) throw new Error(`the cluster has no member ${member}`);
    const known = this.#clients.get(member);
    if (known !== undefined) return known;
    const client = clientOf([directClientEndpoint], {
      wrapChannel: this.#context.accountFor?.(member),
      tls: cluster.tls,
      prng: prng.fork(),
      pinned: true,
      interceptors: cluster.ledger ? [cluster.ledger.interceptor] : [],
      user: cluster.logins?.operator,
    });
    this.#clients.set(member, client);
    return client;
  }

  /** Rejects if no leader emerges. A store that has none is reached through a running member. */
  async atLeader(): Promise<EtcdClient> {
    const { cluster, interrupted } = this.#context;
    const member =
      cluster.builds.initial.role?.hasLeader === false
        ? cluster.members.find(({ pid }) => pid !== null)?.name
        : (await waitForLeader(cluster, interrupted))?.member;
    if (member === undefined) throw new Error("there is no leader");
    return this.at(member);
  }

  /**
   * Returns a fault that runs `work` every `everyMs`, at least once, on the running voters in turn, and reports counts
   * named after `what`. Other faults may make some attempts fail; the fault is unproven only if all of them fail.
   */
  repeating(what: string, everyMs: number, description: string, work: (member: string) => Promise<void>): ActiveFault {
    const members = this.#context.cluster.members.map(({ name }) => name);
    return { members, description, sustain: (ended) => this.#repeat(what, everyMs, ended, work) };
  }

  async #repeat(
    what: string,
    everyMs: number,
    ended: AbortSignal,
    work: (member: string) => Promise<void>,
  ): Promise<void> {
    const { cluster, metric } = this.#context;
    let [done, failed, slowestMs, reason] = [0, 0, 0, ""];
    for (let turn = 0; turn === 0 || !ended.aborted; turn++) {
      const running = votersOf(cluster).filter(({ pid }) => pid !== null);
      const { name } = running[turn % running.length] ?? {};
      const startMs = performance.now();
      try {
        if (name === undefined) throw new Error("no member is running");
        await this.#withTimeout(name, work);
        done++;
        slowestMs = Math.max(slowestMs, performance.now() - startMs);
      } catch (error) {
        failed++;
        reason = error instanceof Error ? error.message : String(error);
      }
      await delay(Math.max(0, startMs + everyMs - performance.now()), undefined, { signal: ended }).catch(
        () => undefined,
      );
    }
    if (done === 0) throw new Error(`no ${what} succeeded: ${reason}`);
    metric({ name: `${what}s`, value: done, unit: "count" });
    if (failed > 0) metric({ name: `${what}s that failed`, value: failed, unit: "count" });
    metric({ name: `slowest ${what}`, value: Math.round(slowestMs * 1e6), unit: "ns" });
  }

  /**
   * Runs `work`, and closes the clients on timeout or interrupt to cancel it: a snapshot stream has no deadline of its
   * own.
   */
  async #withTimeout(member: string, work: (member: string) => Promise<void>): Promise<void> {
    const over = withTimeout(this.#context.interrupted, TASK_TIMEOUT_MS);
    const cancel = (): void => this.#closeClients();
    over.addEventListener("abort", cancel);
    await work(member).finally(() => over.removeEventListener("abort", cancel));
  }

  #closeClients(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }
}
