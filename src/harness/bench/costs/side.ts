/** Measures the cases on one build. Both builds take each step together; pair.ts decides when. */
import { setTimeout as sleep } from "node:timers/promises";
import { assert } from "../../../base/assert.ts";
import { costMeasureOf, GAUGES } from "../../metrics/cost-measures.ts";
import type { Caller } from "../../model/costs.ts";
import { runBesideSmallRequests } from "./bystanders.ts";
import { type ActiveCase, clientsOf, workOf } from "./cases/catalogue.ts";
import type { Send } from "./cases/work.ts";
import type { Connection } from "./connection.ts";
import { CostMeter } from "./meter.ts";
import { durationNs } from "./open-loop.ts";
import { burstCosts, type Costs, idleCosts, type Overhead, remainsOf, type Values } from "./readings.ts";
import { CONCURRENT_CLIENTS, sendAll } from "./requests.ts";
import type { FilledStore } from "./store.ts";
import { type Turns, turnLength } from "./turns.ts";

/** Gauges that have grown are read again, because Go frees pooled buffers only in a second garbage collection. */
const REREAD = { times: 2, afterMs: 100 } as const;

/** What one request of a trial round took. */
export interface Pace {
  readonly cpuMs: number;
  readonly wallMs: number;
}

/** One build's cluster, with the readings that its cases start from. */
export class CostSide {
  readonly store: FilledStore;
  readonly meter: CostMeter;
  #overhead: Overhead | null = null;
  #gauges: Values = {};

  constructor(store: FilledStore) {
    this.store = store;
    this.meter = new CostMeter(store.cluster);
  }

