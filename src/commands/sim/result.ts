/** The results of `faultline sim`, as documents. */

import { assert } from "../../base/assert.ts";
import { extendedCommand } from "../../harness/invocation.ts";
import { type BuildIdentity, buildText } from "../../harness/model/build.ts";
import type { StopSignal } from "../../harness/model/events.ts";
import { formatCount, plural } from "../../harness/model/format.ts";
import {
  decideOutcome,
  type Evidence,
  headlineOf,
  interruptEvidence,
  type Outcome,
  statusOf,
} from "../../harness/model/outcome.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import { listedEvidence, type NextStep, type ResultDocument } from "../../harness/report/document/result.ts";
import { failureLabel, type SeedResult } from "../../sim/model.ts";
import { countersText, type SimTotals, workTexts } from "./summary.ts";

/** The subject of the evidence from the seeds themselves. */
const SEEDS = "seeds";
const SEEDS_SHOWN_MAX = 3;
const AFTER_DOUBT: NextStep = { text: "Replay that seed with `--seed` and `--trace` to see what the check lacked." };
const AFTER_NO_RESULT =
  "Repeat those seeds with the build's own `faultline sim`. A hang or a crash there is usually a bug in that build.";

/** What `--seeds --json` prints. */
export interface SimulatedSeeds extends SimTotals {
  /** Both are present with `--target`. */
  readonly target?: string;
  readonly build?: BuildIdentity;
  /** The first seed of all shards together. */
  readonly base: number;
  /** Absent unless the seeds are split among several. */
  readonly shard?: Shard;
  /** The seeds that have a result. */
  readonly seeds: number;
  /** The seeds that the command, or its shard, was to run. */
  readonly plannedSeeds: number;
  /** Why the run ended early, unless a failure or a signal is the reason. */
  readonly whyUnfinished?: string;
  readonly mutant: string | null;
  /** `repeat` is the command that replays the seed. */
  readonly failures: readonly (SeedResult & { readonly repeat: string })[];
}

/** What the pods of a simulation, or a signal, add to the outcome. */
interface Circumstances {
  /** The pods. */
  readonly expected?: readonly string[];
  readonly evidence?: readonly Evidence[];
}

export function seedsResult(simulated: SimulatedSeeds, circumstances: Circumstances = {}): ResultDocument {
  const { target, build, seeds, plannedSeeds, failures, undecided } = simulated;
  const { expected, evidence = [] } = circumstances;
  // A lost pod or a signal already says why seeds are missing.
  const isExplained = evidence.some(({ kind }) => statusOf(kind) !== "PASS");
  const others = [...evidence, ...(isExplained ? [] : missingSeeds(simulated))];
  const outcome = outcomeOf(failures, simulated, { ...circumstances, evidence: others });
  const [first] = failures;
  const pods = expected === undefined ? "" : ` in ${plural(expected.length, "pod")}`;
  const share = seeds < plannedSeeds ? `${formatCount(seeds)} of ` : "";
  const tally = `${share}${plannedText(simulated)}${pods}: ${formatCount(failures.length)} failed`;
  const doubts = undecided.length === 0 ? "" : `, ${plural(undecided.length, "inconclusive check")}`;
  const isBySeeds = outcome.reasons[0]?.subject === SEEDS;
  const findings = [...failures.map(failureText), ...undecided];
  const { whyUnfinished } = simulated;
  return {
    name: "sim",
    outcome,
    headline: isBySeeds ? tally + doubts : headlineOf(outcome, tally),
    proof: [
      ...findings.slice(0, SEEDS_SHOWN_MAX),
      ...(isBySeeds && whyUnfinished !== undefined ? [whyUnfinished] : []),
      ...(isBySeeds || seeds === plannedSeeds ? [] : [tally]),
      ...(seeds === 0 ? [] : workTexts(simulated, seeds)),
      ...(build === undefined ? [] : [`${target} is etcd-ts ${buildText(build)}`]),
    ],
    ...(isBySeeds && { next: [first === undefined ? AFTER_DOUBT : shrinkStep(first.repeat)] }),
    evidence: listedEvidence({ outcome }).filter(({ subject }) => subject !== SEEDS),
    json: simulated,
    sections: [{ verbose: true, blocks: [{ text: countersText(simulated), style: "code" }] }],
  };
}

