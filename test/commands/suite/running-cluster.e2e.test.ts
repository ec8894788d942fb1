/** Tests suites on a running cluster with mutual TLS and users: which runs get the access, and what is refused. */

import assert from "node:assert/strict";
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { issue } from "../../../src/env/node/pki.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { FAULTLINE, Faultline, Workspace } from "../../support/faultline.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { assertShows } from "../../support/shown.ts";
import { type Host, makeHosts } from "../../system/kubeadm/hosts.ts";

const ETCD_TS = fileURLToPath(new URL("../../../src/etcd/main.js", import.meta.url));
const ETCDCTL = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));
const PASSWORD = "Example:123";
/** 127.0.0.1, in a form that counts as another machine. */
const REMOTE = "[::ffff:7f00:1]";

const place = new Workspace(`
name: brief
members: 1
keys: { prefix: team/, count: 4 }
phases:
  - { name: steady, open: { ratePerSecond: 60 }, duration: 2s, mix: { put: 1, get-linearizable: 1 } }
`);
after(() => place.remove());

function write(name: string, content: string | object): string {
  const file = join(place.folder, name);
  writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content));
  return file;
}

function suiteWith(settings: object): string {
  return write("suite.json", { name: "mine", budget: "10m", mustFail: null, plans: [place.plan], ...settings });
}

const authority = issue("authority");
const server = issue("server", { by: authority, hosts: ["127.0.0.1", "10.77.0.1", "10.77.0.2", "10.77.0.3"] });
const client = issue("", { by: authority });
const CA_FILE = write("ca.crt", authority.cert);
const TLS = ["--cacert", CA_FILE, "--cert", write("client.crt", client.cert), "--key", write("client.key", client.key)];
const SERVER_TLS = [
  `--cert-file=${write("server.crt", server.cert)}`,
  `--key-file=${write("server.key", server.key)}`,
  `--trusted-ca-file=${CA_FILE}`,
  "--client-cert-auth",
];

/** Writes keys around the prefix of the runs, and allows the user `team` only that prefix. */
async function secure(etcdctl: (...args: readonly string[]) => Promise<unknown>): Promise<void> {
  for (const command of [
    ...["team", "team/own", "team0", "/registry/pods/a"].map((key) => `put ${key} kept`),
    "user add root:root-password",
    "user grant-role root root",
    `user add team --new-user-password ${PASSWORD}`,
    "role add team",
    "role grant-permission team --prefix readwrite team/",
    "user grant-role team team",
    "auth enable",
  ])
    await etcdctl(...command.split(" "));
}

function assertNoPasswordIn(folder: string): void {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  assert.ok(files.length > 0);
  for (const { parentPath, name } of files) assert.ok(!readFileSync(join(parentPath, name)).includes(PASSWORD), name);
}

/** Runs a suite, and returns the arguments and the password of each Node process that it starts. */
async function spiedSuite(...args: readonly string[]): Promise<readonly { args: string; password?: string }[]> {
  const log = join(place.folder, "processes.jsonl");
  rmSync(log, { force: true });
  const spy = write(
    "spy.cjs",
    `const seen = { args: process.argv.slice(1).join(" "), password: process.env.ETCDCTL_PASSWORD };
     require("node:fs").appendFileSync(${JSON.stringify(log)}, JSON.stringify(seen) + "\\n");`,
  );
  const before = process.env;
  process.env = { ...before, NODE_OPTIONS: `--require ${spy}`, ETCDCTL_PASSWORD: PASSWORD };
  const running = new Faultline(["suite", ...args, "--out", place.reports]);
  process.env = before;
  const { code, stdout, stderr } = await running.ended;
  assert.equal(code, 0, stderr + stdout);
  assert.ok(!(stdout + stderr).includes(PASSWORD));
  assertNoPasswordIn(place.reports);
  const lines = readFileSync(log, "utf8").trim().split("\n");
  return lines.map((line) => JSON.parse(line)).filter(({ args }) => !/main\.js suite /.test(args));
}

async function startSecured(t: Parameters<typeof freePorts>[0]): Promise<number> {
  const [clientPort, metricsPort] = (await freePorts(t, 2)) as [number, number];
  const url = `https://127.0.0.1:${clientPort}`;
  const flags = [`--listen-client-urls=${url}`, "--bcrypt-cost=4", ...SERVER_TLS];
  const member = new ServerProcess(t, { clientPort, metricsPort, advertiseClientUrl: url, flags });
  member.start();
  await member.ready();
  await secure((...args) => promisify(execFile)(process.execPath, [ETCDCTL, `--endpoints=${url}`, ...TLS, ...args]));
  return clientPort;
}

test("only the runs on the running cluster get the access options and the password", async (t) => {
  const target = `endpoints=${REMOTE}:${await startSecured(t)}`;
  const access = [...TLS, "--insecure-skip-tls-verify", "--quota", "1GiB", "--yes", "--user", `team:${PASSWORD}`];
  const processes = await spiedSuite(suiteWith({}), "--target", "ts", "--target", target, ...access);
  const granted = processes.filter(({ args }) => args.includes(target));
  assert.deepEqual(
    granted.map(({ password }) => password),
    [PASSWORD],
  );
  assert.match(granted[0]?.args ?? "", /--key \S+ --insecure-skip-tls-verify --user team --quota 1GiB --yes/);
  const others = processes.filter((one) => !granted.includes(one));
  assert.ok(others.some(({ args }) => args.includes("--target ts")));
  assert.ok(others.some(({ args }) => args.includes("--data-dir")));
  for (const { args, password } of others)
    assert.deepEqual([/--cacert|--user|--yes/.test(args), password], [false, undefined]);
  for (const { args } of processes) assert.ok(!args.includes(PASSWORD), args);
});

