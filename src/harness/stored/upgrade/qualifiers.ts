/**
 * Recovers qualifiers from the caveats and warnings of releases up to 0.5.0, which stored only sentences. A sentence
 * that is not recognized is kept, and displayed as it is.
 */
import { withSaturationCauses } from "../../metrics/limits.ts";
import type { Evidence } from "../../model/outcome.ts";
import { type EnvironmentQualifier, qualifiersField, type ValueQualifier } from "../../model/qualifiers.ts";
import type { Environment, Samples } from "../../model/samples.ts";
import type { SuiteMetric } from "../../model/suite-run.ts";
import { withPath } from "./facts.ts";
import { FORMER_SHARED_NODE, formerFieldsOf, rewordedEnvironment } from "./wording.ts";

const PHRASES: ReadonlyMap<string, ValueQualifier> = new Map<string, ValueQualifier>([
  ["stalls of the host affected most of its interval", { kind: "host-stall", isMostOfInterval: true }],
  [
    "its interval also had a stall of the host, which need not be the cause",
    { kind: "host-stall", isMostOfInterval: false },
  ],
  ["the load generator's scheduling delay may be 10 % or more of it", { kind: "generator-late" }],
  ["a lower bound, because the load generator was saturated", { kind: "generator-saturated" }],
  ["the run used all cores, so requests waited for one", { kind: "all-cores" }],
  ["the members were still warming up", { kind: "warming-up" }],
  ["a lower bound", { kind: "lower-bound" }],
  [
    "the builds did unlike work, because their leaders were in different sites or only one changed its leader",
    { kind: "unlike-leaders" },
  ],
]);

const WARNINGS: readonly (readonly [RegExp, (first: string, second: string) => EnvironmentQualifier])[] = [
  [
    /^(.*): the load generator was the bottleneck \((\d+) % busy\)/s,
    (phase, percent) => ({ kind: "generator-saturated", phase, busyPercent: Number(percent) }),
  ],
  [
    /^(.*) was still warming up: a request took (\d+\.\d) times /s,
    (interval, ratio) => ({ kind: "warming-up", interval, cpuRatio: Number(ratio) }),
  ],
  [/^the data is in memory \((\w+)\)/, (filesystem) => ({ kind: "in-memory", filesystem })],
  [/^the members ran under a CPU profiler/, () => ({ kind: "profiled" })],
  [
    /^cannot measure sync latency in (\S+): (.*)/s,
    (container, error) => ({ kind: "sync-unmeasured", container, error }),
  ],
  [
    /^the (\d+) members had only (\d+) node/,
    (members, nodes) => ({ kind: "too-few-nodes", members: Number(members), nodes: Number(nodes) }),
  ],
  [/^the run was killed or did not finish: /, () => ({ kind: "killed" })],
];

export function typedSamples(samples: Samples): Samples {
  const typed = { ...samples, environment: typedEnvironment(samples.environment) };
  return samples.environment.qualifiers === undefined ? withSaturationCauses(typed) : typed;
}

export function typedEnvironment(stored: Environment): Environment {
  const { warnings = [] } = formerFieldsOf(stored);
  return rewordedEnvironment({ ...qualifiersField(warnings.map(qualifierOfWarning)), ...withPath(stored) });
}

export function typedMetric(metric: SuiteMetric): SuiteMetric {
  const { qualifiers, caveat } = metric;
  if (qualifiers !== undefined || caveat === undefined) return metric;
  return { ...metric, qualifiers: caveat.split("; ").map(qualifierOfPhrase) };
}

export function withTypedCaveats(evidence: Evidence): Evidence {
  const { subject, kind, qualifiers } = evidence;
  const { caveats } = formerFieldsOf(evidence);
  if (kind === "warning" && subject === FORMER_SHARED_NODE) return { ...evidence, asCaveat: "shared-node" };
  if (qualifiers !== undefined || caveats === undefined) return evidence;
  return { ...evidence, qualifiers: caveats.map(qualifierOfPhrase) };
}

function qualifierOfPhrase(text: string): ValueQualifier {
  // Its durations were rounded for display.
  if (text.startsWith("it covers only the first ")) return { kind: "legacy", text, of: "before-faults" };
  return PHRASES.get(text) ?? { kind: "legacy", text };
}

function qualifierOfWarning(text: string): EnvironmentQualifier {
  for (const [pattern, qualifierOf] of WARNINGS) {
    const [match, first = "", second = ""] = pattern.exec(text) ?? [];
    if (match !== undefined) return qualifierOf(first, second);
  }
  return { kind: "legacy", text };
}
