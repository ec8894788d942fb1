/** Runs faultline's load generator as a run does, with the history streamed to disk, and measures its CPU time. */
import assert from "node:assert/strict";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { LoadDriver } from "../../../src/harness/load/driver.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";
import { HistoryLog } from "../../../src/harness/run/whole/log.ts";
import {
  CLIENTS,
  CONNECTIONS,
  type Cost,
  KEY_BYTES,
  KEYS,
  REQUESTS,
  type Request,
  TIMEOUT_MS,
  VALUE_BYTES,
} from "./shape.ts";

/** Enough puts of random keys that every key exists. */
const FILL_PUTS = 20 * KEYS;

export interface GeneratorOptions {
  readonly port: number;
  readonly workers: number;
  /** A round consists of phases of this length. */
  readonly phaseMs: number;
  /** An existing folder for the history. */
  readonly folder: string;
}

/** One generator for all rounds, as a run has one for all phases. Its owner must call `close`. */
export class MeasuredGenerator {
  readonly #driver: LoadDriver;
  readonly #history: HistoryLog;
  readonly #phases: readonly Phase[];

  /** Connects, and writes the keys. */
  static async open({ port, workers, phaseMs, folder }: GeneratorOptions): Promise<MeasuredGenerator> {
    const loop = { kind: "closed", concurrency: CLIENTS } as const;
    const phases = REQUESTS.map((name) => ({ name, loop, durationMs: phaseMs, mix: { [name]: 1 }, measured: true }));
    const prefix = "g".repeat(KEY_BYTES - String(KEYS - 1).length);
    const driver = await LoadDriver.open({
      members: [{ name: "n1", address: { host: "127.0.0.1", port } }],
      plan: {
        keys: { prefix, count: KEYS, distribution: "uniform", valueBytes: VALUE_BYTES },
        clients: { connectionsPerMember: CONNECTIONS, deadlineMs: TIMEOUT_MS, watchersPerMember: 0, workers },
        phases,
      },
      workloads: [],
      network: nodeStreams,
      clock: nodeClock,
      originMs: nodeClock.monotonicMs(),
      prng: new Prng(1),
      signal: new AbortController().signal,
      onEvent: () => {},
    });
    const generator = new MeasuredGenerator(driver, phases, folder);
    await generator.measure("put", FILL_PUTS);
    return generator;
  }

  private constructor(driver: LoadDriver, phases: readonly Phase[], folder: string) {
    const { initialRevision, recorder } = driver;
    const header = { run: "bench", members: ["n1"], initialRevision, watchers: 0, watchEventsLost: 0 };
    this.#driver = driver;
    this.#phases = phases;
    this.#history = new HistoryLog(folder, { type: "history", version: 1, ...header }, recorder, () => {});
  }

  /**
   * Sends at least `total` requests, and measures until the compressor has taken the last of them. Rejects if a request
   * fails.
   */
  async measure(request: Request, total: number): Promise<Cost> {
    const driver = this.#driver;
    const { operations } = driver.recorder;
    const phase = this.#phases.find(({ name }) => name === request) as Phase;
    const [first, cpuBefore, startMs] = [operations.length, process.cpuUsage(), performance.now()];
    while (operations.length - first < total) {
      await driver.runPhase(phase);
      assert.ok(driver.progress().ok === operations.length && !driver.hasCrashed, "every request succeeds");
    }
    // The first call may only join a write that began before the last response.
    await this.#history.flush();
    await this.#history.flush();
    const { user, system } = process.cpuUsage(cpuBefore);
    const requests = operations.length - first;
    return { cpuMicros: (user + system) / requests, perSecond: (requests * 1000) / (performance.now() - startMs) };
  }

  /** Rejects if the history could not be written. */
  async close(): Promise<void> {
    this.#driver.close();
    await this.#history.end();
  }
}
