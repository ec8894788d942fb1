/** The cases of flaws.e2e.test.ts that must wait for a timeout, and so run nightly. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "../../support/etcd-server.ts";
import { type CommandResult, faultline } from "../../support/faultline.ts";
import { runOnFlawed, SERVER, workspaceOf } from "./runs.ts";

function assertResult({ code, stdout, stderr }: CommandResult, expected: number, text: RegExp): void {
  assert.equal(code, expected, stderr + stdout);
  assert.ok(text.test(stdout.replaceAll(/\s+/g, " ")), `expected ${text} in:\n${stderr}${stdout}`);
}

test("a compaction that takes effect but never responds fails the run", async (t) => {
  const workspace = workspaceOf(t, 20, { members: 1, faults: [{ compact: { keep: 0 } }] });
  assertResult(await runOnFlawed(workspace, "hanging-compaction"), 1, /Compact failed 3 times/);
});

test("the compaction of `fall-behind` gets a verdict too", async (t) => {
  const workspace = workspaceOf(t, 8, {
    faults: [{ "fall-behind": { member: "follower" }, at: "5s", duration: "1s" }],
  });
  assertResult(await runOnFlawed(workspace, "failing-compaction"), 1, /Compact failed 3 times/);
});

test("a leadership transfer that hangs fails the run", async (t) => {
  const workspace = workspaceOf(t, 15, { members: 2, faults: [{ "move-leader": {} }] });
  assertResult(await runOnFlawed(workspace, "hanging-transfer"), 1, /MoveLeader failed 3 times/);
});

test("a task that is mostly refused draws a warning", async (t) => {
  const workspace = workspaceOf(t, 4, { members: 1, faults: [{ defragment: { every: "100ms" } }] });
  assertResult(
    await runOnFlawed(workspace, "refused-defragment"),
    0,
    /refused or failed \d+ of \d+ attempts; last error: busy/,
  );
});

test("a full store that refuses conditional deletes fails the run", async (t) => {
  const faults = [{ quota: { megabytes: 4 }, at: "500ms", duration: "8s" }];
  const workspace = workspaceOf(t, 10, { members: 1, faults }, { put: 1, remove: 1 });
  assertResult(await runOnFlawed(workspace, "full-refuses-transactions"), 1, /of remove requests failed/);
});

test("a member that ignores SIGTERM draws a warning", async (t) => {
  const workspace = workspaceOf(t, 18, { faults: [{ stop: { member: "follower" }, at: "1s", duration: "1s" }] });
  const warning = /had not exited 15(\.0)? s after its stop signal, so faultline killed it/;
  assertResult(await runOnFlawed(workspace, "ignores-sigterm"), 0, warning);
  assertResult(await faultline("check", workspace.runs()[0]), 0, warning);
});

test("a crash of a member that has served on damaged data draws a warning with its time and signature", async (t) => {
  const corrupt = { member: "follower", file: "database", damage: "bit-flip" };
  const workspace = workspaceOf(t, 16, { faults: [{ corrupt, at: "1s", duration: "1s" }] });
  const warning =
    /started on damaged data, and crashed [\d.]+ s later: internal error: TypeError: unrelated to the damage/;
  assertResult(await runOnFlawed(workspace, "crashes-after-restart"), 0, warning);
});

test("a running cluster's slow failover is held to the election timeout that its target file states", async (t) => {
  const workspace = workspaceOf(t, 20, {
    clients: { deadline: "1s" },
    faults: [{ pause: { member: "leader" }, at: "1s", duration: "17s" }],
  });
  const ports = await freePorts(t, 6);
  const members = [0, 1, 2].map((i) => ({
    name: `n${i + 1}`,
    client: `http://127.0.0.1:${ports[i]}`,
    peer: `http://127.0.0.1:${ports[i + 3]}`,
  }));
  const servers = members.map(({ name, client, peer }) => {
    const flags = [
      `--name=${name}`,
      `--data-dir=${join(workspace.folder, name)}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=${members.map((member) => `${member.name}=${member.peer}`).join()}`,
      "--election-timeout=20000",
    ];
    const server = spawn(process.execPath, [SERVER, ...flags], { stdio: "ignore" });
    writeFileSync(join(workspace.folder, `${name}.pid`), String(server.pid));
    return server;
  });
  const exits = servers.map((server) => once(server, "exit"));
  const signal = (name: string): string[] => ["sh", "-c", `kill -s ${name} $(cat "$0")`, "{dir}/{name}.pid"];
  const runWith = (availability?: object): Promise<CommandResult> => {
    const target = join(workspace.folder, "lab.json");
    const commands = { pause: signal("STOP"), resume: signal("CONT") };
    const endpoints = members.map(({ client }) => ({ endpoint: client }));
    writeFileSync(
      target,
      JSON.stringify({ name: "lab", disposable: true, members: endpoints, commands, availability }),
    );
    return workspace.run("--target", target, "--disposable", "lab").ended;
  };
  try {
    for (const { name, client } of members)
      await eventually(
        async () => (await fetch(`${client}/health`).catch(() => null))?.ok,
        `${name} is healthy`,
        120_000,
      );
    assertResult(await runWith(), 3, /availability\.electionTimeout.* assumed 1\.0 s/);
    assertResult(await runWith({ electionTimeout: "20s" }), 0, /PASS/);
    assertResult(await faultline("check", workspace.runs()[1]), 0, /PASS/);
  } finally {
    for (const server of servers) server.kill("SIGKILL");
    await Promise.all(exits);
  }
});
