/** `make-mirror`, `check`, `watch` with a command, and what needs the real executable, against etcd-ts. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { EtcdClient } from "../../src/client/client.ts";
import { op } from "../../src/client/txn.ts";
import { tlsStreams } from "../../src/env/node/streams-tls.ts";
import type { World } from "../../src/etcdctl/context.ts";
import { splitWords } from "../../src/etcdctl/txn-parse.ts";
import { clientOf } from "../client/member.ts";
import { eventually, freePorts, ServerProcess } from "../support/etcd-server.ts";
import { Cleanups } from "../support/owner.ts";
import { temporaryFolder } from "../support/resources.ts";
import { CA as CA_BUNDLE, pemFile } from "../support/tls.ts";
import { type Result, type Running, start } from "./world.ts";

const cleanups = new Cleanups();
const folder = temporaryFolder();
let source: ServerProcess;
/** A second cluster, with TLS and authentication. */
let secured: ServerProcess;
let client: EtcdClient;
let closedPort: number;

const CA = `--cacert ${pemFile("ca")}`;

function begin(line: string, overrides: Partial<World> = {}): Running {
  return start(splitWords(line), /--endpoints|-d /.test(line) ? {} : { ETCDCTL_ENDPOINTS: source.endpoint }, overrides);
}
const run = (line: string, overrides: Partial<World> = {}): Promise<Result> => begin(line, overrides).result;
const asRoot = (line: string): Promise<Result> => run(`--endpoints ${secured.endpoint} ${CA} --user root:pw ${line}`);
const count = async (prefix: string): Promise<number> =>
  Number(/"Count" : (\d+)/.exec((await run(`get ${prefix} --prefix --count-only -w fields`)).stdout)?.[1]);

/** Runs a bash script that finds the real executable on its PATH. */
function bash(script: string): { readonly stdout: string; readonly stderr: string } {
  const env = { PATH: `${folder}:${process.env["PATH"]}`, ETCDCTL_ENDPOINTS: source.endpoint };
  return spawnSync("bash", ["--norc", "-c", script], { cwd: folder, env, encoding: "utf8", timeout: 60_000 });
}

before(async () => {
  symlinkSync(fileURLToPath(new URL("../../src/etcdctl/main.js", import.meta.url)), join(folder, "ctl"));
  const ports = (await freePorts(cleanups, 6)) as [number, number, number, number, number, number];
  closedPort = ports[5];
  source = new ServerProcess(cleanups, { clientPort: ports[0], peerPort: ports[1] });
  const files = ["", "peer-"].flatMap((kind) => [
    `--${kind}cert-file=${pemFile("server")}`,
    `--${kind}key-file=${pemFile("server-key")}`,
  ]);
  const flags = [...files, "--bcrypt-cost=4", "--max-txn-ops=2"];
  secured = new ServerProcess(cleanups, {
    clientPort: ports[2],
    peerPort: ports[3],
    metricsPort: ports[4],
    secure: true,
    flags,
  });
  for (const server of [source, secured]) server.start();
  await Promise.all([source.ready(), secured.ready()]);
  client = clientOf([source.endpoint], { timeoutMs: 60_000 });
  cleanups.after(async () => client.close());
  for (const line of ["user add root:pw", "auth enable"]) assert.equal((await asRoot(line)).exit, 0, line);
});
after(() => cleanups.run());

test("make-mirror copies in pages, follows changes, and continues where it was interrupted", async () => {
  const put = (key: string, value = "v") => op.put({ key: `m/${key}`, value });
  await client.kv.txn({ success: Array.from({ length: 120 }, (_, i) => put(`${i}`)) });
  await client.kv.put({ key: "m0", value: "outside" });
  const line = `make-mirror --prefix m/ --dest-cacert ${pemFile("ca")} --dest-user root:pw ${secured.endpoint}`;
  const destination = clientOf([secured.clientUrl], {
    secureNetwork: tlsStreams({ ca: CA_BUNDLE }),
    user: { username: "root", password: "pw" },
    timeoutMs: 60_000,
  });
  cleanups.after(async () => destination.close());
  const contents = async ({ kv }: EtcdClient, key: string, rangeEnd: string): Promise<string> =>
    String((await kv.range({ key, rangeEnd })).kvs.map((each) => `${each.key}=${each.value}`));
  const isMirrored = async (): Promise<boolean> =>
    (await contents(destination, "\0", "\0")) === (await contents(client, "m/", "m0"));
  const first = begin(line);
  await eventually(isMirrored, "the initial copy");
  const { header } = await client.kv.txn({ success: [put("1", "changed"), op.deleteRange({ key: "m/2" })] });
  await eventually(isMirrored, "the changes");
  first.interrupt();
  const next = (header?.revision ?? 0) + 1;
  const position = `mirrored up to revision ${next - 1}; continue with --rev=${next}\n`;
  assert.deepEqual(await first.result, { exit: 0, stdout: "", stderr: position });

  await client.kv.deleteRange({ key: "m/3", rangeEnd: "m/4" });
  const refused = await run(`${line} --rev=${next}`);
  assert.deepEqual(
    [refused.exit, refused.stderr],
    [1, `${position}Error: etcdserver: too many operations in txn request\n`],
  );
  const second = begin(`${line} --rev=${next} --max-txn-ops=2`);
  await eventually(isMirrored, "the deletion, in several transactions");
  second.interrupt();
  assert.equal((await second.result).exit, 0);
});

