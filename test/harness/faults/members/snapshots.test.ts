/** Tests the detection of snapshot transfers in member logs, and the flags that provoke them. */

import assert from "node:assert/strict";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { ClusterMember } from "../../../../src/harness/cluster/cluster.ts";
import { watchSnapshots } from "../../../../src/harness/faults/members/snapshots.ts";
import { Triggers } from "../../../../src/harness/faults/triggers.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { CATCHUP_ENTRIES_FLAG, formatFlags } from "../../../../src/harness/targets/command-line.ts";
import { buildOf, ETCD_TS } from "../../cluster/programs.ts";
import { eventually, temporaryDirectory } from "../../cluster/support.ts";

/** The first two lines announce a transfer (etcd 3.4; later releases and etcd-ts). The other three must not match. */
const LINES = [
  "2026-01-01 10:00:00.000000 I | rafthttp: start to send database snapshot [index: 7, to a1]...\n",
  `{"level":"info","msg":"sending database snapshot","snapshot-index":7,"remote-peer-id":"a1"}\n`,
  `{"level":"info","msg":"sending database snapshot to client","total-bytes":20480}\n`,
  `{"level":"info","msg":"sent database snapshot"}\n`,
  `{"level":"info","msg":"failed to send database snapshot"}\n`,
];

test("a snapshot transfer in a member's log is recorded, and fires the snapshot trigger", async (t) => {
  const folder = temporaryDirectory(t);
  const logFile = (member: string): string => join(folder, `${member}.log`);
  const members = ["n1", "n2"].map((name) => ({ name }) as ClusterMember);
  for (const { name } of members) writeFileSync(logFile(name), "it starts\n");
  const events: RunEvent[] = [];
  const triggers = new Triggers();
  const end = new AbortController();
  const record = (event: RunEvent): void => {
    events.push(event);
    triggers.onEvent(event);
  };
  const watching = watchSnapshots({
    cluster: { members, spares: [], logFile, nameOfId: new Map([[0xa1n, "n3"]]) },
    nowNs: () => 5,
    record,
    signal: end.signal,
  });
  const fired = triggers.next("snapshot", end.signal);
  const [first = "", ...others] = LINES;
  appendFileSync(logFile("n2"), first.slice(0, 60));
  appendFileSync(logFile("n1"), others.join(""));
  assert.equal(await fired, "n3");
  appendFileSync(logFile("n2"), first.slice(60));
  await eventually(() => events.length === 2);
  end.abort();
  await watching;
  assert.deepEqual(
    events,
    ["n1", "n2"].map((member) => ({ atNs: 5, kind: "snapshot-sent", member, to: "n3" })),
  );
});

test("a transfer is still noticed after its log has been trimmed", async (t) => {
  const folder = temporaryDirectory(t);
  const logFile = (member: string): string => join(folder, `${member}.log`);
  const cluster = { members: [{ name: "n1" }, { name: "n2" }], spares: [], logFile };
  const events: RunEvent[] = [];
  const end = new AbortController();
  t.after(() => end.abort());
  writeFileSync(logFile("n1"), "it runs\n".repeat(100));
  void watchSnapshots({ cluster, nowNs: () => 5, record: (event) => events.push(event), signal: end.signal });
  writeFileSync(logFile("n1"), "it runs\n");
  // The event of n2 shows that both logs have been polled.
  appendFileSync(logFile("n2"), LINES[0]);
  await eventually(() => events.length === 1);
  appendFileSync(logFile("n1"), LINES[0]);
  await eventually(() => events.length === 2);
});

test("--snapshot-catchup-entries is passed only to builds that support it", () => {
  const flags = { "--snapshot-count": 3, [CATCHUP_ENTRIES_FLAG]: 4 };
  const few = ["--snapshot-count=3", "--snapshot-catchup-entries=4"];
  assert.deepEqual(formatFlags(ETCD_TS, flags), few);
  assert.deepEqual(formatFlags(buildOf("etcd@3.6.0"), flags), few);
  assert.deepEqual(formatFlags(buildOf("etcd@3.5.14"), flags), few);
  assert.deepEqual(formatFlags(buildOf("etcd@3.5.13"), flags), few.slice(0, 1));
});
