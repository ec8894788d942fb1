/** Launches target files: two fronts on one etcd-ts with faults on each role and link, and launches that fail. */

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { whyNoData } from "../../../../src/harness/faults/members/data.ts";
import { isStopped, processStart } from "../../../../src/harness/host/pid.ts";
import { clusterPlanText } from "../../../../src/harness/run/managed-cluster.ts";
import { ServerMeter } from "../../../../src/harness/run/observe/server-meter.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import { holdCluster } from "../../../../src/library/hold.ts";
import { eventually } from "../../../support/etcd-server.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const folder = temporaryFolder();
const reportsDir = join(folder, "reports");
const [SERVER, FRONT] = [
  new URL("../../../../src/etcd/main.js", import.meta.url),
  new URL("./front.js", import.meta.url),
].map((url) => fileURLToPath(url));

async function launch(roles: readonly object[], faults: readonly object[] = []) {
  const target = join(folder, "store.json");
  writeFileSync(target, JSON.stringify({ name: "store", roles }));
  const loaded = await loadPlanText(clusterPlanText({ members: 2, proxy: "embedded" }, faults), "plan", ".", {
    target,
  });
  const { session, stop } = await holdCluster(loaded, { out: reportsDir, log: () => undefined });
  return { managed: session, stop, faults: loaded.plan.faults };
}

test("faults reach each role's processes and each link between them", async (t) => {
  const urls = ["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"];
  const { managed, stop, faults } = await launch(
    [
      {
        name: "db",
        prepare: ["mkdir", "{data}/a b;$HOME"],
        command: [process.execPath, SERVER, "--listen-peer-urls=http://{peer}", ...urls],
        environment: { ETCD_DATA_DIR: "{data}/a b;$HOME" },
      },
      {
        name: "front",
        command: [process.execPath, FRONT, "{client.port}", "{link.db}", "{data}/child"],
        stopSignal: "SIGINT",
      },
    ],
    [
      { partition: { isolate: "n1", as: "reject" } },
      { "cut-clients": { member: "n1", as: "reject" }, role: "db" },
      { pause: { member: "n2" } },
      { kill: { member: "n2" } },
      { kill: { member: "n1" }, role: "db" },
    ],
  );
  t.after(stop);
  const { cluster } = managed;
  // A run's meter hears of every start, also of those in a role that it does not sample.
  const meter = new ServerMeter({ cluster, clock: nodeClock, nowNs: () => 0 });
  t.after(() => meter.stop());
  const exits: string[] = [];
  cluster.onExit(({ member, code, signal }) => exits.push(`${member} ${signal ?? code}`));
  const serves = (name: string): Promise<boolean> => cluster.servesLinearizable(name, 300);
  const during = async (index: number, members: readonly string[], check: () => Promise<void>): Promise<void> => {
    const fault = await managed.inject(faults[index] as (typeof faults)[number]);
    assert.deepEqual(fault.members, members);
    await check();
    const { unverified, healed } = await fault.heal();
    assert.deepEqual([unverified, healed], [null, true]);
  };
  const bothServe = (): Promise<unknown> =>
    eventually(async () => (await serves("n1")) && (await serves("n2")), "both fronts serve");

  assert.ok(existsSync(join(managed.folder, "data/db-n1/a b;$HOME/member")));
  assert.equal(await whyNoData(cluster, ["db-n1"]), null);
  assert.equal(await cluster.leader(), null, "the fronts pass on the leader behind them, but have none");
  await bothServe();
  await during(0, ["n1"], async () => {
    assert.equal(await serves("n1"), false);
    await eventually(() => serves("n2"), "n2 serves");
  });
  await during(1, ["db-n1"], async () => assert.equal(await serves("n2"), false));
  const child = Number(readFileSync(join(managed.folder, "data/n2/child"), "utf8"));
  rmSync(join(managed.folder, "data/n2/child"));
  const noData = await whyNoData(cluster, ["n1", "n2"]);
  assert.deepEqual([noData?.unverified.cause, noData?.message.split(" ")[0]], ["no-data", "n2"]);
  await during(2, ["n2"], () => eventually(() => isStopped(child), "the child is paused"));
  await during(3, ["n2"], async () => assert.equal(processStart(child), null));
  await during(4, ["db-n1"], async () => assert.equal(await serves("n1"), false));
  await bothServe();
  await stop();
  assert.deepEqual(exits.slice(0, 4).sort(), ["db-n1 SIGKILL", "n1 0", "n2 0", "n2 SIGKILL"]);
  assert.match(exits[4] ?? "", /^db-n1 /);
  assert.deepEqual(readdirSync(reportsDir), []);
});

test("a launch that fails names the process and the cause, and leaves nothing running", async () => {
  const role = { name: "store", command: ["sh", "-c", "echo no licence; exit 3", "{client}"] };
  await assert.rejects(launch([{ ...role, command: ["no-such-store", "{client}"] }]), {
    message: "role store: no-such-store is not on the PATH as an executable program",
  });
  await assert.rejects(
    launch([{ ...role, prepare: role.command }]),
    /prepare command of n1 exited with code 3; .*\nno licence$/,
  );
  await assert.rejects(launch([{ ...role, name: "db" }, role]), /: db-n1 exited with code 3; .*\nno licence$/);
  for (const run of readdirSync(reportsDir)) assert.ok(!existsSync(join(reportsDir, run, "processes.json")));
});

