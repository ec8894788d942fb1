/** The grouping of deliveries for the metrics. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { forEachFanOut } from "../../../src/harness/metrics/fan-outs.ts";

function withContents(count: number): WatchEvents {
  const events = new WatchEvents();
  for (let revision = 0; revision < count; revision++)
    events.contents.add({ kind: "put", key: "k", value: "0", revision, version: 1 });
  return events;
}

test("the deliveries of an event form one group, although each response has several events", () => {
  const events = withContents(3);
  for (let watcher = 0; watcher < 100; watcher++)
    for (const content of [0, 1, 2]) events.deliver(content, watcher, 0, watcher);
  const groups: number[][] = [];
  forEachFanOut(events, 2, ({ row, timesNs, toFirstWatchers }) => groups.push([row, timesNs.length, toFirstWatchers]));
  assert.deepEqual(
    groups,
    [0, 1, 2].map((row) => [row, 100, 2]),
  );
});

test("every delivery is in one group of its event and member, whose times ascend", () => {
  const prng = new Prng(1);
  const events = withContents(3000);
  const expected: string[] = [];
  for (let row = 0; row < 70_000; row++) {
    const content = prng.below(3000);
    const member = prng.below(2);
    const atNs = row + prng.below(5000);
    events.deliver(content, 0, member, atNs);
    expected.push(`${content} ${member} ${atNs}`);
  }
  const visited: string[] = [];
  forEachFanOut(events, 0, ({ row, timesNs }) => {
    assert.ok(timesNs.every((ns, at) => ns >= (timesNs[at - 1] ?? 0)));
    for (const ns of timesNs) visited.push(`${events.content.get(row)} ${events.member.get(row)} ${ns}`);
  });
  assert.ok(visited.sort().join() === expected.sort().join());
});
