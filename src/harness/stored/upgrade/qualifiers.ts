/**
 * Recovers the qualifiers of earlier releases. Up to 0.10.0, a threshold's result and a warning had flags in their
 * place. Up to 0.5.0, there were only sentences, and one that is not recognized is kept and displayed as it is.
 */
import { withSaturationCauses } from "../../metrics/limits.ts";
import { measureOf } from "../../metrics/measures.ts";
import type { Evidence } from "../../model/outcome.ts";
import { caveatNote } from "../../model/qualifier-fields.ts";
import { type PlainKind, type Qualifier, REMARK, requalified, withQualifiers } from "../../model/qualifiers.ts";
import type { Environment, Samples } from "../../model/samples.ts";
import type { SuiteMetric } from "../../model/suite-run.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { QUALIFIER } from "../formats/qualifiers.ts";
import { withPath } from "./facts.ts";
import { FORMER_SHARED_NODE, formerFieldsOf, rewordedEnvironment } from "./wording.ts";

const PHRASES: ReadonlyMap<string, Qualifier> = new Map<string, Qualifier>([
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

const WARNINGS: readonly (readonly [RegExp, (first: string, second: string) => Qualifier])[] = [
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

/** The first row whose flags a threshold's result all has gives the kind of its doubt. */
const FLAGS: readonly (readonly [PlainKind, ...string[]])[] = [
  ["hidden-calls", "hidesCalls"],
  ["unseen-calls", "isIncomplete"],
  ["idle-gap", "isSparse"],
  ["unreported-member", "isLowerBound", "lacksMetrics"],
  ["lower-bound", "isLowerBound"],
  ["no-metrics", "lacksMetrics"],
  ["only-in-stalls", "onlyInStalls"],
];
const OBSOLETE_FIELDS = ["hidesCalls", "isIncomplete", "isSparse", "isLowerBound", "lacksMetrics", "partial"];

export function typedThreshold(stored: ThresholdResult & { readonly partial?: object }): ThresholdResult {
  const { figure, cpuLimit: cores, isCpuLimitHidden: isHidden, partial } = stored;
  const [flagged] = FLAGS.find(([, ...flags]) => flags.every((flag) => flag in stored)) ?? [];
  const kind = flagged === "lower-bound" && measureOf(figure)?.isOutage ? "unended-outage" : flagged;
  const limit = { kind: "cpu-limit", cores, ...(isHidden && { isHidden }) };
  // A candidate is a qualifier only if the result has its facts.
  const candidates = [{ kind }, limit, { ...partial, kind: "before-faults" }];
  const found = candidates.flatMap((one) => QUALIFIER.safeParse(one).data ?? []);
  const kept = Object.fromEntries(Object.entries(stored).filter(([key]) => !OBSOLETE_FIELDS.includes(key)));
  return withQualifiers(kept as typeof stored, found);
}

export function typedSamples(samples: Samples): Samples {
  const typed = { ...samples, environment: typedEnvironment(samples.environment) };
  return samples.environment.qualifiers === undefined ? withSaturationCauses(typed) : typed;
}

export function typedEnvironment(stored: Environment): Environment {
  const { warnings = [] } = formerFieldsOf(stored);
  return rewordedEnvironment(requalified(withPath(stored), stored.qualifiers ?? warnings.map(qualifierOfWarning)));
}

export function typedMetric(metric: SuiteMetric): SuiteMetric {
  const { qualifiers, caveat } = metric;
  if (qualifiers !== undefined || caveat === undefined) return metric;
  return { ...metric, qualifiers: caveat.split("; ").map(qualifierOfPhrase) };
}

export function withTypedCaveats(evidence: Evidence): Evidence {
  const { subject, kind, summary, qualifiers, asCaveat } = evidence;
  const { caveats = [] } = formerFieldsOf(evidence);
  const name = kind === "warning" && subject === FORMER_SHARED_NODE ? "shared-node" : asCaveat;
  const note = name && caveatNote(name === "cpu-limit" ? "limited-by-cpu" : name, subject, summary);
  const phrased = qualifiers === undefined ? caveats.map(qualifierOfPhrase) : [];
  const more = "isRemark" in evidence ? [...phrased, ...REMARK.qualifiers] : phrased;
  // Most evidence of a long suite history has nothing to convert, and is not copied.
  return note === undefined && more.length === 0 ? evidence : withQualifiers({ ...note, ...evidence }, more);
}

function qualifierOfPhrase(text: string): Qualifier {
  // Its durations were rounded for display.
  if (text.startsWith("it covers only the first ")) return { kind: "legacy", text, of: "before-faults" };
  return PHRASES.get(text) ?? { kind: "legacy", text };
}

function qualifierOfWarning(text: string): Qualifier {
  for (const [pattern, qualifierOf] of WARNINGS) {
    const [match, first = "", second = ""] = pattern.exec(text) ?? [];
    if (match !== undefined) return qualifierOf(first, second);
  }
  return { kind: "legacy", text };
}
