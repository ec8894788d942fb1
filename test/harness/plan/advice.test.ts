/** Likely mistakes in plans, suites, target files and targets get a message that names the cause and the remedy. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { whyNotTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { parseTargetFile } from "../../../src/harness/targets/file/parse.ts";

const LOAD = "open: { ratePerSecond: 300 }, mix: { put: 1 }";
const parse = (text: string) => parsePlan(text, "p.yaml", () => 1, BUILT_IN);
const plan = (phase: string, top = "") => parse(`name: p\n${top}\nphases: [{ name: a, duration: 4s, ${phase} }]`);
const withFault = (fault: string, members = 3) => plan(LOAD, `members: ${members}\nfaults: [{ phase: a, ${fault} }]`);

test("an unknown key gets the key that was meant, the place where it belongs, or else the valid keys", () => {
  for (const [parsing, message] of [
    [() => plan(LOAD, "nodes: 5"), /nodes: unknown setting; did you mean members\?$/],
    [() => plan("open: { qps: 1 }, mix: { put: 1 }"), /qps: unknown setting; did you mean ratePerSecond\?$/],
    [() => plan("closed: { concurrency: 1 }, mix: { get: 3 }"), /did you mean get-linearizable or get-serializable/],
    [() => plan(`${LOAD}, rate: 300`), /rate: unknown setting; it belongs under phases\.open as ratePerSecond$/],
    [() => plan(`${LOAD}, faults: []`), /phases\.0\.faults: unknown setting; it belongs at the top level$/],
    [() => plan(LOAD, "valueBytes: 100"), /valueBytes: unknown setting; it belongs under keys$/],
    [() => withFault("kill: { member: n1, at: 1s }"), /kill\.at: unknown setting; it belongs under faults$/],
    [() => withFault("kill: {}, member: n1"), /0\.member: unknown setting; it belongs under faults\.kill$/],
    [() => plan(LOAD, "keys: { colour: red }"), /colour: unknown setting; the settings here are prefix, count, /],
    [() => plan(LOAD, "keys: { constructor: 1 }"), /constructor: unknown setting; the settings here are prefix, /],
  ] as const)
    assert.throws(parsing, { name: "PlanError", message });
});

test("a value in the place of a map gets the key that takes it, or else the map's keys", () => {
  assert.throws(() => withFault("partition: leader"), /got "leader"; did you mean \{ isolate: leader \}\?$/);
  assert.throws(() => plan("open: 300, mix: { put: 1 }"), /got 300; did you mean \{ ratePerSecond: 300 \}\?$/);
  assert.throws(() => withFault("latency: 50ms"), /got "50ms"; its settings are between, member, /);
});

test("a rate may be 0 at one end of a ramp, but not throughout", () => {
  const loopOf = (open: string) => plan(`open: { ${open} }, mix: { put: 1 }`).phases[0]?.loop;
  assert.deepEqual(loopOf("ratePerSecond: 0, to: 5"), { kind: "open", ratePerSecond: 0, to: 5, arrivals: "poisson" });
  assert.deepEqual(loopOf("ratePerSecond: 5, to: 0"), { kind: "open", ratePerSecond: 5, to: 0, arrivals: "poisson" });
  for (const open of ["ratePerSecond: 0", "ratePerSecond: 0, to: 0"])
    assert.throws(() => loopOf(open), /ratePerSecond: must be above 0, unless `to` is$/);
});

test("a pause needs only the member that it names", () => {
  assert.equal(withFault("pause: { member: leader }", 1).faults[0]?.name, "pause-leader");
  assert.equal(withFault("pause: { member: follower }", 2).faults[0]?.name, "pause-follower");
  assert.throws(() => withFault("pause: { member: follower }", 1), /needs at least 2 members$/);
});

test("a file of another kind gets one line that says how to use it", async () => {
  const shipped = (name: string): string => readFileSync(`workloads/${name}.yaml`, "utf8");
  assert.throws(() => parse(shipped("nightly")), {
    message: "p.yaml: a suite, not a plan; run it with `faultline suite`",
  });
  assert.throws(() => parse(shipped("targets/kine")), /: a target file, not a plan; pass it to --target$/);
  assert.throws(() => parseTargetFile(shipped("short"), "t.yaml"), /: a plan, not a target file; /);
  await assert.rejects(
    loadSuite("quickstart", { registry: BUILT_IN }),
    /quickstart\.yaml: a plan, not a suite; run it with `faultline run`$/,
  );
  assert.throws(() => plan(LOAD, "budget: 5m"), /budget: unknown setting/);
});

test("a // comment in JSON is named wherever it stands, and never becomes an argument", () => {
  const json =
    '{\n\t"name": "s",A\n\t"roles": [{ "name": "s", "count": 1B\n, "command": ["s",C\n"{client}", "a // b"D\n] }]\n}';
  const withText = (place: string, text: string): string => json.replace(place, text).replaceAll(/[A-D]/g, "");
  assert.deepEqual(parseTargetFile(withText("A", " # why"), "t.json").roles[0]?.command, ["s", "{client}", "a // b"]);
  for (const comment of ["// why", "// note: why", "/* why */"]) {
    const expectAt = (text: string, line: number): void =>
      assert.throws(() => parseTargetFile(text, "t.json"), {
        message: RegExp(`^t\\.json:${line}:\\d+ JSON has no comments`),
      });
    expectAt(`${comment}\n${withText("A", "")}`, 1);
    for (const [index, place] of [..."ABCD"].entries()) expectAt(withText(place, ` ${comment}`), index + 2);
  }
});

test("an invalid target gets the form that was meant, or its fault", () => {
  for (const [text, ending] of [
    ["etcd@3.6", "lacks the patch version, as in etcd@3.6.0"],
    ["etcd@v3.7.3", "did you mean etcd@3.7.3?"],
    ["3.7.3", "did you mean etcd@3.7.3?"],
    ["./bin/etcd", "did you mean etcd=./bin/etcd?"],
    [process.cwd(), `did you mean ts=${process.cwd()}?`],
    ["127.0.0.1:2379", "did you mean endpoints=127.0.0.1:2379?"],
    ["https://a,https://b", "did you mean endpoints=https://a,https://b?"],
    ["endpoints=a,a:2379", 'endpoint "a:2379": http://a:2379 is listed twice'],
    ["endpoints=a,https://b", "the endpoints must be all http or all https"],
    ["zookeeper", "endpoints=HOST:PORT,..."],
  ] as const) {
    const message = whyNotTarget(text, BUILT_IN.targets);
    assert.ok(message.endsWith(ending), message);
  }
});

test("slashes in a YAML value are not taken for a comment, which would hide the real error", () => {
  const plan = "name: a\ndescription: ls /* and a // b\nchecks: [a\n";
  assert.throws(
    () => parsePlan(plan, "p.yaml", () => 1, BUILT_IN),
    ({ message }) => !message.includes("comments") && /^p\.yaml:[34]:/.test(message),
  );
});
