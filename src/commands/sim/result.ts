/** The results of `faultline sim`, as documents. */
import { extendedCommand } from "../../harness/invocation.ts";
import { formatCount, plural } from "../../harness/model/format.ts";
import { decideOutcome, type Evidence, headlineOf, type Outcome } from "../../harness/model/outcome.ts";
import { listedEvidence, type NextStep, type ResultDocument } from "../../harness/report/document/result.ts";
import { failureLabel, type SeedResult } from "../../sim/model.ts";
import { countersText, type SimTotals, workTexts } from "./summary.ts";

/** The subject of the evidence from the seeds themselves. */
const SEEDS = "seeds";
const SEEDS_SHOWN_MAX = 3;
const AFTER_DOUBT: NextStep = { text: "Replay that seed with `--seed` and `--trace` to see what the check lacked." };

/** What `--seeds --json` prints. */
export interface SimulatedSeeds extends SimTotals {
  readonly base: number;
  readonly seeds: number;
  readonly mutant: string | null;
  /** `repeat` is the command that replays the seed. */
  readonly failures: readonly (SeedResult & { readonly repeat: string })[];
}

/** What a simulation in pods adds to the outcome. */
interface Shards {
  readonly expected: readonly string[];
  readonly evidence: readonly Evidence[];
}

export function seedsResult(simulated: SimulatedSeeds, shards?: Shards): ResultDocument {
  const { base, seeds, failures, undecided } = simulated;
  const outcome = outcomeOf(failures, simulated, shards);
  const [first] = failures;
  const pods = shards === undefined ? "" : ` in ${plural(shards.expected.length, "pod")}`;
  const tally = `${plural(seeds, "seed")} from ${base}${pods}: ${formatCount(failures.length)} failed`;
  const doubts = undecided.length === 0 ? "" : `, ${plural(undecided.length, "inconclusive check")}`;
  const isBySeeds = outcome.reasons[0]?.subject === SEEDS;
  const findings = [...failures.map(failureText), ...undecided];
  return {
    name: "sim",
    outcome,
    headline: isBySeeds ? tally + doubts : headlineOf(outcome, tally),
    proof: [...findings.slice(0, SEEDS_SHOWN_MAX), ...workTexts(simulated, seeds)],
    ...(isBySeeds && { next: [first === undefined ? AFTER_DOUBT : shrinkStep(first.repeat)] }),
    evidence: listedEvidence({ outcome }).filter(({ subject }) => subject !== SEEDS),
    json: simulated,
    sections: [{ verbose: true, blocks: [{ text: countersText(simulated), style: "code" }] }],
  };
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
  shards?: Shards,
): Outcome {
  const findings = [
    ...failures.map((result): Evidence => ({ subject: SEEDS, kind: "violation", summary: failureText(result) })),
    ...undecided.map(
      (summary, i): Evidence => ({ subject: SEEDS, kind: "inconclusive", cause: causes[i] ?? "unrecorded", summary }),
    ),
  ];
  if (shards !== undefined) return decideOutcome(shards.expected, [...findings, ...shards.evidence]);
  return decideOutcome(
    [SEEDS],
    findings.length > 0 ? findings : [{ subject: SEEDS, kind: "pass", summary: "No seeds failed" }],
  );
}

export function failureText({ seed, failure }: SeedResult): string {
  if (failure === null) return `seed ${seed}: PASS`;
  return `seed ${seed} failed after ${(failure.atUs / 1e6).toFixed(3)} s: ${failureLabel(failure.kind)}: ${failure.text}`;
}
