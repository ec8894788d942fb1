/** Faults and measures declare their properties, and no other code keeps a list of their names. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FAULT_KINDS } from "../../../src/harness/faults/catalogue.ts";
import { MEASURES } from "../../../src/harness/metrics/measures.ts";

/** Matches a list, the entries of a map, and a table with names as keys. */
function listPatterns(name: string): readonly RegExp[] {
  return [
    new RegExp(`"${name}",\\s*"${name}"|\\["${name}",.*\\],\\s*\\["${name}",`),
    new RegExp(`[{,]\\s*"?${name}"?: [^\\n]*,\\s*"?${name}"?: `),
  ];
}

const FAULT = `(?:${FAULT_KINDS.map(({ name }) => name).join("|")})`;
const BY_FAULT = [...listPatterns(FAULT), new RegExp(`(?:\\bkind(?:\\.name)? [!=]==|\\bcase) "${FAULT}"`)];

const MEASURE = `(?:${Object.keys(MEASURES).join("|")})`;
const BY_MEASURE = [
  ...listPatterns(MEASURE),
  // A branch on the name of a measure, or of a whole metric.
  new RegExp(`(?:\\bmeasure [!=]==|\\bcase) "${MEASURE}"|[!=]== (?:["\`]\\S+\\.${MEASURE}["\`]|\\w+_METRIC)`),
  // A branch on a row, or a list of rows.
  /[!=]== (?:APP_)?MEASURES[.[]|MEASURES[.[][^\s,]+,\s*(?:APP_)?MEASURES[.[]/,
  // A search in a metric's name.
  new RegExp(
    `(?:endsWith|includes)\\("\\.${MEASURE}"|\\\\\\.(?:\\([\\w|-]*)?\\b${MEASURE}[|)$]|\\bmeasure\\.startsWith\\(`,
  ),
];

/** The differential test injects no faults, but has steps of its own with the names `stop` and `compact`. */
const UNRELATED_FOLDER = "src/harness/conformance/differential/";

/** The files that name faults, and why they may. */
const FAULT_EXCEPTIONS: Readonly<Record<string, string>> = {
  "src/harness/stored/upgrade/causes.ts": "describes the runs of past releases",
  "src/harness/model/restore.ts":
    "tells the check and the metrics of a restore, which see only the plan, if it has one",
  "src/harness/checks/admin.ts": "is the check of one fault, and sees only the plan",
  "src/harness/diagnosis/triggers.ts": "finds an upgrade in a stored plan, without a registry",
  "src/harness/report/text/later-builds.ts": "finds the upgrades in a stored plan, without a registry",
  "src/harness/metrics/method.ts": "finds a nemesis in a stored plan, without a registry",
  "src/harness/model/api-rows.ts": "lists the rows of conformance, such as maintenance.defragment",
  "src/harness/model/earlier-timers.ts":
    "lists the delays for which earlier releases had other timers, which never grows",
  "src/harness/model/old-spellings.ts": "lists what earlier releases spelled differently, which never grows",
  "src/harness/model/roles.ts": "lists the commands of target files",
  "src/harness/targets/file/schema.ts": "describes those commands",
  "src/harness/faults/kinds/nemesis.ts": "has an example of its weights",
  "src/harness/stored/import/robustness-operation.ts": "lists the requests of an imported history",
  "src/harness/load/kinds/api/permissions/prober.ts": "sends the request move-leader, which is no fault",
  "src/harness/runtimes/kubernetes/agent/operations.ts": "implements operations on a process",
  "src/harness/report/run/limit-lines.ts": "branches on the chart named latency, which is no fault",
};

/** The files that name measures, and why they may. */
const MEASURE_EXCEPTIONS: Readonly<Record<string, string>> = {
  // The table, and the collectors of its values.
  "src/harness/metrics/measures.ts": "is the table",
  "src/harness/metrics/app-measures.ts": "is a part of the table",
  "src/harness/metrics/growth.ts": "collects each growth",
  "src/harness/model/growth.ts": "lists the growths that samples store",
  "src/harness/metrics/percentiles.ts": "computes each statistic of a latency",
  "src/harness/metrics/timeouts.ts": "computes them with timeouts",
  "src/harness/run/observe/degradation.ts": "collects degradation",
  "src/harness/run/evaluate/stability.ts": "recounts degradation and elections without the host's stalls",
  "src/harness/bench/compare/samples.ts": "derives capacity from a throughput",
  // Charts, tables and sentences that are about one measure or a fixed few.
  "src/harness/report/run/limit-lines.ts": "says which limits each chart can show",
  "src/harness/report/run/intervals.ts": "has the columns of a table",
  "src/harness/report/run/sections.ts": "has the columns of the table of staleness",
  "src/harness/report/pair/metrics.ts": "has the columns of a table",
  "src/commands/bench/http.ts": "has the columns of a table",
  "src/harness/bench/compare/document.ts": "has the rows of a table",
  "src/harness/bench/costs/results.ts": "shows a case's CPU first",
  "src/harness/report/run/passed.ts": "explains a degradation of 0",
  "src/harness/report/text/places.ts": "has the sentences on a member's outage, errors and median",
  "src/commands/run/summary.ts": "chooses among those sentences",
  // Choices that a new measure must not join unasked, because it would change their results.
  "src/harness/bench/capacity/design.ts": "searches for the highest throughput within a limit on errors",
  "src/harness/bench/compare/limits.ts": "has the default limits",
  "src/harness/bench/vary/metrics.ts": "has the default metrics",
  "src/harness/suite/previous/service-levels.ts": "selects what is compared with the previous build",
  "src/harness/run/evaluate/remeasure-outages.ts": "lists what past releases measured wrongly",
  // The same words with another meaning.
  "src/harness/apps/metrics/call-tallies.ts": "has counters",
  "src/harness/host/handshake.ts": "has an outdated certificate",
  "src/harness/policy/waivers.ts": "counts election timeouts",
  "src/harness/report/run/fault-effects.ts": "shows what a fault has measured of itself",
  "src/harness/runtimes/kubernetes/hosting/manifests.ts": "has a pod's resources",
};

function matches(patterns: readonly RegExp[], code: string): boolean {
  return patterns.some((pattern) => pattern.test(code));
}

function filesMatching(patterns: readonly RegExp[]): readonly string[] {
  return ["src/harness", "src/commands", "src/library"]
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)))
    .filter((path) => path.endsWith(".ts") && matches(patterns, readFileSync(path, "utf8")))
    .sort();
}

