/** Tests a running cluster's target file on one etcd-ts member: commands that work, do nothing, or fail. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { connectDisposable } from "../../../src/harness/cluster/commanded-cluster.ts";
import { proxyProgram } from "../../../src/harness/faults/network/proxy-program.ts";
import type { ExternalFileTarget } from "../../../src/harness/model/plan.ts";
import { launchCluster } from "../../../src/harness/runtimes/process/launch.ts";
import { TARGET_FILE } from "../../../src/harness/targets/file/kind.ts";
import { ETCD_TS } from "./programs.ts";
import { temporaryDirectory } from "./support.ts";

test("commands act on the member, a failed one hides its arguments, and what is left undone is named", async (t) => {
  const runDir = temporaryDirectory(t, () => launched.stop());
  const proxy = proxyProgram("embedded", process.env);
  const launched = await launchCluster({ members: 1, runDir, target: ETCD_TS, seed: 1, keepData: false, proxy });
  const { pid, directClientEndpoint: endpoint } = launched.members[0] as (typeof launched.members)[number];
  const file = join(runDir, "lab.json");
  const signal = (name: string): readonly string[] => [
    "sh",
    "-c",
    `kill -s ${name} ${pid} && echo "$0"`,
    "{name}@{host}",
  ];
  const failing = ["sh", "-c", "echo denied >&2; exit 1", "password"];
  const commands = { pause: signal("STOP"), resume: signal("CONT"), isolate: ["true"], rejoin: failing };
  writeFileSync(file, JSON.stringify({ name: "lab", disposable: true, members: [{ endpoint }], commands }));
  const notes: string[] = [];
  const cluster = await connectDisposable(TARGET_FILE.parse?.(file) as ExternalFileTarget, join(runDir, "lab"), {
    endpoints: [endpoint],
    tls: {},
    keyPrefix: "run/",
    prng: new Prng(1),
    log: (note) => notes.push(note),
  });
  t.after(() => cluster.stop());
  const { launched: commanded } = cluster;
  assert.ok(commanded?.isolator !== undefined);

  await commanded.isolator.isolate("n1");
  assert.equal(await commanded.isolator.isCutOff("n1"), false, "a command without an effect is no proof");
  await assert.rejects(commanded.isolator.rejoin("n1"), { message: "the rejoin command of n1 exited with 1: denied" });
  await launched.pause("n1");
  const pausing = commanded.pause("n1");
  assert.ok(await commanded.isPaused("n1"));
  assert.doesNotMatch(readFileSync(commanded.logFile("n1"), "utf8"), / pause\n/, "earlier silence is no proof");
  await launched.resume("n1");
  await pausing;
  assert.ok(await launched.isPaused("n1"));
  assert.equal(await commanded.isolator.isCutOff("n1"), false, "a paused member proves no isolation");
  await cluster.stop();
  assert.equal(await launched.isPaused("n1"), false);
  assert.match(readFileSync(commanded.logFile("n1"), "utf8"), / pause\nn1@127\.0\.0\.1\n/);
  assert.equal(notes[0], "n1 was not restored: run the rejoin command of the target file for it");
});
