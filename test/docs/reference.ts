/**
 * Generates the parts of the manual whose facts the code has: commands, keys, faults, metrics, checks, causes and
 * waivers. They sit between markers in docs/, and `npm run program -- docs/reference` rewrites them.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { INHERITED_VARIABLES } from "../../src/harness/apps/model/environment.ts";
import type { FaultKind } from "../../src/harness/faults/fault.ts";
import { NEMESIS } from "../../src/harness/faults/kinds/nemesis.ts";
import { FAILPOINTS, type FailpointTrigger } from "../../src/harness/faults/members/failpoints.ts";
import { COST_MEASURES } from "../../src/harness/metrics/cost-measures.ts";
import type { Measure } from "../../src/harness/metrics/measure.ts";
import { MEASURES } from "../../src/harness/metrics/measures.ts";
import { samplesNeeded } from "../../src/harness/metrics/percentiles.ts";
import { DOUBTS } from "../../src/harness/model/doubts.ts";
import { formatMetric } from "../../src/harness/model/format.ts";
import type { WaiverName } from "../../src/harness/model/outcome.ts";
import { planJsonSchema } from "../../src/harness/plan/plan.ts";
import { ETCD_DEVIATIONS } from "../../src/harness/policy/etcd-deviations.ts";
import { WAIVER_NAMES, WAIVERS, type Waiver } from "../../src/harness/policy/waivers.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { LISTS, suiteJsonSchema } from "../../src/harness/suite/file/schema.ts";
import { targetJsonSchema } from "../../src/harness/targets/file/schema.ts";
import { commandSections, sharedOptionSections } from "./command-reference.ts";
import { entryTable, keysOf, keyTable, kindSections, type Schema, under } from "./key-reference.ts";
import { codeList, markdownTable } from "./markdown.ts";
import { WAIVER_RULES } from "./waiver-rules.ts";

const plan = planJsonSchema(BUILT_IN) as Schema;
const suite = suiteJsonSchema() as Schema;
const target = targetJsonSchema() as Schema;

const SAMPLED_MEASURES = ["mean", "p50", "p95", "p99", "p99.9"];

const FAILPOINT_TRIGGERS: Readonly<Record<FailpointTrigger, string>> = {
  load: "The plan's writes",
  compaction: "A compaction",
  batches: "A compaction in small batches",
  defragmentation: "A defragmentation",
  snapshot: "Partitioning a follower until it needs a snapshot",
  replay: "A restart",
};

const WAIVER_SCOPES: Readonly<Record<Waiver["scope"], readonly [title: string, intro: string]>> = {
  run: ["Within one run", "These waivers apply to the checks and thresholds of a single run."],
  known: [
    "For failures that a suite lists",
    "These waivers let a suite or a hunt pass in spite of a failure that is already known. They also cover the checks that could not finish because of that failure.",
  ],
  series: [
    "Among several runs",
    "These waivers apply when a command combines several runs into one verdict, as `suite`, `hunt` and `compare` do. For example, the whole command can pass although one of its runs was inconclusive.",
  ],
  conformance: [
    "In conformance tests",
    "These waivers apply to the rows of the command `conformance`. There, `violation` stands for a wrong or different response, `liveness` for a row that hangs, `threshold` for an unsupported row, and `no-result` for an untested row.",
  ],
  metrics: ["For metrics", "These waivers apply when faultline compares a metric with a baseline or with a limit."],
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
  "docs/reference/commands.md": {
    commands: commandSections,
    "shared-options": sharedOptionSections,
  },
  "docs/reference/causes.md": {
    causes: () =>
      markdownTable(
        ["cause", "meaning", "what to do"],
        Object.entries(DOUBTS).map(([cause, { meaning, advice }]) => [`\`${cause}\``, meaning, advice]),
      ),
    waivers: waiverSections,
  },
  "docs/reference/metrics.md": {
    samples: () =>
      markdownTable(
        ["measure", "samples needed"],
        SAMPLED_MEASURES.map((name) => [`\`${name}\``, samplesNeeded(name).toLocaleString("en-US")]),
      ),
    measures: () =>
      markdownTable(
        ["measure", "subjects", "meaning", "better", "example limit"],
        Object.entries(MEASURES).map(measureRow),
      ),
  },
  "docs/reference/benchmarks.md": {
    "cost-measures": () =>
      markdownTable(
        ["measure", "meaning", "default limit", "floor"],
        Object.entries(COST_MEASURES).map(([name, { definition, factor, floor, unit }]) => [
          `\`${name}\``,
          definition,
          `${factor}x`,
          formatMetric({ value: floor, unit }),
        ]),
      ),
  },
  "docs/guide/library.md": {
    "launch-faults": () => faultList(affectsLaunch),
  },
  "docs/reference/faults.md": {
    "fault-groups": () =>
      markdownTable(
        ["faults that", "kinds"],
        FAULT_GROUPS.map(([title, belongs]) => [title, faultList(belongs)]),
      ),
    scheduling: () => keyTable(under(plan, "faults"), without(BUILT_IN.faults)),
    faults: () => kindSections(BUILT_IN.faults, under(plan, "faults")),
    failpoints: () => markdownTable(["provoked by", "points"], Object.entries(FAILPOINT_TRIGGERS).map(failpointRow)),
  },
  "docs/reference/plans.md": {
    plan: () =>
      keyTable(plan, {
        ...without(BUILT_IN.workloads),
        topology: "#topology",
        keys: "#keys-and-values",
        clients: "#clients",
        apps: "#applications",
        phases: "#phases",
        faults: "faults.md",
        checks: "checks.md",
        thresholds: "../guide/ci.md#thresholds",
        target: "../guide/targets.md",
      }),
    phases: () => keyTable(under(plan, "phases"), { mix: "#operation-classes" }),
    keys: () => keyTable(under(plan, "keys")),
    clients: () => keyTable(under(plan, "clients")),
    topology: () => keyTable(under(plan, "topology")),
    load: () => kindSections(BUILT_IN.workloads, plan),
    apps: () => keyTable(under(plan, "apps"), { leads: "#locks-and-leaderships", view: "#views" }),
    inherited: () =>
      markdownTable(
        ["for", "variables"],
        Object.entries(INHERITED_VARIABLES).map(([purpose, names]) => [
          purpose,
          `\`${names.replaceAll(" ", "`, `")}\``,
        ]),
      ),
    leads: () => keyTable(under(plan, "apps", "leads")),
    view: () => keyTable(under(plan, "apps", "view")),
  },
  "docs/reference/suite-files.md": {
    suite: () =>
      keyTable(suite, {
        ...Object.fromEntries(LISTS.map((list) => [list, "#entries"])),
        known: "#known-failures",
        accepted: "#accepted-regressions",
        keep: "#retention",
      }),
    entries: () => entryTable(suite, LISTS),
    known: () => keyTable(under(suite, "known")),
    accepted: () => keyTable(under(suite, "accepted")),
    keep: () => keyTable(under(suite, "keep")),
  },
  "docs/reference/target-files.md": {
    target: () =>
      keyTable(target, {
        roles: "#roles",
        commands: "#running-clusters",
        profile: "#profiles",
        lacks: "#what-a-store-lacks",
        deviations: "#deviations",
        availability: "#the-promise",
      }),
    roles: () => keyTable(under(target, "roles")),
    availability: () => keyTable(under(target, "availability")),
    commands: () => keyTable(under(target, "commands")),
  },
  "docs/reference/checks.md": {
    deviations: () =>
      markdownTable(
        ["deviation", "what Go etcd does", "similar behaviour that still fails the run"],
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
  return keysOf(under(plan, "faults", name)).some((key) => key.name === "app");
}

/** Leaves kinds out of a table of keys, because each has a section. */
function without(kinds: readonly { readonly name: string }[]): Record<string, null> {
  return Object.fromEntries(kinds.map(({ name }) => [name, null]));
}

