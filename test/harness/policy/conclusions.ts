/** The real conclusion of each command, given one run's verdict. Any other run that the command needs passes. */

import assert from "node:assert/strict";
import { conclude as concludeCapacity } from "../../../src/harness/bench/capacity/conclude.ts";
import { prepareCapacity } from "../../../src/harness/bench/capacity/prepare.ts";
import { type RunStep, searchAll } from "../../../src/harness/bench/capacity/series.ts";
import { conclude as concludeComparison } from "../../../src/harness/bench/compare/conclude.ts";
import { capacityEvidence } from "../../../src/harness/bench/compare/qualify.ts";
import { runSafety } from "../../../src/harness/bench/compare/safety.ts";
import { type ClusterSetup, setupsOf } from "../../../src/harness/bench/read-modes/options.ts";
import { planOf } from "../../../src/harness/bench/read-modes/plan.ts";
import { measureReadModes } from "../../../src/harness/bench/read-modes/series.ts";
import { conclude as concludeVary } from "../../../src/harness/bench/vary/conclude.ts";
import { runRounds } from "../../../src/harness/bench/vary/rounds.ts";
import {
  type Evidence,
  evidenceOf,
  isNotable,
  type Outcome,
  withEvidence,
} from "../../../src/harness/model/outcome.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { observationOf } from "../../../src/harness/reproduce/bisect/failure.ts";
import { waivedInCleanRuns, waiveUnrelated } from "../../../src/harness/reproduce/bisect/waived.ts";
import { HuntFeedback } from "../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { HuntTally } from "../../../src/harness/reproduce/hunt/hunt.ts";
import { outcomeOfHunt } from "../../../src/harness/reproduce/hunt/report/outcome.ts";
import { testFix } from "../../../src/harness/reproduce/trials/fixed.ts";
import { failuresOf } from "../../../src/harness/reproduce/trials/problems.ts";
import { trialOf } from "../../../src/harness/reproduce/trials/trial.ts";
import type { RunResult } from "../../../src/harness/run/options.ts";
import { repeatRuns } from "../../../src/harness/run/series/repeat.ts";
import type { Attempt } from "../../../src/harness/suite/attempt.ts";
import { withKnown } from "../../../src/harness/suite/kinds/catalogue.ts";
import { historyEntries } from "../../../src/harness/suite/result/history-entries.ts";
import { asNoisy } from "../../../src/harness/suite/result/noise.ts";
import { decideSuiteRun, type UndecidedSuiteRun } from "../../../src/harness/suite/result/outcome.ts";
import { UNSHARDED } from "../../../src/harness/suite/start/shard.ts";
import { withShards } from "../../../src/harness/worker/fan-out.ts";
import { PLAN as CAPACITY_PLAN, optionsOf, runOf as stepRunOf } from "../bench/capacity/simulated.ts";
import { findingsOf, PLAN, pairOf } from "../bench/compare/simulated.ts";
import { CONFIG, parsed, runOf as readModesRunOf } from "../bench/read-modes/fake-runs.ts";
import { EXPIRY, verdictOf } from "../reproduce/failures.ts";
import { FakeContext } from "../run/series/series-context.ts";
import { suiteOf } from "../suite/fake-runner.ts";

export type Conclusion = (verdict: Verdict) => Outcome | Promise<Outcome>;

const CLEAN = verdictOf({});
const FAST_STEP = stepRunOf(PLAN, 1000, { p99Ms: 5 }, new FakeContext());

/** Returns `verdict` at the first call, and a pass at every other. */
function thenClean(verdict: Verdict): () => Verdict {
  const queue = [verdict];
  return () => queue.pop() ?? CLEAN;
}

function resultOf(verdict: Verdict): RunResult {
  return {
    verdict,
    samples: { command: "again", run: "run", durationNs: 1, environment: {} },
    reportPath: "",
  } as RunResult;
}

function notableEvidence({ outcome }: Verdict): readonly Evidence[] {
  return evidenceOf(outcome).filter(isNotable);
}

export const repeat: Conclusion = async (verdict) => {
  const next = thenClean(verdict);
  const run = async () => resultOf(next());
  const options = { times: 4, firstSeed: 1, run, commandOf: () => "again", onRun: async () => undefined };
  return (await repeatRuns(options, new FakeContext())).outcome;
};

export const vary: Conclusion = async (verdict) => {
  const next = thenClean(verdict);
  const variants = [{ cell: { members: 3 }, plan: { ...PLAN, thresholds: [] } }];
  const options = { rounds: 4, budgetMs: Infinity, metrics: [] };
  const runs = await runRounds(variants, options, async () => resultOf(next()), new FakeContext());
  return concludeVary(variants, runs, options, null).outcome;
};

const READ_MODES = { ...CONFIG, members: [1], delaysMs: [0], pace: 0.25, isBrief: true };
const READ_MODES_RUN = readModesRunOf(parsed(planOf(setupsOf(READ_MODES)[0] as ClusterSetup)), 0, {});

export const readModes: Conclusion = async (verdict) =>
  (await measureReadModes(READ_MODES, async () => ({ ...READ_MODES_RUN, verdict }), new FakeContext())).outcome;

