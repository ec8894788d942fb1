/**
 * Shows through whole commands what crossing.test.ts reads from their functions: verdicts, refusals and first lines.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { failuresIn } from "../../../src/harness/model/outcome.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { Faultline, faultline, Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";
import { LAUNCHING_ONLY, OF_CLUSTER, OF_LOAD, REQUESTS } from "./table.ts";

const PLAN = {
  name: "asked",
  members: 1,
  phases: [{ name: "steady", open: { ratePerSecond: 30 }, duration: "2s", mix: { put: 1, "get-linearizable": 1 } }],
};
const FAULTS = [{ latency: { between: "clients", delay: "5ms" }, phase: "steady", at: "500ms", duration: "1s" }];

function workspace(t: TestContext, more: object = {}): Workspace {
  const place = new Workspace(JSON.stringify({ ...PLAN, ...more }));
  t.after(() => place.remove());
  return place;
}

/** The arguments with which each command that borrows a plan takes it, and its target. */
function borrowers({ plan, reports }: Workspace, target: string): Record<string, readonly string[]> {
  const out = ["--out", reports];
  return {
    "read-modes": ["bench", "read-modes", plan, "--target", target, ...out],
    compare: ["compare", "ts", target, "--plan", plan, ...out],
    hunt: ["hunt", "--plan", plan, "--target", target, ...out],
    up: ["up", "--plan", plan, "--target", target, ...out],
  };
}

test("a workload that --set adds to a plan with a list of checks fails a store that breaks it", async (t) => {
  const place = workspace(t, { checks: ["linearizable"] });
  const set = `kubernetes=${JSON.stringify(REQUESTS.kubernetes.value)}`;
  const { code, stdout } = await place.run("--target", "mutant:newest-page", "--rate", "100", "--set", set).ended;
  assert.equal(code, 2, stdout);
  assert.ok(
    failuresIn(readVerdict(place.runs()[0]).outcome.reasons).some(({ check }) => check === "lists"),
    stdout,
  );
});

for (const [layout, more] of [
  ["a whole run", {}],
  ["a run in epochs", { epochs: { every: "1s" } }],
] as const)
  test(`the verdict of ${layout} names an unchecked workload, and cannot pass without a threshold`, async (t) => {
    const place = workspace(t, { ...more, leases: REQUESTS.leases.value, checks: ["linearizable"] });
    const quiet = await place.run("--quiet").ended;
    const [folder] = place.runs();
    const unchecked = ({ outcome }) =>
      outcome.notes.find(({ kind, subject }) => kind === "warning" && /\bleases$/.test(subject))?.summary;
    const warning = unchecked(readVerdict(folder));
    assertShows(quiet.stdout, warning);
    const file = join(folder, "plan.json");
    const thresholds = ["delete.steady.max < 7s"];
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), thresholds }));
    const { code, stdout } = await faultline("check", folder, "--json");
    assert.equal(code, 3, stdout);
    assert.equal(unchecked(JSON.parse(stdout)), warning);
    assert.ok(JSON.parse(stdout).outcome.reasons.some(({ subject }) => subject === `threshold ${thresholds[0]}`));
  });

test("each command that borrows a plan names the thresholds that it leaves out, at its start", async (t) => {
  const place = workspace(t, { faults: FAULTS, thresholds: [OF_LOAD] });
  for (const args of Object.values(borrowers(place, "ts"))) {
    const command = new Faultline(args);
    try {
      await command.waitForStderr(new RegExp(`warning: .*${OF_LOAD} `));
    } finally {
      command.process.kill("SIGINT");
      await command.ended;
    }
  }
});

test("up with a command decides the thresholds that it can measure, and names the others", async (t) => {
  const missed = "member.run.memory < 1kB";
  const { plan, reports } = workspace(t, { faults: FAULTS, thresholds: [OF_LOAD, OF_CLUSTER, missed] });
  const command = [process.execPath, "-e", "setTimeout(() => {}, 3000)"];
  const { code, stdout, stderr } = await faultline(
    "up",
    "--plan",
    plan,
    "--delay",
    "0s",
    "--out",
    reports,
    "--json",
    "--",
    ...command,
  );
  assert.match(stderr, new RegExp(`warning: .*${OF_LOAD} `));
  assert.equal(code, 1, stdout);
  const verdicts = JSON.parse(stdout).verdict.thresholds.map(({ text, verdict }) => [text, verdict]);
  assert.deepEqual(verdicts, [
    [OF_CLUSTER, "met"],
    [missed, "missed"],
  ]);
});

test("what cannot be decided on a running cluster is refused before it is contacted", async (t) => {
  let connections = 0;
  const server = net.createServer((socket) => {
    connections++;
    socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const target = `endpoints=127.0.0.1:${server.address().port}`;
  const { plan, reports } = workspace(t, { failOnLog: ["^BUG: "] });
  const series = [["run"], ["run", "--repeat", "2"], ["run", "--vary", "keys.count=8,9"], ["bench", "capacity"]];
  for (const command of series) {
    const { code, stderr } = await faultline(...command, plan, "--target", target, "--out", reports);
    assert.equal(code, 64, stderr);
    assert.match(stderr, /--set failOnLog=null/);
  }
  const commands = borrowers(workspace(t, { faults: FAULTS }), target);
  for (const name of LAUNCHING_ONLY) {
    const { code, stderr } = await faultline(...commands[name]);
    assert.equal(code, 64, stderr);
    assert.match(stderr, /launch/, name);
  }
  assert.equal(connections, 0);
});
