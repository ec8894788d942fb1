/** The ends that a suite prints for `bisect` are ones between which `bisect` finds a line. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readLaunchedTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { bisectEndsOf } from "../../../src/harness/targets/bisect-ends.ts";
import { lineageOf } from "../../../src/harness/targets/lineage.ts";
import { ScratchRepository } from "../../support/git.ts";
import { temporaryFolder } from "../../support/resources.ts";

const root = temporaryFolder();
const repository = new ScratchRepository(root);
const [pin, , bad] = ["1", "2", "3", "4"].map((text) => repository.commit(text, { "src/main.go": text }));
repository.git("tag", "v3.99.0", pin);
const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
const tested = (target: string, commit: string | null, dirty = false) => ({
  target,
  build: { version: "1", commit, dirty },
});

for (const [what, from, to] of [
  ["a branch that has moved on", tested(`ts@git:${root}#v3.99.0`, pin), tested(`ts@git:${root}#main`, bad)],
  ["a package and a checkout", tested("ts=last", pin), tested(`ts=${root}`, bad)],
  ["a release and a working tree", tested("etcd@3.99.0+failpoints", null), tested(`etcd@git:${root}+failpoints`, bad)],
  ["two binaries", tested("etcd=last/etcd", pin.slice(0, 7)), tested(`etcd=${root}/bin/etcd`, bad.slice(0, 7))],
] as const)
  test(`${what} are bisected between the commits that were tested`, async () => {
    const ends = await bisectEndsOf(from, to, context);
    const read = (text: string) => readLaunchedTarget(text, BUILT_IN.targets, "test");
    const { line } = await lineageOf(read(ends.good), read(ends.bad), context);
    assert.deepEqual([line[0].id, line.at(-1).id], [pin, bad]);
  });

test("there are no ends for uncommitted changes, an unknown or the same commit, or another store", async () => {
  const target = `ts=${root}`;
  for (const to of [
    tested(target, bad, true),
    tested(target, "f".repeat(40)),
    tested(target, pin),
    tested("etcd", bad),
  ])
    assert.equal(await bisectEndsOf(tested(target, pin), to, context), null);
});

test("two releases are the ends only if another release lies between them", async () => {
  const endsFor = (to) => bisectEndsOf(tested("etcd@3.5.9", null), tested(to, null), context);
  assert.deepEqual(await endsFor("etcd@3.5.11"), { good: "etcd@3.5.9", bad: "etcd@3.5.11" });
  assert.equal(await endsFor("etcd@3.5.10"), null);
  assert.equal(await endsFor("etcd@3.5.8"), null);
});
