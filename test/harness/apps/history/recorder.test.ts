/** Reading an application's output: lines, limits, the current holder and the printed view. */

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { LineSplitter } from "../../../../src/harness/apps/history/lines.ts";
import { AppRecorder } from "../../../../src/harness/apps/history/recorder.ts";
import { type Listing, PrintedView, shortValue } from "../../../../src/harness/apps/history/view.ts";
import { INLINE, viewMatchOf } from "../../patterns/inline.ts";

test("lines are the same wherever the chunks end, also inside a character", () => {
  const bytes = Buffer.from("één\r\n\ntwo\nrest");
  for (let at = 0; at <= bytes.length; at++) {
    const splitter = new LineSplitter({ lineBytes: 100, bytesPerSecond: 1e6 });
    const lines = [bytes.subarray(0, at), bytes.subarray(at)].flatMap((chunk) => [...splitter.split(chunk, 0)]);
    deepEqual([...lines, splitter.rest()], ["één", "", "two", "rest"]);
  }
});

test("the tail of a discarded line is never taken for a line, and the next line is read", () => {
  const split = (...chunks: [string, number][]): unknown[] => {
    const splitter = new LineSplitter({ lineBytes: 10, bytesPerSecond: 300 });
    return chunks.flatMap(([text, seconds]) => [...splitter.split(Buffer.from(text), seconds * 1e9)]);
  };
  deepEqual(split(["this is not ", 0], ["leading\nnext\n", 0]), [null, "next"]);
  deepEqual(split(["a\nb\nc\nd\nnot ", 0], ["leading\nnext\n", 1]), ["a", "b", "c", null, "next"]);
  deepEqual(split(["a\nb\nc\nd\n", 0], ["next\n", 1]), ["a", "b", "c", null, "next"]);
});

test("the holder is the latest to acquire that is neither frozen nor gone", async () => {
  let nowNs = 0;
  const leads = { from: "^up", until: "^down", withinMs: 1, outputDelayMs: 0 };
  const recorder = new AppRecorder({ name: "w", leads }, { ...INLINE, nowNs: () => nowNs++ });
  const steps = [
    () => recorder.output("a", Buffer.from("up\u001b[2J\n")),
    () => recorder.output("b", Buffer.from("up\n")),
    () => recorder.output("a", Buffer.from("up\n")),
    () => recorder.add({ kind: "paused", instance: "b" }),
    () => recorder.output("a", Buffer.from("down\nup")),
    () => recorder.add({ kind: "exited", instance: "a", code: 1, signal: null, planned: false }),
    () => recorder.add({ kind: "resumed", instance: "b" }),
  ];
  const holders: (string | null)[] = [];
  for (const step of steps) {
    step();
    holders.push(await recorder.holder());
  }
  deepEqual(holders, ["a", "b", "b", "a", null, null, "b"]);
  equal((recorder.records[0] as { text: string }).text, "up [2J");
});

const VIEW = {
  prefix: "k",
  put: "^put (?<key>\\S+)(?: (?<value>.*))?",
  delete: "^del (?<key>.*)",
  snapshot: "^all ?(?<entries>.+)?",
  withinMs: 1,
};

function viewOf(...lines: string[]): PrintedView {
  const view = new PrintedView(VIEW, 3);
  for (const line of lines) view.read(viewMatchOf(VIEW, line), 0);
  return view;
}

function storeOf(entries: Record<string, string>): Listing {
  return new Map(Object.entries(entries).map(([key, value]) => [key, { value: shortValue(value), modRevision: 2 }]));
}

test("a view differs on missing, surplus and wrong keys, within its prefix", () => {
  const store = storeOf({ k1: "1", k2: "2" });
  deepEqual(viewOf("put k1 0", "put k1 1", "put k2", "put k3 3", "del k3", "put other 1").differing(store), []);
  deepEqual(viewOf("put k2 0", "put k3 3").differing(store), ["k1", "k2", "k3"]);
  deepEqual(viewOf("put k3 3", 'all {"k1":1,"k2":"2"}').differing(store), []);
  deepEqual(viewOf("put k1 1", "all", "put k2 2").differing(store), ["k1"]);
  const long = "x".repeat(500);
  deepEqual(viewOf(`put k1 ${long}a`, `put k2 ${long}a`).differing(storeOf({ k1: `${long}a`, k2: `${long}b` })), [
    "k2",
  ]);
});

test("a view with too many keys or an unreadable snapshot or value is incomplete until the next snapshot", () => {
  const full = ["put k1", "put k2", "put k3", "put k3"];
  deepEqual(
    [full, [...full, "put k4"], ["all {"], [...full, "put k4", "all"]].map((lines) => viewOf(...lines).isIncomplete),
    [false, true, true, false],
  );
  deepEqual(
    ["null", '{"a":1}', "9007199254740993"].map((value) => viewOf(`all {"k1":${value}}`).isIncomplete),
    [false, true, true],
  );
});
