/**
 * Values that no name gives away, through the whole command: in scripts, in the store and in a target file. It also
 * shows that ordinary words survive, and that packs still run.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { parse } from "yaml";
import { proxyProgram } from "../../src/harness/faults/network/proxy-program.ts";
import { launchCluster } from "../../src/harness/runtimes/process/launch.ts";
import { ETCD_TS } from "../harness/cluster/programs.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { FAULTLINE, Workspace } from "../support/faultline.ts";

const SECRETS = /Zq9x|Zq63x|hunter2|Swordfish|correct horse|73519046/;
const QUIET = [{ name: "quiet", duration: "300ms" }];
const ETCDCTL = join(dirname(FAULTLINE), "etcdctl", "main.js");

function workspaceOf(t: TestContext, plan: object): Workspace {
  const workspace = new Workspace(JSON.stringify({ name: "withheld", members: 1, phases: QUIET, ...plan }));
  t.after(() => workspace.remove());
  writeFileSync(join(workspace.folder, "ctl"), `#!/bin/sh\nexec '${process.execPath}' '${ETCDCTL}' "$@"\n`, {
    mode: 0o755,
  });
  return workspace;
}

function clean(text: string): string {
  const at = text.search(SECRETS);
  assert.equal(at, -1, text.slice(Math.max(0, at - 150), at + 80));
  return text;
}

/** Returns all that the command printed, which has no secret. */
function faultline({ folder }: Workspace, args: readonly string[], exitCode: number, variables: object = {}): string {
  const options = { cwd: folder, env: { ...process.env, ...variables }, encoding: "utf8", timeout: 180_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [FAULTLINE, ...args], options);
  assert.equal(status, exitCode, stderr + stdout);
  return clean(stdout + stderr);
}

/** Returns a file with its compressed data expanded, which has no secret. */
function shared(...path: readonly string[]): string {
  const expanded = (data: string): string => gunzipSync(Buffer.from(data, "base64")).toString();
  return clean(readFileSync(join(...path), "utf8").replace(/H4sI[\w+/=]+/g, expanded));
}

test("a pack asks for what it withholds, and reproduces the failure once that is supplied", (t) => {
  const script = `echo "$LEVEL using $CIPHER and $WORD, $PHRASE"; echo "\${SOURCE#*:}" | cut -d@ -f1; echo started; exec sleep 600`;
  const env = { CIPHER: "hunter2", WORD: "Swordfish", PHRASE: "correct horse battery", LEVEL: "INFO", MODE: "FAIL" };
  const source = "orders:Zq9xsource@tcp(db)/{name}";
  const verify = ["sh", "-c", 'echo "rejected $WORD"; test "$BUG $CIPHER $0" != "on hunter2 Zq9xword"', "Zq9xword"];
  const app = { name: "app", command: ["sh", "-c", script], ready: { line: "^started" }, verify };
  const workspace = workspaceOf(t, {
    apps: [{ ...app, env: { ...env, SOURCE: source, KIND: "application", NAME: "app-n1" } }],
  });
  const settings = ["BUG=on", "STAGE=Zq9xoverridden", "STAGE=Verify"].flatMap((one) => [
    "--set",
    `apps.app.env.${one}`,
  ]);
  const printed = faultline(workspace, ["run", workspace.plan, "--trust", "--junit", "junit.xml", ...settings], 2);
  assert.match(printed, /FAIL .*rejected _REDACTED_/s);
  assert.match(
    printed,
    /--set apps.app.env.BUG=on --set apps.app.env.STAGE=_REDACTED_ --set apps.app.env.STAGE=_REDACTED_/,
  );
  shared(workspace.folder, "junit.xml");
  const [run = ""] = workspace.runs();
  // Releases up to 0.9.0 stored nothing about these values.
  rmSync(join(run, "redactions.json"));
  faultline(workspace, ["report", run], 0);
  faultline(workspace, ["pack", run], 0);
  const report = shared(run, "report.html");
  for (const kept of ["INFO using _REDACTED_ and _REDACTED_, _REDACTED_", "Verify command", "FAIL", "app-n1"])
    assert.ok(report.includes(kept), kept);

  const pack = parse(shared(run, "pack.yaml"));
  const { KIND, NAME, BUG } = pack.apps[0].env;
  assert.deepEqual([KIND, NAME, BUG], ["application", "app-n1", "on"]);
  const variables = { ...env, SOURCE: source, STAGE: "Verify" };
  const values = { "command.2": script, "verify.2": verify[2], "verify.3": verify[3] };
  const needed = [
    ...Object.keys(variables).map((name) => `the variable ${name}`),
    ...Object.keys(values).map((path) => `the value of apps.0.${path}`),
    "the applications' files, which `pack --trust` includes",
  ];
  assert.deepEqual(pack["x-supply"].toSorted(), needed.toSorted());
  const again = ["run", join(run, "pack.yaml"), "--trust"];
  assert.match(faultline(workspace, again, 64), /WORD, LEVEL, MODE, SOURCE, STAGE/);
  assert.match(faultline(workspace, again, 64, variables), /_REDACTED_ .*apps.0.command.2, /);
  const supplied = Object.entries(values).flatMap(([path, value]) => [
    "--set",
    `apps.0.${path}=${JSON.stringify(value)}`,
  ]);
  const rerun = faultline(workspace, [...again, ...supplied], 2, variables);
  assert.match(rerun, /FAIL .*`verify` .*code 1/s);
  const repeated = workspace.runs().at(-1) ?? "";
  assert.match(readFileSync(join(repeated, "plan.json"), "utf8"), /Zq9xsource@tcp\(db\)\/\{name\}/);
  assert.match(shared(repeated, "report.html"), /INFO using _REDACTED_/);
});

