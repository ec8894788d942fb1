import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { EtcdClient } from "../../../client/client.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { nodeStreams } from "../../../env/node/streams.ts";
import { duration } from "../../plan/duration.ts";
import type { ActiveFault, FaultContext } from "../fault.ts";

/** For one piece of work: a large store takes its time. */
const WORK_LIMIT_MS = 120_000;

export interface Repeated {
  readonly everyMs: number;
}

/** Of work that is done again and again. */
export const repeated: z.ZodType<Repeated> = z
  .strictObject({ every: duration.prefault("1s") })
  .transform(({ every }) => ({ everyMs: every }));

/** One who looks after the cluster while clients use it: asks single members, past the proxies. Goes when the fault is undone. */
export class Operator {
  readonly #context: FaultContext;
  readonly #clients = new Map<string, EtcdClient>();

  constructor(context: FaultContext) {
    this.#context = context;
    context.undo(async () => this.#hangUp());
  }

  at(member: string): EtcdClient {
    const { cluster, prng: chance } = this.#context;
    const { directClientEndpoint } = cluster.members.find(({ name }) => name === member) ?? {};
    if (directClientEndpoint === undefined) throw new Error(`the cluster has no member ${member}`);
    const known = this.#clients.get(member);
    if (known !== undefined) return known;
    const client = new EtcdClient({
      ...{ endpoints: [directClientEndpoint], network: nodeStreams, clock: nodeClock },
      ...{ prng: chance.fork(), pinned: true, user: cluster.logins?.operator },
    });
    this.#clients.set(member, client);
    return client;
  }

  /**
   * A fault that is a piece of work: done every `everyMs` until its time is over, but once at least, at each running member in turn, and counted.
   * Other faults may well keep some of it from being done; it goes wrong when none was.
   */
  keepDoing(what: string, everyMs: number, description: string, work: (member: string) => Promise<void>): ActiveFault {
    const members = this.#context.cluster.members.map(({ name }) => name);
    return { members, description, sustain: (ended) => this.#goOn(what, everyMs, ended, work) };
  }

  async #goOn(
    what: string,
    everyMs: number,
    ended: AbortSignal,
    work: (member: string) => Promise<void>,
  ): Promise<void> {
    const { cluster, metric: figure } = this.#context;
    let [done, failed, slowestMs, reason] = [0, 0, 0, ""];
    for (let turn = 0; turn === 0 || !ended.aborted; turn++) {
      const running = cluster.members.filter(({ pid }) => pid !== null);
      const { name } = running[turn % running.length] ?? {};
      const startMs = performance.now();
      try {
        if (name === undefined) throw new Error("nobody runs");
        await this.#inTime(name, work);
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
    if (done === 0) throw new Error(`no ${what} was done: ${reason}`);
    figure({ name: `${what}s`, value: done, unit: "count" });
    if (failed > 0) figure({ name: `${what}s that failed`, value: failed, unit: "count" });
    figure({ name: `slowest ${what}`, value: Math.round(slowestMs * 1e6), unit: "ns" });
  }

  /** Hangs up when work does not get done, and at once when the run is interrupted: a snapshot has no time limit of its own. */
  async #inTime(member: string, work: (member: string) => Promise<void>): Promise<void> {
    const over = AbortSignal.any([this.#context.interrupted, AbortSignal.timeout(WORK_LIMIT_MS)]);
    const hangUp = (): void => this.#hangUp();
    over.addEventListener("abort", hangUp);
    await work(member).finally(() => over.removeEventListener("abort", hangUp));
  }

  #hangUp(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }
}
