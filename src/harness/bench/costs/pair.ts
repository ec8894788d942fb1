/** One sample of a comparison of costs: fills two fresh clusters, and measures the cases on both. */
import { COST_MEASURES, costMeasureOf } from "../../metrics/cost-measures.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type CostCase, type CostMeasureName, costMetricName } from "../../model/costs.ts";
import { isFailure } from "../../model/outcome.ts";
import { isFileTarget } from "../../model/plan.ts";
import type { Qualifier } from "../../model/qualifiers.ts";
import type { WaitMeter } from "../../run/observe/wait-meter.ts";
import type { Bench, BenchBuild, BenchOptions } from "../compare/bench.ts";
import type { Pair, SyncProbe } from "../compare/comparison.ts";
import { syncsOf, UNPROBED } from "../compare/syncs.ts";
import { hostLimitText, nowNs, waitMeterOf } from "../stalls.ts";
import { measuresDefinedDifferently } from "./builds.ts";
import { measuresOfCase, whyLacking, workOf } from "./cases/catalogue.ts";
import { type CostPairRequest, withCostClusters } from "./clusters.ts";
import { type KeepaliveHandling, probeKeepalives } from "./keepalive-probe.ts";
import { measureCase } from "./measure.ts";
import { type Circumstances, interpret, type Problem, type Skip, syncProblems } from "./problems.ts";
import { type Costs, floored } from "./readings.ts";
import type { CostSide } from "./side.ts";
import { type Both, inTurn, SIDES, SideFailure, together } from "./sides.ts";
import { warmUpPair } from "./warm-up.ts";

const FILL = { name: "fill", label: "a write that fills the store" } as const;
const WARM_UP = { name: "warm-up", label: "a request of the warm-up" } as const;
const AUTH_SETUP = { name: "users", label: "a request that sets up authentication" } as const;
const RESUMPTION = { name: "resumption", label: "a get after a failed case" } as const;
const SYNC_PROBE_MS = 3000;

export interface CostPair {
  readonly pair: Pair;
  readonly problems: readonly Problem[];
  readonly skipped: readonly Skip[];
  /** The cases that a refusal kept from being measured. Another pair would not change that. */
  readonly refused: readonly string[];
  /** The measures that a build did not report in some case. */
  readonly lacked: Both<ReadonlySet<CostMeasureName>>;
  /** The measures that were left out because the builds define them differently. Default: none. */
  readonly incomparable?: readonly CostMeasureName[];
  readonly syncs: Both<SyncProbe>;
}

interface ProbedPairRequest extends CostPairRequest {
  /** Whether to test first that both builds sync their writes. Default: false. */
  readonly probesSyncs?: boolean;
}

/**
 * An interrupt, or any error but a refusal or a silent stream, ends the pair with the cases that it has measured until
 * then. Rejects as `withClusters` does.
 */
export async function runCostPair(request: ProbedPairRequest, options: BenchOptions): Promise<CostPair> {
  return await new PairRunner(request, options).run();
}

class PairRunner {
  readonly #request: ProbedPairRequest;
  readonly #options: BenchOptions;
  readonly #values: Both<Record<string, number>> = { a: {}, b: {} };
  readonly #floors: Record<string, number> = {};
  readonly #qualifiers: Record<string, readonly Qualifier[]> = {};
  readonly #problems: Problem[] = [];
  readonly #skipped: Skip[] = [];
  readonly #refused: string[] = [];
  readonly #lacked: Both<Set<CostMeasureName>> = { a: new Set(), b: new Set() };
  #incomparable: readonly CostMeasureName[] = [];
  #keepalives: Both<KeepaliveHandling> = { a: "responds", b: "responds" };
  #syncs: CostPair["syncs"] = { a: UNPROBED, b: UNPROBED };
  #waits: WaitMeter | null = null;
  #hasEnded = false;

  constructor(request: ProbedPairRequest, options: BenchOptions) {
    this.#request = request;
    this.#options = options;
  }

  async run(): Promise<CostPair> {
    const { plan, first, seed, status } = this.#request;
    const cases = this.#request.cases.filter((costCase) => !this.#skipsAsLacking(costCase));
    status("starting both clusters");
    const problems = await withCostClusters(this.#request, this.#options, async (sides, benches) => {
      await this.#findIncomparable(sides);
      if (this.#request.probesSyncs) await this.#probeSyncs(sides, benches);
      const waits = waitMeterOf([sides.a.store.cluster, sides.b.store.cluster], plan);
      this.#waits = waits;
      await this.#measureAll(sides, cases).finally(() => waits.stop());
      return this.#problems;
    });
    return {
      pair: { first, seed, ...this.#values, floors: this.#floors, qualifiers: this.#qualifiers },
      problems,
      skipped: this.#skipped,
      refused: this.#refused,
      lacked: this.#lacked,
      incomparable: this.#incomparable,
      syncs: this.#syncs,
    };
  }

  #skipsAsLacking(costCase: CostCase): boolean {
    const { builds, plan } = this.#request;
    for (const side of SIDES) {
      const reason = whyLacking(costCase, builds[side], plan);
      if (reason === null) continue;
      this.#skipped.push({ name: costCase.name, side, reason });
      return true;
    }
    return false;
  }

