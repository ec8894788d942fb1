/** Runs faultline's load generator as a run does, with the history streamed to disk, and measures its CPU time. */
import assert from "node:assert/strict";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { LoadDriver } from "../../../src/harness/load/driver.ts";
import type { HistoryHeader } from "../../../src/harness/model/history.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";
import { HistoryLog } from "../../../src/harness/run/history-log.ts";
import { CLIENTS, CONNECTIONS, type Cost, KEY_BYTES, KEYS, type Request, TIMEOUT_MS, VALUE_BYTES } from "./shape.ts";

const POLL_MS = 50;
/** Enough puts of random keys that over 99 % of the keys exist. */
const FILL_PUTS = 5 * KEYS;
const WARM_UP_SHARE = 0.2;

export interface GeneratorRun {
  readonly port: number;
  readonly request: Request;
  /** The number of requests to measure, at least. */
  readonly total: number;
  readonly workers: number;
  /** An existing folder for the history. */
  readonly folder: string;
}

let runs = 0;

/**
 * Writes the keys, warms up, and then measures one closed-loop phase up to the moment at which its history is on disk.
 * Rejects if a request fails.
 */
export async function measureGenerator({ port, request, total, workers, folder }: GeneratorRun): Promise<Cost> {
  const loop = { kind: "closed", concurrency: CLIENTS } as const;
  const fill: Phase = { name: "fill", loop, durationMs: 50, mix: { put: 1 }, measured: false };
  const warmUp: Phase = { ...fill, name: "warm-up", mix: { [request]: 1 } };
  const measured: Phase = { ...warmUp, name: "measured", durationMs: TIMEOUT_MS, measured: true };
  const prefix = `${runs++}/`.padStart(KEY_BYTES - String(KEYS - 1).length, "g");
  const enough = new AbortController();
  const driver = await LoadDriver.open({
    members: [{ name: "n1", address: { host: "127.0.0.1", port } }],
    plan: {
      keys: { prefix, count: KEYS, distribution: "uniform", valueBytes: VALUE_BYTES },
      clients: { connectionsPerMember: CONNECTIONS, deadlineMs: TIMEOUT_MS, watchersPerMember: 0, workers },
      phases: [fill, warmUp, measured],
    },
    workloads: [],
    network: nodeStreams,
    clock: nodeClock,
    originMs: nodeClock.monotonicMs(),
    prng: new Prng(1),
    signal: enough.signal,
    onEvent: () => {},
  });
  try {
    const { recorder, initialRevision } = driver;
    const header: HistoryHeader = {
      type: "history",
      version: 1,
      run: "bench",
      members: ["n1"],
      initialRevision,
      watchers: 0,
      watchEventsLost: 0,
    };
    // Lengths are counted in requests, so that the JIT compiler gets equally far on a busy machine.
    const { operations } = recorder;
    const filled = Math.min(FILL_PUTS, total);
    while (operations.length < filled) await driver.runPhase(fill);
    while (operations.length < filled + total * WARM_UP_SHARE) await driver.runPhase(warmUp);
    const history = new HistoryLog(folder, header, recorder, () => {});
    await history.flush();
    const [first, cpuBefore] = [operations.length, process.cpuUsage()];
    const poll = setInterval(() => operations.length - first >= total && enough.abort(), POLL_MS);
    const { startNs, endNs } = await driver.runPhase(measured).finally(() => clearInterval(poll));
    await history.end();
    const { user, system } = process.cpuUsage(cpuBefore);
    const requests = operations.length - first;
    assert.equal(driver.progress().ok, operations.length, "every request succeeds");
    return { cpuMicros: (user + system) / requests, perSecond: (requests * 1e9) / (endNs - startNs) };
  } finally {
    driver.close();
  }
}