function failpointRow([trigger, work]: [string, string]): string[] {
  const points = Object.entries(FAILPOINTS).filter(([, facts]) => facts.trigger === trigger);
  return [work, codeList(points.map(([name]) => name))];
}

function waiverSections(): string {
  return Object.entries(WAIVER_SCOPES)
    .map(([scope, [title, intro]]) => {
      const waivers = WAIVER_NAMES.filter((name) => WAIVERS[name].scope === scope);
      const table = markdownTable(["waiver", "its line begins with", "covers", "result"], waivers.map(waiverRow));
      return [`### ${title}`, intro, table, ...waivers.map(waiverSection)].join("\n\n");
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
  "leader-overlap": "3s",
  "lease-overrun": "10s",
  "catch-up": "5s",
  recovery: "5s",
  degradation: "300ms",
  failover: "10s",
  "call-rate": "100/s",
  "call-timeouts": "1%",
  "call-outage": "5s",
  "view-lag": "10s",
  "lost-holds": "0",
};
const SUBJECT_GROUPS = {
  class: "each class",
  serializable: "`get-serializable`, `range-serializable`",
  application: "each application",
  workload: "lists, leases, locks",
};
const RESTRICTIONS = {
  comparisons: " Only for the limits of `compare`.",
  run: " Only for `run`.",
} as const;

function measureRow([name, { subjects, byPlace, definition, only, better, unit }]: [string, Measure]): string[] {
  const names = subjects.map((subject) => SUBJECT_GROUPS[subject] ?? `\`${subject}\``);
  return [
    name === "percentile" ? "`p50`, `p99.9` or any other percentile" : `\`${name}\``,
    `${names.join(", ")}${byPlace ? "; `@`" : ""}`,
    `${definition}${only === undefined ? "" : RESTRICTIONS[only]}`,
    better,
    `\`${OWN_LIMITS[name] ?? EXAMPLE_LIMITS[unit]}\``,
  ];
}

function waiverRow(name: WaiverName): string[] {
  const { shown, covers, becomes } = WAIVERS[name];
  const row = (line: string, result: string): string[] => [
    `[\`${name}\`](#${name})`,
    line,
    coveredText(covers),
    result,
  ];
  if (becomes === "pass") return row("Availability was checked", "not counted");
  if (becomes === "warning") return row(`Waived: ${shown}`, "warning");
  if (becomes === "known") return row(`Waived: ${shown}`, "known failure");
  return row(`Undecided: ${shown}`, `\`${becomes}\``);
}

/** A waiver that covers most causes of doubt is described by the causes that it does not cover. */
function coveredText(covers: Waiver["covers"]): string {
  const uncovered = Object.keys(DOUBTS).filter((cause) => !covers.some((covered) => covered === cause));
  if (uncovered.length > covers.length) return codeList(covers);
  const failures = covers.filter((covered) => !Object.hasOwn(DOUBTS, covered));
  return `${codeList(failures)}, and every cause except ${codeList(uncovered)}`;
}

function waiverSection(name: WaiverName): string {
  const { condition, cases, limits } = WAIVER_RULES[name];
  return [
    `#### ${name}`,
    condition,
    ...(cases === undefined ? [] : [bullets(cases)]),
    ...(limits.length === 1 ? [`**Limit:** ${limits[0]}`] : ["**Limits:**", bullets(limits)]),
  ].join("\n\n");
}

function bullets(items: readonly string[]): string {
  return items.map((item) => `- ${item}`).join("\n");
}

if (process.argv[1] === import.meta.filename) for (const { file, wanted } of pages()) writeFileSync(file, wanted);
