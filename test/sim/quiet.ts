/** The base of the explicit scenarios. */
import type { PlannedFault, Scenario } from "../../src/sim/model.ts";

/** Three members, a reliable network and a light load, so that only the given faults matter. */
export function quiet(faults: readonly PlannedFault[]): Scenario {
  return {
    seed: 1,
    members: 3,
    spares: 0,
    heartbeatMs: 100,
    electionMs: 1000,
    clockRates: [1, 1, 1],
    network: {
      delayMs: 1,
      lateProbability: 0,
      lateMs: 0,
      dropProbability: 0,
      duplicateProbability: 0,
      splitProbability: 0,
      breakProbability: 0,
    },
    disk: { writeMs: 0.1, syncMs: 2, segmentMaxBytes: 64 * 1024 * 1024 },
    logCompaction: { snapshotCount: 20, catchUpEntries: 5, commitMs: 100 },
    snapshotPieces: 3,
    limits: { appendBytes: 512 * 1024, windowAppends: 64 },
    load: {
      clients: 3,
      thinkMs: 200,
      deadlineMs: 3_000,
      keys: 2,
      mix: { put: 2, delete: 1, linearizable: 1, serializable: 1, cas: 1, multi: 0 },
      valueMaxBytes: 16,
      watchersPerMember: 1,
    },
    leases: null,
    history: null,
    slices: null,
    transport: null,
    faults,
    healMs: 10_000,
    liveWithinMs: 10_000,
    endMs: 24_000,
  };
}