const CAPACITY = prepareCapacity(optionsOf(CAPACITY_PLAN, ["ts"], { maxRate: 2000 }));

/** The verdict is that of the first step, which lies below the capacity. */
export const capacity: Conclusion = async (verdict) => {
  const next = thenClean(verdict);
  const run: RunStep = async () => ({ ...FAST_STEP, verdict: next() });
  return concludeCapacity(await searchAll(CAPACITY, run, new FakeContext()), null).outcome;
};

/** Two builds that passed their safety runs. Without limits, one pair decides the comparison. */
const COMPARED = { ...findingsOf([pairOf(() => 1)]), limits: [], units: new Map() };

function comparisonWith(evidence: readonly Evidence[]): Outcome {
  return concludeComparison({ ...COMPARED, evidence: [...COMPARED.evidence, ...evidence] }).outcome;
}

export const safetyRun: Conclusion = async (verdict) => {
  const next = thenClean(verdict);
  return comparisonWith((await runSafety("ts", async () => resultOf(next()), new FakeContext())).evidence);
};

export function capacityRun(capacityPerSecond: number): Conclusion {
  return (verdict) =>
    comparisonWith(
      capacityEvidence(
        {
          reasons: verdict.outcome.reasons,
          waived: verdict.outcome.notes.filter(({ waived }) => waived !== undefined),
          capacityPerSecond,
          samples: null,
          durationMs: 1,
        },
        "ts",
      ),
    );
}

export function discardedPairs(times: number): Conclusion {
  return (verdict) => {
    const discarded = Array.from({ length: times }, () => ({ evidence: notableEvidence(verdict) }));
    return concludeComparison({ ...COMPARED, discarded }).outcome;
  };
}

export const hunt: Conclusion = (verdict) => {
  const tally = new HuntTally(new HuntFeedback(BUILT_IN), () => undefined);
  for (const run of [verdict, CLEAN]) tally.add({ ...trialOf(run, []), plan: PLAN, folder: "" }, 0);
  return outcomeOfHunt(tally.result, { interruptedBy: null, durationMs: 1, detailsOf: () => [] });
};

const REPRODUCED = trialOf(verdictOf({ crashed: ["n1"] }), []);

/** The verdict is that of the new build's first run. */
export const fixed: Conclusion = async (verdict) => {
  const next = thenClean(verdict);
  const builds = { old: async () => REPRODUCED, new: async () => trialOf(next(), []) };
  return (await testFix({ ...builds, failure: null, oldRate: { failed: 15, runs: 15 }, log: () => undefined })).outcome;
};

/**
 * Passes if a bisection that follows a failure of `lease` takes the run for clean, with what its result then reports.
 * All of the run's evidence is attributed to `source`.
 */
export function bisectedRun(source: Evidence["source"]): Conclusion {
  return (verdict) => {
    const evidence = notableEvidence(verdict).map((piece) => ({ ...piece, source }));
    const observation = observationOf({ ...trialOf(verdict, []), evidence }, EXPIRY);
    const isClean = observation.kind === "clean";
    const kept = isClean
      ? waivedInCleanRuns([{ title: "", observations: [observation] }])
      : waiveUnrelated(evidence, EXPIRY);
    const outcome = withEvidence(CLEAN.outcome, kept);
    assert.equal(outcome.status === "PASS", isClean);
    return outcome;
  };
}

export const fanOut: Conclusion = ({ outcome }) =>
  withShards(outcome, { expected: ["shard"], evidence: [{ subject: "shard", kind: "pass", summary: "" }] });

interface SuiteSetting {
  readonly part?: "plans" | "search";
  /** The fields of an entry under `known`. */
  readonly known?: string;
  /** The seed of each run. */
  readonly seeds?: readonly number[];
  readonly isNoisy?: boolean;
}

export async function suiteWith({ part = "plans", known, seeds = [1], isNoisy }: SuiteSetting): Promise<Conclusion> {
  const entry = known === undefined ? "" : `{ plan: steady, target: ts, ${known} }`;
  const suite = await suiteOf(`{ name: own, budget: 10m, mustFail: null, ${part}: [steady], known: [${entry}] }`);
  return (verdict) => {
    const next = thenClean(verdict);
    const attempts = seeds
      .map((seed) => attemptOf(next(), part, seed))
      .map((attempt) => ({ ...attempt, evidence: withKnown(attempt, suite.known, BUILT_IN) }))
      .map((attempt) => (isNoisy ? asNoisy(attempt) : attempt));
    const facts = { suite, attempts, seed: 1, shard: UNSHARDED, program: "", whyNotRun: "", reportOf: () => null };
    return decideSuiteRun({ runs: historyEntries(facts) } as UndecidedSuiteRun, [], []).outcome;
  };
}

function attemptOf(verdict: Verdict, part: Attempt["part"], seed: number): Attempt {
  return {
    part,
    plan: "steady",
    target: "ts",
    seed,
    tookMs: 1,
    exitCode: verdict.exitCode,
    headline: verdict.headline,
    command: "again",
    version: null,
    build: null,
    folder: null,
    evidence: notableEvidence(verdict),
    failures: failuresOf(verdict),
    broken: [],
    rules: {},
    crashes: verdict.crashReasons ?? [],
    missed: [],
    figures: [],
  };
}