test("a process that is not ready in time is named with the limit that it hit, and its ready command's output", async () => {
  const idle = { name: "db", command: ["sh", "-c", "exec sleep 60", "{client}"], startTimeout: "50ms" };
  await assert.rejects(launch([idle]), /n1 was not ready within 0\.05 s \(startTimeout\): nothing listens on 127\./);
  await assert.rejects(
    launch([{ ...idle, prepare: ["sleep", "60"] }]),
    /prepare command of n1 did not finish within 0\.05 s \(startTimeout\); /,
  );
  const listen = "require('net').createServer((peer) => peer.destroy()).listen(+process.argv[1], '127.0.0.1')";
  const command = [process.execPath, "-e", listen, "{client.port}"];
  /** The launch's error, with a start timeout that is long enough for this machine to open the port. */
  const errorOf = async (role: object, timeoutMs = 300): Promise<string> => {
    const launched = launch([{ name: "db", command, startTimeout: `${timeoutMs}ms`, ...role }]);
    const message = await launched.then(() => "launched", String);
    return message.includes("nothing listens") ? await errorOf(role, 2 * timeoutMs) : message;
  };
  assert.match(
    await errorOf({ ready: ["sh", "-c", "echo still recovering; exit 2"] }),
    /\(startTimeout\): its ready command, sh, exited with code 2; .*:\nstill recovering$/,
  );
  assert.match(
    await errorOf({ ready: ["sleep", "60"], readyTimeout: "20ms" }),
    /its ready command, sleep, did not finish within 0\.02 s \(readyTimeout\); /,
  );
});

test("a program that rejects a flag is quoted from before its usage text", async () => {
  const script = "echo no such option: -timout; echo Usage:; seq 100; exit 2";
  await assert.rejects(
    launch([{ name: "store", command: ["sh", "-c", script, "{client}"] }]),
    /exited with code 2; .*\nno such option: -timout\nUsage:\n\.\.\.\n96\n97\n98\n99\n100$/,
  );
});

test("a flag of a fault or of the plan overrides the same setting in `env`, for a built-in target and for a role", async () => {
  const file = join(folder, "with-variable.json");
  const urls = [
    "listen-peer-urls=http://{peer}",
    "listen-client-urls=http://{client}",
    "advertise-client-urls=http://{client}",
  ];
  const command = [process.execPath, SERVER, "--data-dir={data}", ...urls.map((url) => `--${url}`)];
  writeFileSync(file, JSON.stringify({ name: "store", roles: [{ name: "db", command }] }));
  const common = { members: 1, env: { ETCD_QUOTA_BACKEND_BYTES: 1_000_000_000 } };
  for (const [target, text] of [
    ["ts", clusterPlanText(common, [{ quota: { megabytes: 4 } }])],
    [file, clusterPlanText({ ...common, flags: { "quota-backend-bytes": 2 ** 22 } }, [])],
  ]) {
    const loaded = await loadPlanText(text, "plan", ".", { target, trust: true });
    const { session, stop } = await holdCluster(loaded, { out: reportsDir, log: () => undefined });
    const metrics = await session.cluster.httpGet("n1", "/metrics", 10_000).finally(stop);
    assert.match(String(metrics?.body), /^etcd_server_quota_backend_bytes 4\.?\d+/m);
  }
});

/** Two roles. The first has `leader`, and the second creates `marker` before it starts. */
function withLeader(marker: string, more: object): readonly object[] {
  const urls = ["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"];
  const command = [process.execPath, SERVER, "--data-dir={data}", "--listen-peer-urls=http://{peer}", ...urls];
  const listen = "require('node:net').createServer((one) => one.destroy()).listen({client.port}, '{host}')";
  return [
    { name: "db", count: 2, ready: "tcp", command: [process.execPath, "-e", listen], ...more },
    { name: "front", count: 1, prepare: ["touch", marker], command },
  ];
}

test("a role's leader is asked for once the later roles are up", async (t) => {
  const marker = join(folder, "created-by-front");
  const leader = ["test", "-e", marker, "-a", "{index}", "=", "2"];
  const { managed, stop } = await launch(withLeader(marker, { leader }));
  t.after(stop);
  assert.equal((await managed.cluster.roles?.get("db")?.leader())?.member, "db-n2");
});

test("a launch without a leader quotes the command's last output", async () => {
  const leader = ["sh", "-c", "echo no such stream; exit 4"];
  // `startTimeout` limits the start too, which therefore waits for nothing.
  const db = { leader, ready: ["true"], startTimeout: "1s" };
  await assert.rejects(launch(withLeader(join(folder, "unused"), db)), {
    message:
      /within 1 s \(startTimeout\), but holds for no process\. On db-n1, sh exited with code 4; .*no such stream$/s,
  });
});
