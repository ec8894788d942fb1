/** `faultline conformance --differential` on real servers. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { ConformanceResult } from "../../../../src/harness/conformance/conformance.ts";
import { eventually } from "../../../support/etcd-server.ts";
import { Faultline, faultline, Workspace } from "../../../support/faultline.ts";
import { nightlyTest } from "../../../support/nightly.ts";

const place = new Workspace();
after(() => place.remove());

const SERVER = fileURLToPath(new URL("../../../../src/etcd/main.js", import.meta.url));
const MUTANTS = fileURLToPath(new URL("../../../../src/mutants/main.js", import.meta.url));

/** With the profile `kubernetes`, a store gets only one short scenario. */
function store(file: string, flags: readonly string[] = [], name = "store"): string {
  return targetFile(file, [SERVER, ...flags], { name, profile: "kubernetes" });
}

/** In a target file, different mutants can be builds of one target, as `known` entries need. */
function mutant(name: string, file = name): string {
  return targetFile(file, [MUTANTS, name, "--bcrypt-cost=4"], { name: "store", profile: "etcd" });
}

function targetFile(file: string, program: readonly string[], settings: object): string {
  const path = join(place.folder, `${file}.yaml`);
  const command = [
    ...[process.execPath, ...program, "--data-dir={data}", "--listen-peer-urls=http://{peer}"],
    ...["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"],
  ];
  writeFileSync(path, JSON.stringify({ ...settings, roles: [{ name: "server", count: 1, command }] }));
  return path;
}

async function differential(target: string, against: string) {
  const args = ["--target", target, "--against", against, "--differential", "--seed", "1", "--only", "range.missing"];
  const { code, stdout } = await faultline("conformance", ...args, "--out", place.reports, "--json");
  const result = JSON.parse(stdout) as ConformanceResult & { command: string; report: string };
  return { code, ...result, ...result.targets[0]?.differential };
}

test("a build does not differ from itself, and the result says how to repeat its requests", async () => {
  const { code, differences, scenarios, command, report } = await differential(store("new"), store("old"));
  deepEqual([code, differences, scenarios], [0, [], [{ name: "kubernetes", compared: 407, uncompared: 0 }]]);
  match(command, /--differential .*--seed 1/);
  match(readFileSync(report, "utf8"), /\b407 requests/);
});

nightlyTest("a changed response fails, and is shrunk to the request that shows it", async () => {
  const { code, differences, report } = await differential(store("full", ["--quota-backend-bytes=1"]), store("old"));
  equal(code, 2);
  deepEqual(
    differences?.map(({ rule, steps }) => [rule, steps.length]),
    [["KV.Txn error", 1]],
  );
  ok(readFileSync(report, "utf8").includes("database space exceeded"));
});

nightlyTest("target files with different names are different stores, whose differences only warn", async () => {
  const { code, differences, isSameStore } = await differential(
    store("new"),
    store("other", ["--quota-backend-bytes=1"], "other"),
  );
  deepEqual([code, differences?.map(({ rule }) => rule), isSameStore], [0, ["KV.Txn error"], false]);
});

test("--extra-seed runs the test a second time", async () => {
  const args = ["--target", store("new"), "--against", store("old"), "--only", "range.missing", "--out", place.reports];
  const { code, stdout } = await faultline(
    "conformance",
    ...args,
    "--differential",
    "--seed=1",
    "--extra-seed=7",
    "--json",
  );
  const { targets, command } = JSON.parse(stdout);
  deepEqual([code, targets[0].differential.seed, targets[0].extraDifferential.seed], [0, 1, 7]);
  match(command, /--extra-seed 7/);
});

nightlyTest("an intermittent crash fails with its signature and stack, and its log is kept", async () => {
  const { code, outcome, differences } = await differential(mutant("long-key-crash"), mutant("healthy"));
  deepEqual([code, outcome.reasons[0].kind], [1, "crash"]);
  match(outcome.reasons[0].summary, /KV.Put .*the key does not fit its buffer/);
  const [{ crash }] = differences;
  match(crash.stack[0], /overflowKeyBuffer/);
  match(readFileSync(join(crash.logs, "n1.log"), "utf8"), /the key does not fit its buffer/);
});

nightlyTest("an interruption does not lose a crash", async (t) => {
  const own = new Workspace();
  t.after(() => own.remove());
  const builds = ["--target", mutant("long-key-crash"), "--against", mutant("healthy")];
  const args = ["--differential", "--seed", "1", "--only", "range.missing", "--out", own.reports];
  const running = new Faultline(["conformance", ...builds, ...args, "--json"]);
  // After the first crash, the differential test mostly launches clusters, so the signal probably hits a launch.
  const hasCrashed = () => own.runs().some((run) => existsSync(join(run, "logs", "differential-1")));
  await eventually(hasCrashed, "the log of a crash is kept", 600_000);
  running.process.kill("SIGINT");
  const { reasons } = (JSON.parse((await running.ended).stdout) as ConformanceResult).outcome;
  match(reasons.find(({ kind }) => kind === "crash")?.summary ?? "", /KV.Put/);
});

nightlyTest("the line that accepts a limit of 64 KiB for keys does not accept one of 255 bytes", async () => {
  const [suite, known] = ["suite.yaml", "known.yaml"].map((name) => join(place.folder, name));
  writeFileSync(
    suite,
    "{ name: s, budget: 30m, mustFail: null, conformance: { differential: true, duration: 200ms } }",
  );
  const gate = (name: string, lines: readonly string[]) => {
    writeFileSync(known, lines.join("\n"));
    const builds = ["--target", mutant(name, "next"), "--against", mutant("healthy")];
    return faultline("suite", suite, ...builds, "--known", known, "--out", place.reports);
  };
  const linesIn = ({ stdout }: { stdout: string }) => stdout.match(/- \{ target: .*check: differential.*/g) ?? [];
  const first = await gate("key-limit-64k", []);
  deepEqual([first.code, linesIn(first).length], [2, 1], first.stdout);
  const accepted = await gate("key-limit-64k", linesIn(first));
  equal(accepted.code, 0, accepted.stdout);
  const stricter = await gate("key-limit-255", linesIn(first));
  equal(stricter.code, 2, stricter.stdout);
  deepEqual(
    linesIn(stricter).map((line) => /(\d+) bytes/.exec(line)?.[1]),
    ["256", "512", "2000"],
  );
});