test("make-mirror refuses to copy its own writes, and keeps the source's credentials to itself", async () => {
  const loop = await run(`make-mirror --prefix m/ --dest-prefix m/copy/ http://${source.endpoint}`);
  assert.match(loop.stderr, /the destination is the source/);
  const anonymous = await asRoot(
    `make-mirror --prefix m/ --dest-prefix x/ --dest-cacert ${pemFile("ca")} ${secured.endpoint}`,
  );
  assert.equal(
    anonymous.stderr,
    "the initial copy is incomplete (0 keys were copied)\nError: etcdserver: user name is empty\n",
  );
});

test("make-mirror recognizes its source under another address, and not another cluster with the same ID", async (t) => {
  const [first, second, third] = (await freePorts(t, 3)) as [number, number, number];
  const flags = [`--listen-client-urls=http://127.0.0.1:${first},http://127.0.0.1:${second}`];
  const servers = [new ServerProcess(t, { clientPort: first, flags }), new ServerProcess(t, { clientPort: third })];
  for (const server of servers) server.start();
  for (const server of servers) await server.ready();
  const [from, to] = servers.map(({ endpoint }) => clientOf([endpoint])) as [EtcdClient, EtcdClient];
  t.after(() => [from, to].map((each) => each.close()));
  const { header } = await from.kv.put({ key: "m/1", value: "v" });
  const line = `--endpoints 127.0.0.1:${first} make-mirror --prefix m/`;
  for (const mapping of ["", "--dest-prefix m/copy/", "--rev 2"]) {
    const { stdout, stderr } = bash(`unset ETCDCTL_ENDPOINTS; ctl ${line} ${mapping} 127.0.0.1:${second}; echo $?`);
    assert.match(stderr, /^Error: the destination is the source/);
    assert.equal(stdout, "128\n");
  }
  assert.deepEqual((await from.kv.range({ key: "m/1" })).header, header, "nothing was written");
  assert.equal((await to.kv.range({ key: "m/1" })).header?.clusterId, header?.clusterId);
  for (const [args, at, key] of [
    [`127.0.0.1:${third}`, to, "m/1"],
    [`--dest-prefix copy/ 127.0.0.1:${second}`, from, "copy/1"],
  ] as const) {
    const mirror = begin(`${line} ${args}`);
    await eventually(async () => (await at.kv.range({ key })).count === 1, `the copy of ${args}`);
    mirror.interrupt();
    await mirror.result;
    assert.deepEqual((await at.lease.list()).leases, []);
  }
});

test("a check deletes its keys when it is interrupted, and gives no verdict", async () => {
  for (const name of ["perf", "datascale"]) {
    const check = begin(`check ${name} --prefix c/ --command-timeout 60s`);
    await eventually(async () => (await count("c/")) > 0, "the first write");
    check.interrupt();
    const { exit, stdout } = await check.result;
    assert.deepEqual([exit, /PASS|FAIL/.test(stdout), await count("c/")], [5, false, 0], name);
  }
});

test("check never takes over a prefix with keys", async () => {
  await client.kv.put({ key: "mine/1", value: "v" });
  assert.equal((await run("check datascale --prefix mine/")).exit, 3);
  assert.equal((await run("check perf --prefix ''")).exit, 128);
  assert.equal(await count("mine/"), 1);
});

test("check datascale fails at the first error, or without a measurement", async () => {
  const failing = await run("check datascale --max-request-bytes 500");
  assert.match(failing.stdout, /FAIL: ERROR\(trying to send message larger than max .*\) -> 50\n$/);
  assert.equal(failing.exit, 1);
  const unmeasured = await run("check datascale", { readMetrics: async () => "" });
  assert.match(unmeasured.stdout, /FAIL: Could not read process_resident_memory_bytes before the put operations.\n$/);
  assert.equal(unmeasured.exit, 1);
  assert.match((await asRoot("check datascale --max-request-bytes 500")).stdout, /^Start data scale check/);
});

test("watch --interactive runs several watches, and reports progress", async () => {
  const { header } = await client.kv.txn({ success: ["i/1", "i/2"].map((key) => op.put({ key, value: "v" })) });
  const watch = begin("watch -i");
  const printed = (text: string) => eventually(() => String(watch.stdout()).includes(text), text);
  for (const key of ["i/1", "i/2"]) {
    watch.stdin.write(`watch ${key} --rev ${header?.revision}\n`);
    await printed(`PUT\n${key}\nv\n`);
  }
  watch.stdin.write("progress\n");
  await printed(`progress notify: ${header?.revision}\n`);
  watch.stdin.end();
  assert.equal((await watch.result).exit, 3);
});

