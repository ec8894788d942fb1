/**
 * Generates the reference of faults, workloads and checks from the plan's schema, the lists of fault kinds from their
 * declarations, and the tables of measures and of the verdict policy. They sit between markers in docs/, and
 * `npm run generate:docs` rewrites them.
 */

import { readFileSync, writeFileSync } from "node:fs";
import type { FaultKind } from "../../src/harness/faults/fault.ts";
import { NEMESIS } from "../../src/harness/faults/kinds/nemesis.ts";
import { MEASURES, type Measure } from "../../src/harness/metrics/measures.ts";
import { DOUBTS } from "../../src/harness/model/doubts.ts";
import { planJsonSchema } from "../../src/harness/plan/plan.ts";
import { ETCD_DEVIATIONS } from "../../src/harness/policy/known-issues.ts";
import { WAIVERS, type Waiver } from "../../src/harness/policy/waivers.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { markdownTable } from "./markdown.ts";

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

const WAIVER_SCOPES: Readonly<Record<Waiver["scope"], string>> = {
  run: "Within one run",
  known: "For failures that a suite lists",
  series: "Among several runs",
  conformance: "In conformance tests",
  metrics: "For metrics",
};

type FaultFilter = (kind: FaultKind) => boolean;

const FAULT_GROUPS: readonly (readonly [title: string, belongs: FaultFilter])[] = [
  ["Can change how the members are started, for the whole run", affectsLaunch],
  ["Can compact the store", ({ compacts }) => compacts !== undefined],
  ["Need [hooks in the server](#clocks-and-lock-sites)", ({ usesInstruments }) => usesInstruments !== undefined],
  ["Also work on a running cluster that a target file describes", ({ targetCommands }) => targetCommands !== undefined],
  ["Affect a member or, with `app`, an [application](#applications)", (kind) => takesApp(kind) && !kind.needsApp],
  ["Affect only an application", ({ needsApp }) => needsApp === true],
  ["Accept `until: lease-expired`", ({ endsLeases }) => endsLeases === true],
];