test("a wrong password is not taken for a member that does not respond", async (t) => {
  const target = `endpoints=127.0.0.1:${await startSecured(t)}`;
  const access = [...TLS, "--user", "team:wrong"];
  const { code, stderr } = await faultlineInProcess(
    "run",
    place.plan,
    "--target",
    target,
    ...access,
    "--out",
    place.reports,
  );
  assert.equal(code, 69, stderr);
  assertShows(stderr, "--user");
});

test("conformance keeps the password from the previous build that it launches", async (t) => {
  const [clientPort] = (await freePorts(t, 1)) as [number];
  const args = ["--target", `endpoints=127.0.0.1:${clientPort}`, "--against", "ts", "--user", "team"];
  process.env["ETCDCTL_PASSWORD"] = PASSWORD;
  t.after(() => delete process.env["ETCDCTL_PASSWORD"]);
  const { code, stderr } = await faultlineInProcess("conformance", ...args, "--out", place.reports);
  assert.equal(code, 69, stderr);
  assert.equal(process.env["ETCDCTL_PASSWORD"], undefined);
});

test("a suite refuses a certificate from a pipe, which only its first run could read", async () => {
  const pipe = join(place.folder, "pipe");
  execFileSync("mkfifo", [pipe]);
  const out = join(place.folder, "refused");
  const flags = ["--target", "endpoints=127.0.0.1:1", "--cacert", pipe, "--out", out];
  const { code, stderr } = await faultlineInProcess("suite", suiteWith({}), ...flags);
  assert.deepEqual([code, existsSync(out)], [64, false], stderr);
  assertShows(stderr, `--cacert ${pipe}`);
  assert.equal((await faultlineInProcess("validate", suiteWith({}), "--target", `endpoints=${REMOTE}:1`)).code, 0);
});

nightlyTest("a suite's conformance test passes on a running cluster, without the cluster-wide rows", async (t) => {
  const target = `endpoints=127.0.0.1:${await startSecured(t)}`;
  const suite = suiteWith({ conformance: { duration: "1s" }, plans: [] });
  const access = [...TLS, "--user", "root:root-password"];
  const processes = await spiedSuite(suite, "--target", target, "--against", "ts", ...access);
  assert.match(processes.find(({ args }) => args.includes(target))?.args ?? "", /--skip cluster-wide/);
});

nightlyTest(
  "a suite with the default self-check passes twice on other hosts, and leaves their keys alone",
  async (t) => {
    if (process.getuid?.() !== 0 || spawnSync("ip", ["netns", "list"]).status !== 0)
      return t.skip("network namespaces need root and `ip`");
    const hosts = makeHosts(4);
    const [members, operator] = [hosts.slice(0, 3), hosts[3] as Host];
    for (const host of members) {
      const [clientUrl, peerUrl] = [`https://${host.address}:2379`, `http://${host.address}:2380`];
      const flags = [
        ...[`--name=${host.name}`, `--data-dir=${join(place.folder, host.name)}`, ...SERVER_TLS],
        ...[`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
        ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
        `--initial-cluster=${members.map(({ name, address }) => `${name}=http://${address}:2380`).join(",")}`,
      ];
      const member = host.start([process.execPath, ETCD_TS, ...flags], { stdio: "ignore" });
      t.after(() => member.kill("SIGKILL"));
    }
    const endpoints = members.map(({ address }) => `https://${address}:2379`).join(",");
    const etcdctl = (...args: readonly string[]): Promise<string> =>
      operator.run([process.execPath, ETCDCTL, `--endpoints=${endpoints}`, ...TLS, ...args]);
    await eventually(() => etcdctl("endpoint", "health").then(Boolean, () => false), "the cluster is up", 60_000);
    await secure(etcdctl);
    const allKeys = async (): Promise<readonly unknown[]> =>
      JSON.parse(await etcdctl("--user=root:root-password", "get", "", "--prefix", "--write-out=json")).kvs;
    const before = await allKeys();
    assert.equal(before.length, 4);

    const out = join(place.folder, "nights");
    const suite = suiteWith({ mustFail: undefined, metrics: ["put.steady.p50"] });
    const access = ["--target", `endpoints=${endpoints}`, ...TLS, "--user", `team:${PASSWORD}`, "--yes"];
    for (const _night of [1, 2]) {
      await operator.run([process.execPath, FAULTLINE, "suite", suite, ...access, "--out", out]);
      assert.deepEqual(await allKeys(), before);
    }
    assert.deepEqual(
      readSuiteHistory(out).suiteRuns.map(({ runs }) => runs.map(({ part }) => part)),
      [1, 2].map(() => ["mustFail", "plans"]),
    );
    assertNoPasswordIn(out);
  },
);
