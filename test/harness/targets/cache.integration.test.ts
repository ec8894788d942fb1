/** The bounded cache: concurrent builds, eviction, and what killed processes leave behind. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { thisProcess } from "../../../src/harness/host/owner.ts";
import { cached, makeWorkFolder } from "../../../src/harness/targets/cache.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const SECTION = { name: "test", entriesMax: 2 };
/** An earlier process that had this one's ID. */
const ENDED = { ...thisProcess(), start: `${thisProcess().start}0` };
const IN_ANOTHER_CONTAINER = { pid: process.pid, start: ENDED.start, scope: "other" };

function setUp(t: TestContext) {
  const environment = { XDG_CACHE_HOME: temporaryDirectory(t) };
  const get = (key: string, content = key): Promise<string> =>
    cached(SECTION, [key], environment, async (folder) => writeFileSync(join(folder, "file"), content));
  return { environment, get };
}

/** Makes it look as if `owner` had last used the folder, some days ago. */
function backdate(folder: string, days: number, owner: object = ENDED): string {
  const claims = join(folder, ".claims");
  const claim = join(claims, readdirSync(claims)[0] as string);
  writeFileSync(claim, JSON.stringify(owner));
  const time = new Date(Date.now() - days * 86_400_000);
  for (const path of [claim, folder]) utimesSync(path, time, time);
  return folder;
}

test("concurrent builds of one entry all get the first that finished", async (t) => {
  const { get } = setUp(t);
  const [first, second] = await Promise.all([get("a", "first"), get("a", "second")]);
  assert.equal(readFileSync(join(second, "file"), "utf8"), "first");
  assert.equal(readdirSync(dirname(first)).length, 1);
});

test("the least recently used entries are evicted, unless a process may still use them", async (t) => {
  const { get } = setUp(t);
  const entries = await Promise.all(["reused", "unused", "running", "foreign", "forgotten"].map((key) => get(key)));
  const [reused = "", unused = "", running = "", foreign = "", forgotten = ""] = entries;
  backdate(reused, 2);
  backdate(unused, 1);
  backdate(running, 30, thisProcess());
  backdate(foreign, 6, IN_ANOTHER_CONTAINER);
  backdate(forgotten, 8, IN_ANOTHER_CONTAINER);
  await get("reused");
  await get("new");
  assert.deepEqual(entries.map(existsSync), [true, false, true, true, false]);
});

test("the remains of a killed build or eviction are removed, and a slow build is not", async (t) => {
  const { environment, get } = setUp(t);
  rmSync(join(await get("a", "half evicted"), ".claims"), { recursive: true });
  const killed = backdate(makeWorkFolder(SECTION, environment), 1);
  const slow = backdate(makeWorkFolder(SECTION, environment), 1, thisProcess());
  assert.equal(readFileSync(join(await get("a", "rebuilt"), "file"), "utf8"), "rebuilt");
  assert.deepEqual([killed, slow].map(existsSync), [false, true]);
});
