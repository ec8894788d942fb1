/** Builds whose replies are a function of the step. */
import type { Build } from "../../../../src/harness/conformance/differential/build.ts";
import { testDifferential } from "../../../../src/harness/conformance/differential/differential.ts";
import { evidenceOfDifferential } from "../../../../src/harness/conformance/differential/evidence.ts";
import type { Reply } from "../../../../src/harness/conformance/differential/reply.ts";
import { callName, type Step } from "../../../../src/harness/conformance/differential/step.ts";
import { decideOutcome } from "../../../../src/harness/model/outcome.ts";
import { DEFAULT_TRAITS } from "../../../../src/harness/model/store-traits.ts";
import type { SeriesContext } from "../../../../src/harness/run/series/series.ts";

/** `launch` counts the build's clusters from 0, and `earlier` has the calls that this one has had. */
export type Behaviour = (
  launch: number,
  earlier: readonly string[],
  step: Step,
) => Reply | "hang" | "crash" | "failure";

const CRASH = { signature: "no slot 17", stack: ["at put"], logs: "kept" };

export function build(
  calls: Readonly<Record<string, Behaviour>> = {},
  counting: Readonly<Record<string, boolean>> = {},
): Build {
  let launches = 0;
  const metrics = new Map(Object.entries(counting));
  const play: Build["play"] = async ({ steps }) => {
    const launch = launches++;
    const names = steps.map(callName);
    const entries = [];
    for (const [at, name] of names.entries()) {
      const reply = calls[name]?.(launch, names.slice(0, at), steps[at]) ?? {};
      if (reply === "crash")
        return { entries, metrics, ending: { field: reply, reason: CRASH.signature, crash: CRASH } };
      if (typeof reply === "string") return { entries, metrics, ending: { field: reply, reason: "why" } };
      entries.push({ reply, revision: 1 });
    }
    return { entries, metrics };
  };
  return {
    name: "b",
    store: "s",
    isEtcd: true,
    goEtcdVersion: undefined,
    capabilities: [],
    traits: DEFAULT_TRAITS,
    play,
  };
}

export async function compared(
  previous: Build,
  actual: Build,
  { signal = new AbortController().signal, scenario = "coordination" } = {},
) {
  const context = { progress: { status: () => undefined }, interruption: { signal } } as unknown as SeriesContext;
  const result = await testDifferential(previous, actual, { seed: 1, only: [scenario] }, context);
  const { status, notes } = decideOutcome(["differential test of b"], evidenceOfDifferential("b", result));
  const warnings = notes.filter(({ kind }) => kind === "warning").length;
  return { result, verdict: [status, result.differences.map(({ rule }) => rule).sort(), warnings] };
}
