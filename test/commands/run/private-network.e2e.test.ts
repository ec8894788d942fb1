/** Commands that execute themselves again in a private network namespace, and those that must not. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { RuleTable } from "../../../src/harness/host/nftables.ts";
import { hasExited } from "../../../src/harness/host/pid.ts";
import { readRegistry } from "../../../src/harness/host/pid-registry.ts";
import { currentNetwork } from "../../../src/harness/host/private-network.ts";
import { eventText } from "../../../src/harness/report/text/event.ts";
import { readEvents } from "../../../src/harness/stored/run-files.ts";
import { launchCluster } from "../../../src/library/cluster.ts";
import { eventually } from "../../harness/cluster/support.ts";
import { isInstalled } from "../../support/etcd-server.ts";
import { FakeBrowser } from "../../support/fake-browser.ts";
import { FAULTLINE, faultline, Workspace } from "../../support/faultline.ts";
import { skipWithout } from "../../support/private-network.ts";
import { ANY, assertShows, lineOf } from "../../support/shown.ts";

const ADVERTISING = resolve("test/system/private-network/advertising.yaml");
const PARTITION = `
name: redirected
seed: 1
keys: { count: 20 }
clients: { deadline: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 9s, mix: { get-linearizable: 1, put: 1 } }
faults:
  - { partition: { isolate: leader }, phase: steady, at: 500ms, duration: 8s }
`;
const BLACKHOLE = `
name: blackhole
members: 1
keys: { count: 4 }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 5m, mix: { get-linearizable: 1, put: 1 } }
faults:
  - { cut-clients: { member: n1, as: blackhole }, phase: steady, at: 200ms, duration: 4m }
`;

function workspace(t: TestContext, plan: string): Workspace {
  const place = new Workspace(plan);
  t.after(() => place.remove());
  return place;
}

const skipEtcd = skipWithout("redirect") || (!isInstalled("etcd") && "no etcd on the PATH");

test("a Go etcd that dials its peers' real addresses is partitioned, by a piped plan", { skip: skipEtcd }, (t) => {
  const place = workspace(t, "");
  const args = [FAULTLINE, "run", "-", "--target", ADVERTISING, "--out", place.reports, "--json", "--open"];
  const browser = new FakeBrowser(dirname(place.reports), 'echo "$1"; readlink /proc/self/ns/net');
  const env = { ...process.env, BROWSER: browser.program };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { input: PARTITION, env, encoding: "utf8" });
  assert.equal(status, 0, stderr + stdout);
  const report = pathToFileURL(join(place.runs()[0] as string, "report.html")).href;
  assert.deepEqual(browser.lines(), [report, readlinkSync("/proc/self/ns/net")], "the browser starts outside");
  assert.equal(JSON.parse(stdout).outcome.status, "PASS");
  assert.equal(stderr.match(/network namespace/g)?.length, 1);
  const events = readEvents(place.runs()[0] as string);
  const injected = events.find((event) => event.kind === "fault-injected");
  const healed = events.find((event) => event.kind === "fault-healed");
  assert.ok(injected !== undefined && healed !== undefined);
  const leaders = events.flatMap((event) => (event.kind === "leader" ? event : []));
  const before = leaders.findLast(({ atNs }) => atNs < injected.atNs);
  const during = leaders.findLast(({ atNs }) => atNs > injected.atNs && atNs < healed.atNs);
  assert.ok(before !== undefined && during !== undefined, "a leader was seen before the partition, and one in it");
  assert.deepEqual(injected.members, [before.member]);
  assert.notEqual(during.member, before.member, "another member was elected during the partition");
  assert.ok(during.term > before.term);
});

for (const signal of ["SIGTERM", "SIGKILL"] as const)
  test(`${signal} to the command ends the run in its namespace`, { skip: skipWithout("drop") }, async (t) => {
    const place = workspace(t, BLACKHOLE);
    const run = place.run();
    t.after(() => run.process.kill("SIGKILL"));
    await run.waitForStderr(lineOf({ kind: "fault-injected", fault: ANY, description: `${ANY}blackhole` }));
    const registry = readRegistry(place.runs()[0] as string);
    assert.ok(registry !== null);
    const pids = [registry.harness, ...registry.processes].map(({ pid }) => pid);
    assert.equal(readlinkSync(`/proc/${run.process.pid}/ns/net`), currentNetwork());
    for (const pid of pids) assert.doesNotMatch(readFileSync(`/proc/${pid}/net/dev`, "utf8"), /eth|ens|enp/);
    for (const pid of pids) assert.notEqual(readlinkSync(`/proc/${pid}/ns/net`), currentNetwork());
    run.process.kill(signal);
    const { code, stderr } = await run.ended;
    await eventually(() => pids.every(hasExited));
    if (signal === "SIGKILL") return;
    assert.equal(code, 143, stderr);
    const healed = readEvents(place.runs()[0]).find((event) => event.kind === "fault-healed");
    assert.ok(healed.silenceNs > 0);
    assertShows(stderr, eventText(healed));
  });

test("a launch that fails in the namespace says that it reaches nothing outside", {
  skip: skipWithout("redirect"),
}, async (t) => {
  const place = workspace(t, PARTITION);
  const target = join(place.folder, "store.json");
  const role = { name: "a", command: ["sh", "-c", "exit 3", "{client}"], peerDialing: "redirect", ready: "leader" };
  writeFileSync(target, JSON.stringify({ name: "store", roles: [role] }));
  const { code, stderr } = await place.run("--target", target).ended;
  assert.equal(code, 69, stderr);
  assert.match(stderr, /network namespace.*127\.0\.0\.1/);
});

test("what cannot work in the namespace is refused with its remedy, before anything starts", async (t) => {
  const place = workspace(t, BLACKHOLE);
  const out = ["--out", place.reports];
  const refusals: readonly (readonly [readonly string[], RegExp])[] = [
    [["validate", place.plan, "--runtime", "docker"], /\bcontainers\b.*--runtime process/],
    [["validate", place.plan, "--runtime", "kubernetes"], /\bpods\b.*--runtime process/],
    [["hunt", "--blackholes", "--runtime", "docker", ...out], /\bcontainers\b.*--runtime process/],
    [["hunt", "--blackholes", "--runtime", "kubernetes", ...out], /\bpods\b.*--runtime kubernetes/],
    [["run", place.plan, "--proxy", "toxiproxy", ...out], /--proxy embedded/],
    [["run", place.plan, "--metrics-listen", "0", ...out], /namespace.*--metrics-listen/],
    [["up", "--plan", place.plan, ...out], /`as: drop`/],
    [["bisect", place.plan, "--good", "etcd@3.6.0", "--bad", "etcd@3.6.4", ...out], /`faultline fixed`/],
  ];
  for (const [args, remedy] of refusals) {
    const { code, stderr } = await faultline(...args);
    assert.match(stderr, remedy);
    assert.equal(code, 64, stderr);
  }
  await assert.rejects(launchCluster({ target: ADVERTISING, out: place.reports }), {
    kind: "usage",
    message: /peerDialing: redirect/,
  });
  assert.deepEqual(place.runs(), []);
});

const skipUsers =
  skipWithout("drop") || (spawnSync("unshare", ["--map-root-user", "true"]).status !== 0 && "no user namespaces");

test("a user who cannot hand out groups is told what redirects need", { skip: skipUsers }, (t) => {
  const place = workspace(t, PARTITION);
  for (const [user, remedy] of [
    [["--map-user=65534", "--map-group=65534"], /\bgroup\b.*\broot$/m],
    [["--map-root-user"], /\broot\b.*65,536/],
  ] as const) {
    const command = [process.execPath, FAULTLINE, "run", place.plan, "--target", ADVERTISING, "--out", place.reports];
    const { status, stderr } = spawnSync("unshare", [...user, ...command], { encoding: "utf8" });
    assert.match(stderr, remedy);
    assert.equal(status, 69);
  }
});

test("a process that is only told that it is in a new namespace changes nothing", async (t) => {
  const { folder } = workspace(t, "");
  const called = join(folder, "called");
  // These stand in for the real programs, so that even a broken guard leaves this machine's network alone.
  for (const name of ["ip", "nft"]) writeFileSync(join(folder, name), `#!/bin/sh\n: >${called}\n`, { mode: 0o755 });
  const { PATH } = process.env;
  process.env["PATH"] = folder;
  t.after(() => Object.assign(process.env, { PATH }));
  for (const outer of [currentNetwork() ?? "", "net:[1]"]) {
    const env = { ...process.env, FAULTLINE_OUTER_NETWORK: outer };
    const { status, stderr } = spawnSync(process.execPath, [FAULTLINE, "plans"], { env, encoding: "utf8" });
    assert.match(stderr, /^.*network namespace/);
    assert.equal(status, 69);
  }
  await assert.rejects(RuleTable.create("test", []), /network namespace/);
  assert.equal(existsSync(called), false);
});
