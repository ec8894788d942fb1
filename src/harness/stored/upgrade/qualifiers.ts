/**
 * Recovers qualifiers from the caveats and warnings of releases up to 0.5.0, which stored only sentences. A sentence
 * that is not recognized is kept, and displayed as it is.
 */
import { withSaturationCauses } from "../../metrics/limits.ts";
import type { Evidence } from "../../model/outcome.ts";
import { type EnvironmentQualifier, PLAIN_QUALIFIERS, type ValueQualifier } from "../../model/qualifiers.ts";
import { environmentFields, PHRASES, qualifierText } from "../../model/released.ts";
import type { Environment, Samples } from "../../model/samples.ts";
import type { SuiteMetric } from "../../model/suite-run.ts";
import { withPath } from "./facts.ts";
import { withShownTarget } from "./wording.ts";

const WITHOUT_NUMBERS: readonly ValueQualifier[] = [
  // Those releases had one sentence for a saturated generator, whatever the cause.
  ...PLAIN_QUALIFIERS.filter((kind) => kind !== "generator-lacked-cpu").map((kind) => ({ kind })),
  { kind: "host-stall", isMostOfInterval: false },
  { kind: "host-stall", isMostOfInterval: true },
];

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
  const environment = typedEnvironment(samples.environment);
  return environment === samples.environment ? samples : withSaturationCauses({ ...samples, environment });
}

export function typedEnvironment(stored: Environment): Environment {
  const environment = withShownTarget(withPath(stored));
  const { qualifiers, warnings } = environment;
  if (qualifiers !== undefined || warnings.length === 0) return environment;
  return { ...environment, ...environmentFields(warnings.map(qualifierOfWarning)), warnings };
}

export function typedMetric(metric: SuiteMetric): SuiteMetric {
  const { qualifiers, caveat } = metric;
  if (qualifiers !== undefined || caveat === undefined) return metric;
  return { ...metric, qualifiers: caveat.split("; ").map(qualifierOfPhrase) };
}

export function withTypedCaveats(evidence: Evidence): Evidence {
  const { subject, kind, qualifiers, caveats } = evidence;
  if (kind === "warning" && subject === PHRASES.sharedNode.stored) return { ...evidence, asCaveat: "shared-node" };
  if (qualifiers !== undefined || caveats === undefined) return evidence;
  return { ...evidence, qualifiers: caveats.map(qualifierOfPhrase) };
}

function qualifierOfPhrase(text: string): ValueQualifier {
  // Its durations were rounded for display.
  if (text.startsWith("it covers only the first ")) return { kind: "legacy", text, of: "before-faults" };
  return WITHOUT_NUMBERS.find((qualifier) => qualifierText(qualifier) === text) ?? { kind: "legacy", text };
}

function qualifierOfWarning(text: string): EnvironmentQualifier {
  for (const [pattern, qualifierOf] of WARNINGS) {
    const [match, first = "", second = ""] = pattern.exec(text) ?? [];
    if (match !== undefined) return qualifierOf(first, second);
  }
  return { kind: "legacy", text };
}
