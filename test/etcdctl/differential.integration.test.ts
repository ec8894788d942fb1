/** etcdctl-ts prints what Go's etcdctl 3.7 prints. differential/main.ts runs more commands. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { NEWEST_ETCDCTL } from "../support/etcd-tools.ts";
import { Cleanups } from "../support/owner.ts";
import { Pair } from "./differential/pair.ts";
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
    await assert.rejects(pair.compare([{ line: "member list -w table", environment: { ETCDCTL_COMPAT: "3.4" } }]));
  });
});