test("watch runs its command without a shell, and ends when that cannot be started", async () => {
  const { header } = await client.kv.put({ key: "-w", value: "$(touch made); `touch made`\0" });
  await client.kv.put({ key: "-w", value: "x".repeat(1_100_000) });
  const watch = `ETCDCTL_WATCH_KEY=-w ctl watch --rev ${header?.revision}`;
  const script = "console.log(process.argv[1], process.env.ETCD_WATCH_VALUE)";
  const { stdout, stderr } = bash(`${watch} -- node -e '${script}' '$HOME; touch made' | grep -a HOME`);
  assert.equal(stdout, '$HOME; touch made "$(touch made); `touch made`\\x00"\n');
  assert.match(stderr, /^spawn E2BIG\ncommand \["node" .*\] error \(exit status 1\)\n$/);
  assert.deepEqual(readdirSync(folder), ["ctl"]);
});

test("a watch with a command but no key is refused", async () => {
  const stderr = "Error: bad number of arguments\n";
  assert.deepEqual(await run("watch -- ./reload.sh"), { exit: 128, stdout: "", stderr });
});

test("a healthy endpoint is reported on standard output alone", () => {
  const { stdout, stderr } = bash("ctl endpoint health");
  assert.deepEqual([stdout.match(/is healthy/g)?.length, stderr], [1, ""]);
});

test("the bash script completes the program under its installed name", () => {
  const { stdout } = bash(`source <(ctl completion bash)
    COMP_LINE='ctl --endpoints=a:1 get --write-out=j rest' COMP_POINT=37
    $(complete -p ctl | grep -o '__\\w*'); echo "\${COMPREPLY[@]}"`);
  assert.equal(stdout, "json\n");
});

test("a discovered server must have a certificate for the domain, if discovery is secure", async () => {
  const port = Number(secured.endpoint.split(":")[1]);
  const resolveSrv = async (name: string) => (name.includes("-ssl") ? [{ name: "127.0.0.1", port, priority: 0 }] : []);
  const line = `${CA} --user root:pw user list --insecure-discovery=false`;
  assert.equal((await run(`-d localhost ${line}`, { resolveSrv })).stdout, "root\n");
  const refused = await run(`-d etcd.test ${line} --command-timeout 1s`, { resolveSrv });
  assert.deepEqual([refused.exit, refused.stdout], [1, ""]);
});

test("get --stream joins its chunks, and passes over an endpoint that is down", async () => {
  const expected = await run("get m/ --prefix -w json");
  const endpoints = [source.endpoint, `127.0.0.1:${closedPort}`];
  for (const list of [endpoints, endpoints.toReversed()])
    assert.deepEqual(await run(`--endpoints ${list} get m/ --prefix -w json --stream`), expected);
});

test("an empty or padded endpoint fails the commands that ask each one, as in etcdctl 3.7.5", async () => {
  const { endpoint } = source;
  const exitOf = async (list: string, line: string) =>
    (await start(["--endpoints", list, ...splitWords(line)], {}).result).exit;
  for (const list of [`"${endpoint}",`, `"",${endpoint}`, `" ${endpoint} "`, `${endpoint}, ${endpoint}`]) {
    for (const line of ["endpoint health", "endpoint status", "endpoint hashkv", "defrag"])
      assert.equal(await exitOf(list, line), 1, `${line} on ${list}`);
    for (const line of ["get k", "endpoint health --cluster"])
      assert.equal(await exitOf(list, line), 0, `${line} on ${list}`);
  }
  assert.equal(await exitOf(",", "get k"), 1);
  assert.equal(await exitOf(`${endpoint},`, `snapshot save ${join(folder, "refused.db")}`), 5);
});

test("the output is that of etcdctl 3.7 where 3.4 has another, and del waits unless it gets --range", async () => {
  const txn = begin("txn -w json");
  txn.stdin.end("\nput k v\n\n\n");
  assert.match((await txn.result).stdout, /"Response":\{"response_put":/);
  assert.match((await run("member list -w json --hex")).stdout, /"ID":"[\da-f]+",/);
  assert.deepEqual(await run("del k l --range"), { exit: 0, stdout: "1\n", stderr: "" });
  const startMs = performance.now();
  assert.match((await run("del k l")).stderr, /^Warning: Keys between "k" and "l" will be deleted\./);
  assert.ok(performance.now() - startMs >= 2000);
  const path = join(folder, "snap.db");
  assert.equal((await asRoot(`snapshot save ${path}`)).stdout, `Snapshot saved at ${path}\nServer version 3.7.0\n`);
});
