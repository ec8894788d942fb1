/** A follower whose WAL has lost entries that it acknowledged stops, and never commits others in their place. */
import assert from "node:assert/strict";
import { cpSync, renameSync, rmSync } from "node:fs";
import { test } from "node:test";
import type { LogIndex } from "../../../src/base/ids.ts";
import { LostEntriesError } from "../../../src/etcd/raft/follower.ts";
import { clientOf } from "../../client/member.ts";
import { eventually, type ServerProcess } from "../../support/etcd-server.ts";
import { startThree } from "../../support/three-members.ts";
import { entry, RaftFixture } from "./fixture.ts";

function heartbeat(raft: RaftFixture, term: number, commit: number): void {
  raft.receive(2, term, { kind: "heartbeat", commit: commit as LogIndex, readRound: 0 });
}

test("a heartbeat that commits beyond the log reveals the loss", () => {
  assert.throws(() => heartbeat(new RaftFixture({ log: [1, 1] }), 1, 3), LostEntriesError);
});

test("old entries exposed by the lost tail are not committed, and the next append reveals the loss", () => {
  // The leader of term 2 has entries of terms [1, 2, 2], which this member had acknowledged before losing them.
  const raft = new RaftFixture({ log: [1, 1, 1, 1], commit: 1 });
  heartbeat(raft, 2, 3);
  assert.equal(raft.core.status.committed, 1);
  assert.throws(() => raft.append(2, 2, [3, 2], [entry(4, 2)], 3), LostEntriesError);
});

test("a restarted follower with an intact log commits by heartbeat what is known to match", () => {
  const current = new RaftFixture({ log: [1, 2, 2] });
  heartbeat(current, 2, 3);
  assert.equal(current.core.status.committed, 3);

  const catchingUp = new RaftFixture({ log: [1, 1, 1, 1], term: 2 });
  heartbeat(catchingUp, 2, 2);
  catchingUp.append(2, 2, [4, 2], []);
  catchingUp.append(2, 2, [2, 1], [entry(3, 1)]);
  heartbeat(catchingUp, 2, 3);
  assert.equal(catchingUp.core.status.committed, 3);
});

test("what one leader has seen acknowledged says nothing about the next one's log", () => {
  const raft = new RaftFixture({ log: [1, 1, 1] });
  raft.append(2, 2, [3, 1], []);
  heartbeat(raft, 3, 2);
  assert.equal(raft.core.status.committed, 0);
});

test("a member that starts on an older copy of its data directory exits with one line", async (context) => {
  // A new leader would not know what was acknowledged, so a long timeout prevents accidental elections.
  const servers = await startThree(context, "etcd-ts", ["--election-timeout=5000"]);
  const client = clientOf(servers.map(({ endpoint }) => endpoint));
  context.after(() => client.close());
  const roles = await Promise.all(servers.map(async ({ clientUrl }) => (await fetch(`${clientUrl}/metrics`)).text()));
  const follower = servers[roles.findIndex((text) => /^etcd_server_is_leader 0$/m.test(text))] as ServerProcess;
  const [data, older] = [follower.dataDirectory, `${follower.dataDirectory}.older`];
  await follower.kill("SIGTERM");
  cpSync(data, older, { recursive: true });
  await client.kv.put({ key: "k", value: "v" });
  follower.start();
  await follower.ready();
  await follower.kill("SIGTERM");
  rmSync(data, { recursive: true });
  renameSync(older, data);
  follower.start();
  await eventually(() => follower.unexpectedExit !== null, "the member exits");
  assert.equal(await follower.exited(), 69);
  assert.match(
    follower.log,
    /\netcd-ts: the data in \S+ cannot be used: wal: the end of the log is lost: this member acknowledged entry \d+ .* replace this member .*\n$/,
  );
});
