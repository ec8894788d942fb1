import { namedPrng } from "../../../base/named-prng.ts";
import { shellWord } from "../../../base/shell-word.ts";
import { refersToBaseline } from "../../metrics/thresholds.ts";
import type { Shard } from "../../model/suite-run.ts";
import type { Attempt } from "./attempt.ts";
import { needsMeasuringAgain, type Pair, trialsOf } from "./schedule.ts";
import { OWN_CHECKS, type Suite } from "./suite.ts";

/** Six digits: a seed that can be read out. */
const SEED_BOUND = 1_000_000;

/**
 * The seed of a plan's next run: of each run its own, and on every target the same, so that all targets get the same load. The searches of
 * several machines share one row of seeds.
 */
export function seedOf(nightSeed: number, pair: Pair, { index, of }: Shard): number {
  const { part, entry, ended } = pair;
  const trials = trialsOf(pair);
  const last = trials.at(-1) ?? [];
  // The seed of a search decides its faults, so a missed threshold is measured again with the same one.
  if (part === "search" && needsMeasuringAgain(last)) return (last[0] as Attempt).seed;
  const place = part === "search" ? trials.length * of + index - 1 : ended.length;
  return namedPrng(nightSeed, `${part} ${entry.name} ${place}`).below(SEED_BOUND);
}

/** What a run is called with, `faultline` itself left out. */
export function wordsOf(
  { part, entry, target }: Pick<Pair, "part" | "entry" | "target">,
  { against, label, pluginArguments }: Pick<Suite, "against" | "label" | "pluginArguments">,
  seed: number,
): readonly string[] {
  return [
    ...asked(part, entry.argument, target, against ?? ""),
    ...Object.entries(entry.scale).flatMap(([name, value]) => [`--${name}`, String(value)]),
    ...entry.thresholds.flatMap((text) => (refersToBaseline(text) ? [] : ["--threshold", text])),
    ...entry.limits.flatMap((text) => ["--limit", text]),
    ...(label === null || OWN_CHECKS.includes(part) ? [] : ["--label", label]),
    ...pluginArguments,
    "--seed",
    String(seed),
  ];
}

function asked(part: Pair["part"], plan: string, target: string, against: string): readonly string[] {
  if (part === "compare") return ["compare", against, target, "--plan", plan];
  if (part === "upgrades") return ["run", plan, "--target", against, "--upgrade-to", target];
  return ["run", plan, "--target", target];
}

/** `program`: how faultline is called here, "node dist/src/main.js". */
export function commandLine(program: string, words: readonly string[]): string {
  return [program, ...words.map(shellWord)].join(" ");
}
