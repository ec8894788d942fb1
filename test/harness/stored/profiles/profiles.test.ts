/** Merges CPU profiles of both formats, and finds their top functions. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { topFunctions } from "../../../../src/harness/metrics/profiles.ts";
import type { MergedProfile } from "../../../../src/harness/model/profile.ts";
import { PprofProfile } from "../../../../src/harness/stored/profiles/pprof.ts";
import { V8_SAMPLES_MAX, V8Profile } from "../../../../src/harness/stored/profiles/v8.ts";
import { v8Profile } from "./v8-sample.ts";

/** Written by a run with `--profile` on etcd 3.4.23. Never regenerated. */
const GO_PROFILE = readFileSync("test/harness/stored/profiles/etcd-3.4.pprof");

/** Merges the parts, and reads the result back as a report would. */
function stored(create: () => MergedProfile, ...parts: readonly Uint8Array[]): MergedProfile {
  const [merged, read] = [create(), create()];
  for (const part of parts) merged.add(part);
  read.add(merged.encode());
  return read;
}

function top(profile: MergedProfile, count: number, samples: number): readonly string[] {
  return topFunctions([profile.stacks()], count).map(
    ({ frame, share }) => `${Math.round(share.self * samples)} ${Math.round(share.total * samples)} ${frame.name}`,
  );
}

test("a Go profile has the top functions that `go tool pprof -top -sample_index=samples` prints", () => {
  const twice = stored(() => new PprofProfile(), GO_PROFILE, GO_PROFILE);
  assert.deepEqual(top(twice, 6, 340), [
    "61 61 runtime/internal/syscall.Syscall6",
    "18 18 runtime.epollwait",
    "15 15 runtime.futex",
    "7 8 runtime.heapBitsSetType",
    "6 24 runtime.selectgo",
    "6 15 runtime.newobject",
  ]);
  assert.equal(
    twice.stacks().reduce((sum, { samples }) => sum + samples, 0),
    680,
  );
  assert.equal((twice.durationNs / 2e9).toFixed(2), "28.88");
});

test("V8 profiles merge by call stack; idle time, a pause and recursion do not count", () => {
  const first = v8Profile(["main parse", "(idle)", "main walk walk", "main walk"]);
  const second = v8Profile(["main walk walk", "main", "(idle)"], (i) => (i === 1 ? 5e6 : 1000));
  const merged = stored(() => new V8Profile(), first, second);
  assert.deepEqual(top(merged, 9, 5), ["3 3 walk", "1 5 main", "1 1 parse"]);
  assert.equal(merged.durationNs, 6e6);
});

test("each member has its own shares, and the order is that of all members together", () => {
  const stacks = [["a", "a", "a", "b"], ["b"], []].map((one) => stored(() => new V8Profile(), v8Profile(one)).stacks());
  assert.deepEqual(
    topFunctions(stacks, 2).map(({ frame, share, shares }) => [frame.name, share.self, shares.map(({ self }) => self)]),
    [
      ["a", 0.6, [0.75, 0, 0]],
      ["b", 0.4, [0.25, 1, 0]],
    ],
  );
});

test("a long V8 profile is thinned out evenly, and keeps its duration", () => {
  const [early, late] = ["early", "late"].map((name) => v8Profile(new Array(V8_SAMPLES_MAX / 2 + 1).fill(name)));
  const merged = new V8Profile();
  for (const part of [early, early, late]) merged.add(part as Uint8Array);
  assert.ok(merged.stacks().reduce((sum, { samples }) => sum + samples, 0) <= V8_SAMPLES_MAX);
  assert.deepEqual(top(merged, 2, 300), ["200 200 early", "100 100 late"]);
  assert.equal(Math.round(merged.durationNs / 1e9), 300);
});

test("a malformed profile is rejected, and adds nothing", () => {
  const orphan = Buffer.from('{"nodes":[],"samples":[7]}');
  for (const profile of [new V8Profile(), new PprofProfile()]) {
    for (const bytes of [Buffer.from("<html>"), orphan, gzipSync(""), GO_PROFILE.subarray(0, 5000)])
      assert.throws(() => profile.add(bytes));
    assert.deepEqual(profile.stacks(), []);
  }
});