test("a pack embeds a configuration whole, whose values its evidence shows only if they are public", (t) => {
  const app = { name: "app", command: ["sh", "app.sh", "app.toml"], restart: "never", finishWithin: "60s" };
  const workspace = workspaceOf(t, { apps: [{ ...app, env: { REGION: "us-east-1" } }] });
  const files = {
    "app.sh": 'echo "$REGION" $(cat "$1" .env); exit 7\n',
    "app.toml": 'cell = "Cell-B7"\ncity = "Frankfurt"\n',
    ".env": "SIGNER=Zq9xdotenv\n",
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(workspace.folder, name), text);
  const values = /us-east-1|Cell-B7|Frankfurt/g;
  assert.doesNotMatch(faultline(workspace, ["run", workspace.plan, "--trust"], 2), values);
  const [run = ""] = workspace.runs();
  faultline(workspace, ["pack", run, "--trust", "--out", "bug.yaml"], 0);
  const pack = parse(shared(workspace.folder, "bug.yaml"));
  assert.deepEqual(Object.values(pack["x-files"]), [files["app.sh"], files["app.toml"]]);
  for (const text of [JSON.stringify(pack["x-evidence"]), shared(run, "report.html")])
    assert.doesNotMatch(text, values);

  const printed = faultline(workspace, ["run", workspace.plan, "--trust", "--set", "apps.app.publicSettings=true"], 2);
  assert.deepEqual(printed.match(values), ["us-east-1", "Cell-B7", "Frankfurt"]);
  const shown = workspace.runs().at(-1) ?? "";
  rmSync(join(workspace.folder, ".env"));
  faultline(workspace, ["report", shown], 0);
  assert.match(shared(shown, "report.html"), /us-east-1 cell = .*Cell-B7.*SIGNER=_REDACTED_/);
  assert.deepEqual(parse(shared(shown, "pack.yaml")).apps[0].env, { REGION: "us-east-1" });
});

