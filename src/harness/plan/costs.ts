/** The plan key `costs`: its schema, and the keys that a plan with it cannot have. */
import { z } from "zod";
import { nearest } from "../../base/nearest.ts";
import { COST_CASES, type CostSettings, DEFAULT_COSTS } from "../model/costs.ts";
import { isFields, type JsonSchema, type SchemaNode } from "./json-schema.ts";
import { withoutDefaults } from "./record.ts";
import type { ValidationError } from "./text.ts";

/** With the database's overhead and the cases' own writes, this stays within etcd's default quota of 2 GiB. */
const HISTORY_MAX_BYTES = 500e6;
const CASE_NAMES = COST_CASES.map(({ name }) => name);
const LOAD_KEYS = ["phases", "faults", "apps", "thresholds", "checks", "epochs", "stopEarly"];
/** The one setting of each section that the cases use. */
const USED_SETTINGS = { keys: "prefix", clients: "deadline" };

const size = (key: Exclude<keyof CostSettings, "cases">, min: number, max: number) =>
  z.int().min(min).max(max).default(DEFAULT_COSTS[key]);

/** Not an enum, which would list more than a hundred names in each error and in the reference. */
const caseName = z
  .string()
  .max(60, { abort: true })
  .superRefine((name, context) => {
    if (CASE_NAMES.includes(name)) return;
    const meant = nearest(name, CASE_NAMES);
    const advice = meant === null ? "`faultline validate costs` lists the cases" : `did you mean ${meant}?`;
    context.addIssue({ code: "custom", message: `unknown case ${JSON.stringify(name)}; ${advice}` });
  });

export const costsSchema: z.ZodType<CostSettings> = z
  .strictObject({
    keys: size("keys", 100, 200_000).describe("Number of keys, from 100 to 200,000."),
    versions: size("versions", 2, 20).describe(
      "How often each key is written: at least twice, to leave old revisions.",
    ),
    valueBytes: size("valueBytes", 16, 8192).describe(
      `The size of each value, up to 8 KiB. All versions of all keys may have ${HISTORY_MAX_BYTES / 1e6} MB together.`,
    ),
    leases: size("leases", 1, 50_000).describe("Number of leases."),
    leaseKeys: size("leaseKeys", 1, 100_000).describe("Number of keys of the one large lease."),
    watches: size("watches", 1, 50_000).describe("Number of open watches."),
    users: size("users", 1, 2000).describe("Number of users."),
    cases: z
      .array(caseName)
      .min(1)
      .max(200)
      .describe("The cases to run, such as `[get, user-put]`. `faultline validate costs` lists them. Default: all.")
      .optional(),
  })
  .refine(({ keys, versions, valueBytes }) => keys * versions * valueBytes <= HISTORY_MAX_BYTES, {
    message: `keys × versions × valueBytes must be at most ${HISTORY_MAX_BYTES / 1e6} MB`,
    when: ({ issues }) => issues.length === 0,
  })
  .describe(
    "Instead of phases: fills a store, and measures what each kind of request costs. Only for `compare` and `bisect`.",
  );

/** The schema for hints on misplaced keys. It suggests moving a key such as `users` to `costs` only if that exists. */
export function adviceSchema(written: unknown, schema: JsonSchema): JsonSchema {
  if (isFields(written) && "costs" in written) return schema;
  return { ...schema, properties: { ...schema.properties, costs: {} } };
}

/**
 * One error for all the settings that the cases would ignore, in a plan with `costs` in plan syntax. A default is
 * allowed, because plan.json spells it out.
 */
export function ignoredSettingErrors(
  written: unknown,
  schema: JsonSchema,
  workloads: readonly string[],
): readonly ValidationError[] {
  const plan = withoutDefaults(written, schema) as SchemaNode;
  const loads = [...LOAD_KEYS, ...workloads].filter((key) => plan[key] != null).map((key) => [key]);
  const settings = Object.entries(USED_SETTINGS).flatMap(([section, used]) => {
    const keys = isFields(plan[section]) ? Object.keys(plan[section]) : [];
    return keys.filter((key) => key !== used).map((key) => [section, key]);
  });
  const paths = [...loads, ...settings];
  if (paths[0] === undefined) return [];
  const names = paths.map((path) => path.join(".")).join(", ");
  return [{ path: paths[0], message: `a plan with \`costs\` runs only its cases; remove ${names}` }];
}
