/** Tests runs against clusters with authentication enabled. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { REFUSED } from "../../../src/harness/checks/auth.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Workspace } from "../../support/faultline.ts";

const EVERYTHING = `
name: users
flags: { bcrypt-cost: 4 }
clients: { connectionsPerMember: 2, users: 2 }
leases: { count: 3, ttl: 60s, keepAliveEvery: 200ms }
locks: { clients: 2 }
compactions: { every: 200ms }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 3s, mix: { get-linearizable: 1, get-serializable: 1, put: 1 } }
faults:
  - { change-users: { every: 500ms }, phase: steady }
  - { kill: { member: follower }, phase: steady, at: 500ms, duration: 500ms }
checks: [linearizable, serializable, watch, converged, hashes, lease, lock, auth]
`;

test("all workloads authenticate before and after a member's restart", async (t) => {
  const place = new Workspace(EVERYTHING);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--target", "ts").ended;
  assert.equal(code, 0, stderr + stdout);
  const [run = ""] = place.runs();
  const { verdict, judged } = readVerdict(run).checks.find(({ check }) => check === "auth") ?? {};
  assert.ok(verdict === "valid" && judged > 0);
  const { members } = readEvents(run).findLast(({ kind, check }) => kind === "observed" && check === "auth");
  assert.deepEqual(members, { n1: REFUSED, n2: REFUSED, n3: REFUSED });
});

/** A plan in which only the watcher is still active after the restart, so no other request refreshes its token. */
const WATCHED = `
name: watched
flags: { bcrypt-cost: 4 }
clients: { users: 1 }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 1s, mix: { put: 1 } }
faults:
  - { kill: { member: follower }, phase: steady, at: 500ms, duration: 500ms }
checks: [watch, auth]
`;

test("a watcher reauthenticates and resumes when a restarted member rejects its token", async (t) => {
  const place = new Workspace(WATCHED);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--target", "ts").ended;
  assert.equal(code, 0, stderr + stdout);
  const waited = readEvents(place.runs()[0] ?? "").find(({ kind }) => kind === "watchers-waited");
  assert.deepEqual([waited?.kind === "watchers-waited" && waited.caughtUp], [true], stderr);
});

const STEADY = `
name: calm
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 500ms, mix: { get-linearizable: 1, put: 1 } }
checks: [linearizable, converged]
`;
const place = new Workspace(STEADY);
after(() => place.remove());

test("a run authenticates to an external cluster with --user and never prints the password", async (t) => {
  const [clientPort] = (await freePorts(t, 1)) as [number];
  const server = new ServerProcess(t, { clientPort, flags: ["--bcrypt-cost=4"] });
  server.start();
  await server.ready();
  const client = new EtcdClient({
    endpoints: [server.clientUrl],
    network: nodeStreams,
    clock: nodeClock,
    prng: new Prng(1),
    user: { username: "root", password: "top:secret" },
  });
  t.after(() => client.close());
  await client.auth.addRole("root");
  await client.auth.addUser({ name: "root", password: "top:secret" });
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  const target = ["--target", `endpoints=${server.endpoint}`];
  const { code, stdout, stderr } = await place.run(...target, "--user", "root:top:secret").ended;
  assert.equal(code, 0, stderr + stdout);
  assert.match(stdout, /^repeat .* --user root$/m);
  assert.ok(!(stderr + stdout).includes("secret"));
  const anonymous = await place.run(...target).ended;
  assert.equal(anonymous.code, 69, anonymous.stderr);
  assert.match(anonymous.stderr, /^http:\S+ refuses the request: .*user name is empty/m);
  const withoutPassword = await place.run(...target, "--user", "root").ended;
  assert.deepEqual([withoutPassword.code, withoutPassword.stdout], [64, ""]);
  assert.match(withoutPassword.stderr, /^--user: .*ETCDCTL_PASSWORD/m);
});
