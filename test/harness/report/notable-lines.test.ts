/** Tests which lines of a member's log an excerpt keeps, in the formats of Go etcd and etcd-ts. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { isRoutine, notableLines } from "../../../src/harness/report/run/notable-lines.ts";

const plain = (text: string): string => `2026-01-01 02:00:00.000001 ${text}`;
const json = (msg: string, fields: object = {}): string => JSON.stringify({ level: "info", ...fields, msg });

const ROUTINE = [
  plain("W | rafthttp: lost the TCP streaming connection with peer 1a (stream Message reader)"),
  plain("E | rafthttp: failed to read 1a on stream MsgApp v2 (context canceled)"),
  plain("I | rafthttp: stopping peer 1a..."),
  plain("I | etcdserver: recovering auth store..."),
  plain("I | etcdserver: finished removing old peers from network"),
  "raft2026/01/01 02:00:00 INFO: 2b [logterm: 2, index: 9] sent MsgVote request to 1a at term 3",
  json("started stream reader with remote peer"),
  json("restored lease store"),
  json("2b received MsgPreVoteResp from 1a at term 3"),
  json("established connection to peer", { peer: "1a" }),
  json("anything", { level: "debug" }),
];

const NOTABLE = [
  plain("I | etcdserver: applying snapshot at index 33..."),
  plain("I | rafthttp: peer 1a became inactive (message send to peer failed)"),
  plain("E | rafthttp: failed to read 1a on stream Message (proto: illegal tag 0)"),
  "raft2026/01/01 02:00:00 INFO: 2b became leader at term 3",
  json("applied snapshot"),
  json("received database snapshot"),
  json("added member"),
  json("failed to restore lease store", { error: "stopped remote peer" }),
  json("lost connection to peer"),
  "a line of another store",
];

/** The lines are a nanosecond apart, and by default the moment is just before the first. */
function excerpt(texts: readonly string[], max: number, atNs = -1): readonly string[] {
  const lines = texts.map((text, i) => ({ atNs: i, text }));
  return notableLines(lines, atNs, max).map(({ text }) => text);
}

test("only known messages are routine", () => {
  deepEqual([...ROUTINE, ...NOTABLE].filter(isRoutine), ROUTINE);
});

test("routine lines are left out before distant ones", () => {
  deepEqual(excerpt([...ROUTINE, ...NOTABLE], 15), NOTABLE);
  deepEqual(excerpt([...ROUTINE, ...NOTABLE], 3), NOTABLE.slice(0, 3));
});

test("a routine line stays if all lines fit, if there are no others, or if it is the last before the moment", () => {
  const all = [...NOTABLE, ...ROUTINE];
  deepEqual(excerpt(all, all.length), all);
  deepEqual(excerpt(ROUTINE, 3), ROUTINE.slice(0, 3));
  deepEqual(excerpt(all, 2, all.length), [NOTABLE.at(-1), ROUTINE.at(-1)]);
});

test("a flood of slow requests or of one message does not hide a snapshot", () => {
  for (const lineOf of [
    (key: string) => plain(`W | etcdserver: read-only range request "key:${key}" took too long (1.5s) to execute`),
    (key: string) => json("apply request took too long", { key }),
    (key: string) => json("request stats", { key }),
    (_: string, index: number) => json("saved snapshot", { index }),
  ]) {
    const flood = [..."uvwxyz"].map(lineOf);
    deepEqual(excerpt([...flood, json("applied snapshot")], 4), [...flood.slice(0, 2), json("applied snapshot")]);
  }
});
