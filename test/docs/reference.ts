/**
 * Generates the reference tables of faults, workloads and checks from the plan's schema. They sit between markers in
 * docs/, and `npm run generate:docs` rewrites them.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { planJsonSchema } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";

interface Schema {
  readonly type?: string;
  readonly title?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly deprecated?: boolean;
  readonly enum?: readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

const plan = planJsonSchema(BUILT_IN) as Schema;

/** The generators of each page, by the names in their markers. */
const PARTS: Readonly<Record<string, Readonly<Record<string, () => string>>>> = {
  "docs/reference/faults.md": {
    faults: () => {
      const faults = plan.properties?.["faults"]?.items?.properties ?? {};
      return BUILT_IN.faults.map(({ name, description }) => section(name, description, faults[name])).join("\n\n");
    },
  },
  "docs/reference/plans.md": {
    load: () =>
      BUILT_IN.workloads
        .map(({ name, description }) => section(name, description, nonNull(plan.properties?.[name])))
        .join("\n\n"),
  },
  "docs/reference/checks.md": {
    checks: () =>
      table(
        ["check", "guarantee"],
        BUILT_IN.checks.map(({ name, description }) => [`\`${name}\``, description]),
      ),
  },
};

/** The current text of each page, and the text that it should have. */
export function pages(): readonly { readonly file: string; readonly text: string; readonly wanted: string }[] {
  return Object.entries(PARTS).map(([file, parts]) => {
    const text = readFileSync(file, "utf8");
    const wanted = Object.entries(parts).reduce((all, [name, part]) => {
      const [begin, end] = [`<!-- generated: ${name} -->`, "<!-- end -->"];
      const from = all.indexOf(begin) + begin.length;
      const to = all.indexOf(end, from);
      if (from < begin.length || to < 0) throw new Error(`${file}: ${begin} and ${end} are missing`);
      return `${all.slice(0, from)}\n${part()}\n${all.slice(to)}`;
    }, text);
    return { file, text, wanted };
  });
}

function section(name: string, description: string, schema: Schema | undefined): string {
  const { properties = {}, required = [] } = schema ?? {};
  const rows = Object.entries(properties)
    .filter(([, each]) => each.deprecated !== true)
    .map(([setting, each]) => [
      `\`${setting}\``,
      valuesOf(each),
      defaultOf(each, required.includes(setting)),
      nonNull(each).description ?? each.description ?? "",
    ]);
  const settings =
    rows.length === 0
      ? `It has no settings: \`${name}: {}\`.`
      : table(["setting", "values", "default", "description"], rows);
  return `### ${name}\n\n${description}\n\n${settings}`;
}

/** The schema without the null alternative of an optional setting. */
function nonNull(schema: Schema | undefined): Schema {
  return schema?.anyOf?.find(({ type }) => type !== "null") ?? schema ?? {};
}

function valuesOf(schema: Schema): string {
  const { type, title } = nonNull(schema);
  const words = wordsOf(schema);
  if (title !== undefined) return title;
  if (words.length > 0)
    return words
      .map((word) => `\`${word}\``)
      .join(", ")
      .replace(/`n1`, .*, (`n\d`)/, "`n1` to $1");
  return (
    { integer: "a whole number", number: "a number", string: "a duration", object: "a map" }[type ?? ""] ?? type ?? ""
  );
}

/** The enum values of a setting, without aliases. */
function wordsOf({ enum: words = [], anyOf = [], deprecated }: Schema): readonly string[] {
  return deprecated === true ? [] : [...words, ...anyOf.flatMap(wordsOf)];
}

function defaultOf({ default: value }: Schema, isRequired: boolean): string {
  if (isRequired) return "required";
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return "see below";
  return value === undefined || value === null ? "" : `\`${value}\``;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

if (process.argv[1] === import.meta.filename) for (const { file, wanted } of pages()) writeFileSync(file, wanted);