  /** A target file names no release, so its members are asked for theirs. */
  async #findIncomparable(sides: Both<CostSide>): Promise<void> {
    const { builds } = this.#request;
    const { a, b } = await together(
      async (side) => builds[side].runtime.builds.initial.version ?? (await sides[side].meter.goEtcdVersion()),
    );
    this.#incomparable = measuresDefinedDifferently([a, b]);
  }

  /** If only one build holds keepalives back, the case runs, and shows that. */
  #skipsAsHeldBack(costCase: CostCase): boolean {
    const areHeldBack = SIDES.every((side) => this.#keepalives[side] === "holds-back");
    if (!areHeldBack || costCase.kind === "idle" || !workOf(costCase).requires.includes("lease.keep-alive"))
      return false;
    this.#skipped.push({
      name: costCase.name,
      side: "a",
      reason: "holds back its responses to repeated keepalives, and so does the other build",
    });
    return true;
  }

  /** The disk counts the flushes of all processes, so the builds are probed one at a time. */
  async #probeSyncs(sides: Both<CostSide>, benches: Both<Bench>): Promise<void> {
    this.#syncs = await inTurn("a", (side) =>
      syncsOf(sides[side].store.cluster, benches[side].folder, benches[side].plan, SYNC_PROBE_MS),
    );
    this.#problems.push(...syncProblems(this.#syncs));
    this.#hasEnded = this.#problems.some(({ evidence }) => isFailure(evidence.kind));
  }

  async #measureAll(sides: Both<CostSide>, cases: readonly CostCase[]): Promise<void> {
    const { first, status } = this.#request;
    status("filling both stores");
    const idle = await this.#attempt(FILL, true, async () => {
      await together((side) => sides[side].store.fill());
      return await together((side) => sides[side].measureIdle());
    });
    if (cases.some(({ kind }) => kind !== "idle")) {
      status("warming up both stores");
      await this.#attempt(WARM_UP, true, async () => {
        this.#keepalives = await together((side) => probeKeepalives(sides[side].store));
        const sendsKeepalives = SIDES.every((side) => this.#keepalives[side] === "responds");
        for (const side of SIDES) sides[side].store.sendsKeepalives = sendsKeepalives;
        await warmUpPair(sides);
        await together((side) => sides[side].settle());
      });
    }
    for (const [index, costCase] of cases.entries()) {
      if (idle === null || this.#hasEnded) return;
      if (this.#skipsAsHeldBack(costCase)) continue;
      status(`case ${index + 1} of ${cases.length}, ${costCase.label}`);
      await this.#attempt(AUTH_SETUP, true, () => together((side) => sides[side].authenticateFor(costCase.caller)));
      const startNs = nowNs();
      const costs = await this.#attempt(costCase, false, async () => {
        const measured = costCase.kind === "idle" ? idle : await measureCase(sides, costCase, first);
        await together((side) => sides[side].store.requireSameTerm());
        return measured;
      });
      if (costs !== null) this.#record(costCase, costs, this.#hasStalledSince(startNs));
      else await this.#attempt(RESUMPTION, true, () => together((side) => sides[side].resume()));
    }
  }

  /** Resolves with null if the pair has ended, or if a store fails the step. */
  async #attempt<Result>(
    step: Circumstances["step"],
    isSetUp: boolean,
    execute: () => Promise<Result>,
  ): Promise<Result | null> {
    if (this.#hasEnded) return null;
    const startNs = nowNs();
    try {
      return await execute();
    } catch (error) {
      if (!(error instanceof SideFailure)) throw error;
      // An interrupt closes the connections, which is not the stores' fault.
      if (this.#options.interruption.by !== null) this.#hasEnded = true;
      else this.#noteFailure(error, { step, isSetUp, hasHostStalled: this.#hasStalledSince(startNs) });
      return null;
    }
  }

  #noteFailure({ errors }: SideFailure, circumstances: Omit<Circumstances, "isSameStore">): void {
    const { builds, cases } = this.#request;
    const { step, isSetUp } = circumstances;
    const isSameStore = storeOf(builds.a) === storeOf(builds.b);
    const { problems, skip, isRefusal, isPostponed = false } = interpret(errors, { ...circumstances, isSameStore });
    this.#problems.push(...problems);
    if (skip !== undefined) this.#skipped.push(skip);
    else if (isRefusal) {
      const dependent = step === AUTH_SETUP ? cases.filter(({ caller }) => caller !== "anonymous") : cases;
      this.#refused.push(...[step, ...(isSetUp ? dependent : [])].map(({ name }) => name));
    }
    this.#hasEnded = isSetUp || !(isRefusal || isPostponed);
  }

  #record(costCase: CostCase, costs: Both<Costs>, hasHostStalled: boolean): void {
    for (const measure of measuresOfCase(costCase)) {
      if (measure === "peer-bytes" && this.#request.plan.members === 1) continue;
      if (this.#incomparable.includes(measure)) continue;
      for (const side of SIDES) {
        // Neither build gets keepalives if one does not respond to them, and only that one is named.
        const isBlameless = measure === "keepalive-latency" && this.#keepalives[side] === "responds";
        if (costs[side].values[measure] === undefined && !isBlameless) this.#lacked[side].add(measure);
      }
      const values = floored(measure, costs.a, costs.b, costMeasureOf({ costCase, measure }).floor);
      if (values === null) continue;
      const metric = costMetricName(costCase, measure);
      for (const side of SIDES) this.#values[side][metric] = values[side];
      if (Math.min(values.a, values.b) === values.floor) this.#floors[metric] = values.floor;
      if (hasHostStalled && COST_MEASURES[measure].isTimed)
        this.#qualifiers[metric] = [{ kind: "host-stall", isMostOfInterval: false }];
    }
  }

  #hasStalledSince(startNs: number): boolean {
    const stalls = this.#waits?.stalls([], new SpanSet([])) ?? [];
    return hostLimitText(stalls, [{ startNs, endNs: nowNs() }]) !== null;
  }
}

function storeOf({ target, runtime }: BenchBuild): string {
  return isFileTarget(target) ? target.name : runtime.builds.initial.dataFormat;
}
