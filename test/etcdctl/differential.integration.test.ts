/** etcdctl-ts prints what Go's etcdctl 3.7 prints. differential/main.ts runs more commands. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { NEWEST_ETCDCTL } from "../support/etcd-tools.ts";
import { Cleanups } from "../support/owner.ts";
import { Pair } from "./differential/pair.ts";
import { INVALID_ESCAPES, quotingSteps } from "./differential/random.ts";
import { SESSION, SESSION_FLAGS } from "./differential/session.ts";

describe("compared with Go's etcdctl", { skip: NEWEST_ETCDCTL.skip }, () => {
  const cleanups = new Cleanups();
  let pair: Pair;
  before(async () => {
    pair = await Pair.start(cleanups, SESSION_FLAGS);
  });
  after(() => cleanups.run());

  for (const [title, steps] of Object.entries(SESSION)) test(title, () => pair.compare(steps));

  test("the session has both results, and a difference is detected", async () => {
    assert.ok(pair.counts.succeeded > 60 && pair.counts.failed > 25, JSON.stringify(pair.counts));
    // Each server grants another ID, which this step does not capture.
    await assert.rejects(pair.compare(["lease grant 600"]), assert.AssertionError);
  });
});

test("lines are split and unquoted as by Go's etcdctl", { skip: NEWEST_ETCDCTL.skip }, async (context) => {
  const pair = await Pair.start(context);
  const prng = new Prng(1);
  for (let i = 0; i < 5; i++) await pair.compare(quotingSteps(prng, 100));
  assert.deepEqual(pair.counts, { succeeded: 10, failed: 0 });
  for (const key of ["app/what's-new", "a\u3000z", '{"a":1}', '"\\xff"'])
    await pair.compare([
      { line: "txn", stdin: `\nput ${key} "\\200"\n\n\n` },
      { line: "watch -i", stdin: `watch ${key} --rev 1 -- false\n`, keepsInput: true },
      { line: "txn", stdin: `\ndel ${key} --prev-kv\n\n\n` },
    ]);
  for (const code of INVALID_ESCAPES)
    await pair.compare([{ line: "txn", stdin: `\nput k "${code}"\n\n\n`, compare: "exit" }]);
});
