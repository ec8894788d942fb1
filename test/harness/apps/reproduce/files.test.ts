/** The files of a plan's applications in a pack. */
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { parse } from "yaml";
import type { App } from "../../../../src/harness/apps/model/app.ts";
import type { AppRecord } from "../../../../src/harness/apps/model/checks.ts";
import { PlanError } from "../../../../src/harness/plan/error.ts";
import { refuseRedacted } from "../../../../src/harness/plan/secrets.ts";
import { packRun } from "../../../../src/harness/reproduce/pack/pack.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import { filesNamedBy } from "../../../../src/harness/secrets/files.ts";
import { fileWithholder, withholdPrintedIn } from "../../../../src/harness/secrets/known.ts";
import { writePlan } from "../../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const PLAN = `
name: a
apps: [{ name: w, dir: app, prepare: [./set-up], command: [node, main.js, "--config={dir}/w.conf", blob, absent] }]
phases: [{ name: p, duration: 1s }]
`;
const FILES = {
  "package.json": '{ "name": "private", "type": "module" }',
  "src/app/main.js": 'import "../lib/shared.js";\n',
  "src/app/set-up": "#!/bin/sh\n",
  "src/app/w.conf": "  key: value\r\n\n",
  "src/app/blob": Buffer.of(0xff, 0xfe),
  "src/app/secret": "no command names this",
  "src/lib/shared.js": "export {};",
};

async function packed(
  t: TestContext,
  trust: boolean,
  plan = PLAN,
  files: object = FILES,
): Promise<{ text: string; logged: string[]; there: string }> {
  const [here, there, logged] = [temporaryDirectory(t), temporaryDirectory(t), [] as string[]];
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(here, path)), { recursive: true });
    writeFileSync(join(here, path), content);
  }
  cpSync("test/harness/report/released-run", join(here, "run"), { recursive: true });
  writePlan(join(here, "run"), (await loadPlanText(plan, "plan", join(here, "src"), { trust: true })).plan);
  const text = await packRun(join(here, "run"), trust, (line) => logged.push(line));
  assert.ok(!text.includes(here) && !text.includes("no command names this") && !text.includes('"private"'));
  return { text, logged, there };
}

test("a pack has the files that the commands name or import, and writes them only with consent", async (t) => {
  const { text, logged, there } = await packed(t, true);
  assert.match(logged.at(-1) ?? "", /must supply .*blob, which is binary/);
  await assert.rejects(loadPlanText(text, "pack", there, {}), PlanError);
  assert.deepEqual(readdirSync(there), []);
  const dir = (await loadPlanText(text, "pack", there, { trust: true })).plan.apps?.[0]?.dir ?? "";
  assert.deepEqual(readdirSync(dir).sort(), ["main.js", "set-up", "w.conf"]);
  const read = (path: string): string => readFileSync(join(dir, path), "utf8");
  assert.deepEqual(["w.conf", "../lib/shared.js", "../package.json"].map(read), [
    FILES["src/app/w.conf"],
    "export {};",
    '{"type":"module"}',
  ]);
  assert.ok(statSync(join(dir, "set-up")).mode & 0o100);
  assert.ok(existsSync(join(dir, "../node_modules/faultline/package.json")));

  writeFileSync(join(dir, "main.js"), "fixed");
  await loadPlanText(text, "pack", there, { trust: true });
  assert.equal(read("main.js"), "fixed");
});

test("without consent no file is read, and the applications run beside the pack", async (t) => {
  const { text, logged, there } = await packed(t, false);
  assert.deepEqual([text.includes("x-files"), logged.length], [false, 1]);
  assert.equal((await loadPlanText(text, "pack", there, { trust: true })).plan.apps?.[0]?.dir, there);
});

test("a path outside the pack's own folder is refused before anything is written", async (t) => {
  const there = temporaryDirectory(t);
  for (const path of ["other.js", "files-00000000/../other.js", join(there, "other.js")]) {
    const text = `${PLAN}x-files: ${JSON.stringify({ "files-00000000/a": "", [path]: "" })}`;
    await assert.rejects(loadPlanText(text, "pack", there, { trust: true }), PlanError);
  }
  assert.deepEqual(readdirSync(there), []);
});

test("unpacking writes through no link", async (t) => {
  const root = "files-00000000";
  const text = `${PLAN}x-files: { ${root}/lib/a.js: "" }`;
  for (const link of [root, `${root}/lib`, `${root}/lib/a.js`, `${root}/node_modules`]) {
    const there = temporaryDirectory(t);
    const outside = temporaryDirectory(t);
    mkdirSync(dirname(join(there, link)), { recursive: true });
    symlinkSync(link.endsWith(".js") ? join(outside, "absent") : outside, join(there, link));
    const loading = loadPlanText(text, "pack", there, { trust: true });
    await (`${root}/lib`.startsWith(link) ? assert.rejects(loading, /is a link/) : loading);
    assert.deepEqual(readdirSync(outside), [], link);
  }
});

test("a pack leaves out credentials, and loads once its recipient has supplied the secrets", async (t) => {
  const plan = `
