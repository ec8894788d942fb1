/**
 * The parts of the pages that come from the program's own words: what faults, checks and loads there are, and their settings. They stand between
 * markers in docs/; `npm run generate:docs` writes them anew.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { planJsonSchema } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";

interface Schema {
  readonly type?: string;
  readonly title?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

const plan = planJsonSchema(BUILT_IN) as Schema;

/** A page and its generated parts, by the names in their markers. */
const PARTS: Readonly<Record<string, Readonly<Record<string, () => string>>>> = {
  "docs/faults.md": {
    faults: () => {
      const faults = plan.properties?.["faults"]?.items?.properties ?? {};
      return BUILT_IN.faults.map(({ name, description: about }) => section(name, about, faults[name])).join("\n\n");
    },
  },
  "docs/plans.md": {
    load: () =>
      BUILT_IN.workloads
        .map(({ name, description: about }) => section(name, about, whole(plan.properties?.[name])))
        .join("\n\n"),
  },
  "docs/checks.md": {
    checks: () =>
      table(
        ["check", "promise"],
        BUILT_IN.checks.map(({ name, description: about }) => [`\`${name}\``, about]),
      ),
  },
};

/** What each page should say, and what it says. */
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

function section(name: string, about: string, schema: Schema | undefined): string {
  const { properties = {}, required = [] } = schema ?? {};
  const rows = Object.entries(properties).map(([setting, each]) => [
    `\`${setting}\``,
    valuesOf(each),
    defaultOf(each, required.includes(setting)),
    whole(each).description ?? each.description ?? "",
  ]);
  return `### ${name}\n\n${about}\n\n${table(["setting", "values", "by itself", ""], rows)}`;
}

/** Without the null that says that a setting may be left out. */
function whole(schema: Schema | undefined): Schema {
  return schema?.anyOf?.find(({ type }) => type !== "null") ?? schema ?? {};
}

function valuesOf(schema: Schema): string {
  const { enum: words, type, title } = whole(schema);
  if (title !== undefined) return title;
  if (words !== undefined) return words.map((word) => `\`${word}\``).join(", ");
  return { integer: "a whole number", number: "a number", string: "a duration" }[type ?? ""] ?? type ?? "";
}

function defaultOf({ default: value }: Schema, isRequired: boolean): string {
  if (isRequired) return "must be there";
  return value === undefined || value === null ? "" : `\`${value}\``;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

if (process.argv[1] === import.meta.filename) for (const { file, wanted } of pages()) writeFileSync(file, wanted);
