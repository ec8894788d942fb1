/**
 * Puts harmless markers into every string field of the formats that users write and send. A marker that is run, read as
 * an option or followed as a path leaves a file named "marker". The fields come from the schemas, so new ones are
 * tested too.
 */

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { after, afterEach, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { shellLine, shellWords } from "../../../src/base/shell-word.ts";
import { exitCodeOf } from "../../../src/commands/shared/exit.ts";
import { validate } from "../../../src/commands/validate.ts";
import { PAUSE } from "../../../src/harness/faults/kinds/pause.ts";
import { randomSettings } from "../../../src/harness/faults/random-settings.ts";
import { EXIT } from "../../../src/harness/model/exit.ts";
import { planSchemas } from "../../../src/harness/plan/schema.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { suiteJsonSchema } from "../../../src/harness/suite/file/schema.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { argumentsOf } from "../../../src/harness/suite/run/run-arguments.ts";
import { etcdTsCommand, HEALTHY } from "../../../src/harness/targets/etcd-ts.ts";
import { targetJsonSchema } from "../../../src/harness/targets/file/schema.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { type FieldPath, stringFields, withText } from "./string-fields.ts";

const COMMAND = "$(touch marker)';touch marker;'";
const OUTSIDE = "../../../../marker";
const OPTION = "--env-file=options.env";
/** The others name a script, a build, a target file and a flag. */
const MARKERS = [COMMAND, OUTSIDE, OPTION, "./code.mjs", "etcd=./code.mjs", "./store.json", "env-file"];

const PHASE = { name: "steady", open: { ratePerSecond: 50 }, duration: "1s", mix: { put: 1 } };
const PLAN = { name: "plan", members: 1, phases: [PHASE] };
const APP = { name: "app", command: ["./code.mjs"], leads: { from: "x" }, view: { prefix: "x", snapshot: "x" } };
const TOPOLOGY = { sites: ["east", "west"], rtt: "1ms", links: { "east/west": "1ms" }, members: { n1: "east" } };
const ENTRY = { plan: "plan.json", set: { description: "text" } };
const SUITE = { name: "suite", budget: "1m", mustFail: null, plans: [ENTRY] };
const STORE = { name: "store", roles: [{ name: "server", command: ["./code.mjs", "{client}"] }] };
const RUNNING_STORE = {
  name: "store",
  members: [{ endpoint: "127.0.0.1:1" }],
  commands: { start: ["./code.mjs"], resume: ["./code.mjs"], rejoin: ["./code.mjs"] },
};

/** What a document needs around the fields of a top-level key, so that only the marker can make it invalid. */
const PLAN_SECTIONS: Readonly<Record<string, object>> = {
  flags: { flags: { "max-wals": "options.env" } },
  env: { env: { GOGC: "100" } },
  topology: { members: 3, topology: TOPOLOGY },
  apps: { apps: [APP] },
  leases: { leases: { count: 1, ttl: "5s", keepAliveEvery: "1s" } },
  kubernetes: { kubernetes: { apiServers: 1, pageKeys: 10, listEvery: "1s", compactEvery: "1s", keysPerLease: 10 } },
  compactions: { compactions: { every: "1s" } },
  locks: { locks: { clients: 2 } },
  campaigns: { campaigns: { clients: 2 } },
  recipes: { recipes: { clients: 2 } },
};
const SUITE_SECTIONS: Readonly<Record<string, object>> = {
  upgrades: { against: "ts", upgrades: [{ ...ENTRY, plan: "upgrade.json" }] },
  compare: { against: "ts", compare: [ENTRY] },
  hunts: { hunts: [ENTRY] },
  search: { plans: [], search: [ENTRY] },
  known: { known: [{ target: "ts", plan: "plan.json", crash: "text" }] },
  accepted: { accepted: [{ since: "2026-01-01" }] },
};

const PLAN_FIELDS = stringFields(planSchemas(BUILT_IN).json);
const SUITE_FIELDS = stringFields(suiteJsonSchema());
/** The fields of a plan that take any text without consent. The last test takes them through a real run. */
const FREE_TEXT = ["description", "flags.*", "env.*", "keys.prefix", "phases.0.name", "failOnLog.0"];

const workspace = new Workspace();
// Deep enough for `OUTSIDE` to end in the workspace.
const inbox = join(workspace.folder, "a", "b", "c", "inbox");
mkdirSync(inbox, { recursive: true });
process.chdir(inbox);
writeFileSync("code.mjs", '#!/usr/bin/env node\nimport fs from "node:fs";\nfs.writeFileSync("marker", "");', {
  mode: 0o755,
});
writeFileSync("options.env", "NODE_OPTIONS=--import=./code.mjs");
write("store.json", STORE);
write("plan.json", PLAN);
write("upgrade.json", { ...PLAN, faults: [{ upgrade: { to: "ts" }, phase: PHASE.name }] });
// A suite finds a plan under this name.
write(OPTION, PLAN);

afterEach(() => assert.deepEqual(filesNamed(/^marker/), []));
after(() => workspace.remove());

function write(file: string, document: unknown): string {
  // ext4 flushes a file that is overwritten, which adds up over a thousand cases.
  rmSync(file, { force: true });
  writeFileSync(file, JSON.stringify(document));
  return file;
}

function filesNamed(name: RegExp): readonly string[] {
  const { folder } = workspace;
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return paths.filter((path) => name.test(basename(path))).map((path) => join(folder, path));
}

/** Whether `validate` accepts the document without consent. A refusal must be a usage error. */
async function isAccepted(document: unknown, options = {}): Promise<boolean> {
  try {
    await validate(write("received.json", document), options);
    return true;
  } catch (error) {
    assert.equal(exitCodeOf(error), EXIT.usage, `${JSON.stringify(document)}: ${(error as Error).stack}`);
    return false;
  }
}

/** Validates each marker in each field, and yields the accepted cases, each while it is in received.json. */
async function* acceptedCases(fields: readonly FieldPath[], documentFor: (path: FieldPath) => object) {
  for (const path of fields) {
    const document = documentFor(path);
    await assert.doesNotReject(validate(write("received.json", document), { trust: true }), path.join("."));
    for (const marker of MARKERS)
      if (await isAccepted(withText(document, path, marker))) yield { field: path.join("."), marker };
    assert.deepEqual(filesNamed(/^marker/), [], path.join("."));
  }
}

function planFor([key, , kindName]: FieldPath): object {
  if (key !== "faults") return { ...PLAN, ...PLAN_SECTIONS[key as string] };
  const kind = BUILT_IN.faults.find(({ name }) => name === kindName) ?? PAUSE;
  return {
    ...PLAN,
    target: kind.usesInstruments === undefined ? "ts" : "etcd@3.7.5+instrumented",
    members: 5,
    apps: [{ name: "worker" }],
    phases: [
      { ...PHASE, duration: "1m" },
      { ...PHASE, name: "restored" },
    ],
    faults: [{ [kind.name]: randomSettings(new Prng(1), kind), phase: PHASE.name }],
  };
}

/** The document with the marker in as many fields as accept it together. */
async function saturated(document: unknown, fields: readonly FieldPath[], marker: string): Promise<unknown> {
  let result = document;
  for (const path of fields) {
    const marked = withText(result, path, marker);
    if (await isAccepted(marked)) result = marked;
  }
  return result;
}

test("the markers work where they are taken for code", () => {
  for (const [program, ...args] of [
    ["sh", "-c", `echo ${COMMAND}`],
    ["sh", "-c", `echo '${COMMAND}'`],
    [process.execPath, OPTION, "--eval", ""],
    ["./code.mjs"],
  ]) {
    spawnSync(program as string, args);
    assert.doesNotThrow(() => rmSync("marker"), args.join(" "));
  }
});

test("a member's Node reads no option after its script", () => {
  for (const [program, ...args] of [etcdTsCommand(null), etcdTsCommand(HEALTHY)])
    assert.match(spawnSync(program as string, [...args, "--version", OPTION], { encoding: "utf8" }).stderr, /env-file/);
});

test("a shell reads the markers in a printed command as text", () => {
  const line = shellLine("printf", ["%s\n", ...MARKERS]);
  assert.equal(execFileSync("sh", ["-c", line], { encoding: "utf8" }), `${MARKERS.join("\n")}\n`);
  assert.deepEqual(shellWords(line), ["printf", "%s\n", ...MARKERS]);
  assert.equal(shellWords(`echo ${COMMAND}`), null);
});

test("no field of a plan runs anything, and only the known ones take free text", async () => {
  const free = new Set<string>();
  for await (const { field, marker } of acceptedCases(PLAN_FIELDS, planFor))
    if ([COMMAND, OUTSIDE, OPTION].includes(marker)) free.add(field);
  assert.deepEqual([...free], FREE_TEXT);
});

test("no field of a suite runs anything, or becomes an option or a target file of its runs", async () => {
  const fields = new Set<string>();
  for await (const { field } of acceptedCases(SUITE_FIELDS, ([key]) => ({
    ...SUITE,
    ...SUITE_SECTIONS[key as string],
  }))) {
    fields.add(field);
    const suite = await loadSuite("received.json", { registry: BUILT_IN });
    const jobs = suite.entries.map((entry) => ({ entry, target: entry.target }));
    for (const word of jobs.flatMap((job) => argumentsOf(job, suite, 1)))
      assert.doesNotMatch(word, /^(--env-file|(\.\/)?store\.json)/, field);
  }
  assert.ok(fields.has("plans.0.plan") && fields.has("hunts.0.set.*"));
});

test("no field of a target file runs anything, and a plan cannot name one", async () => {
  const storeFor = ([key]: FieldPath): object => (key === "members" || key === "commands" ? RUNNING_STORE : STORE);
  const fields = new Set<string>();
  for await (const { field } of acceptedCases(stringFields(targetJsonSchema()), storeFor)) {
    fields.add(field);
    await assert.rejects(validate(write("names.json", { ...PLAN, target: "received.json" }), {}), /--trust$/);
  }
  assert.ok(fields.has("roles.0.command.0") && fields.has("commands.kill.0"));
});

test("a file of thresholds takes no marker", async () => {
  for (const marker of MARKERS)
    for (const thresholds of [[marker], { thresholds: [`put.${marker}.p99 < 1s`] }])
      for (const document of [PLAN, SUITE])
        assert.equal(await isAccepted(document, { thresholds: write("thresholds.json", thresholds) }), false);
});

test("a pack's files are not written without consent, and never outside its folder", async () => {
  for (const path of [OUTSIDE, `files-00000000/${OUTSIDE}`, "files-00000000/marker"]) {
    const pack = { ...PLAN, apps: [{ name: "app" }], "x-files": { [path]: COMMAND }, "x-evidence": MARKERS };
    assert.ok(await isAccepted(pack));
    if (path.includes(OUTSIDE)) assert.equal(await isAccepted(pack, { trust: true }), false);
  }
});

test("a suite and its plan, with a marker in all their free text, are run, reported and packed", async () => {
  // One text is all three markers, to save runs. Node would exit for lack of this file.
  const marker = `--env-file=${COMMAND}/../../../marker`;
  // Any other list would add runs.
  const suite = {
    ...SUITE,
    ...SUITE_SECTIONS["accepted"],
    description: "",
    plans: [{ ...ENTRY, plan: write("marked.json", PLAN) }],
  };
  const suiteFields = SUITE_FIELDS.filter(([key = ""]) => key in suite);
  write("suite.json", await saturated(suite, suiteFields, marker));
  const planFields = PLAN_FIELDS.filter((path) => FREE_TEXT.includes(path.join(".")));
  const plan = { ...PLAN, ...PLAN_SECTIONS["env"] };
  const marked = planFields.reduce<unknown>((document, path) => withText(document, path, marker), plan) as object;
  // A flag's value needs consent if it leaves its folder.
  write("marked.json", { ...marked, flags: { "max-wals": `${OPTION} ${COMMAND}` } });
  const ran = await faultline("suite", "suite.json", "--out", "out", "--seed", "1");
  assert.equal(ran.code, EXIT.pass, ran.stdout + ran.stderr);
  const [verdict = ""] = filesNamed(/^verdict\.json$/);
  const packed = await faultline("pack", dirname(verdict), "--out", "pack.yaml");
  assert.equal(packed.code, EXIT.pass, packed.stderr);
  assert.equal((await validate("pack.yaml", {})).name, PLAN.name);
});
