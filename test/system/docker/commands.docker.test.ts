/** faultline's commands with `--runtime docker`, and the cleanup after one of them is killed. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { sweepEngine } from "../../../src/harness/runtimes/docker/cleanup.ts";
import { labelsOf, newOwner } from "../../../src/harness/runtimes/docker/labels.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";
import { Faultline, faultline, GROW_PLAN, STALE_PLAN, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { clustersOf, engineFor, eventually, timeout } from "./support.ts";

test("a sweep removes what a dead owner left, and nothing whose owner is in doubt or unlabelled", {
  timeout,
}, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const Name = `faultline-test-${process.pid}`;
  const foreign = await engine.dockerode.createNetwork({ Name, Labels: { "faultline.cluster": "0123456789ab" } });
  t.after(() => foreign.remove());
  const leaveVolume = async (run: string, changes: object) => {
    const owner = newOwner(run);
    const Labels = labelsOf({ ...owner, harness: { ...owner.harness, ...changes } }, "n1");
    await engine.dockerode.createVolume({ Name: `${Name}-${run}`, Labels });
    return engine.dockerode.getVolume(`${Name}-${run}`);
  };
  const dead = await leaveVolume("dead", { start: "1@earlier" });
  const doubtful = await leaveVolume("doubtful", { start: "1@earlier", scope: "another", machine: "another" });
  t.after(() => doubtful.remove());
  assert.match((await sweepEngine(engine)).join("\n"), /containers .*doubtful \(label /);
  await assert.rejects(dead.inspect(), { statusCode: 404 });
  await doubtful.inspect();
  await foreign.inspect();
});

test("after kill -9 the watchdog removes the cluster", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const up = await oneMemberUp(t);
  const pid = up.process.pid as number;
  assert.equal((await clustersOf(engine, pid)).length, 1);
  up.process.kill("SIGKILL");
  await eventually(async () => (await clustersOf(engine, pid)).length === 0);
});

test("Ctrl-C stops `up` cleanly, and nothing is left", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const up = await oneMemberUp(t);
  up.process.kill("SIGINT");
  const { code, stdout, stderr } = await up.ended;
  assert.equal(code, 0, stderr);
  assert.match(stdout, /embedded toxiproxy 2\.\S+, in a container/);
  assert.deepEqual(await clustersOf(engine, up.process.pid as number), []);
});

nightlyTest("a mutant runs in containers, and its bug is detected", { timeout }, async (t) => {
  if ((await engineFor(t)) === null) return;
  const place = new Workspace(STALE_PLAN);
  t.after(() => place.remove());
  const flags = ["--runtime", "docker", "--proxy", "embedded", "--target", "mutant:read-locally"];
  const { code, stdout, stderr } = await place.run(...flags).ended;
  assert.equal(code, 2, stderr + stdout);
});

nightlyTest("a cluster in containers grows, shrinks again, and leaves nothing", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  // Grow by two members: until they start, their two unresolvable host names are enough to occupy all of Node's default
  // DNS lookup threads in the proxy.
  const place = new Workspace(GROW_PLAN.replace("by: 1", "by: 2"));
  t.after(() => place.remove());
  const run = place.run("--runtime", "docker", "--target", "ts");
  const { code, stdout, stderr } = await run.ended;
  assert.equal(code, 0, stderr + stdout);
  assert.match(stderr, /n3 started/);
  assert.deepEqual(await clustersOf(engine, run.process.pid as number), []);
});

test("a missing engine gives one line and exit code 69, with no fallback to another engine", async (t) => {
  const before = process.env["DOCKER_HOST"];
  t.after(() => {
    if (before === undefined) delete process.env["DOCKER_HOST"];
    else process.env["DOCKER_HOST"] = before;
  });
  const out = temporaryDirectory(t);
  for (const host of ["tcp://127.0.0.1:9", `unix://${join(out, "absent.sock")}`, "ssh://127.0.0.1:9"]) {
    process.env["DOCKER_HOST"] = host;
    const { code, stderr } = await faultline("up", "--runtime", "docker", "--out", join(out, "reports"));
    assert.equal(code, 69, stderr);
    assert.match(stderr, /^no Docker engine: .*; start one, point DOCKER_HOST at one, or use --runtime process\n$/);
  }
});

/** Starts `faultline up` with one member in a container, and waits until it is up. */
async function oneMemberUp(t: TestContext): Promise<Faultline> {
  const flags = ["--runtime", "docker", "--members", "1", "--proxy", "embedded", "--out", temporaryDirectory(t)];
  const up = new Faultline(["up", ...flags]);
  await up.waitForStderr(/is up: Ctrl-C stops it/);
  return up;
}
