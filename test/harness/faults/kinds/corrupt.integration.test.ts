/** Tests file corruption and the fault `corrupt`. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import type { MemberExit } from "../../../../src/harness/cluster/cluster.ts";
import { type Corruption, DAMAGES } from "../../../../src/harness/cluster/disk-faults.ts";
import { corruptFile } from "../../../../src/harness/cluster/disks/corrupt-file.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { begin, fakeCluster, killable } from "../support.ts";

const WAL = "member/wal/0000000000000002-0000000000000010.wal";
/** Data, a hole, data, and then preallocated space that is longer than one read. */
const CONTENT = Buffer.concat([
  Buffer.alloc(5000, 7),
  Buffer.alloc(9000),
  Buffer.alloc(100, 9),
  Buffer.alloc(1_500_000),
]);

function dataDir(t: TestContext, files: Readonly<Record<string, Buffer>>): string {
  const folder = temporaryFolder(t);
  for (const [path, bytes] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), bytes);
  }
  return folder;
}

test("every kind of damage changes the file, and only at the reported offset", async (t) => {
  const folder = dataDir(t, { [WAL]: CONTENT, "member/wal/0000000000000001-0000000000000001.wal": CONTENT });
  for (const damage of DAMAGES)
    for (let seed = 1; seed <= 8; seed++) {
      writeFileSync(join(folder, WAL), CONTENT);
      const { path, offset } = await corruptFile(folder, { file: "wal", damage }, new Prng(seed));
      const after = readFileSync(join(folder, WAL));
      assert.equal(path, WAL);
      assert.ok(offset < 14_100 && !after.equals(CONTENT));
      const expected = Buffer.from(damage === "truncate" ? CONTENT.subarray(0, offset) : CONTENT);
      if (damage === "zero-page") expected.fill(0, offset, offset + 4096);
      if (damage === "bit-flip") {
        assert.match((after.readUInt8(offset) ^ CONTENT.readUInt8(offset)).toString(2), /^10*$/);
        expected[offset] = after.readUInt8(offset);
      }
      assert.ok(after.equals(expected), `${damage}, seed ${seed}`);
    }
});

test("the snapshot is the newest .snap file, or else the database; a file without data is an error", async (t) => {
  const pathIn = async (files: Record<string, Buffer>) =>
    (await corruptFile(dataDir(t, files), { file: "snapshot", damage: "bit-flip" }, new Prng(1))).path;
  const [db, older, newer] = ["member/snap/db", "member/snap/02-0f.snap", "member/snap/02-10.snap"];
  assert.equal(await pathIn({ [db]: CONTENT, [older]: CONTENT, [newer]: CONTENT }), newer);
  assert.equal(await pathIn({ [db]: CONTENT }), db);
  await assert.rejects(pathIn({ [db]: Buffer.alloc(10) }), /^Error: member\/snap\/db /);
});

async function corruptible(t: TestContext) {
  const fake = await fakeCluster(t);
  const damaged: string[] = [];
  const listeners: ((exit: MemberExit) => void)[] = [];
  const cluster = Object.assign(killable(fake), {
    allowCrash: () => undefined,
    logFile: () => join(dataDir(t, {}), "none.log"),
    onExit: (listener: (exit: MemberExit) => void) => listeners.push(listener),
    disks: {
      async corrupt(member: string, { file }: Corruption) {
        assert.equal(cluster.members.find(({ name }) => name === member)?.pid, null);
        damaged.push(member);
        return { path: file, offset: 3 };
      },
    },
  });
  const exit = (member: string, code: number | null, signal: NodeJS.Signals | null) => {
    for (const listener of listeners) listener({ member, code, signal, planned: true, crashed: false });
  };
  return { cluster, claims: fake.claims, damaged, exit };
}

test("only the damaged member's own exit is a refusal, also after the fault has ended", async (t) => {
  const { cluster, claims, damaged, exit } = await corruptible(t);
  claims.servesLinearizable = true;
  const fault = begin({ kind: "corrupt", member: "leader", file: "database", damage: "bit-flip" }, cluster);
  assert.equal((await fault.effect).description, "leader n2 stopped, database: a bit flipped at byte 3");
  await fault.heal();
  assert.deepEqual(damaged, ["n2"]);
  exit("n1", 1, null);
  exit("n2", null, "SIGKILL");
  exit("n2", 0, null);
  assert.deepEqual(fault.refusals, []);
  exit("n2", 1, null);
  assert.deepEqual(fault.refusals, ["n2"]);
});

test("a WAL stays intact while the other members may lack its entries", async (t) => {
  const { cluster, damaged } = await corruptible(t);
  const interrupt = new AbortController();
  Object.assign(cluster, {
    async servesLinearizable(member: string) {
      interrupt.abort();
      return member === "n1";
    },
  });
  const fault = begin(
    { kind: "corrupt", member: "leader", file: "wal", damage: "truncate" },
    cluster,
    1,
    interrupt.signal,
  );
  await assert.rejects(fault.effect, /do not all hold the entries in the WAL of n2/);
  await fault.heal();
  assert.deepEqual(damaged, []);
  assert.ok(cluster.members.every(({ pid }) => pid !== null));
});
