/** `faultline bench read-modes` with a user's plan, through the whole command and on any host. */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { differenceTexts } from "../../../../src/harness/bench/read-modes/plan-use.ts";
import { readTables } from "../../../../src/harness/run/evaluate/read-tables.ts";
import { historyOf } from "../../../../src/harness/stored/run-files.ts";
import { Faultline, Workspace } from "../../../support/faultline.ts";

/** It has neither gets nor writes, and none of its watchers gets an event. */
const PLAN = `
name: lists
members: 1
keys: { count: 40, perRange: 5 }
clients: { deadline: 5s, watchersPerMember: 3, watchedKeys: 2, watchFrom: 1000000 }
phases:
  - { name: day, open: { ratePerSecond: 200 }, duration: 1s, mix: { range: 1 } }
`;

function start(t: TestContext, ...args: readonly string[]): Faultline {
  const place = new Workspace(PLAN);
  const { plan, reports } = place;
  const command = new Faultline(["bench", "read-modes", plan, "--rate", "200", "--json", "--out", reports, ...args]);
  t.after(async () => {
    command.process.kill("SIGINT");
    await command.ended;
    place.remove();
  });
  return command;
}

describe("bench read-modes with a plan", { concurrency: true }, () => {
  test("lists and watches are measured beside the plan's watchers, and the changes are named first", async (t) => {
    const { stdout, stderr } = await start(t, "--budget", "15s").ended;
    const { clusters, load, plan, runs } = JSON.parse(stdout);
    const [{ linearizable, serializable, lists, watch }] = clusters[0].byRole;
    for (const service of [linearizable, serializable, lists.linearizable, lists.serializable, watch])
      assert.ok(service.p50Ns > 0, stdout);
    assert.ok(lists.serializable.successes > 3 * serializable.successes, stdout);
    assert.equal(watch.answered, 1);
    assert.deepEqual(
      [load.writePercent, load.watchersPerMember, plan.differences.map(({ kind }) => kind)],
      [5, 3, ["mix", "preload"]],
    );
    for (const text of differenceTexts(plan)) assert.ok(stderr.split("1 of 1: ")[0].includes(text), stderr);
    const { header } = await readTables(historyOf(dirname(runs[0].report)), []);
    assert.equal(header.watchers, 4);
  });

  test("a topology is the only network, unless --delays asks for more", async (t) => {
    const sites = ["--set", "members=2", "--set", "topology={ sites: [a, b], rtt: 2ms }"];
    for (const [more, clusters] of [
      [[], 1],
      [["--delays", "0,5"], 3],
    ]) {
      const command = start(t, ...sites, ...more);
      await command.waitForStderr(/1 of \d+: /);
      command.process.kill("SIGINT");
      const { stdout, stderr } = await command.ended;
      assert.ok(stderr.includes(`1 of ${clusters}: `), stderr);
      assert.equal(JSON.parse(stdout).command.includes("--delays"), more.length > 0);
    }
  });
});
