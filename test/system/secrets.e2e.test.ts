/**
 * Puts a secret into each place that can hold one, has an application print them all, and searches what every command
 * writes for sharing. The commands that read the run later have none of its variables.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { after, before, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { parse } from "yaml";
import { FAULTLINE, Workspace } from "../support/faultline.ts";

/** Every secret starts with it, so that a search also finds one that was escaped or cut off. */
const MARK = "Zq9x";
const WORDS = ["password", "token", "secret", "credential", "api-key"];
const variableOf = (place: string, word: string): string => `${place}_${word}`.toUpperCase().replace("-", "_");
const variablesOf = (place: string): Record<string, string> =>
  Object.fromEntries(WORDS.map((word) => [variableOf(place, word), `${MARK}${place}<&'\\${word}`]));

const VARIABLES = {
  ...variablesOf("inherited"),
  BY_NAME: `${MARK}{name}`,
  LONG: MARK.repeat(500),
  UNPRINTED: "Never-printed-7",
};
/** No name gives these away. */
const unnamedOf = (place: string): Record<string, string> => ({
  [`${place}_cipher`.toUpperCase()]: `${MARK}${place}-cipher`,
  [`${place}_source`.toUpperCase()]: `orders:${MARK}${place}'s@tcp(db:3306)/orders`,
});
const SETTINGS = Object.entries({ ...variablesOf("set"), ...unnamedOf("set") }).map(([name, value]) => [
  `apps.app.env.${name}`,
  value,
]);
const SET = SETTINGS.flatMap((setting) => ["--set", setting.join("=")]);
const OUTPUTS = ["--junit", "junit.xml", "--markdown", "result.md", "--github"];
/** All other files belong to a run folder's own record. */
const SHARED_FILE =
  /\.(html|xml|md|csv|svg)$|^(history|night)\.jsonl$|^(vary|comparison|findings|hunt)\.json$|^pack\.yaml$/;

const APP = `
import { readFileSync } from "node:fs";
const config = JSON.parse(readFileSync("service.json", "utf8"));
const values = [config.hmac, ...Object.values(process.env), ...process.argv].flatMap((text) => text.match(/Zq[9]x[^@]*/) ?? []);
for (const value of values) console.log(value, JSON.stringify(value));
console.log("ordinary output", process.env.BY_NAME, config.hmac, process.env.SIGNER);
process.exitCode = 7;
`;
const COMMAND = [
  ...["node", "--env-file=.env", "app.mjs", "--key=client.pem", "--config=app.conf", `db://me:${MARK}url@db/main`],
  ...WORDS.flatMap((word) => [`--${word}=${MARK}joined-${word}`, `--db-${word}`, `${MARK}apart-${word}`]),
  ...["-k", `${MARK}short`, `-p${MARK}attached`, `--unlock=${MARK} and a phrase`],
];
const PLAN = {
  name: "leaky",
  members: 1,
  env: variablesOf("member"),
  apps: [
    {
      name: "app",
      command: COMMAND,
      verify: COMMAND,
      restart: "never",
      finishWithin: "60s",
      env: { ...variablesOf("plan"), ...unnamedOf("plan"), COLOUR: "plain-value" },
      passEnv: ["BY_NAME", "LONG", "UNPRINTED"],
    },
  ],
  phases: [{ name: "steady", duration: "300ms", open: { ratePerSecond: 100 }, mix: { put: 1 } }],
};
const FILES = {
  "app.mjs": APP,
  "app.conf": `size: 3\npassword: some;thing ${MARK}config\n`,
  ".env": `FILE_PASSWORD=${MARK}dotenv\nSIGNER="${MARK}unnamed"\n`,
  "service.json": JSON.stringify({ hmac: `${MARK}json"<` }),
  "client.pem": ["-----BEGIN PRIVATE", `KEY-----\n${MARK}key\n-----END PRIVATE`, "KEY-----\n"].join(" "),
  "suite.yaml": JSON.stringify({
    name: "leaky",
    budget: "10m",
    targets: ["ts"],
    mustFail: null,
    plans: [{ plan: "./small.yaml", set: Object.fromEntries(SETTINGS) }],
  }),
};

const workspace = new Workspace(JSON.stringify(PLAN));
let run = "";
after(() => workspace.remove());

/** A file's text, with its compressed data expanded. */
function read(path: string): string {
  if (path.endsWith(".gz")) return gunzipSync(readFileSync(path)).toString();
  return readFileSync(path, "utf8").replace(/H4sI[\w+/=]+/g, (data) =>
    gunzipSync(Buffer.from(data, "base64")).toString(),
  );
}

function filesIn(folder: string, name: RegExp): readonly string[] {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return paths.filter((path) => name.test(basename(path))).map((path) => join(folder, path));
}