/** Such as "50 seeds from 1", or "10 seeds (2, 7, ..., 47) of shard 2/5". */
function plannedText({ base, shard, plannedSeeds }: SimulatedSeeds): string {
  const count = plural(plannedSeeds, "seed");
  if (shard === undefined) return `${count} from ${base}`;
  const seedAt = (i: number): number => base + (shard.index - 1) + i * shard.of;
  const listed =
    plannedSeeds > SEEDS_SHOWN_MAX
      ? [seedAt(0), seedAt(1), "...", seedAt(plannedSeeds - 1)]
      : Array.from({ length: plannedSeeds }, (_, i) => seedAt(i));
  return `${count}${listed.length === 0 ? "" : ` (${listed.join(", ")})`} of shard ${shard.index}/${shard.of}`;
}

/** A pass needs at least one seed, and a result for each. */
function missingSeeds({ seeds, plannedSeeds, failures, whyUnfinished }: SimulatedSeeds): readonly Evidence[] {
  if (whyUnfinished !== undefined) return [noResultEvidence(whyUnfinished)];
  if (plannedSeeds === 0)
    return [
      {
        ...noResultEvidence("This shard has no seed, because there are more shards than seeds"),
        advice: "Raise `--seeds`, or pass `--shard 1/1` to run all seeds in this job.",
      },
    ];
  assert(seeds === plannedSeeds || failures.length > 0, "only a failure ends a run early without a reason", { seeds });
  return [];
}

function noResultEvidence(summary: string): Evidence {
  return { subject: "simulator", kind: "inconclusive", cause: "no-result", summary, advice: AFTER_NO_RESULT };
}

/** The result of a command that a signal or the simulator has ended before any seed had a result. */
export function emptyResult(reason: string, signal: StopSignal | null): ResultDocument {
  const outcome = decideOutcome([], signal === null ? [noResultEvidence(reason)] : interruptEvidence("sim", signal));
  return { name: "sim", outcome, headline: headlineOf(outcome, ""), json: {}, sections: [] };
}

/** `afterFailure` is what to do next if the seed has failed. */
export function seedResult(result: SeedResult, afterFailure: NextStep): ResultDocument {
  const { seed, failure, undecided, simulatedMs, events } = result;
  const outcome = outcomeOf(failure === null ? [] : [result], result);
  const verdict =
    undecided.length === 0 ? "passed every check" : `has ${plural(undecided.length, "inconclusive check")}`;
  return {
    name: "sim",
    outcome,
    headline: failure === null ? `seed ${seed} ${verdict}` : failureText(result),
    proof: [...undecided, `${plural(events, "event")} in ${(simulatedMs / 1000).toFixed(1)} simulated seconds`],
    ...(outcome.status !== "PASS" && { next: [failure === null ? AFTER_DOUBT : afterFailure] }),
    json: result,
    sections: [],
  };
}

/** `repeat` is the command that replays a failed seed. */
export function shrinkStep(repeat: string): NextStep {
  return { text: "Find the smallest schedule with this failure:", command: extendedCommand(repeat, ["--shrink"]) };
}

function outcomeOf(
  failures: readonly SeedResult[],
  { undecided, causes }: Pick<SimTotals, "undecided" | "causes">,
  { expected, evidence = [] }: Circumstances = {},
): Outcome {
  const findings = [
    ...failures.map((result): Evidence => ({ subject: SEEDS, kind: "violation", summary: failureText(result) })),
    ...undecided.map(
      (summary, i): Evidence => ({ subject: SEEDS, kind: "inconclusive", cause: causes[i] ?? "unrecorded", summary }),
    ),
  ];
  const all = [...findings, ...evidence];
  if (expected !== undefined || all.length > 0) return decideOutcome(expected ?? [], all);
  return decideOutcome([SEEDS], [{ subject: SEEDS, kind: "pass", summary: "No seeds failed" }]);
}

export function failureText({ seed, failure }: SeedResult): string {
  if (failure === null) return `seed ${seed}: PASS`;
  return `seed ${seed} failed after ${(failure.atUs / 1e6).toFixed(3)} s: ${failureLabel(failure.kind)}: ${failure.text}`;
}
