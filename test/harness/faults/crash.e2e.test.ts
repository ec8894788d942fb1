/** After a crash, nothing waits for a member or a quorum that cannot return. Through the command and the library. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { isFailure } from "../../../src/harness/model/outcome.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { launchCluster } from "../../../src/library/cluster.ts";
import { Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { temporaryFolder } from "../../support/resources.ts";

const SERVER = new URL("../../../src/etcd/main.js", import.meta.url).href;
const REPLACE_N2 = { "replace-member": { member: "n2" }, at: "500ms", duration: "500ms" };
const ROLLING = { "rolling-restart": {}, at: "900ms", duration: "1s" };

/** An etcd-ts whose `victims` panic whenever the file `trigger` exists. n2 creates it when it is stopped. */
function mutant(victims: readonly string[]): { readonly target: string; readonly trigger: string } {
  const folder = temporaryFolder();
  const trigger = join(folder, "trigger");
  mkdirSync(join(folder, "dist/src/etcd"), { recursive: true });
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "faultline", version: "0.0.1", type: "module" }));
  writeFileSync(
    join(folder, "dist/src/etcd/main.js"),
    `import { existsSync, writeFileSync, writeSync } from "node:fs";
    const [, member] = /--name[= ](n\\d+)/.exec(process.argv.join(" ")) ?? [];
    const trigger = ${JSON.stringify(trigger)};
    const panicIfDue = () => {
      if (!existsSync(trigger)) return;
      writeSync(2, "panic: planted bug\\n");
      process.exit(2);
    };
    if (member === "n2") process.on("SIGTERM", () => writeFileSync(trigger, ""));
    if (${JSON.stringify(victims)}.includes(member)) {
      panicIfDue();
      setInterval(panicIfDue, 5).unref();
    }
    await import(${JSON.stringify(SERVER)});`,
  );
  return { target: `ts=${folder}`, trigger };
}

/** Runs the faults while n1 crashes. The crash must be the only failure, and no wait may have reached its limit. */
async function run(t: TestContext, keys: object) {
  const mix = { put: 1, "get-linearizable": 1 };
  const phases = [{ name: "steady", open: { ratePerSecond: 50 }, duration: "2s", untilFaultsEnd: true, mix }];
  const clients = { watchersPerMember: 1, deadline: "1s" };
  const place = new Workspace(JSON.stringify({ name: "crash", seed: 1, keys: { count: 8 }, clients, phases, ...keys }));
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--target", mutant(["n1"]).target, "--trust").ended;
  t.diagnostic(stderr + stdout);
  assert.equal(code, 1, stderr + stdout);
  const [folder] = place.runs();
  const [{ outcome, checks, crashed }, events] = [readVerdict(folder), readEvents(folder)];
  assert.deepEqual([...new Set(crashed)], ["n1"]);
  assert.deepEqual(outcome.reasons.map(({ kind }) => kind).filter(isFailure), ["crash"]);
  assert.equal(checks.find(({ check }) => check === "linearizable").verdict, "valid");
  const givenUp = events.filter(({ kind }) => kind === "fault-unproven" || kind === "fault-unhealed");
  for (const { reason } of givenUp) assert.match(reason, /\bn1\b/);
  assert.ok(!givenUp.some(({ cause }) => cause?.endsWith("-timeout")));
  assert.deepEqual(events.find(({ kind }) => kind === "converged").unserved, {});
  const namesOf = (wanted: string): string[] => events.flatMap(({ kind, fault }) => (kind === wanted ? fault : []));
  return {
    unproven: namesOf("fault-unproven").sort(),
    unhealed: namesOf("fault-unhealed"),
    healed: namesOf("fault-healed"),
  };
}

test("a crash that takes the quorum ends a replacement and a rolling restart, and a cut link still heals", async (t) => {
  const cut = { name: "cut", "cut-clients": { member: "n3" }, at: "100ms", duration: "1500ms" };
  const faults = [{ ...REPLACE_N2, name: "replace" }, { ...ROLLING, name: "rolling" }, cut];
  const { unproven, unhealed, healed } = await run(t, { faults });
  assert.deepEqual(unproven, ["replace", "rolling"]);
  // The replacement cannot be undone once it has stopped n2.
  assert.deepEqual([healed.includes("cut"), unhealed.filter((name) => name !== "replace")], [true, []]);
});

nightlyTest("a replacement goes on after a crash that leaves a quorum", async (t) => {
  const { unproven, unhealed } = await run(t, { members: 5, faults: [REPLACE_N2] });
  assert.deepEqual([unproven, unhealed], [[], []]);
});

nightlyTest("after a crash, no fault waits for a change or a snapshot that needs the crashed member", async (t) => {
  const faults = [
    { name: "stop", stop: { member: "n2" }, at: "100ms", duration: "100ms" },
    { name: "behind", "fall-behind": { member: "n3" }, after: "stop", duration: "100ms" },
    { name: "grow", grow: { by: 1 }, at: "1500ms", duration: "100ms" },
    { name: "replace", "replace-member": { member: "n3" }, at: "1600ms", duration: "100ms" },
  ];
  const { unproven, unhealed } = await run(t, { faults });
  assert.deepEqual([unproven, unhealed], [["behind", "grow", "replace"], []]);
});

nightlyTest("the workloads do not wait for a store that has lost its quorum", async (t) => {
  await run(t, {
    faults: [REPLACE_N2],
    leases: { count: 4, ttl: "5s", keepAliveEvery: "500ms" },
    api: { clients: 3, ratePerSecond: 30 },
  });
});

nightlyTest("the library names the crash instead of waiting for a leader or a restart", async () => {
  const { target, trigger } = mutant(["n1", "n3"]);
  const cluster = await launchCluster({ target, out: temporaryFolder() });
  try {
    writeFileSync(trigger, "");
    const restart = await cluster.inject({ "rolling-restart": {} });
    assert.match((await restart.heal()).unverified, /\bn[13]\b/);
    await assert.rejects(cluster.leader(), /n1, n3/);
    await assert.rejects(cluster.inject({ kill: { member: "leader" } }), /n1, n3/);
  } finally {
    await assert.rejects(cluster.stop(), /\bn1\b/);
  }
});
