/** Differences between constructed profiles, whose costs are known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { functionOf } from "../../../../src/harness/metrics/difference/functions.ts";
import {
  FLAME_LIMITS,
  type FlameFrame,
  profileDifference,
  type WeightedStack,
} from "../../../../src/harness/metrics/difference/profiles.ts";

/** Each call is "NAME FILE LINE", and the outermost comes first. A sample stands for 1 ns per request. */
function stack(samples: number, ...calls: readonly string[]): WeightedStack {
  const frames = calls.toReversed().map((call) => {
    const [name = "", file = "", line = "1"] = call.split(" ");
    return { name, file, line: Number(line) };
  });
  return { frames, samples, sampleNs: 1 };
}

function changes(a: readonly WeightedStack[], b: readonly WeightedStack[]): readonly unknown[] {
  return profileDifference({ a, b }).functions.map(({ name, aNs, bNs, caller }) => [name, bNs - aNs, caller]);
}

test("a planted function leads, although its time is in the standard library and other functions cost more", () => {
  const apply = "go.etcd.io/etcd/server/v3/etcdserver.apply /b/etcdserver/apply.go";
  const a = [stack(700, "runtime.mcall /go/runtime/asm.s"), stack(300, apply)];
  const planted = "go.etcd.io/etcd/server/v3/mvcc.audit /b/mvcc/audit.go";
  const b = [
    ...a,
    stack(100, apply, planted, "crypto/sha256.block /go/sha256/block.s"),
    stack(100, apply, planted, "runtime.mallocgc /go/runtime/malloc.go"),
  ];
  assert.deepEqual(changes(a, b), [["mvcc.audit", 200, "etcdserver.apply"]]);
  assert.deepEqual(changes(b, a), [["mvcc.audit", -200, "etcdserver.apply"]]);
  const { flame } = profileDifference({ a, b });
  assert.deepEqual([flame.aNs, flame.bNs, flame.callees[0]?.callees[0]?.name], [1000, 1200, "mvcc.audit"]);
});

test("a function is the same under another path, line, module version or generated name", () => {
  for (const [inA, inB] of [
    [
      "go.etcd.io/etcd/raft.(*node).run.func1 /a/raft/node.go 9",
      "go.etcd.io/raft/v3.(*node).run.func2 /b/v3@v3.6.0/run.go 70",
    ],
    ["slices.Sort[go.shape.*a/b.T] /a/slices/sort.go", "slices.Sort[...] /b/slices/sort.go"],
    ["sizeOf3 file:///a/src/wal/codec.ts 9", "sizeOf file:///b/dist/src/wal/codec.js 70"],
    ["_Table file:///a/src/wal/table.ts", "Table file:///b/src/wal/table.ts"],
    ["put file:///a/src/mvcc/store.ts", "put file:///b/src/storage/writes.ts"],
  ] as const)
    assert.deepEqual(changes([stack(500, inA)], [stack(500, inB)]), [], inA);
});

test("namesakes in different files stay apart, and a name keeps its own digits", () => {
  const profile = (inApi: number) => [stack(inApi, "put /src/api/kv.ts"), stack(600 - inApi, "put /src/service/kv.ts")];
  const { functions } = profileDifference({ a: profile(100), b: profile(500) });
  assert.deepEqual(
    functions.map(({ place }) => place),
    ["api/kv.ts:1", "service/kv.ts:1"],
  );
  for (const name of ["uint32", "readUtf8", "withV2", "serveHttp2"])
    assert.equal(functionOf({ name, file: "a.ts", line: 1 }).name, name);
});

test("the scheduler of two releases of Go is the same work", () => {
  const polling = (call: string) => [stack(500, "runtime.mcall /go/runtime/asm.s", `${call} /go/runtime/sys.s`)];
  assert.deepEqual(changes(polling("runtime.epollwait"), polling("internal/runtime/syscall.Syscall6")), []);
});

test("a function that only got another caller has not changed", () => {
  const { functions, flame } = profileDifference({
    a: [stack(500, "put a.ts")],
    b: [stack(500, "wrap a.ts", "put a.ts")],
  });
  const [wrap, before] = flame.callees;
  assert.deepEqual([functions, before?.isSignificant, wrap?.callees[0]?.isSignificant], [[], false, false]);
});

test("a change within the sampling error is not listed", () => {
  assert.deepEqual(changes([stack(100, "put a.ts")], [stack(160, "put a.ts")]), []);
  assert.deepEqual(changes([stack(100, "put a.ts")], [stack(170, "put a.ts")]), [["put", 70, null]]);
});

test("a flame graph is bounded in frames and depth, and keeps its total and its widest stack", () => {
  const deep = (samples: number, name: string) =>
    stack(samples, ...Array.from({ length: 100 }, (_, i) => `${name}_${i} a.ts`));
  const a = Array.from({ length: 50 }, (_, i) => deep(20, `f${i}`));
  const { flame } = profileDifference({ a, b: [...a, deep(200, "planted")] });
  const framesBelow = ({ callees }: FlameFrame): FlameFrame[] =>
    callees.flatMap((callee) => [callee, ...framesBelow(callee)]);
  assert.equal(flame.bNs, 1200);
  assert.equal(framesBelow(flame).length, FLAME_LIMITS.frames);
  assert.equal(framesBelow(flame).filter(({ name }) => name.startsWith("planted")).length, FLAME_LIMITS.depth);
});