  get overhead(): Overhead {
    assert(this.#overhead !== null, "the idle store has been measured");
    return this.#overhead;
  }

  /** Measures the idle store: gauges as totals, and counters per second. Call it first, once both stores are filled. */
  async measureIdle(): Promise<Costs> {
    await this.settle();
    this.#overhead = await this.meter.overhead();
    const { values, resolution } = idleCosts(this.#overhead);
    return { values: { ...values, ...this.#gauges }, resolution };
  }

  /** Keeps the garbage of earlier work, such as the fill, and what it retains from counting for what follows. */
  async settle(): Promise<void> {
    const { meter, store } = this;
    await meter.rest();
    await Promise.all(store.cluster.members.map(({ name }) => meter.heapBytes(name)));
    await this.#resetGauges();
  }

  /** Sets up auth for `caller`. The gauges are reset, so that users and tokens do not count as the next case's leak. */
  async authenticateFor(caller: Caller): Promise<void> {
    if (await this.store.authenticateFor(caller)) await this.#resetGauges();
  }

  /** After a case has failed: verifies that the store still serves, and disregards what that case has left. */
  async resume(): Promise<void> {
    await this.store.requireSameTerm();
    await this.#resetGauges();
  }

  /** Makes the present heap, goroutines and descriptors those from which `remains` counts. */
  async #resetGauges(): Promise<void> {
    const heap = await this.meter.heapBytes(this.store.leader.name);
    const scraped = await this.meter.scrape();
    this.#gauges = { heap, goroutines: scraped.goroutines, "open-files": scraped["open-files"] };
  }

  /** How much the gauges have grown since their previous reading, which preceded the case's trial rounds. */
  async remains(costCase: ActiveCase): Promise<Values> {
    const before = this.#gauges;
    for (let rereads = 0; ; rereads++) {
      await this.#resetGauges();
      const remains = remainsOf(before, this.#gauges);
      const isNothing = GAUGES.every(
        (measure) => (remains[measure] ?? 0) <= costMeasureOf({ costCase, measure }).floor,
      );
      if (isNothing || rereads === REREAD.times) return remains;
      await sleep(REREAD.afterMs);
    }
  }
}

/** One case on one build. The owner must call `close`. Its methods reject with `GrpcError` or `WrongResponse`. */
export class CaseRun {
  readonly #side: CostSide;
  readonly #case: ActiveCase;
  readonly #connection: Connection;
  readonly #cleanUps: (() => unknown)[] = [];

  constructor(side: CostSide, costCase: ActiveCase) {
    const { store } = side;
    const follower = store.cluster.members.find(({ name }) => name !== store.leader.name);
    this.#side = side;
    this.#case = costCase;
    this.#connection = store.connect(costCase.caller, workOf(costCase).viaFollower ? follower : store.leader);
  }

  /** Sets up a round of `count` requests, with own keys and streams for each client. Call `cleanUp` after the round. */
  async prepare(count: number, clients: number = clientsOf(this.#case)): Promise<Send> {
    const { store } = this.#side;
    const afterwards = (cleanUp: () => unknown): void => void this.#cleanUps.push(cleanUp);
    const round = { store, connection: this.#connection, count, afterwards };
    const work = workOf(this.#case);
    const sends = await sendAll(clients, async () => await work.prepare({ ...round, prefix: store.scratch() }));
    return (index, client = 0) => (sends[client] as Send)(index);
  }

  async cleanUp(): Promise<void> {
    for (const cleanUp of this.#cleanUps.splice(0)) await cleanUp();
  }

  async warmUp(count: number): Promise<Pace> {
    const send = await this.prepare(count);
    const startMs = performance.now();
    const cpuNs = await this.#side.meter.cpuNsOf(() => sendAll(count, send, clientsOf(this.#case)));
    const wallMs = performance.now() - startMs;
    await this.cleanUp();
    return { cpuMs: cpuNs / 1e6 / count, wallMs: wallMs / count };
  }

  /** Sends a prepared round: in several parts if it has `turns`, and else in one. */
  async burst(send: Send, count: number, turns?: Turns): Promise<Costs> {
    const { meter, overhead } = this.#side;
    const isConcurrent = this.#case.kind === "concurrent";
    let latency = 0;
    const [before, after] = await meter.around(async () => {
      await turns?.first;
      latency = await (isConcurrent ? nsBetweenResponses : medianLatencyNs)(send, count, turns);
      turns?.end();
      await meter.rest();
    });
    const { values, resolution } = burstCosts(before, after, count, overhead);
    return { values: { ...values, latency }, resolution };
  }

  /** Runs a prepared job. The small requests have their own connection, so they do not queue behind its data. */
  async job(send: Send): Promise<Costs> {
    const { store, meter } = this.#side;
    const connection = store.connect(this.#case.caller);
    try {
      const values = await runBesideSmallRequests(() => send(0), store, connection, workOf(this.#case).putsPerSecond);
      await meter.rest();
      return { values, resolution: {} };
    } finally {
      connection.close();
    }
  }

  close(): void {
    this.#connection.close();
  }
}

/** Sends one request at a time. */
async function medianLatencyNs(send: Send, count: number, turns?: Turns): Promise<number> {
  const { Bench } = await import("tinybench");
  const bench = new Bench({ iterations: count, time: 0, warmup: false, throws: true });
  let sent = 0;
  const beforeEach = async (): Promise<void> => {
    if (sent > 0 && sent % turnLength(count, 1) === 0) await turns?.pass();
  };
  // Without `async`, tinybench would call the function once more to find out what it returns.
  bench.add("burst", () => send(sent++), { async: true, beforeEach });
  await bench.run();
  const result = bench.tasks[0]?.result;
  assert(result?.state === "completed" && sent === count, "the burst has sent each of its requests once");
  return result.latency.p50 * 1e6;
}

/** Sends with all concurrent clients. The result has no limit, and only tells whether the burst was long enough. */
async function nsBetweenResponses(send: Send, count: number, turns?: Turns): Promise<number> {
  const length = turns === undefined ? count : turnLength(count, CONCURRENT_CLIENTS);
  let totalNs = 0;
  for (let sent = 0; sent < count; sent += length) {
    if (sent > 0) await turns?.pass();
    const sendInTurn = (index: number, client: number): Promise<unknown> => send(sent + index, client);
    totalNs += await durationNs(() => sendAll(Math.min(length, count - sent), sendInTurn, CONCURRENT_CLIENTS));
  }
  return totalNs / count;
}
