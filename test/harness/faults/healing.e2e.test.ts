/** Faults beside another fault, and faults that cannot be healed, through the whole command. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { readEvents, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";

const QUOTA = { quota: { megabytes: 4 }, duration: "500ms" };

function workspaceOf(t: TestContext, keys: object, duration = "1s"): Workspace {
  const phase = { name: "steady", open: { ratePerSecond: 30 }, duration, untilFaultsEnd: true, mix: { put: 1 } };
  const plan = { name: "healing", seed: 1, members: 1, clients: { deadline: "5s" }, phases: [phase], ...keys };
  const workspace = new Workspace(JSON.stringify(plan));
  t.after(() => workspace.remove());
  return workspace;
}

async function run(workspace: Workspace, exitCode: number, ...args: string[]) {
  const { code, stdout, stderr } = await workspace.run(...args).ended;
  assert.equal(code, exitCode, stderr + stdout);
  const [folder] = workspace.runs();
  const { reasons } = readVerdict(folder).outcome;
  return { folder, reasons, events: readEvents(folder), recoveryNs: readSamples(folder).recoveryNs };
}

test("a full store is freed once the member that another fault holds down is back", async (t) => {
  const kill = { kill: { member: "follower" }, duration: "3s" };
  const keys = { members: 3, flags: { "max-request-bytes": 400_000 }, faults: [kill, { ...QUOTA, at: "200ms" }] };
  const { events } = await run(workspaceOf(t, keys, "3100ms"), 0);
  const steps = events.filter(({ kind }) => kind === "member-started" || kind === "alarm-disarmed").slice(-2);
  assert.deepEqual(
    steps.map(({ kind }) => kind),
    ["member-started", "alarm-disarmed"],
  );
  assert.equal(events.find(({ kind }) => kind === "recovery-probed").noSpaceErrors, undefined);
});

nightlyTest("a full store is freed without a member that refuses to start", async (t) => {
  // This seed keeps a third of the file, so the member loses live pages.
  const corrupt = { corrupt: { member: "follower", file: "snapshot", damage: "truncate" }, at: "1s", duration: "1s" };
  const faults = [corrupt, { ...QUOTA, at: "5s" }];
  const { events } = await run(workspaceOf(t, { members: 3, seed: 2, faults }, "6s"), 0);
  for (const kind of ["member-refused", "alarm-disarmed"])
    assert.ok(
      events.some((event) => event.kind === kind),
      kind,
    );
});

test("a store that keeps its alarm fails, in `run` and in `check`, and has no time of recovery", async (t) => {
  const { folder, reasons, events, recoveryNs } = await run(
    workspaceOf(t, { faults: [QUOTA] }),
    1,
    "--target=mutant:keep-alarms",
  );
  assert.deepEqual([reasons[0].kind, events.find(({ kind }) => kind === "alarm-disarmed").isKept], ["liveness", true]);
  assert.match(reasons[0].summary, /NOSPACE.*quota/);
  assert.equal(recoveryNs, undefined);
  assert.equal((await faultline("check", folder)).code, 1);
});

test("a fault that cannot be healed makes the run inconclusive, and is named", async (t) => {
  const workspace = workspaceOf(t, { faults: [{ stubborn: {}, duration: "100ms" }] });
  const plugin = join(workspace.folder, "plugin.mjs");
  writeFileSync(
    plugin,
    `import { z } from ${JSON.stringify(new URL("../../../src/index.js", import.meta.url))};
    const inject = async (_, { undo }) => {
      undo(() => Promise.reject(new Error("it will not go")));
      return { members: [], description: "stays" };
    };
    export default { faults: [{ name: "stubborn", description: "Stays.", settings: z.strictObject({}), inject }] };`,
  );
  const { reasons } = await run(workspace, 3, "--plugin", plugin);
  assert.deepEqual(
    reasons.map(({ cause, fault }) => [cause, fault]),
    [["fault-unhealed", "stubborn"]],
  );
  assert.match(reasons[0].summary, /stubborn.*it will not go$/);
});

test("the majority compacts the store while the first member is cut off", async (t) => {
  // The fault is so short that it makes only its first attempt, whose turn would be that of n1.
  const faults = [{ partition: { isolate: "n1" } }, { compact: { keep: 0 }, at: "500ms", duration: "1ms" }];
  const { events } = await run(workspaceOf(t, { members: 3, clients: { deadline: "1s" }, faults }), 0);
  const { figures } = events.find(({ kind, fault }) => kind === "fault-measured" && fault === "compact");
  assert.ok(figures.some(({ name, value }) => name === "compactions" && value > 0));
});
