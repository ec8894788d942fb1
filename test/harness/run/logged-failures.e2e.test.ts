/** Runs the commands on a store that prints sanitizers' reports. */
import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { failureName } from "../../../src/harness/model/failure.ts";
import { failuresIn } from "../../../src/harness/model/outcome.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { launchCluster } from "../../../src/library/cluster.ts";
import { faultline } from "../../support/faultline.ts";
import { temporaryFolder } from "../../support/resources.ts";

const FOLDER = temporaryFolder();

const LOGS = resolve("test/harness/targets/sanitizer-logs");
const SERVER = [
  process.execPath,
  fileURLToPath(new URL("../../../src/etcd/main.js", import.meta.url)),
  "--data-dir={data}",
  "--listen-client-urls=http://{client}",
  "--advertise-client-urls=http://{client}",
  "--listen-peer-urls=http://{peer}",
];
const PHASES = [{ name: "a", open: { ratePerSecond: 50 }, duration: "1s", mix: { put: 1 } }];

function write(name: string, content: object): string {
  const file = join(FOLDER, `${name}.yaml`);
  writeFileSync(file, JSON.stringify({ name, ...content }));
  return file;
}

/** A server that has a race at its start, and that leaks and exits with 23 when it is stopped. */
function store(): string {
  const script = `head -n 26 "$0/go-race.txt"; echo "BUG: entry 17 lost"; echo "odd state"; "$@" &
trap 'kill -9 $!; cat "$0/lsan.txt"; exit 23' TERM; wait`;
  const role = { name: "server", count: 1, command: ["sh", "-c", script, LOGS, ...SERVER], health: "/health" };
  return write("store", { failOnLog: ["BUG: .*"], roles: [role] });
}

for (const [layout, settings] of Object.entries({ whole: {}, epochs: { epochs: { every: "1s" } } }))
  test(`reports and patterns fail a run (${layout}), also at the shutdown and when it is checked again`, async () => {
    const plan = write(layout, { seed: 1, phases: PHASES, failOnLog: ["^odd"], ...settings });
    const out = join(FOLDER, layout);
    const run = await faultline("run", plan, "--target", store(), "--trust", "--out", out);
    equal(run.code, 1, run.stdout + run.stderr);
    match(run.stdout, /n1 .*data race .*main/);
    const folder = join(out, readdirSync(out).find((name) => name.includes(layout)) as string);
    match(readFileSync(join(folder, "report.html"), "utf8"), /Previous write at 0x/);
    const { members, mismatches } = readEvents(folder).find(({ kind }) => kind === "health-probed");
    deepEqual([members, mismatches], [["n1"], []]);
    equal((await faultline("check", folder)).code, 1);
    deepEqual(failuresIn(readVerdict(folder).outcome.reasons).map(failureName), [
      "logged (data race between main.(*store).get and main.(*store).put)",
      "logged (odd)",
      "logged (BUG: entry N lost)",
      "logged (LeakSanitizer: memory leak in open_segment)",
    ]);
  });

for (const command of [
  ["conformance", "--only", "put"],
  ["bench", "http", "--duration", "100ms"],
])
  test(`reports and patterns fail ${command[0]}, also at the shutdown, and the logs are kept`, async () => {
    const options = ["--target", store(), "--out", join(FOLDER, command[0]), "--json"];
    const { code, stdout, stderr } = await faultline(...command, ...options);
    equal(code, 1, stdout + stderr);
    deepEqual(failuresIn(JSON.parse(stdout).outcome.reasons).map(failureName).sort(), [
      "logged (BUG: entry N lost)",
      "logged (LeakSanitizer: memory leak in open_segment)",
      "logged (data race between main.(*store).get and main.(*store).put)",
    ]);
    const [logs] = new RegExp(`${RegExp.escape(join(FOLDER, command[0]))}\\S*/logs\\b`).exec(stderr);
    match(readFileSync(join(logs, "n1.log"), "utf8"), /DATA RACE/);
  });

test("a logged failure rejects the stop of a cluster without a report", async () => {
  const cluster = await launchCluster({ target: store(), out: join(FOLDER, "library") });
  await rejects(cluster.stop(), /n1 .*data race .*main/);
  match(readFileSync(join(cluster.folder, "logs", "n1.log"), "utf8"), /DATA RACE/);
});

test("a store that logs to a file of its own is inconclusive, and so is a pattern in Go's syntax", async () => {
  const command = ["sh", "-c", 'exec "$@" >"$0" 2>&1', join(FOLDER, "own.log"), ...SERVER];
  const target = write("silent", { failOnLog: ["\\ABUG"], roles: [{ name: "server", count: 1, command }] });
  const plan = write("plain", { seed: 1, phases: PHASES });
  for (const words of [
    ["run", plan],
    ["conformance", "--only", "put"],
  ]) {
    const args = ["--target", target, "--out", join(FOLDER, "silent"), "--json"];
    const { code, stdout, stderr } = await faultline(...words, ...args);
    equal(code, 3, stdout + stderr);
    const result = JSON.parse(stdout);
    const doubts = (result.verdict ?? result).outcome.reasons.filter(({ cause }) => cause === "log-unchecked");
    match(doubts.map(({ summary }) => summary).join("\n"), /\\ABUG.*\n.*\bn1\b/);
  }
});

test("a store that is set to log only its errors passes with an empty log", async () => {
  const command = [...SERVER, "--log-level=fatal"];
  const target = write("quiet", { failOnLog: ["BUG"], roles: [{ name: "server", count: 1, command }] });
  const plan = write("plain", { seed: 1, phases: PHASES });
  const out = join(FOLDER, "quiet");
  const { code, stdout, stderr } = await faultline("run", plan, "--target", target, "--out", out);
  equal(code, 0, stdout + stderr);
  equal(readFileSync(join(out, readdirSync(out)[0], "logs", "n1.log"), "utf8"), "");
});

test("a silent helper role draws a warning, and its log is still searched once it says something", async () => {
  const plan = write("plain", { seed: 1, phases: PHASES });
  const runWith = async (name: string, script: string) => {
    const listen =
      'require("node:net").createServer((socket) => socket.destroy()).listen(process.argv[1], "127.0.0.1")';
    const command = [process.execPath, "-e", `${listen}; ${script}`, "{client.port}"];
    const helper = { name: "helper", count: 1, ready: "tcp", command };
    const target = write(name, { failOnLog: ["^BUG"], roles: [helper, { name: "server", count: 1, command: SERVER }] });
    const args = ["--target", target, "--out", join(FOLDER, name), "--json"];
    const { code, stdout, stderr } = await faultline("run", plan, ...args);
    const result = JSON.parse(stdout);
    const { notes } = (result.verdict ?? result).outcome;
    const warned = notes.filter(({ kind, summary }) => kind === "warning" && summary.includes("helper-n1"));
    return { result: [code, warned.length], output: stdout + stderr };
  };
  const silent = await runWith("silent-helper", "");
  deepEqual(silent.result, [0, 1], silent.output);
  const failing = await runWith("failing-helper", 'console.log("BUG")');
  deepEqual(failing.result, [1, 0], failing.output);
});
