/** The types of the library's parameters that take a plan or a part of one, with or without plugins. */

import type { Plan } from "../harness/model/plan.ts";
import type { Expected, Inferring, KeysOf, OtherKeys, ValueAt, WithAnyStrings } from "./checked.ts";
import type { FaultInput, PlanInput, TopologyInput } from "./plan-input.ts";

/**
 * One fault as a plan writes it: `{ partition: { isolate: "leader" } }`. Unlike `FaultInput`, it takes any string as a
 * value, such as the result of `cluster.leader()`. `FaultRequest<true>` also takes the faults of plugins.
 */
export type FaultRequest<WithPlugins extends boolean = false> =
  WithAnyStrings<FaultInput> | (true extends WithPlugins ? Readonly<Record<string, unknown>> : never);

/** Its keys are optional, because an untyped record has none that the compiler knows. */
export type TopologyRequest = Partial<WithAnyStrings<TopologyInput>>;

/** `Options`, from which only the `Keys` are inferred. Inferring the whole object would let unknown options pass. */
export type WithKeys<Keys extends PropertyKey, Options> = Inferring<Keys, Options, { [Key in Keys]: never }>;

export type HasPlugins<Keys> = "plugins" extends Keys ? true : false;

export type CheckedFault<Fault, WithPlugins> = Checked<Fault, FaultOf<WithPlugins>>;
export type CheckedFaults<Faults, WithPlugins> = Checked<Faults, readonly FaultOf<WithPlugins>[]>;
export type CheckedMember<Member> = Checked<
  Member,
  Extract<ValueAt<NonNullable<FaultInput["partition"]>, "isolate">, string>
>;
/** A `TopologyRequest` has every key, but as an optional one. */
export type CheckedTopology<Topology> = Checked<
  Topology,
  keyof TopologyInput extends KeysOf<Topology> ? Partial<TopologyInput> : TopologyInput
>;

/** A plan's name or path, a parsed plan and `Other` pass as they are. */
export type CheckedPlan<Source, WithPlugins, Other = never> = Inferring<
  Source,
  IsUninferred<Source> extends true
    ? string | PlanInput
    :
        | Matching<Source, string | Plan | Other>
        | Expected<Exclude<Source, string | Plan | Other>, PlanFor<Source, WithPlugins | NamesPlugins<Source>>>
>;

type Checked<Value, Declared> = Inferring<
  Value,
  IsUninferred<Value> extends true ? Declared : Expected<Value, Declared>
>;

/**
 * Whether `Value` is `any` or `unknown`, as an argument is that is absent or that an editor is completing. Without
 * `strictNullChecks`, a type whose keys are all optional also accepts `unknown`, but it does not accept a symbol.
 */
type IsUninferred<Value> = [unknown, symbol] extends [Value, Value] ? true : false;

/** The members of `Types` that `Source` may be. */
type Matching<Source, Types> = Types extends unknown
  ? [Extract<Source, Types>] extends [never]
    ? never
    : Types
  : never;

/** The type of `{ ...record, seed: 1 }` has only the key `seed`, so the name is required only beside the phases. */
type PlanFor<Source, WithPlugins> = [KeysOf<Source> & ("name" | "phases")] extends [never]
  ? Partial<PlanOf<WithPlugins>>
  : PlanOf<WithPlugins>;

/** An optional key does not count, or a plan that is derived from a `PlanInput` could have any kind. */
type NamesPlugins<Source> = Source extends { readonly plugins: unknown } ? true : false;
type FaultOf<WithPlugins> = true extends WithPlugins ? FaultWithPlugins : FaultInput;
type PlanOf<WithPlugins> = true extends WithPlugins ? PlanWithPlugins : PlanInput;

/** Plugins add faults, workloads and checks, whose names and settings only the parser knows. */
interface PlanWithPlugins
  extends Replace<PlanInput, { faults: readonly FaultWithPlugins[]; checks: WithAnyStrings<PlanInput>["checks"] }>,
    OtherKeys<object | null> {}
interface FaultWithPlugins extends Replace<FaultInput, { nemesis: NemesisWithPlugins }>, OtherKeys<object> {}
type Nemesis = NonNullable<FaultInput["nemesis"]>;
type NemesisWithPlugins = Replace<Nemesis, { kinds: NonNullable<ValueAt<Nemesis, "kinds">> & OtherKeys<number> }>;

/** Replaces the types of optional keys, and keeps their descriptions. */
type Replace<Declared, Types> = {
  [Key in keyof Declared]: Key extends keyof Types ? Types[Key] | undefined : Declared[Key];
};
