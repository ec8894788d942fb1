/** Explains a failed case with one more pair of clusters, under the CPU profiler. */
import { setTimeout as sleep } from "node:timers/promises";
import { assert } from "../../../base/assert.ts";
import { sum } from "../../../base/sum.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { profileDifference, type WeightedStack } from "../../metrics/difference/profiles.ts";
import type { CostCase } from "../../model/costs.ts";
import { IDLE, type Phase } from "../../model/plan.ts";
import type { MemberProfile } from "../../model/profile.ts";
import { Profiler } from "../../run/observe/profiler.ts";
import { writeProfiles } from "../../stored/profiles/files.ts";
import type { BenchOptions } from "../compare/bench.ts";
import type { RegressionProfile } from "../compare/comparison.ts";
import { type CostPairRequest, withCostClusters } from "./clusters.ts";
import { rehearse, withCase } from "./measure.ts";
import type { CaseRun, CostSide } from "./side.ts";
import { type Both, eachSide, inTurn, SIDES, SideFailure, together } from "./sides.ts";
import { warmUpPair } from "./warm-up.ts";

const PROFILED: Phase = { ...IDLE, name: "case", durationMs: 3000, measured: true };
/** How long to wait for the members' profilers to start. A short job could otherwise end before they do. */
const START_MS = 200;

interface Profiled {
  readonly profiles: readonly MemberProfile[];
  readonly cpuNsPerRequest: number;
}

/** Profiles the request's only case, and keeps the files in its folder. Rejects as `runCostPair` does. */
export async function profileCost(request: CostPairRequest, options: BenchOptions): Promise<RegressionProfile> {
  const { builds, cases, folder, status } = request;
  const [costCase] = cases;
  assert(costCase !== undefined && cases.length === 1, "one case is profiled");
  if (!SIDES.every((side) => builds[side].runtime.builds.initial.capabilities.includes("cpu-profiles")))
    return { server: null, notes: ["No pair was profiled: a build does not serve CPU profiles"] };
  const notes: string[] = [];
  let difference: Pick<RegressionProfile, "profile"> = {};
  status(costCase.label);
  const problems = await withCostClusters(request, options, async (sides) => {
    try {
      const profiled = await profileBoth(sides, costCase, (text) => notes.push(text));
      const profiles = SIDES.flatMap((side) => profiled[side].profiles.map((one) => ({ ...one, phase: side })));
      writeProfiles(folder, profiles);
      const stacks = eachSide((side) => weightedStacks(profiled[side]));
      if (new Set(profiles.map(({ format }) => format)).size > 1)
        notes.push("One server runs on Go and the other on Node, so their profiles share no function");
      else if (stacks.a.length > 0 && stacks.b.length > 0) difference = { profile: profileDifference(stacks) };
    } catch (error) {
      if (!(error instanceof SideFailure)) throw error;
      notes.push(`No pair was profiled: ${error.message}`);
    }
    return [];
  });
  const crashes = problems.map(({ side, evidence }) => `Profiled run of ${side.toUpperCase()}: ${evidence.summary}`);
  return { server: null, ...difference, notes: [...notes, ...crashes] };
}

async function profileBoth(
  sides: Both<CostSide>,
  costCase: CostCase,
  note: (text: string) => void,
): Promise<Both<Profiled>> {
  await together((side) => sides[side].store.fill());
  // The idle store's costs are per second.
  if (costCase.kind === "idle")
    return await together((side) => profile(sides[side], note, async () => PROFILED.durationMs / 1000));
  await warmUpPair(sides);
  await together((side) => sides[side].store.authenticateFor(costCase.caller));
  return await withCase(sides, costCase, async (runs) => {
    const count = costCase.kind === "job" ? null : (await rehearse(runs, costCase)).count;
    return await inTurn("a", (side) => profile(sides[side], note, (untilMs) => repeat(runs[side], count, untilMs)));
  });
}

/** Sends rounds of `count` requests, with their set-up, or a job once. Resolves with the number of requests. */
async function repeat(run: CaseRun, count: number | null, untilMs: number): Promise<number> {
  let requests = 0;
  do {
    await run.warmUp(count ?? 1);
    requests += count ?? 1;
  } while (count !== null && performance.now() < untilMs);
  return requests;
}

/** `work` resolves with the number of its requests. */
async function profile(
  { store, meter }: CostSide,
  note: (text: string) => void,
  work: (untilMs: number) => Promise<number>,
): Promise<Profiled> {
  const profiler = await Profiler.open({ cluster: store.cluster, phases: [PROFILED], clock: nodeClock, note });
  try {
    let requests = 0;
    const [before, after] = await meter.around(async () => {
      const untilMs = performance.now() + PROFILED.durationMs;
      profiler.happened({ atNs: 0, kind: "phase-started", phase: PROFILED.name });
      await sleep(START_MS);
      requests = await work(untilMs);
      await sleep(Math.max(0, untilMs - performance.now()));
    });
    const cpuNs = (after.values.cpu ?? Number.NaN) - (before.values.cpu ?? Number.NaN);
    return { profiles: await profiler.stop(), cpuNsPerRequest: cpuNs / requests };
  } finally {
    await profiler.stop();
  }
}

/** Divides the measured CPU time among the samples. None if it is unknown. */
function weightedStacks({ profiles, cpuNsPerRequest }: Profiled): readonly WeightedStack[] {
  const stacks = profiles.flatMap((member) => member.profile.stacks());
  const sampleNs = cpuNsPerRequest / sum(stacks.map(({ samples }) => samples));
  return sampleNs > 0 ? stacks.map((stack) => ({ ...stack, sampleNs })) : [];
}
