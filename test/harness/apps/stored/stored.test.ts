/** The files of real runs with applications, one of release 4da1c54c and one with traffic. Never regenerate them. */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import type { Verdict } from "../../../../src/harness/model/verdict.ts";
import { APP_RECORD } from "../../../../src/harness/stored/formats/events.ts";
import { readAppRecords, readEvents, readPlan, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { checkSome } from "../../checks/check-one.ts";

const RELEASED = "test/harness/apps/stored/4da1c54c";
const WITH_TRAFFIC = "test/harness/apps/stored/with-traffic";

const storedJson = (path: string) => JSON.parse(readFileSync(path, "utf8"));

/** Leaves out the stalls of the host that recorded the run. */
function checkedAgain(folder: string): Verdict {
  const plan = readPlan(folder);
  const apps = { planned: plan.apps ?? [], records: readAppRecords(folder, plan), hostStalls: [] };
  return checkSome(plan.checks, { events: readEvents(folder) }, { apps });
}

test("the plans and records of applications are read without loss", () => {
  for (const folder of [RELEASED, WITH_TRAFFIC]) {
    const plan = readPlan(folder);
    const lines = gunzipSync(readFileSync(`${folder}/apps.jsonl.gz`))
      .toString()
      .trim()
      .split("\n");
    deepEqual(plan.apps, storedJson(`${folder}/plan.json`).apps);
    deepEqual(
      readAppRecords(folder, plan),
      lines.map((line) => JSON.parse(line)),
    );
  }
  for (const rare of [
    { kind: "released", text: "a probe failed", lock: "jobs", probeFailed: true },
    { kind: "not-probed", reason: "answered no probe" },
    { kind: "unobserved", reason: "it uses the v2 API" },
  ]) {
    const record = { atNs: 1, app: "w", instance: "w-n1", ...rare };
    deepEqual(APP_RECORD.parse(record), record);
  }
});

test("a run of 4da1c54c is checked by its lines and faults, and lacks no situation for want of traffic", () => {
  const { checks } = checkedAgain(RELEASED);
  deepEqual(Object.fromEntries(checks.map(({ check, verdict, findings }) => [check, findings[0]?.class ?? verdict])), {
    "app-exclusion": "two holders",
    "app-failover": "valid",
    "app-fencing": "valid",
    "app-view": "valid",
    "app-exits": "valid",
    "app-verify": "valid",
  });
  deepEqual(
    checks.flatMap(({ warnings = [] }) => warnings),
    [],
  );
  equal(readVerdict(RELEASED).checks.length, checks.length);
});

test("a verdict keeps its situations and its waiver, and the records give that waiver again", () => {
  deepEqual(readVerdict(WITH_TRAFFIC).checks, storedJson(`${WITH_TRAFFIC}/verdict.json`).checks);
  const { status, waived } = checkedAgain(WITH_TRAFFIC).outcome;
  deepEqual([status, waived], ["PASS", [{ by: "step-down", count: 1 }]]);
});
