/** The lanes of applications and of plugins' entries. */
import { deepEqual, doesNotMatch, match, ok } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { AppRecord } from "../../../src/harness/apps/model/checks.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import {
  applicationLanes,
  applicationOutput,
  applicationSituations,
  readEntryLanes,
} from "../../../src/harness/report/run/applications.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { recorded } from "../apps/checks/scenario.ts";
import { checkSome } from "../checks/check-one.ts";

test("an instance's lane shows when it led, was frozen and was down, and a bounded number of its lines", () => {
  const at = (atNs: number, record: object): AppRecord =>
    ({ atNs, app: "w", instance: "w-n1", ...record }) as AppRecord;
  const records: AppRecord[] = [
    at(0, { kind: "started" }),
    at(100, { kind: "acquired", text: "leading" }),
    at(200, { kind: "paused" }),
    at(300, { kind: "resumed" }),
    ...Array.from({ length: 5000 }, (_, i) => at(400 + i, { kind: "line", text: "noise" })),
    at(6000, { kind: "exited", code: 1, signal: null, planned: false }),
    { atNs: 7000, app: "w", kind: "ended", omitted: 0 },
  ];
  const { keys, lanes } = applicationLanes(records, [], 8000);
  const [bars = [], lines = []] = lanes[0]?.rows ?? [];
  deepEqual(
    bars.map(({ key, from, to }) => [keys[key]?.label, from, to]),
    [
      ["holder", 100, 200],
      ["frozen", 200, 300],
      ["holder", 300, 6000],
      ["not running", 6000, 8000],
    ],
  );
  ok(lines.length > 100 && lines.length <= 250);
});

test("the section shows what was not tested and which keys were lost, but no routine traffic", () => {
  const removed = { kind: "key-removed", revision: null, earliestNs: 0 };
  const apps = recorded([
    [1, "a", "leading 1"],
    [2, "b", { kind: "asked", key: "routine" }],
    [3, "b", { ...removed, key: "routine", by: "owner" }],
    [4, "b", { ...removed, key: "<lock>", by: "expiry" }],
  ]);
  const verdict = checkSome(["app-failover"], {}, { apps });
  match(applicationSituations(verdict)?.markup ?? "", /a holder that lost the lock.*>no</s);
  const output = applicationOutput(apps.records, verdict)?.markup ?? "";
  match(output, /it lost its key &lt;lock&gt; by expiry/);
  doesNotMatch(output, /routine|asked/);
  const { keys, lanes } = applicationLanes(apps.records, [], 60e9);
  deepEqual(
    lanes[1]?.rows.flat().map(({ key, from }) => [keys[key]?.label, from]),
    [["lost lease or key", 4e9]],
  );
});

test("a plugin's entries get a lane for each name", async (t) => {
  const folder = temporaryFolder(t);
  const header = {
    type: "history",
    version: 1,
    run: "r",
    members: ["n1"],
    initialRevision: 1,
    watchers: 0,
    watchEventsLost: 0,
  };
  const entries = ["a", "b", "a"].map((name, i) => ({
    type: "custom",
    name,
    startNs: i * 1e9,
    endNs: i * 1e9,
    data: { i },
  }));
  writeFileSync(
    join(folder, "history.jsonl"),
    [header, ...entries].map((line) => `${JSON.stringify(line)}\n`).join(""),
  );
  const lanes = await readEntryLanes(folder, { plugins: ["p.mjs"] } as unknown as Plan, checkSome([], {}), 3e9);
  deepEqual(
    lanes.map(({ label, rows }) => [label, ...rows.flat().map((span) => span.label)]),
    [
      ["a", '{"i":0}', '{"i":2}'],
      ["b", '{"i":1}'],
    ],
  );
});

test("a lease that expires after its key was unlocked is not drawn as lost", () => {
  const owned = { kind: "key-owned", key: "lock", asked: true, revision: null };
  const expired = { kind: "lease-ended", by: "expiry", ttlMs: 3000, renewedNs: 0, earliestNs: 0 };
  const { records } = recorded([
    [1, "a", { ...owned, lease: "1" }],
    [2, "a", { kind: "key-removed", key: "lock", by: "owner", revision: null, earliestNs: 0 }],
    [3, "a", { ...owned, lease: "2" }],
    [4, "a", { ...expired, lease: "1" }],
    [6, "a", { ...expired, lease: "2" }],
    [7, "a", { ...expired, lease: "3" }],
  ]);
  const marks = applicationLanes(records, [], 60e9).lanes[0]?.rows.flat();
  deepEqual(
    marks?.map(({ from }) => from),
    [6e9, 7e9],
  );
});
