/** Faults declare their needs and effects, and no other code keeps a list of their names. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FAULT_KINDS } from "../../../src/harness/faults/catalogue.ts";

const NAME = `(?:${FAULT_KINDS.map(({ name }) => name).join("|")})`;
const BY_NAME: readonly RegExp[] = [
  // A list, or the entries of a map.
  new RegExp(`"${NAME}",\\s*"${NAME}"|\\["${NAME}",.*\\],\\s*\\["${NAME}",`),
  // A table with names as keys.
  new RegExp(`[{,]\\s*"?${NAME}"?: [^\\n]*,\\s*"?${NAME}"?: `),
  // A branch.
  new RegExp(`(?:\\bkind(?:\\.name)? [!=]==|\\bcase) "${NAME}"`),
];

/** The differential test injects no faults, but has steps of its own with the names `stop` and `compact`. */
const UNRELATED_FOLDER = "src/harness/conformance/differential/";

/** The files that match, and why they may. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  "src/harness/stored/upgrade/causes.ts": "describes the runs of past releases",
  "src/harness/model/restore.ts":
    "tells the check and the metrics of a restore, which see only the plan, if it has one",
  "src/harness/checks/admin.ts": "is the check of one fault, and sees only the plan",
  "src/harness/diagnosis/triggers.ts": "finds an upgrade in a stored plan, without a registry",
  "src/harness/report/text/later-builds.ts": "finds the upgrades in a stored plan, without a registry",
  "src/harness/metrics/method.ts": "finds a nemesis in a stored plan, without a registry",
  "src/harness/model/api-rows.ts": "lists the rows of conformance, such as maintenance.defragment",
  "src/harness/model/old-spellings.ts": "lists what earlier releases spelled differently, which never grows",
  "src/harness/model/roles.ts": "lists the commands of target files",
  "src/harness/targets/file/schema.ts": "describes those commands",
  "src/harness/faults/kinds/nemesis.ts": "has an example of its weights",
  "src/harness/stored/import/robustness-operation.ts": "lists the requests of an imported history",
  "src/harness/load/kinds/api/permissions/prober.ts": "sends the request move-leader, which is no fault",
  "src/harness/runtimes/kubernetes/agent/operations.ts": "implements operations on a process",
  "src/harness/report/run/limit-lines.ts": "branches on the chart named latency, which is no fault",
};

function namesFaults(code: string): boolean {
  return BY_NAME.some((pattern) => pattern.test(code));
}

test("lists, tables and branches of fault names are recognized", () => {
  for (const code of [
    '["bridge",\n  "ring"]',
    '[["kill", []], ["stop", []]]',
    '{ pause: 1, "cut-link": 2 }',
    'fault.kind !== "latency"',
  ])
    assert.ok(namesFaults(code), code);
});

test("no code treats faults by their names: add a declaration to FaultKind instead", () => {
  const matching = ["src/harness", "src/commands", "src/library"]
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)))
    .filter((path) => !path.startsWith(UNRELATED_FOLDER))
    .filter((path) => path.endsWith(".ts") && namesFaults(readFileSync(path, "utf8")));
  assert.deepEqual(matching.sort(), Object.keys(EXCEPTIONS).sort());
});
