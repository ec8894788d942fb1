/** Stops Go etcd with a goroutine dump, and follows the dump into the page and the pack. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EMBEDDED_TOXIPROXY } from "../../../src/harness/faults/network/proxy-program.ts";
import { dumpedMembers } from "../../../src/harness/model/events.ts";
import { failuresIn } from "../../../src/harness/model/outcome.ts";
import { goroutineExcerpt } from "../../../src/harness/report/run/goroutines.ts";
import { launchCluster } from "../../../src/harness/runtimes/process/launch.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { GO_ETCD } from "../../../src/harness/targets/go-etcd.ts";
import { findProgram } from "../../../src/harness/targets/resolve.ts";
import { RELEASES } from "../../support/etcd-tools.ts";
import { faultline } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { ETCD_TS } from "../cluster/programs.ts";
import { eventually, temporaryDirectory } from "../cluster/support.ts";

const ONE_MEMBER = { members: 1, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false };

for (const { title, server, skip } of RELEASES)
  test(`the dump of a paused ${title} is a planned exit, and shows its loops`, { skip }, async (t) => {
    const context = { environment: process.env, signal: t.signal, log: () => undefined };
    const target = await findProgram(GO_ETCD.parse(`etcd=${server}`), [GO_ETCD], context);
    const cluster = await launchCluster({ ...ONE_MEMBER, target, runDir: temporaryDirectory(t) });
    const exits = new Map();
    cluster.onExit(({ member, planned, crashed, hasDump }) => exits.set(member, { planned, crashed, hasDump }));
    cluster.dumpAtStop("n1");
    await cluster.pause("n1").finally(() => cluster.stop());
    deepEqual(exits.get("n1"), { planned: true, crashed: false, hasDump: true });
    const excerpt = await goroutineExcerpt(readFileSync(cluster.logFile("n1"), "utf8").split("\n"));
    match(excerpt, /etcdserver\.\(\*EtcdServer\)\.run {2}etcdserver\/server\.go:\d+/);
  });

test("no other server is sent SIGQUIT", async (t) => {
  const cluster = await launchCluster({ ...ONE_MEMBER, target: ETCD_TS, runDir: temporaryDirectory(t) });
  const isDumped = cluster.dumpAtStop("n1");
  await cluster.stop();
  equal(isDumped, false);
});

nightlyTest("only the member that hangs is dumped, which adds no failure", { skip: RELEASES[0].skip }, async (t) => {
  const out = temporaryDirectory(t);
  const plan = join(out, "plan.yaml");
  const phases = [{ name: "a", open: { ratePerSecond: 20 }, duration: "3s", mix: { put: 1 } }];
  writeFileSync(
    plan,
    JSON.stringify({
      name: "hung",
      seed: 1,
      target: "etcd",
      phases,
      checks: ["converged"],
      failOnLog: ["SIGQUIT|^goroutine"],
    }),
  );
  const running = faultline("run", plan, "--out", out);
  const folder = (): string => join(out, readdirSync(out).find((name) => name.includes("hung")) ?? "");
  const journal = (): string => join(folder(), "unfinished.jsonl");
  await eventually(() => existsSync(journal()) && readFileSync(journal(), "utf8").includes("phase-started"));
  const [, pid] = /"member":"n2","pid":(\d+)/.exec(readFileSync(journal(), "utf8"));
  process.kill(Number(pid), "SIGSTOP");
  const { code, stdout, stderr } = await running;
  // A stop from outside counts as a stall of the host, so only the dump could fail this run.
  equal(code, 3, stdout + stderr);
  deepEqual(dumpedMembers(readEvents(folder())), ["n2"]);
  doesNotMatch(readFileSync(join(folder(), "logs", "n1.log"), "utf8"), /SIGQUIT/);
  match(readFileSync(join(folder(), "report.html"), "utf8").split("</header>")[0], /<a href="logs\/n2\.log"/);
  equal((await faultline("check", folder())).code, 3);
  deepEqual(failuresIn(readVerdict(folder()).outcome.reasons), []);
  await faultline("pack", folder(), "--out", join(out, "pack.yaml"));
  match(readFileSync(join(out, "pack.yaml"), "utf8"), /goroutines:\n +n2: .*\(\*EtcdServer\)\.run/s);
});
