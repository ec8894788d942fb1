/** Writes a parsed plan as concise YAML that parses back to the same plan. */
import { Document, isCollection, isPair, visit, type YAMLMap, type YAMLSeq } from "yaml";
import { withNames } from "../model/fault-names.ts";
import type { Phase, Plan, PlannedFault } from "../model/plan.ts";
import { isFields, type JsonSchema, propertyOf, type SchemaNode } from "./json-schema.ts";
import { fromStoredPlan, withoutDefaults } from "./record.ts";
import type { TargetSpecs } from "./target.ts";

export interface PlanYamlOptions {
  /** The comment at the top of the file. */
  readonly comment: string;
  /** Whether to write the seed. Without it, each run of the file gets a random one. */
  readonly seeded: boolean;
}

/** A nested map is written on one line if its JSON is at most this long, or if it holds only scalars. */
const LINE_MAX = 120;

const RUN_OPTIONS: PlanYamlOptions = {
  comment: "The plan of this run, including its seed. To repeat it, pass this file or its folder to `faultline run`.",
  seeded: true,
};

/** Writes the plan as YAML without defaults and generated fault names, and without `checks` if that is empty. */
export function planYaml(
  plan: Plan,
  schema: JsonSchema,
  targets: TargetSpecs,
  { comment, seeded }: PlanYamlOptions = RUN_OPTIONS,
): string {
  const { faults, checks, seed, ...rest } = plan;
  const unnamed = faults.map(({ name: _, ...fault }) => fault);
  const hasOwnNames = withNames(unnamed, plan.phases).some(({ name }, i) => name !== faults[i]?.name);
  const stored = {
    ...rest,
    faults: (hasOwnNames ? faults : unnamed).map((fault) => withoutDefaultTimes(fault, plan.phases)),
    checks: checks.length > 0 ? checks : undefined,
    seed: seeded ? seed : undefined,
  };
  const value = fromStoredPlan(stored, schema, targets);
  const document = new Document(withoutEmptySections(withoutDefaults(value, schema) as SchemaNode, schema));
  visit(document, {
    Map(key, map) {
      if (key !== null) map.flow = !hasCollections(map) || JSON.stringify(map).length <= LINE_MAX;
    },
    Seq(_, list) {
      list.flow = !hasCollections(list);
    },
  });
  document.commentBefore = comment.replaceAll(/^/gm, " ");
  return document.toString({ lineWidth: 0 });
}

/** Omits `atMs` if the fault starts with its phase, and `durationMs` if it ends with its phase. */
function withoutDefaultTimes(
  { atMs, durationMs, ...fault }: Omit<PlannedFault, "name">,
  phases: readonly Phase[],
): Partial<PlannedFault> {
  const phaseMs = phases.find(({ name }) => name === fault.phase)?.durationMs;
  const endsWithPhase = atMs + durationMs === phaseMs;
  return { ...fault, ...(atMs === 0 ? {} : { atMs }), ...(endsWithPhase ? {} : { durationMs }) };
}

/** Omits `keys: {}` and the like. An empty workload stays: its default is null, which means off. */
function withoutEmptySections(plan: SchemaNode, schema: JsonSchema): SchemaNode {
  const isEmpty = ([key, field]: [string, unknown]): boolean =>
    isFields(field) && Object.keys(field).length === 0 && isFields(propertyOf(schema, key)?.default);
  return Object.fromEntries(Object.entries(plan).filter((entry) => !isEmpty(entry)));
}

function hasCollections({ items }: YAMLMap | YAMLSeq): boolean {
  return items.some((item) => isCollection(isPair(item) ? item.value : item));
}