/** The generators of each page, by the names in their markers. */
const PARTS: Readonly<Record<string, Readonly<Record<string, () => string>>>> = {
  "docs/guide/verdicts.md": {
    causes: () =>
      markdownTable(
        ["cause", "meaning", "what to do"],
        Object.entries(DOUBTS).map(([cause, { meaning, advice }]) => [`\`${cause}\``, meaning, advice]),
      ),
  },
  "docs/reference/waivers.md": {
    waivers: waiverSections,
  },
  "docs/reference/metrics.md": {
    measures: () =>
      markdownTable(
        ["measure", "subjects", "meaning", "aggregation", "better", "example limit"],
        Object.entries(MEASURES).map(measureRow),
      ),
  },
  "docs/reference/library.md": {
    "launch-faults": () => faultList(affectsLaunch),
  },
  "docs/reference/faults.md": {
    "fault-groups": () =>
      markdownTable(
        ["faults that", "kinds"],
        FAULT_GROUPS.map(([title, belongs]) => [title, faultList(belongs)]),
      ),
    faults: () => sections(BUILT_IN.faults, plan.properties?.["faults"]?.items),
  },
  "docs/reference/plans.md": {
    load: () => sections(BUILT_IN.workloads, plan),
  },
  "docs/reference/checks.md": {
    deviations: () =>
      markdownTable(
        ["deviation", "what Go etcd does", "what still fails it"],
        Object.entries(ETCD_DEVIATIONS).map(([name, { summary, limit }]) => [`\`${name}\``, summary, limit]),
      ),
    checks: () =>
      markdownTable(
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

/** The names of the built-in faults that pass the filter. A nemesis is left out: it has the traits of its choices. */
function faultList(belongs: FaultFilter): string {
  const kinds = BUILT_IN.faults.filter((kind) => kind.name !== NEMESIS && belongs(kind));
  return kinds.map(({ name }) => `\`${name}\``).join(", ");
}

/** Whether the fault declares one of the needs that `launchCluster` must know before it starts the members. */
function affectsLaunch({
  memberFlags,
  diskNeeds,
  spares,
  programs,
  usesFailpoints,
  usesInstruments,
}: FaultKind): boolean {
  return [memberFlags, diskNeeds, spares, programs, usesFailpoints, usesInstruments].some((need) => need !== undefined);
}

function takesApp({ name }: FaultKind): boolean {
  const settings = nonNull(plan.properties?.["faults"]?.items?.properties?.[name]);
  return settings.properties?.["app"] !== undefined;
}

function waiverSections(): string {
  return Object.entries(WAIVER_SCOPES)
    .map(([scope, title]) => {
      const waivers = Object.entries(WAIVERS).filter(([, waiver]) => waiver.scope === scope);
      return [`## ${title}`, ...waivers.map(waiverSection)].join("\n\n");
    })
    .join("\n\n");
}

const EXAMPLE_LIMITS = {
  ns: "50ms",
  share: "1%",
  "per-second": "1000/s",
  bytes: "512MiB",
  count: "2",
  "bytes-per-hour": "20MB/h",
  "count-per-hour": "10/h",
  "ns-per-hour": "1ms/h",
} as const;
/** For the measures that the example of their unit does not suit. */
const OWN_LIMITS: Readonly<Record<string, string>> = {
  capacity: "-10%",
  outage: "3s",
  staleness: "5s",
  age: "5s",
  cpu: "80us",
  "warm-cpu": "80us",
  "hit-rate": "99%",
  recovery: "5s",
  degradation: "300ms",
  failover: "10s",
};
const RESTRICTIONS = {
  comparisons: " Only for the limits of `compare`.",
  run: " Only for `run`.",
} as const;

function measureRow([name, { subjects, byPlace, definition, only, aggregation, better, unit }]: [
  string,
  Measure,
]): string[] {
  const names = subjects.map((subject) =>
    subject === "class" || subject === "application" ? `each ${subject}` : `\`${subject}\``,
  );
  return [
    name === "percentile" ? "`p50`, `p99.9` or any other percentile" : `\`${name}\``,
    `${names.join(", ")}${byPlace ? "; `@`" : ""}`,
    `${definition}${only === undefined ? "" : RESTRICTIONS[only]}`,
    aggregation,
    better,
    `\`${OWN_LIMITS[name] ?? EXAMPLE_LIMITS[unit]}\``,
  ];
}

function waiverSection([name, { shown, covers, becomes, needs, limit }]: [string, Waiver]): string {
  const result = ["pass", "known", "warning"].includes(becomes) ? becomes : `INCONCLUSIVE (\`${becomes}\`)`;
  return [
    `### ${name}`,
    "",
    `- **Shown as:** ${shown}`,
    `- **Condition:** ${needs}`,
    `- **Covers:** ${covers.map((covered) => `\`${covered}\``).join(", ")}`,
    `- **Result:** ${result}`,
    `- **Limit:** ${limit}`,
  ].join("\n");
}

/** A section for each kind. A setting that an earlier kind has too is a link to that kind. */
function sections(kinds: readonly { readonly name: string; readonly description: string }[], parent?: Schema): string {
  const firstKindWith = new Map<string, string>();
  return kinds
    .map(({ name, description }) => {
      const { properties = {}, required = [] } = nonNull(parent?.properties?.[name]);
      const lines = Object.entries(properties)
        .filter(([, schema]) => schema.deprecated !== true)
        .map(([setting, schema]) => {
          const form = [valuesOf(schema), defaultOf(schema, required.includes(setting))].filter(Boolean).join("; ");
          const line = `- \`${setting}\` (${form}): ${nonNull(schema).description ?? schema.description ?? ""}`;
          const first = firstKindWith.get(line);
          if (first !== undefined) return `- \`${setting}\`: as for [${first}](#${first}).`;
          firstKindWith.set(line, name);
          return line;
        });
      return `### ${name}\n\n${description}\n\n${lines.join("\n") || `It has no settings: \`${name}: {}\`.`}`;
    })
    .join("\n\n");
}

/** The schema without the null alternative of an optional setting. */
function nonNull(schema: Schema | undefined): Schema {
  return schema?.anyOf?.find(({ type }) => type !== "null") ?? schema ?? {};
}

function valuesOf(schema: Schema): string {
  const { type, title, items } = nonNull(schema);
  const words = wordsOf(schema);
  if (title !== undefined) return title;
  if (items !== undefined && words.length === 0) return `a list of ${valuesOf(items)}`;
  if (words.length > 0)
    return words
      .map((word) => `\`${word}\``)
      .join(", ")
      .replace(/`n1`, .*, (`n\d`)/, "`n1` to $1");
  if (type === "boolean" && schema.anyOf?.some((other) => other.type === "integer")) return "boolean or integer";
  return type === "string" ? "duration" : type === "object" ? "map" : (type ?? "");
}

/** The enum values of a setting, without aliases. */
function wordsOf({ enum: words = [], anyOf = [], deprecated }: Schema): readonly string[] {
  return deprecated === true ? [] : [...words, ...anyOf.flatMap(wordsOf)];
}

function defaultOf({ default: value }: Schema, isRequired: boolean): string {
  if (isRequired) return "required";
  if (Array.isArray(value)) return `default: \`[${value.join(", ")}]\``;
  if (typeof value === "object" && value !== null) return "";
  return value === undefined || value === null ? "" : `default: \`${value}\``;
}

if (process.argv[1] === import.meta.filename) for (const { file, wanted } of pages()) writeFileSync(file, wanted);
