/**
 * A qualifier is one reason why a value may mislead. Metrics, thresholds' results, evidence and a run's environment
 * list theirs in `qualifiers`. The table in qualifier-kinds.ts says what follows from each kind.
 */

/** The kinds that a measure finds in a value, and that can leave a threshold on it undecided. */
export type DoubtKind = "lower-bound" | "unended-outage" | "unreported-member" | "idle-gap" | CallsKind;
type CallsKind = "unseen-calls" | "hidden-calls";
/** The kinds that make a warning a caveat. */
export type NoteKind = "shared-node" | "steps-disagree" | "unconfirmed-capacity" | CapacityLimitKind;
type CapacityLimitKind = "limited-by-harness" | "limited-by-host" | "limited-by-cpu";
type SpeedKind = "generator-late" | "generator-lacked-cpu" | "all-cores" | "profiled" | "host-speed" | "only-in-stalls";
/** The kinds that have no further facts. */
export type PlainKind = DoubtKind | NoteKind | SpeedKind | "unlike-leaders" | "no-metrics" | "killed" | "remark";

/** A phase in which the load generator was the bottleneck. The qualifier of a value has only the kind. */
export interface Saturation {
  readonly kind: "generator-saturated";
  readonly phase: string;
  readonly busyPercent: number;
  /** The generator mostly waited for a core, so more workers would not help. */
  readonly lackedCpu?: true;
}

export type Qualifier =
  | { readonly kind: PlainKind }
  | (Pick<Saturation, "kind"> & Partial<Saturation>)
  /** `isMostOfInterval`: stalls affected more than half of the value's interval. */
  | { readonly kind: "host-stall"; readonly isMostOfInterval: boolean }
  /** A CPU quota or a cpuset left the run `cores`. If the quota `isHidden`, they are what the run received. */
  | { readonly kind: "cpu-limit"; readonly cores: number; readonly isHidden?: true }
  /** In an environment, `cpuRatio` is the CPU per request in the first half of `interval`, over that in its second. */
  | { readonly kind: "warming-up"; readonly interval?: string; readonly cpuRatio?: number }
  /** The interval ended at its phase's first fault. `instead` names a metric that covers more. */
  | { readonly kind: "before-faults"; readonly coveredNs: number; readonly phaseNs: number; readonly instead: string }
  | { readonly kind: "in-memory"; readonly filesystem: string }
  | { readonly kind: "sync-unmeasured"; readonly container: string; readonly error: string }
  | { readonly kind: "too-few-nodes"; readonly members: number; readonly nodes: number }
  /** A sentence of an earlier release whose facts are lost. `of` is its kind, if that is known. */
  | { readonly kind: "legacy"; readonly text: string; readonly of?: "before-faults" };

export type OfKind<Kind extends Qualifier["kind"]> = Qualifier & { readonly kind: Kind };
export type Qualified = { readonly qualifiers?: readonly Qualifier[] };

/** Marks a warning that is to be expected in its run, so that it is displayed only with the details. */
export const REMARK: Required<Qualified> = { qualifiers: [{ kind: "remark" }] };

/** The value with these qualifiers in place of its own. It has each once, and no `qualifiers` if there are none. */
export function requalified<Value extends object>(value: Value, all: readonly Qualifier[]): Value & Qualified {
  const { qualifiers: _replaced, ...rest }: Qualified = value;
  const distinct = new Map(all.map((one) => [JSON.stringify(one, Object.keys(one).sort()), one]));
  return { ...(rest as Value), ...(all.length > 0 && { qualifiers: [...distinct.values()] }) };
}

export function withQualifiers<Value extends Qualified>(value: Value, more: readonly Qualifier[]): Value {
  return requalified(value, [...(value.qualifiers ?? []), ...more]);
}

export function qualifierOf<Kind extends Qualifier["kind"]>(value: Qualified, kind: Kind): OfKind<Kind> | undefined {
  return value.qualifiers?.find((one): one is OfKind<Kind> => one.kind === kind);
}
