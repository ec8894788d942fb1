/**
 * Checks the file sites of an instrumented release of Go etcd against strace, and against the files that a kill leaves:
 * `npm run program -- system/file-sites VERSION`.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CONTROL, CONTROL_VARIABLE, SITE, SITES_MAX, WAL_SEGMENT_VARIABLE } from "../../src/base/control-file.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { pollUntil } from "../../src/env/poll.ts";
import { ControlFile } from "../../src/harness/cluster/instruments.ts";
import { lockSite } from "../../src/harness/faults/members/instrumented.ts";
import { findGoEtcd } from "../../src/harness/targets/go-etcd.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { freePorts } from "../support/etcd-server.ts";

const SEGMENT_BYTES = 16_384;
const POLLING = { clock: nodeClock, intervalMs: 20, timeoutMs: 60_000 } as const;
const PUT = { key: btoa("key"), value: btoa("v".repeat(1000)) };

/** The system calls that change files, with those that no hook expects. An open counts only with O_CREAT or O_TRUNC. */
const TRACED = "/^(open(at2?)?|creat|mk(dir|nod).*|rename.*|(un|sym)?link(at)?|rmdir|f?truncate|fallocate|.*sync.*)$";
const CALL_OF: Readonly<Record<string, string>> = {
  mkdirat: "mkdir",
  renameat: "rename",
  unlinkat: "remove",
  ftruncate: "truncate",
};

const [version = ""] = process.argv.slice(2);
const context = { environment: process.env, log: console.log, signal: new AbortController().signal };
const { binary } = await findGoEtcd({ kind: "version", version }, context, { instrumented: true });

