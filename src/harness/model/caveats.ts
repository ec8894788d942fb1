/**
 * Caveats: circumstances that qualify a result without changing its status. They are about the measurement, whereas a
 * warning is about the store or the plan. Each cause has one term here, which all prose uses.
 */

export interface Caveat {
  /** What it means for the result, as a sentence without its full stop. */
  readonly effect: string;
  /** The clause that follows "because". Absent if the effect says enough. */
  readonly cause?: string;
  /** What was measured, and which values it affects. Only `--verbose` and the lower part of a page show it. */
  readonly detail: string;
}

export type CaveatName =
  | "host-stall"
  | "generator-late"
  | "generator-saturated"
  | "harness-saturated"
  | "all-cores"
  | "warming-up"
  | "profiled"
  | "in-memory"
  | "lower-bound"
  | "before-faults"
  | "unlike-leaders"
  | "host-speed"
  | "shared-node";

const SLOWED = "The store may be faster than measured";

const CAVEATS: Readonly<Record<CaveatName, Omit<Caveat, "detail">>> = {
  "host-stall": { effect: SLOWED, cause: "the host stalled" },
  "generator-late": { effect: SLOWED, cause: "the load generator was late" },
  "generator-saturated": { effect: SLOWED, cause: "the load generator was saturated" },
  "harness-saturated": { effect: SLOWED, cause: "the load generator or the proxy was saturated" },
  "all-cores": { effect: SLOWED, cause: "the run used all cores" },
  "warming-up": { effect: SLOWED, cause: "the members were warming up" },
  profiled: { effect: SLOWED, cause: "the members were profiled" },
  "in-memory": { effect: "A disk would be slower", cause: "the data was in memory" },
  "lower-bound": { effect: "A value is only a lower bound" },
  "before-faults": { effect: "A threshold covers only the time before the first fault" },
  "unlike-leaders": { effect: "The builds did unlike work", cause: "the leaders differed" },
  "host-speed": { effect: "The metrics may differ from their baselines", cause: "the host's speed changed" },
  "shared-node": { effect: "Some timings do not count", cause: "their node was shared" },
};

export function caveatOf(name: CaveatName, detail: string): Caveat {
  return { ...CAVEATS[name], detail };
}