test("lists, tables and branches of fault names are recognized", () => {
  for (const code of [
    '["bridge",\n  "ring"]',
    '[["kill", []], ["stop", []]]',
    '{ pause: 1, "cut-link": 2 }',
    'fault.kind !== "latency"',
  ])
    assert.ok(matches(BY_FAULT, code), code);
});

test("no code treats faults by their names: add a declaration to FaultKind instead", () => {
  const matching = filesMatching(BY_FAULT).filter((path) => !path.startsWith(UNRELATED_FOLDER));
  assert.deepEqual(matching, Object.keys(FAULT_EXCEPTIONS).sort());
});

test("lists, tables and branches of measures are recognized", () => {
  for (const code of [
    '["outage",\n  "call-outage"]',
    '[["memory", "a"], ["db-size", "b"]]',
    '{ cpu: 5, "warm-cpu": 20 }',
    'measure !== "errors"',
    'case "catch-up":',
    "figure === DEGRADATION_METRIC",
    'name === "request.run.recovery"',
    "measureOf(figure) === MEASURES.outage",
    '[MEASURES.recovery, MEASURES["catch-up"]]',
    'figure.endsWith(".throughput")',
    "/\\.(p50|memory)$/",
    "/\\.errors$/",
    'measure.startsWith("call-")',
  ])
    assert.ok(matches(BY_MEASURE, code), code);
});

test("no code treats measures by their names: add a field to Measure instead", () => {
  assert.deepEqual(filesMatching(BY_MEASURE), Object.keys(MEASURE_EXCEPTIONS).sort());
});
