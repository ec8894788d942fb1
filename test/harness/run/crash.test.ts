/** Tests how a run records the exits of members. */
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { evidenceOfLogs } from "../../../src/harness/checks/logs.ts";
import type { MemberExit } from "../../../src/harness/cluster/cluster.ts";
import { memberLogFile } from "../../../src/harness/cluster/paths.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { PatternThread } from "../../../src/harness/patterns/thread.ts";
import { Journal } from "../../../src/harness/run/journal.ts";
import { launchMembers } from "../../../src/harness/run/launch/launch.ts";
import type { Runtime } from "../../../src/harness/run/launch/model.ts";
import { crashSignature } from "../../../src/harness/targets/crash-signature.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const builds = { others: new Map() };

test("a crashed member is recorded with its crash signature, and a killed member without one", async (t) => {
  const folder = temporaryDirectory(t);
  const log = memberLogFile(folder, "n1");
  mkdirSync(dirname(log), { recursive: true });
  writeFileSync(log, "panic: out of room\n\ngoroutine 1 [running]:\nmain.main()\n");
  let exit: (exit: MemberExit) => void = () => assert.fail("no exit listener was registered");
  const cluster = {
    members: [{ name: "n1", pid: 7 }],
    spares: [],
    builds: { initial: { crashSignature } },
    onStart: () => undefined,
    onExit: (listener: typeof exit) => (exit = listener),
  };
  const runtime = { label: "etcd", builds, launch: async () => ({ cluster, machine: {}, place: "here" }) };
  const logged: string[] = [];
  const journal = new Journal({ log: (text) => logged.push(text), status: () => undefined, end: () => undefined });
  const plan = { target: { kind: "etcd" }, clients: {} } as Plan;
  const { logs } = await launchMembers(runtime as unknown as Runtime, plan, folder, new Prng(1), t.signal, journal);
  await logs?.finish();
  exit({ member: "n1", code: 2, signal: null, planned: false, crashed: true });
  exit({ member: "n1", code: null, signal: "SIGKILL", planned: false, crashed: false });
  appendFileSync(log, "WARNING: DATA RACE\n==================\n");
  exit({ member: "n1", code: 66, signal: null, planned: false, crashed: true });
  const exits = journal.events.filter((event) => event.kind === "member-exited");
  assert.deepEqual(
    exits.map(({ reason }) => reason),
    ["out of room", undefined, "data race"],
  );
  assert.equal(logged[0], "n1 exited with code 2: crashed (out of room)");
});

test("a missing log is a doubt for every process that has started, and for no other", async (t) => {
  const listeners: ((member: string, pid: number) => void)[] = [];
  const cluster = {
    members: [{ name: "n1", pid: 7 }],
    spares: ["n2", "n3"].map((name) => ({ name, pid: null })),
    onStart: (listener: (typeof listeners)[number]) => listeners.push(listener),
    onExit: () => undefined,
  };
  const runtime = { builds, launch: async () => ({ cluster }) } as unknown as Runtime;
  const journal = new Journal({ log() {}, status() {}, end() {} });
  const plan = { target: { kind: "etcd" }, clients: {} } as Plan;
  const { logs } = await launchMembers(runtime, plan, temporaryDirectory(t), new Prng(1), t.signal, journal);
  for (const listener of listeners) listener("n2", 8);
  await logs?.finish();
  assert.deepEqual(
    journal.events.filter((event) => event.kind === "log-unchecked").map(({ reason }) => reason.split(":")[0]),
    ["n1's log cannot be read (ENOENT", "n2's log cannot be read (ENOENT"],
  );
});

test("a log whose copy has failed is a doubt", async (t) => {
  const members = [{ name: "n1", pid: null }];
  const cluster = { members, spares: [], onStart() {}, onExit() {}, whyLogIncomplete: () => "reset" };
  const runtime = { builds, launch: async () => ({ cluster }) } as unknown as Runtime;
  const journal = new Journal({ log() {}, status() {}, end() {} });
  const plan = { target: { kind: "etcd" }, clients: {} } as Plan;
  const { logs } = await launchMembers(runtime, plan, temporaryDirectory(t), new Prng(1), t.signal, journal);
  await logs?.finish();
  assert.deepEqual(
    journal.events.map(({ kind, reason }) => [kind, reason]),
    [["log-unchecked", "n1's log could not be copied (reset)"]],
  );
});

test("an empty log is a doubt for the last role and for those with peers or an election, and else a warning", async (t) => {
  const folder = temporaryDirectory(t);
  const described = {
    bucket: {},
    primary: { hasLeader: true, hasLeaderProbe: true },
    ring: { hasPeers: true },
    elected: { hasLeader: true },
    server: {},
  };
  const roles = new Map();
  for (const [name, role] of Object.entries(described)) {
    const members = [{ name: `${name}-n1`, pid: 7 }];
    roles.set(name, { roles, members, spares: [], builds: { initial: { role } }, onStart() {}, onExit() {} });
    mkdirSync(dirname(memberLogFile(folder, name)), { recursive: true });
    writeFileSync(memberLogFile(folder, `${name}-n1`), "");
  }
  t.mock.method(PatternThread.prototype, "start", () => undefined);
  t.mock.method(PatternThread.prototype, "search", async () => []);
  const runtime = { builds, launch: async () => ({ cluster: roles.get("server") }) } as unknown as Runtime;
  const journal = new Journal({ log() {}, status() {}, end() {} });
  const plan = { target: { kind: "etcd" }, clients: {}, failOnLog: ["BUG"] } as Plan;
  const { logs } = await launchMembers(runtime, plan, folder, new Prng(1), t.signal, journal);
  await logs?.finish();
  assert.deepEqual(
    evidenceOfLogs("store", journal.events).map(({ kind, summary }) => [kind, ...summary.match(/\w+-n1/g)]),
    [
      ["inconclusive", "ring-n1", "elected-n1", "server-n1"],
      ["warning", "bucket-n1"],
      ["warning", "primary-n1"],
    ],
  );
});