test("the values of listed files stay out of a report, and their messages stay in it", (t) => {
  const listed = {
    "tenants.csv": "name,signer\nBob Smith,Zq9xtable\n",
    "tokens.jsonl": '{"a":"Zq9xfirst"}\n{"a":"Zq9xsecond"}\n',
    "secrets.md": "signer = Zq9xmarkdown\n",
    "errors.txt": "context deadline exceeded\nErrCompacted\n",
    ".env.sh": "SIGNER=Zq9xscript\n",
  };
  const app = { name: "app", command: ["sh", "app.sh"], restart: "never", finishWithin: "60s", files: ["data"] };
  const workspace = workspaceOf(t, { apps: [app] });
  mkdirSync(join(workspace.folder, "data"));
  for (const [name, text] of Object.entries(listed)) writeFileSync(join(workspace.folder, "data", name), text);
  writeFileSync(join(workspace.folder, "app.sh"), "echo $(cat data/* data/.e*); exit 7\n");
  faultline(workspace, ["run", workspace.plan, "--trust"], 2);
  const [run = ""] = workspace.runs();
  assert.match(
    shared(run, "report.html"),
    /context deadline exceeded ErrCompacted signer = _REDACTED_ name,signer Bob Smith,_REDACTED_/,
  );

  // A pack embeds the other listed files whole.
  faultline(workspace, ["pack", run, "--trust", "--out", "bug.yaml"], 0);
  const pack = parse(readFileSync(join(workspace.folder, "bug.yaml"), "utf8"));
  const embedded = Object.keys(pack["x-files"]).map((path) => path.replace(/^files-\w+\//, ""));
  assert.deepEqual(embedded.toSorted(), ["app.sh", "data/errors.txt", "data/tenants.csv", "data/tokens.jsonl"]);
  clean(JSON.stringify(pack["x-evidence"]));
});

test("an application that does not start keeps the file that it has written out of the error", (t) => {
  const prepare = ["sh", "-c", 'echo "a: $(echo Zq9)xrendered" | tee "$0"; exit 1', "{data}/app.yaml"];
  const workspace = workspaceOf(t, { apps: [{ name: "app", command: ["true"], prepare }] });
  const printed = faultline(workspace, ["run", workspace.plan, "--trust"], 69);
  assert.deepEqual(printed.match(/a: _REDACTED_|passEnv|publicSettings/g), [
    "a: _REDACTED_",
    "passEnv",
    "publicSettings",
  ]);
});

test("a stored value appears only in a finding that needs it", (t) => {
  const view = { put: "^put (?<key>\\S+) (?<value>.*)", within: "1s" };
  const appOf = (name: string): object => ({
    name,
    command: ["sh", `${name}.sh`],
    ready: { line: "^started" },
    view: { ...view, prefix: `${name}/` },
  });
  const workspace = workspaceOf(t, { apps: ["missing", "stale"].map(appOf) });
  const scripts = {
    missing: `./ctl put missing/a Zq63xunseen; ./ctl put missing/b '{"pin":"Zq63xjson"}'; echo 'put missing/b {"pin":"Zq63xjson"}'
      ./ctl put missing/c 73519046; echo put missing/c 73519046; echo pin Zq63xjson
      ./ctl put missing/d "$(printf %0400d 0) Zq63xlate"; echo sid Zq63xlate
      ./ctl put missing/e completed; echo job completed, took 86400seconds`,
    stale: "./ctl put stale/a second-state-2; echo put stale/a first-state-1",
  };
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(workspace.folder, `${name}.sh`), `${text}\necho started; exec sleep 600\n`);
  const verify = "apps.missing.verify=[sh, -c, './ctl get missing/b; false']";
  faultline(workspace, ["run", workspace.plan, "--trust", "--json", "--set", verify], 2);
  const [run = ""] = workspace.runs();
  rmSync(join(run, "redactions.json"), { force: true });
  for (const args of [["report"], ["pack"]]) faultline(workspace, [...args, run], 0);
  faultline(workspace, ["check", run, "--json"], 2);
  assert.match(shared(run, "report.html"), /put missing\/a \(revision \d+\)/);
  assert.match(shared(run, "report.html"), /job completed, took 86400seconds/);
  const pack = shared(run, "pack.yaml");
  assert.match(pack, /"missing\/a".*"missing\/a" = "_REDACTED_"/);
  assert.match(pack, /"first-state-1".*"stale\/a" = "second-state-2"/);
});

test("the arguments of a target file stay out of its store's quoted log, also once the file is gone", (t) => {
  const workspace = workspaceOf(t, {
    failOnLog: ["^licence"],
    phases: [{ ...QUIET[0], open: { ratePerSecond: 50 }, mix: { put: 1 } }],
  });
  const server = [process.execPath, join(dirname(FAULTLINE), "etcd", "main.js"), "--data-dir={data}/db"];
  const urls = ["listen-client", "advertise-client"].map((name) => `--${name}-urls=http://{client}`);
  const command = [
    "sh",
    "-c",
    'echo "licence $0 $SITE"; exec "$@"',
    "Zq9xargument",
    ...server,
    ...urls,
    "--listen-peer-urls=http://{peer}",
  ];
  const file = join(workspace.folder, "store.yaml");
  writeFileSync(
    file,
    JSON.stringify({ name: "store", roles: [{ name: "store", command, environment: { SITE: "Zq9xvariable" } }] }),
  );
  assert.match(faultline(workspace, ["run", workspace.plan, "--target", file], 1), /licence _REDACTED_ _REDACTED_/);
  const [run = ""] = workspace.runs();
  const redactions = readFileSync(join(run, "redactions.json"));
  rmSync(join(run, "redactions.json"));
  assert.match(faultline(workspace, ["pack", run], 0), /licence _REDACTED_ _REDACTED_/);
  writeFileSync(join(run, "redactions.json"), redactions);
  rmSync(file);
  faultline(workspace, ["report", run], 0);
  assert.match(shared(run, "report.html"), /licence _REDACTED_ _REDACTED_/);
});

test("what a fault's command prints of its arguments stays out of the report", async (t) => {
  const runDir = temporaryDirectory(t, () => running.stop());
  const proxy = proxyProgram("embedded", process.env);
  const running = await launchCluster({ members: 1, runDir, target: ETCD_TS, seed: 1, keepData: false, proxy });
  const workspace = workspaceOf(t, {
    phases: [{ name: "steady", duration: "1s", open: { ratePerSecond: 20 }, mix: { put: 1 } }],
    faults: [{ pause: { member: "n1" }, phase: "steady", at: "100ms", duration: "300ms" }],
  });
  const commands = { pause: ["sh", "-c", 'echo "refused $1" >&2; exit 1', "-k", "Zq9xfault"], resume: ["true"] };
  const members = running.members.map(({ directClientEndpoint: endpoint }) => ({ endpoint }));
  writeFileSync(
    join(workspace.folder, "lab.yaml"),
    JSON.stringify({ name: "lab", disposable: true, members, commands }),
  );
  faultline(workspace, ["run", workspace.plan, "--target", "lab.yaml", "--disposable", "lab"], 3);
  assert.match(shared(workspace.runs()[0] ?? "", "report.html"), /refused _REDACTED_/);
});

test("an error does not quote a withheld value", (t) => {
  const workspace = workspaceOf(t, { apps: [{ name: "app", command: ["true"] }] });
  for (const [setting, exitCode] of [
    ["apps.app.command=./absent -k Zq9xstring", 69],
    ["apps.app.prepare=[sh, -c, 'echo bad $0; exit 1', Swordfish]", 69],
    ["apps.app.evn.CIPHER=Zq9x misspelt", 64],
    ["apps.absent.env.CIPHER=Swordfish", 64],
    ["apps.app.env.CIPHER=[Zq9xunclosed", 64],
    ["apps.app.env.CIPHER=*Zq9xalias", 64],
    ["apps.app.env=CIPHER=Zq9xtext", 64],
    ["apps.app.env=[CIPHER=Zq9xlist]", 64],
  ] as const) {
    faultline(workspace, ["run", workspace.plan, "--trust", "--markdown", "result.md", "--set", setting], exitCode);
    shared(workspace.folder, "result.md");
  }
});

test("the pack of a shipped application runs unedited", (t) => {
  const workspace = workspaceOf(t, {});
  const set = [
    "phases.steady.duration=300ms",
    "faults=[]",
    "apps.worker.count=1",
    "apps.worker.verify=[test, 1, -eq, 2]",
  ];
  faultline(workspace, ["run", "apps/worker-fixed", "--trust", ...set.flatMap((one) => ["--set", one])], 2);
  const [run = ""] = workspace.runs();
  assert.equal(parse(shared(run, "pack.yaml"))["x-supply"], undefined);
  assert.match(faultline(workspace, ["run", join(run, "pack.yaml"), "--trust"], 2), /app-verify: worker/);
});
