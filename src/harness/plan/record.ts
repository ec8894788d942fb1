import { Document, isCollection, isPair, visit, type YAMLMap, type YAMLSeq } from "yaml";
import { withNames } from "../model/fault-names.ts";
import type { Phase, Plan, PlannedFault, Target } from "../model/plan.ts";
import { formatTarget, type TargetSpecs } from "./target.ts";

/** Only so much of a JSON schema as tells what a setting is by itself. */
interface Schema {
  readonly default?: unknown;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
}

/** What stands above a plan, and whether it keeps its seed; without one each run draws its own. */
export interface PlanFrame {
  readonly comment: string;
  readonly seeded: boolean;
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * A run records its plan as the program has it (`Plan`), where people write other words. Given such a record, returns those words; anything
 * else is returned as it is. The record need not be whole: whether it makes a plan is the schema's to say.
 */
export function wordsOfRecord(value: unknown, targets: TargetSpecs): unknown {
  if (!isFields(value) || !isFields(value["target"])) return value;
  return { ...(words(value) as Fields), target: targetText(value["target"], targets) };
}

/** A malformed record stays as it is, for the schema to reject. */
function targetText(stored: Fields, targets: TargetSpecs): unknown {
  try {
    return formatTarget(stored as unknown as Target, targets);
  } catch {
    return stored;
  }
}

/** `durationMs: 2000` is `duration: 2s`, and `fault: { kind: pause, ... }` is `pause: { ... }`. */
function words(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(words);
  if (!isFields(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, field]) => {
      if ((key === "loop" || key === "fault") && isFields(field)) {
        const { kind, ...settings } = field;
        return [String(kind), words(settings)];
      }
      const [, name, unit] = /^(.+)(Ms|Seconds)$/.exec(key) ?? [];
      if (name === undefined || (typeof field !== "number" && field !== null)) return [key, words(field)];
      return [name, field === null ? null : durationText(unit === "Ms" ? field : field * 1000)];
    }),
  );
}

/** In the largest unit that divides it: "2s", "1500ms". */
function durationText(ms: number): string {
  const [size, unit] = (
    [
      [3_600_000, "h"],
      [60_000, "m"],
      [1000, "s"],
    ] as const
  ).find(([size]) => ms % size === 0 && ms > 0) ?? [1, "ms"];
  return `${ms / size}${unit}`;
}

/** A map in a map stands on one line when it is as short as this, and a map of single values always does. */
const LINE_MAX = 120;

const OF_A_RUN: PlanFrame = {
  comment: "The plan of this run, its seed included: `faultline run` takes this file, or the run's folder.",
  seeded: true,
};

/**
 * The plan as a person would write it, without what goes without saying: it reads back to the same plan. `schema` is the plan's.
 */
export function planYaml(
  plan: Plan,
  schema: object,
  targets: TargetSpecs,
  { comment, seeded }: PlanFrame = OF_A_RUN,
): string {
  const { faults, checks, seed, ...rest } = plan;
  const unnamed = faults.map(({ name: _, ...fault }) => fault);
  const named = withNames(unnamed, plan.phases).some(({ name }, i) => name !== faults[i]?.name);
  const written = (named ? faults : unnamed).map((fault) => untimed(fault, plan.phases));
  const all = { ...rest, faults: written, checks, seed: seeded ? seed : null };
  const document = new Document(withoutDefaults(wordsOfRecord(all, targets), schema));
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

/** Without the times that it has by itself: those of its phase. */
function untimed(
  { atMs, durationMs, ...fault }: Omit<PlannedFault, "name">,
  phases: readonly Phase[],
): Partial<PlannedFault> {
  const phaseMs = phases.find(({ name }) => name === fault.phase)?.durationMs;
  const isRest = atMs + durationMs === phaseMs;
  return { ...fault, ...(atMs === 0 ? {} : { atMs }), ...(isRest ? {} : { durationMs }) };
}

function hasCollections({ items }: YAMLMap | YAMLSeq): boolean {
  return items.some((item) => isCollection(isPair(item) ? item.value : item));
}

function withoutDefaults(value: unknown, schema: Schema | undefined): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutDefaults(item, schema?.items));
  if (!isFields(value)) return value;
  const { properties = {} } = [schema, ...(schema?.anyOf ?? [])].find((one) => one?.properties !== undefined) ?? {};
  const left = Object.entries(value).flatMap(([key, field]): [string, unknown][] => {
    const usual = properties[key]?.default;
    const isNothing = field === null || (Array.isArray(field) && field.length === 0);
    if (isNothing || JSON.stringify(field) === JSON.stringify(usual)) return [];
    const rest = withoutDefaults(field, properties[key]);
    // Of settings that all go without saying nothing is left.
    return usual !== undefined && JSON.stringify(rest) === "{}" ? [] : [[key, rest]];
  });
  return Object.fromEntries(left);
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
