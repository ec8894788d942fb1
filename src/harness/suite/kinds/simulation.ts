/**
 * The entry that runs `faultline sim` on a build of etcd-ts. The build's own simulator grades it, so the entry only
 * adds to the real runs. A seed means nothing on another commit, and a kind of failure covers countless bugs, so its
 * failures have no identity: `known` cannot list them, and `bisect` cannot follow them.
 */
import { assert } from "../../../base/assert.ts";
import { extendedCommand } from "../../invocation.ts";
import { buildText } from "../../model/build.ts";
import { clip, formatCount, plural } from "../../model/format.ts";
import { type Evidence, withPrefix } from "../../model/outcome.ts";
import type { Attempt } from "../attempt.ts";
import type { SimulationSettings, SimulationSpec } from "../entry.ts";
import type { SimulationReport } from "../run/child.ts";
import type { EntryKind } from "./kind.ts";

/** One seed's share of the time on two ordinary cores. */
const SEED_MS = 390;
/** Compiling a checkout's simulator, and starting it. */
const OVERHEAD_MS = 15_000;
const FIXED_BASE = 1;
/** The distance between the first seeds that a suite run can draw, so that two suite runs rarely share a seed. */
const FRESH_STRIDE = 1000;
/** The number of those first seeds. It keeps every seed a safe integer, whatever the suite run's own seed is. */
const FRESH_BASES = 1e12;
/** A failed assertion quotes its stack, which the history has no use for. */
const SUMMARY_MAX = 400;

export const SIMULATION: EntryKind<SimulationSpec> = {
  part: "simulation",
  label: "simulator",
  isSelfCheck: false,
  takesThresholds: false,
  // A seed runs in simulated time, so no stall of the host can change its result.
  isRetried: false,
  emptyPlanName: "simulation",
  specOf(common, { simulation }) {
    assert(simulation !== undefined, "the entry is made from the key `simulation`");
    return { ...common, kind: "simulation", simulation };
  },
  previousUse: () => "never",
  purpose: () => "run",
  injectedFaults: () => null,
  launchedPlan: () => null,
  knownErrors: (_entry, _known, path) => [
    {
      path: [...path, "plan"],
      message: "a failure of the simulation cannot be known, because its seed means nothing on another commit",
    },
  ],
  expectedMs: ({ simulation }) => OVERHEAD_MS + simulation.seeds * SEED_MS,
  // Seeds run on all cores, of which the host may have many.
  shortestMs: () => 0,
  isTimed: () => false,
  arguments: ({ simulation: { seeds, fresh } }, run) => [
    ...["sim", "--target", run.target],
    ...["--seeds", String(seeds), "--base", String(fresh ? freshBase(run.seed) : FIXED_BASE)],
    // Otherwise `sim` would take its shard from the variables of a parallel CI job.
    ...["--shard", "1/1", "--fail-fast"],
  ],
  outArguments: () => [],
  read: (report, attempt, { entry }) =>
    "plannedSeeds" in report ? withSeeds(report, attempt, entry.simulation) : attempt,
  withKnown: ({ evidence }) => evidence,
  keepsFolder: () => false,
};

function freshBase(suiteSeed: number): number {
  return ((suiteSeed % FRESH_BASES) + 1) * FRESH_STRIDE;
}

function withSeeds(report: SimulationReport, attempt: Attempt, { seeds: named }: SimulationSettings): Attempt {
  const { base, seeds, build = null, failures, outcome } = report;
  assert(outcome.status !== "PASS" || seeds === named, "a simulation passes only with all of its seeds", { seeds });
  const tally = `${formatCount(failures.length)} of ${plural(seeds, "seed")} failed`;
  const counted = (one: Evidence): Evidence =>
    one.kind === "violation" ? withPrefix(seeds < named ? `${tally} before the simulation stopped` : tally, one) : one;
  // One bug can fail every seed, so the first of each kind of evidence stands for the others.
  const evidence = [...Map.groupBy(attempt.evidence, ({ kind }) => kind).values()].flatMap(([first]) =>
    first === undefined ? [] : counted(shortened(first)),
  );
  const [failed] = failures;
  return {
    ...attempt,
    headline: evidence[0]?.summary ?? `${plural(seeds, "seed")} from ${base} passed`,
    evidence,
    version: build && `etcd-ts ${buildText(build)}`,
    build,
    ...(failed && { shrinkCommand: extendedCommand(failed.repeat, ["--shrink"]) }),
  };
}

function shortened(evidence: Evidence): Evidence {
  return { ...evidence, summary: clip(evidence.summary.split("\n", 1)[0] as string, SUMMARY_MAX) };
}
