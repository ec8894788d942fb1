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

type CaveatName =
  | "host-stall"
  | "generator-late"
  | "generator-saturated"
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

export const CAVEATS: Readonly<Record<CaveatName, Omit<Caveat, "detail">>> = {
  "host-stall": { effect: SLOWED, cause: "the host stalled" },
  "generator-late": { effect: SLOWED, cause: "the load generator was late" },
  "generator-saturated": { effect: SLOWED, cause: "the load generator was saturated" },
  "all-cores": { effect: SLOWED, cause: "the run used all cores" },
  "warming-up": { effect: SLOWED, cause: "the members were warming up" },
  profiled: { effect: SLOWED, cause: "the members were profiled" },
  "in-memory": { effect: "A disk would be slower", cause: "the data was in memory" },
  "lower-bound": { effect: "A value is only a lower bound" },
  "before-faults": { effect: "A threshold covers only the time before the first fault" },
  "unlike-leaders": { effect: "The builds did unlike work", cause: "the leaders differed" },
  "host-speed": { effect: "The metrics may be distorted", cause: "the host's speed changed" },
  "shared-node": { effect: "Some timings do not count", cause: "their node was shared" },
};

export function caveatOf(name: CaveatName, detail: string): Caveat {
  return { ...CAVEATS[name], detail };
}

/**
 * The phrases with which stored results state a caveat, in a metric's `caveat`, a threshold's summary or the warnings
 * of a run's environment. They are values in JSON, so they never change.
 */
export const STORED_CAVEATS = {
  stalled: "its interval also had a stall of the host, which need not be the cause",
  mostlyStalled: "stalls of the host affected most of its interval",
  late: "the load generator's scheduling delay may be 10 % or more of it",
  saturated: "a lower bound, because the load generator was saturated",
  allCores: "the run used all cores, so requests waited for one",
  warmingUp: "the members were still warming up",
  lowerBound: "a lower bound",
  beforeFaults: "it covers only the first",
  unlikeLeaders:
    "the builds did unlike work, because their leaders were in different sites or only one changed its leader",
  profiled: "the members ran under a CPU profiler, which adds to their CPU time and latency",
  inMemory: "the data is in memory",
} as const;

/** Measured values may follow a phrase, so it is matched as a prefix, and the first match counts. */
const STORED_NAMES: readonly (readonly [phrase: string, name: CaveatName])[] = [
  [STORED_CAVEATS.stalled, "host-stall"],
  [STORED_CAVEATS.mostlyStalled, "host-stall"],
  [STORED_CAVEATS.late, "generator-late"],
  [STORED_CAVEATS.saturated, "generator-saturated"],
  [STORED_CAVEATS.allCores, "all-cores"],
  [STORED_CAVEATS.warmingUp, "warming-up"],
  [STORED_CAVEATS.lowerBound, "lower-bound"],
  [STORED_CAVEATS.beforeFaults, "before-faults"],
  [STORED_CAVEATS.unlikeLeaders, "unlike-leaders"],
  [STORED_CAVEATS.profiled, "profiled"],
  [STORED_CAVEATS.inMemory, "in-memory"],
];

function nameOf(phrase: string): CaveatName | undefined {
  return STORED_NAMES.find(([start]) => phrase.startsWith(start))?.[1];
}

/** The single phrases of a metric's `caveat`. */
export function phrasesOf(caveat: string | undefined): readonly string[] {
  return caveat?.split("; ") ?? [];
}

/** A stored phrase as a caveat on the named values. One from another release is shown too, without its cause. */
export function storedCaveat(phrase: string, values: readonly string[]): Caveat {
  const name = nameOf(phrase);
  const detail = `${values.join(", ")}: ${phrase}.`;
  return name === undefined ? { effect: "Some values may mislead", detail } : caveatOf(name, detail);
}

/** Those of a run's `environment.warnings` that only qualify its metrics. */
export function environmentCaveats(warnings: readonly string[]): readonly Caveat[] {
  return warnings.flatMap((warning) => {
    const name = nameOf(warning);
    return name === undefined ? [] : caveatOf(name, warning);
  });
}

/** Whatever slowed the runs of a comparison need not have slowed both sides alike. */
export function inComparison(caveat: Caveat): Caveat {
  return caveat.effect === SLOWED ? { ...caveat, effect: "The differences may be distorted" } : caveat;
}