/** A cluster of one member with small WAL segments. */
async function setup(t: TestContext) {
  const folder = temporaryDirectory(t);
  const control = new ControlFile(join(folder, "control"));
  const [client, peer] = (await freePorts(t, 2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    `--data-dir=${join(folder, "data")}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    ...["--snapshot-count=10", "--max-snapshots=1", "--max-wals=1"],
  ];
  const env = { ...process.env, ...control.environment, [WAL_SEGMENT_VARIABLE]: `${SEGMENT_BYTES}` };
  const post = (path: string, body: object): Promise<boolean> =>
    fetch(`${client}/v3/${path}`, { method: "POST", body: JSON.stringify(body) }).then(
      ({ ok }) => ok,
      () => false,
    );
  const start = (...prefix: readonly string[]) => {
    const [program = "", ...args] = [...prefix, binary, ...flags];
    const child = spawn(program, args, { env, stdio: "ignore" });
    t.after(() => child.kill("SIGKILL"));
    return { child, exited: once(child, "exit") };
  };
  const serves = async (): Promise<void> => assert.ok(await pollUntil(() => post("kv/put", PUT), POLLING));
  return { folder, control, post, start, serves };
}

function visitsBySite(control: ControlFile): ReadonlyMap<string, number> {
  const file = readFileSync(control.environment[CONTROL_VARIABLE] as string);
  const entries = Array.from({ length: SITES_MAX }, (_, i) => CONTROL.sites + i * SITE.bytes).map((at) => {
    const name = file.toString("latin1", at + SITE.name, file.indexOf(0, at + SITE.name));
    return [name, file.readUInt32LE(at + SITE.visits)] as const;
  });
  return new Map(entries.filter(([, visits]) => visits > 0));
}

/** The moments, such as "after rename", that a line of strace stands for. */
function momentsOf(line: string): readonly string[] {
  const [, name, result] = /^(\w+)\(.*\) += (-?\d+|\?)/.exec(line) ?? [];
  if (name === undefined || (name === "openat" && !/O_CREAT|O_TRUNC/.test(line))) return [];
  const opened = line.includes("O_CREAT") ? "create" : "truncate";
  const call = name === "openat" ? opened : (CALL_OF[name] ?? name);
  // The log is /dev/null, and its syncs are no sites.
  if (line.includes("</dev/null>")) return [];
  // A call that was under way at the exit has no result.
  return result === "?" || Number(result) < 0 ? [`before ${call}`] : [`before ${call}`, `after ${call}`];
}

function totals(counts: Iterable<readonly [string, number]>): Readonly<Record<string, number>> {
  const all: Record<string, number> = {};
  for (const [key, count] of counts) all[key] = (all[key] ?? 0) + count;
  return all;
}

test("the file sites are visited as often as strace sees their calls, and a plan can name each site", async (t) => {
  const { folder, control, post, start, serves } = await setup(t);
  for (const revision of [20, 60]) {
    // With -D, the child is etcd itself.
    const { child, exited } = start("strace", "-D", "-ff", "-y", "-o", join(folder, "trace"), "-e", TRACED);
    for (let i = 0; i < 50; i++) await serves();
    assert.ok(await post("kv/compaction", { revision, physical: true }));
    assert.ok(await post("maintenance/defragment", {}));
    child.kill("SIGTERM");
    await exited;
  }
  const traces = (): readonly string[] =>
    readdirSync(folder).flatMap((name) => (name.startsWith("trace.") ? readFileSync(join(folder, name), "utf8") : []));
  // strace is another process, and outlives etcd.
  assert.ok(await pollUntil(() => traces().every((trace) => trace.endsWith("+++\n")), POLLING));
  const traced = traces().flatMap((trace) => trace.split("\n").flatMap(momentsOf));
  const sites = [...visitsBySite(control)];
  const visited = sites.flatMap(([name, visits]) => {
    const [moment] = /^(before|after) \w+/.exec(name) ?? [];
    return moment === undefined ? [] : [[moment, visits] as const];
  });
  t.diagnostic(`${sites.length} sites, ${visited.length} of them file sites, ${traced.length} visits of those`);
  assert.deepEqual(totals(visited), totals(traced.map((moment) => [moment, 1])));
  assert.equal(Object.keys(totals(visited)).length, 16, "each call is made");
  for (const [name] of sites) assert.ok(lockSite.safeParse(name).success, name);
});

for (const [moment, segments] of [
  ["before", 1],
  ["after", 2],
] as const)
  test(`a kill ${moment} the rename of a new WAL segment leaves ${segments} of them`, async (t) => {
    const { folder, control, post, start, serves } = await setup(t);
    const rule = control.arm({ stop: "process", visit: 1, sites: [`${moment} rename wal.(*WAL).cut`] });
    rule.select({ seed: 1, chance: 1 });
    const { exited } = start();
    await serves();
    for (let i = 0; await post("kv/put", PUT); i++) assert.ok(i < SEGMENT_BYTES / 1000, "the segment is small");
    assert.deepEqual([await exited, control.acceptKill()], [[null, "SIGKILL"], true]);
    assert.match(rule.stoppedAt() ?? "", /^\w+ rename wal\.\(\*WAL\)\.cut:\d+ < wal\.\(\*WAL\)\.Save:\d+ < .*raftNode/);
    const files = readdirSync(join(folder, "data", "member", "wal"));
    assert.equal(files.filter((name) => name.endsWith(".wal")).length, segments);
  });

test("a line in a lock's wrapper has a site for each caller, and its name alone stands for all", async (t) => {
  const { control, start, serves } = await setup(t);
  start();
  await serves();
  const unlocks = [...visitsBySite(control).keys()].filter((name) => name.startsWith("backend.(*batchTx).Unlock:"));
  const [line = ""] = unlocks[0]?.split(" < ") ?? [];
  assert.ok(unlocks.length > 5 && unlocks.every((name) => name.startsWith(`${line} < `)), unlocks.join("\n"));
  const rule = control.arm({ sleepMs: 1, sites: [line] });
  rule.select({ seed: 1, chance: 1 });
  assert.ok(await pollUntil(() => serves().then(() => rule.sleeps().size > 1), POLLING));
  for (const name of rule.sleeps().keys()) assert.ok(name.startsWith(`${line} < `), name);
});
