/** What the comment of a pack says about the time before a failure. */
import assert from "node:assert/strict";
import { appendFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { packRun } from "../../../src/harness/reproduce/pack/pack.ts";
import { readCircumstances } from "../../../src/harness/run/pack/circumstances.ts";
import { readSamples, readVerdict, writeVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../cluster/support.ts";

type Entry = readonly [second: number, level: string, message: string];

const FAULT = { kind: "fault-injected", atNs: 1e9, fault: "f", members: ["n1"], description: "n1 is hit" };

/** The comment for a stored run with this log of n1, and with further events and fields of the verdict. */
async function comment(t: TestContext, log: readonly Entry[], events: readonly object[], fields = {}): Promise<string> {
  const run = temporaryDirectory(t);
  cpSync("test/harness/report/released-run", run, { recursive: true });
  const startedMs = Date.parse(readSamples(run).startedAt);
  const lines = log.map(([at, level, msg]) => JSON.stringify({ level, ts: new Date(startedMs + at * 1000), msg }));
  mkdirSync(join(run, "logs"), { recursive: true });
  writeFileSync(join(run, "logs/n1.log"), lines.join("\n"));
  for (const event of events) appendFileSync(join(run, "events.jsonl"), `${JSON.stringify(event)}\n`);
  writeVerdict(run, { ...readVerdict(run), ...fields });
  const text = await packRun(run, false, () => undefined);
  return text.slice(0, text.indexOf("\n\n"));
}

test("a crash has the last error of the process that crashed, and a later warning", async (t) => {
  const exit = { kind: "member-exited", atNs: 5e9, member: "n1", code: 2, signal: null, planned: false, crashed: true };
  const log: Entry[] = [
    [2, "error", "earlier"],
    [3, "error", "no space"],
    [4, "warn", "slow"],
    [6, "error", "later"],
  ];
  assert.match(await comment(t, log, [exit]), /logged error, at 3.000 s: .*no space\n.*warning, at 4.000 s: .*slow/);
  const restart = { kind: "member-started", atNs: 4.5e9, member: "n1", pid: 7 };
  assert.doesNotMatch(await comment(t, log, [restart, exit]), /last logged/);
});

test("a diverged member has the last snapshot that it had installed", async (t) => {
  const events = [{ kind: "restart", name: "a restart", startNs: 3e9, endNs: 3e9 }];
  const members = ["n1", "n2", "n3"].map((member) => ({
    member,
    state: "",
    isOdd: member === "n1",
    events,
    faults: 0,
  }));
  const divergence = { check: "hashes", text: "they differ", comparedNs: 5e9, members };
  const log = [1, 2, 6].map((at): Entry => [at, "info", "applied snapshot"]);
  assert.match(await comment(t, log, [], { divergence }), /:\n# +2.000 s +installing a snapshot.*\n.*a restart/);
});

test("a power loss is explained only if the run had one", async (t) => {
  assert.match(await comment(t, [], [{ ...FAULT, powerLoss: "at-once" }]), /A power loss here .* renames/);
  assert.doesNotMatch(await comment(t, [], [{ ...FAULT, powerLoss: "never" }]), /power loss/);
});

test("an outage has the last faults that began before it", async () => {
  const events = [1, 2, 3, 4, 5, 6].flatMap((at) => [
    { ...FAULT, atNs: at * 1e9 },
    { kind: "fault-healed", fault: "f", atNs: at * 1e9 + 5e8 },
  ]);
  const lines = (window?: object) =>
    readCircumstances("", { outcome: { reasons: [{ kind: "liveness", window }] } }, events, 0);
  assert.deepEqual(await lines({ startNs: 1.2e9 }), [
    "The faults before the liveness failure at 1.200 s:",
    "  1.000 s to 1.500 s  f: n1 is hit",
  ]);
  assert.match((await lines({ startNs: 0 })).join(), /^No fault/);
  assert.match((await lines()).join(), /^The last 4 of 6 faults in the run:, +3.000 s/);
});
