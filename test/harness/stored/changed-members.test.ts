/** The files of a real run with cancelled requests, `reconfigure` and an aimed fault. Never regenerate them. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import { CANCELLED_REASON } from "../../../src/harness/model/history.ts";
import { parsePlan, planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { readTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { EVENT } from "../../../src/harness/stored/formats/events.ts";
import { historyOf, readEvents, readPlan } from "../../../src/harness/stored/run-files.ts";

const FOLDER = "test/harness/stored/changed-members";

test("the stored plan can be repeated with its cancellations, steps and trigger", () => {
  const { clients, faults } = parsePlan(planText(readPlan(FOLDER), BUILT_IN), "stored", () => 1, BUILT_IN);
  deepEqual(clients.cancel, { percent: 25, withinMs: 2 });
  deepEqual(faults, JSON.parse(readFileSync(`${FOLDER}/plan.json`, "utf8")).faults);
});

test("the events are read without loss, and cancelled requests keep their reason", () => {
  const lines = readFileSync(`${FOLDER}/events.jsonl`, "utf8").trim().split("\n");
  deepEqual(
    readEvents(FOLDER),
    lines.map((line) => JSON.parse(line)),
  );
  const snapshot = { atNs: 1, kind: "snapshot-sent", member: "n2", to: "n4" };
  deepEqual(EVENT.parse(snapshot), snapshot);
  ok(gunzipSync(readFileSync(historyOf(FOLDER))).includes(JSON.stringify(CANCELLED_REASON)));
});

test("the checks pass without the member that was removed, but not if it is merely absent", async () => {
  const options = { checks: readPlan(FOLDER).checks, windows: [], interruptedBy: null, nowMs: () => 0 };
  const events = readEvents(FOLDER);
  equal(runChecks(await readTables(historyOf(FOLDER), events), options).verdict, "valid");
  const withoutRemoval = events.filter(({ kind }) => kind !== "member-removed");
  equal(runChecks(await readTables(historyOf(FOLDER), withoutRemoval), options).verdict, "unknown");
});