/** Runs a command, searches its output and every shared file, and returns its standard output. */
function searched(args: readonly string[], exitCode: number, variables: object = {}): string {
  const env = { ...process.env, GITHUB_STEP_SUMMARY: "summary.md", ...variables };
  const { status, stdout, stderr } = spawnSync(process.execPath, [FAULTLINE, ...args], {
    cwd: workspace.folder,
    env,
    encoding: "utf8",
    timeout: 180_000,
  });
  assert.equal(status, exitCode, stderr + stdout);
  const files = Object.fromEntries(filesIn(workspace.folder, SHARED_FILE).map((path) => [path, read(path)]));
  for (const [name, text] of Object.entries({ stdout, stderr, ...files })) {
    const at = text.indexOf(MARK);
    assert.equal(at, -1, `${args[0]}: ${name}: ${text.slice(Math.max(0, at - 80), at + 80)}`);
  }
  return stdout;
}

before(() => {
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(workspace.folder, name), text);
  searched(["run", workspace.plan, "--trust", ...SET, ...OUTPUTS, "--json", "--csv"], 2, VARIABLES);
  [run = ""] = workspace.runs();
});

test("the run folder keeps the evidence and the plan, and no passed value that nothing printed", () => {
  for (const place of ["plan", "set", "{name}", "url", "joined", "apart", "dotenv", "unnamed", "json"])
    assert.ok(read(join(run, "apps.jsonl.gz")).includes(MARK + place), place);
  assert.ok(!read(join(run, "apps.jsonl.gz")).includes(`${MARK}inherited`));
  assert.deepEqual(JSON.parse(read(join(run, "plan.json"))).apps[0].command, COMMAND);
  for (const path of filesIn(run, /\.(jsonl?|yaml|gz|log)$/))
    assert.ok(!read(path).includes(VARIABLES.UNPRINTED), path);
});

test("the failed run leaves a redacted pack", () => {
  assert.match(read(join(run, "pack.yaml")), /ordinary output _REDACTED_/);
});

test("the data that the failed run keeps is sparse", () => {
  const files = filesIn(join(run, "data"), /./).map((path) => statSync(path));
  assert.ok(files.some(({ size, blocks }) => size >= 2 ** 20 && blocks * 512 < size / 2));
});

test("each output of the run names `publicSettings` once, and the advice names `passEnv`", () => {
  for (const path of [
    join(workspace.folder, "junit.xml"),
    join(workspace.folder, "result.md"),
    join(run, "report.html"),
  ])
    assert.equal(read(path).match(/publicSettings/g)?.length, 1, path);
  assert.equal(searched(["check", run, "--json"], 2).match(/publicSettings/g)?.length, 1);
  assert.deepEqual(searched(["check", run], 2).match(/passEnv|publicSettings/g), ["passEnv", "publicSettings"]);
});

test("later commands redact what they have no variable for, and keep the rest readable", () => {
  rmSync(join(run, "report.html"));
  for (const args of [[run], [run, run], [run, "--csv"], [workspace.reports]]) searched(["report", ...args], 0);
  assert.match(read(join(run, "report.html")), /ordinary output _REDACTED_.*plain-value/s);
  assert.match(searched(["check", run, "--json"], 2), /ordinary output _REDACTED_/);
  searched(["pack", run], 0);
  const supply = parse(searched(["pack", run, "--trust"], 0))["x-supply"].join("\n");
  for (const needed of [
    "BY_NAME",
    "SET_TOKEN",
    "PLAN_CIPHER",
    "env.MEMBER_SECRET",
    "apps.0.command.5",
    ".env",
    "client.pem",
    "app.conf",
  ])
    assert.ok(supply.includes(needed), needed);
});

test("errors hold no secret", () => {
  const args = ["run", workspace.plan, "--trust", ...SET, ...OUTPUTS, "--json"];
  assert.match(searched(args, 69), /set BY_NAME, LONG, UNPRINTED in/);
  assert.match(searched([...args, "--set", `apps.absent.env.token=${MARK}typo`], 64), /token=_REDACTED_/);
});

const SERIES: Readonly<Record<string, readonly [args: readonly string[], exitCode: number]>> = {
  vary: [
    [
      "run",
      workspace.plan,
      "--vary",
      `apps.app.env.choice=${MARK}first,${MARK}second`,
      "--repeat",
      "1",
      ...SET,
      ...OUTPUTS,
    ],
    2,
  ],
  suite: [["suite", "suite.yaml", ...OUTPUTS], 2],
  hunt: [
    [
      "hunt",
      "--plan",
      workspace.plan,
      "--plans",
      "1",
      "--seed",
      "1",
      "--skip-shrinking",
      "--findings",
      "findings.json",
      ...SET,
      ...OUTPUTS,
    ],
    2,
  ],
  compare: [
    [
      "compare",
      "ts",
      "ts",
      "--duration",
      "1s",
      "--safety-plan",
      workspace.plan,
      "--set",
      `env.TOKEN=${MARK}compare`,
      ...OUTPUTS,
    ],
    2,
  ],
  shrink: [["shrink", workspace.plan, "--runs", "3", ...SET], 0],
};
for (const [name, [args, exitCode]] of Object.entries(SERIES))
  test(`the outputs of ${name} hold no secret`, () => {
    assert.match(searched([...args, "--trust", "--json", "--out", name], exitCode, VARIABLES), /_REDACTED_/);
  });