name: a
apps:
  - name: w
    command: [node, token.js, --api-key=hidden-1, --password-file, pw, --env-file=settings, account.json]
    env: { DB_PASSWORD: hidden-2, COLOUR: red }
phases: [{ name: p, duration: 1s }]
`;
  const program = 'const token = next;\nconst API_TOKEN=process.env.A;\nload("./.env.local");\n';
  const { text, there } = await packed(t, true, plan, {
    "src/token.js": program,
    "src/pw": "hidden-3",
    "src/settings": "A=hidden-4",
    "src/.env.local": "A=hidden-5",
    "src/account.json": JSON.stringify({ pem: ["-----BEGIN RSA PRIVATE", "KEY-----\nhidden-6"].join(" ") }),
  });
  assert.doesNotMatch(text, /hidden/);
  const pack = parse(text.replaceAll(/files-\w{8}\//g, ""));
  assert.deepEqual([pack["x-included"], pack["x-files"]], [["token.js"], { "token.js": program }]);
  assert.deepEqual(pack["x-supply"], [
    "the variable DB_PASSWORD",
    "the value of apps.0.command.2",
    ".env.local, which is a .env file",
    "pw, which holds credentials",
    "settings, which is a .env file",
    "account.json, which holds a private key",
  ]);
  await assert.rejects(loadPlanText(text, "pack", there, { trust: true }), /replace _REDACTED_ in apps.0.command.2,/);
  const loaded = await loadPlanText(text, "pack", there, { trust: true, set: ["apps.0.command.2=--api-key=mine"] });
  const [app] = loaded.plan.apps ?? [];
  assert.deepEqual([app?.env, app?.passEnv], [{ COLOUR: "red" }, ["DB_PASSWORD"]]);
});

test("a pack is refused until the secrets of its embedded files are filled in", async (t) => {
  const { text, there } = await packed(t, true, PLAN, {
    "src/app/main.js": 'const marker = "_REDACTED_";',
    "src/app/w.conf": "password: hidden-7\n",
  });
  const file = join(there, parse(text).apps[0].dir, "w.conf");
  await assert.rejects(loadPlanText(text, "pack", there, { trust: true }), {
    message: `pack lacks a withheld value: replace _REDACTED_ in ${file}`,
  });
  writeFileSync(file, "password: mine\n");
  await loadPlanText(text, "pack", there, { trust: true });
});

test("a stored run's redactions apply to its pack, and damaged ones stop it", async (t) => {
  const run = temporaryDirectory(t);
  cpSync("test/harness/report/released-run", run, { recursive: true });
  const pack = (): Promise<string> => packRun(run, false, () => undefined);
  const { headline } = parse(await pack())["x-evidence"];
  writeFileSync(join(run, "redactions.json"), `{"format":1,"quoted":[${JSON.stringify(headline)}]}`);
  assert.ok(!(await pack()).includes(headline));
  writeFileSync(join(run, "redactions.json"), '{"format":1,"quoted":["cut');
  await assert.rejects(pack(), /redactions.json is damaged/);
});

test("a pack has the entries of `files` and the scripts of all commands, and names what it cannot include", async (t) => {
  const keys = "files: [go.mod, lib, gone, many], ready: { command: [./ready] }, verify: { command: [./verify] }";
  const many = Array.from({ length: 1000 }, (_, i) => `many/${i}`);
  const names = ["go.mod", "lib/a/b.py", "lib/.env", "lib/node_modules/c", "ready", "verify", ...many];
  const files = Object.fromEntries(names.map((name) => [`src/app/${name}`, ""]));
  const { logged } = await packed(t, true, PLAN.replace("prepare: [./set-up]", keys), files);
  assert.deepEqual(
    logged.map((line) => line.replace(/files-\w+\//, "")),
    [
      "included ready",
      "included verify",
      "included go.mod",
      "included lib/a/b.py",
      "the recipient must supply gone of w, which was not found",
      "the recipient must supply many of w, which is unreadable or has 1000 entries or more",
      "the recipient must supply lib/.env, which is a .env file",
    ],
  );
});

test("a listed folder brings its whole package.json, but neither hidden folders nor a folder of secrets", async (t) => {
  const files = {
    "src/app/package.json": '{ "dependencies": { "etcd3": "1.1.2" } }',
    "src/app/worker.js": "",
    "src/app/.kube/config": "confidential",
    "src/app/secrets/db": "confidential",
  };
  const { text } = await packed(t, true, PLAN.replace("prepare: [./set-up]", "files: [.]"), files);
  assert.match(text, /dependencies/);
  assert.match(text, /secrets\/db, which holds credentials/);
  assert.doesNotMatch(text, /confidential/);
});

test("a pack without the files of a shipped application uses those of the recipient's installation", async (t) => {
  const shipped = '{ name: s, dir: "{shipped}/apps/go", command: [go, run, ./client] }';
  for (const trust of [false, true]) {
    const { text, logged, there } = await packed(t, trust, PLAN.replace(/apps: .*/, `apps: [${shipped}]`));
    assert.deepEqual([parse(text).apps[0].dir, logged], ["{shipped}/apps/go", []]);
    await assert.rejects(loadPlanText(text, "pack", there, {}), /add --trust/);
    const { plan } = await loadPlanText(text, "pack", there, { trust: true });
    assert.equal(plan.apps?.[0]?.dir, resolve("workloads/apps/go"));
  }
  const beside = '{ name: b, dir: "{shipped}/../workloads-own", command: [own] }';
  const { text, logged } = await packed(t, false, PLAN.replace(/apps: .*/, `apps: [${shipped}, ${beside}]`));
  assert.ok(!text.includes("workloads-own"));
  assert.match(logged.join(), /must supply the applications' files/);
});

test("a plan whose variables were withheld names them", () => {
  assert.throws(() => refuseRedacted({ apps: [{ env: { WORD: "_REDACTED_", MODE: "_REDACTED_" } }] }, "pack"), {
    message: "pack lacks a withheld value: set WORD, MODE in faultline's environment",
  });
});

test("the pack of an edited copy of a shipped application is complete, even if it has printed all of its files", async (t) => {
  for (const [language, name] of Object.entries({ go: "election", node: "election", python: "lock" })) {
    const [dir, run, there] = [temporaryDirectory(t), temporaryDirectory(t), temporaryDirectory(t)];
    cpSync(join("workloads/apps", language), dir, {
      recursive: true,
      filter: (path) => !path.endsWith("node_modules"),
    });
    writeFileSync(join(dir, "own.yaml"), `module: go.etcd.io/etcd/client/v3\nlibraries: [etcd3, etcd3gw]\n`);
    const written = readFileSync(join(dir, `${name}.yaml`), "utf8").replace("files: [", "files: [own.yaml, ");
    const { plan } = await loadPlanText(written, "plan", dir, { trust: true });
    const app = plan.apps?.[0] as App;
    fileWithholder(app, plan, {})();
    const lines = filesNamedBy(app).flatMap(({ path }) => readFileSync(path, "utf8").split("\n"));
    const records = lines.map((text): AppRecord => ({ kind: "line", app: app.name, atNs: 0, instance: "a", text }));
    assert.ok(withholdPrintedIn(records).some(({ value }) => value === "etcd3gw"));
    cpSync("test/harness/report/released-run", run, { recursive: true });
    writePlan(run, plan);
    const text = await packRun(run, true, () => undefined);
    assert.equal(parse(text)["x-supply"], undefined, language);
    const unpacked = (await loadPlanText(text, "pack", there, { trust: true })).plan.apps?.[0] as App;
    assert.deepEqual({ ...unpacked, dir }, app);
    for (const { written, path } of filesNamedBy(app))
      assert.equal(readFileSync(join(unpacked.dir, written), "utf8"), readFileSync(path, "utf8"), written);
  }
});
