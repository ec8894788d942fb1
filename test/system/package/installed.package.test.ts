/** A project outside the repository installs the packed tarball, and uses its programs, libraries and plugins. */

import assert from "node:assert/strict";
import {
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { filesUnder } from "../../../src/bundle/files.ts";
import { EXIT, SIGNAL_EXITS } from "../../../src/harness/model/exit.ts";
import { brokenLinksIn } from "../../docs/links.ts";
import { recipeFiles } from "../../docs/recipes.ts";
import { startWithFixedIds } from "../../etcdctl/fixed-ids.ts";
import { isInstalled } from "../../support/etcd-server.ts";
import { SMALL_PLAN } from "../../support/faultline.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { installedProject } from "./project.ts";

const { project, exec } = installedProject();

/** A program that makes a put, a get, a request that fails with OUT_OF_RANGE, and a transaction. */
const CLIENT_PROGRAM = `
import { EtcdClient } from "faultline/client";
import { compare, op } from "faultline/client/txn";
const client = new EtcdClient({ endpoints: [process.argv[2]] });
const key = new TextEncoder().encode("key");
await client.kv.put({ key, value: new TextEncoder().encode("value") });
const { kvs } = await client.kv.range({ key });
const refused = await client.kv.range({ key, revision: 1000 }).catch((error) => error.code);
const { succeeded, responses } = await client.kv.txn({
  compare: [compare(key, { version: 0 })],
  success: [op.put({ key })],
  failure: [op.range({ key })],
});
const shown = responses[0]?.response?.kind === "responseRange" ? responses[0].response.value.kvs.length : null;
console.log(new TextDecoder().decode(kvs[0]?.value), refused, succeeded, shown);
client.close();
`;

const faultline = (expected: number, args: string): string => exec(expected, `node_modules/.bin/faultline ${args}`);

function onlyRun(out: string): string {
  const [run, ...others] = readdirSync(join(project, out));
  assert.deepEqual(others, []);
  return join(out, run as string);
}

test("the package has the manual, the licence and the Docker files, and neither tests nor internals", () => {
  const root = join(project, "node_modules/faultline");
  const docker = ["Dockerfile", "local-base", "compose.yaml", "server/package.json", "server/npm-shrinkwrap.json"];
  const pages = ["docs/guide/extending.md", "CHANGELOG.md", "SECURITY.md", "LICENSE"];
  for (const file of [...pages, ...recipeFiles(), ...docker.map((name) => `docker/${name}`)])
    assert.ok(existsSync(join(root, file)), file);
  assert.deepEqual(readdirSync(join(root, "dist")), ["src"]);
  assert.deepEqual(filesUnder(root, "docs/internals"), []);
  assert.deepEqual(filesUnder(root, "reports"), []);
});

test("every link, anchor and picture of the package's pages resolves in it", () => {
  const root = join(project, "node_modules/faultline");
  const pages = filesUnder(root, ".").filter((file) => file.endsWith(".md") && !file.startsWith("node_modules/"));
  for (const page of ["README.md", "docs/README.md", "docker/README.md", "workloads/bugs/etcd-prev-kv.md"])
    assert.ok(pages.includes(page), page);
  assert.deepEqual(brokenLinksIn(pages, root), []);
});

test("the help names the installed manual and the exit codes", () => {
  const manual = realpathSync(join(project, "node_modules/faultline/docs/README.md"));
  const help = faultline(0, "--help");
  assert.ok(help.endsWith(`\nManual:\n  ${manual}\n`), help);
  for (const code of [...Object.values(EXIT), ...Object.values(SIGNAL_EXITS)])
    assert.match(help.slice(help.indexOf("\nExit codes:\n")), new RegExp(`^  (\\d+, )*${code}\\b`, "m"));
});

test("the help names no path in an installation without the manual, such as faultline's image", (t) => {
  const docs = join(project, "node_modules/faultline/docs");
  renameSync(docs, `${docs}.hidden`);
  t.after(() => renameSync(`${docs}.hidden`, docs));
  assert.match(faultline(0, "--help"), /\nManual:\n {2}not installed here; see docs\/README\.md in /);
});

test("the package has the Go files with which it builds etcd", () => {
  const folder = "src/harness/targets/go";
  const shipped = filesUnder(join(project, "node_modules/faultline/dist"), folder);
  assert.ok(shipped.includes(`${folder}/go.mod`));
  assert.deepEqual(shipped, filesUnder(".", folder));
});

test("the package has the server's code cache, but not that of the mutants", () => {
  const files = readdirSync(join(project, "node_modules/faultline/dist/src/bundle"));
  const cached = new Set(files.filter((name) => name.endsWith(".cache")).map((name) => name.split(".")[0]));
  assert.deepEqual([...cached].sort(), ["etcd", "etcdctl", "toxiproxy"]);
});

test("the three programs start", () => {
  assert.equal(typeof JSON.parse(exec(0, "npx --silent --no-install faultline schema plan")), "object");
  assert.match(exec(0, "node_modules/.bin/etcd-ts --version"), /^etcd Version: /);
  assert.match(exec(0, "node_modules/.bin/etcdctl-ts version"), /^etcdctl version: /);
});

test("under npx, init names the installed schema and prints a command with npx", () => {
  assert.match(
    exec(0, "npx --silent --no-install faultline init first.yaml"),
    /: npx --no-install faultline run first\.yaml$/m,
  );
  const schema = "node_modules/faultline/dist/src/schemas/plan.json";
  assert.ok(
    readFileSync(join(project, "first.yaml"), "utf8").startsWith(`# yaml-language-server: $schema=${schema}\n`),
  );
  assert.ok(existsSync(join(project, schema)));
});

test("faultline/client needs only endpoints, in plain JavaScript and in strict TypeScript", async (t) => {
  const { endpoint } = await startWithFixedIds(t, "etcd-ts");
  writeFileSync(join(project, "plain.mjs"), CLIENT_PROGRAM);
  assert.equal(exec(0, `node plain.mjs ${endpoint}`), "value 11 false 1\n");
  // Compile as a project would that has no @types/node and does not set skipLibCheck.
  writeFileSync(join(project, "client.mts"), CLIENT_PROGRAM.replace("process.argv[2]", `"${endpoint}"`));
  const flags = "--strict --exactOptionalPropertyTypes --noUncheckedIndexedAccess --module nodenext --target es2022";
  assert.equal(exec(0, `${resolve("node_modules/.bin/tsc")} ${flags} client.mts`), "");
  assert.equal(exec(0, "node client.mjs"), "value 11 false 1\n");
});

test("a built-in plan is found by name", () => {
  // The target is resolved after the plan is loaded, so an error about the target proves that the plan was found.
  assert.match(faultline(69, "run quickstart --target etcd=./absent"), /absent is not an executable program/);
});

test("a run writes reports/ in the working directory", () => {
  writeFileSync(join(project, "small.yaml"), SMALL_PLAN);
  faultline(0, "run small.yaml");
  const run = join(project, onlyRun("reports"));
  assert.equal(JSON.parse(readFileSync(join(run, "verdict.json"), "utf8")).verdict, "valid");
  assert.ok(existsSync(join(run, "report.html")));
});

test("the installation takes less than 135 MB on a disk with 4 KiB blocks", (t) => {
  const folder = join(project, "node_modules");
  const blocks = readdirSync(folder, { recursive: true, encoding: "utf8" }).map((path) => {
    const stats = lstatSync(join(folder, path));
    return stats.isFile() ? Math.ceil(stats.size / 4096) : 1;
  });
  const megabytes = (4096 * blocks.reduce((sum, count) => sum + count)) / 1e6;
  t.diagnostic(`${megabytes.toFixed(1)} MB`);
  assert.ok(megabytes < 135, `${megabytes} MB`);
});

test("the package leaves out source maps and the GitHub action", () => {
  const paths = readdirSync(join(project, "node_modules/faultline/dist/src"), { recursive: true, encoding: "utf8" });
  const unwanted = paths.filter((path) => path === "action" || path.endsWith(".js.map"));
  assert.deepEqual(unwanted, []);
});

test("the package has exactly the declaration files that its exports reach, and none of them lacks an import", () => {
  const root = join(project, "node_modules/faultline");
  const exported = Object.keys(JSON.parse(readFileSync(join(root, "package.json"), "utf8")).exports);
  const modules = exported.filter((name) => !name.endsWith(".json")).map((name) => join("faultline", name));
  writeFileSync(
    join(project, "entries.ts"),
    modules.map((name, i) => `export * as entry${i} from "${name}";\n`).join(""),
  );
  // Without skipLibCheck, a missing declaration file is an error. With it, the types would silently become `any`.
  const types = `--typeRoots ${resolve("node_modules/@types")} --types node`;
  const flags = `--noEmit --strict --module nodenext --target es2022 --listFiles ${types}`;
  const output = exec(0, `${resolve("node_modules/.bin/tsc")} ${flags} entries.ts`);
  const reached = output.match(/(?<=\/node_modules\/faultline\/)dist\/.*$/gm) ?? [];
  const shipped = filesUnder(root, "dist").filter((file) => file.endsWith(".d.ts"));
  assert.ok(shipped.includes("dist/src/client/txn.d.ts"));
  assert.deepEqual(shipped, [...reached].sort());
});

test("a chart is drawn from Vega's bundle alone", async () => {
  assert.ok(!existsSync(join(project, "node_modules/vega")));
  const { chartsImage } = await import(
    join(project, "node_modules/faultline/dist/src/harness/report/document/chart.js")
  );
  const svg = await chartsImage({ title: "Reads", data: { values: [{ ms: 3 }] }, mark: "point" });
  assert.match(svg, /^<svg.*>Reads</s);
});

test("testcontainers works from its bundle alone, which comes with the licence of every package in it", async () => {
  const engine = join(project, "node_modules/faultline/dist/src/harness/runtimes/docker/engine");
  assert.ok(!existsSync(join(project, "node_modules/testcontainers")));
  const { loadTestcontainers } = await import(join(engine, "testcontainers.js"));
  assert.equal(new (loadTestcontainers().GenericContainer)("store:1").createOpts.Image, "store:1");
  const read = (name: string): string => readFileSync(join(engine, `testcontainers.bundle.cjs${name}`), "utf8");
  const licences = read(".licenses.txt");
  const bundled = new Set(
    [
      ...read("")
        .replaceAll("\\\n", "")
        .matchAll(/"[^"]*node_modules\/((?:@[^/]+\/)?[^/]+)[^"]*"\(/g),
    ].map(([, name]) => name),
  );
  assert.ok(bundled.has("dockerode"));
  for (const name of bundled) assert.ok(licences.includes(`===== ${name} `), name);
});

test("bench http finds autocannon, and measures a launched cluster", () => {
  const output = faultline(0, "bench http --members 1 --connections 2 --duration 100ms --verbose");
  assert.match(output, /PASS {2}ts: .*\/s serializable, .*\/s linearizable/);
});

test("the plugin's fault, workload and check run from the command line, and appear in the report", () => {
  assert.match(faultline(64, "run counter.yaml"), /--plugin .*counter\.mjs .*--trust\n$/);
  assert.match(faultline(0, "run counter.yaml --plugin counter.mjs --seed 1 --out passed"), /n\d responds 50 ms late/);
  const run = onlyRun("passed");
  const { checks } = JSON.parse(readFileSync(join(project, run, "verdict.json"), "utf8"));
  assert.equal(checks.find(({ check }: { check: string }) => check === "counter").verdict, "valid");
  rmSync(join(project, run, "report.html"));
  faultline(0, `report ${run}`);
  assert.match(readFileSync(join(project, run, "report.html"), "utf8"), /No increment is lost/);
  faultline(64, `check ${run}`);
  assert.match(faultline(0, `check ${run} --trust`), /counter/);
  assert.match(faultline(0, "kinds --plugin counter.mjs"), /slow-responses +Delays everything/);
  assert.match(faultline(0, "schema plan --plugin counter.mjs"), /"slow-responses"/);
});

test("the plugin's check finds lost increments, and the pack of that run needs consent again", () => {
  const output = faultline(2, "run counter.yaml --trust --seed 1 --target mutant:ignore-compares --out failed");
  assert.match(output, /FAIL.*counter/);
  faultline(0, `pack ${onlyRun("failed")} --out pack.yaml`);
  assert.match(readFileSync(join(project, "pack.yaml"), "utf8"), /The counter is \d+, expected \d+ to \d+/);
  faultline(64, "validate pack.yaml");
  faultline(0, "validate pack.yaml --plugin counter.mjs");
});

test("a plugin's target is launched, and a failed launch gives a one-line error", (t) => {
  assert.match(
    faultline(69, "run counter.yaml --trust --plugin nice.mjs --target nice-etcd=/nowhere --out none"),
    /nowhere/,
  );
  if (!isInstalled("etcd")) return t.skip("Go etcd is not on the PATH");
  assert.match(
    faultline(0, "run counter.yaml --trust --plugin nice.mjs --target nice-etcd --seed 1 --out nice"),
    /nice-etcd/,
  );
});

test("the installed package builds its images and runs plans in containers", (t) => {
  if (process.env["FAULTLINE_TEST_CONTAINERS"] === undefined)
    return t.skip("set FAULTLINE_TEST_CONTAINERS=1 where a Docker engine is available");
  writeFileSync(join(project, "light.yaml"), SMALL_PLAN.replace("deadline: 1s", "deadline: 5s"));
  // At a shipped plan's own rate, the result would depend on the speed of this machine's cores.
  for (const args of ["light.yaml", ...nightlyCases("short --rate 300", "quickstart --rate 300")]) {
    const [plan] = args.split(" ");
    assert.match(faultline(0, `run ${args} --runtime docker --seed 1 --out ${plan}-run`), /VERDICT PASS/);
    const run = join(project, onlyRun(`${plan}-run`));
    assert.equal(JSON.parse(readFileSync(join(run, "verdict.json"), "utf8")).outcome.status, "PASS");
    assert.ok(lstatSync(join(run, "report.html")).size > 0);
  }
});

test("the plugin runs through the library in the project's own test", () => {
  assert.match(exec(0, "node --test --test-reporter=tap gate.test.mjs"), /^# pass 1$/m);
});

test("the type declarations check a project's code", () => {
  const source = `import { type FaultKind, launchCluster, type Plugin, run, z } from "faultline";
    const fault: FaultKind<{ size: number }> = {
      name: "mine", description: "Mine.", settings: z.strictObject({ size: z.number() }),
      inject: async ({ size }, { cluster }) => ({ members: cluster.members.map(({ name }) => name), description: size.toFixed() }),
    };
    const plugin: Plugin = { faults: [fault] };
    await using cluster = await launchCluster({ plugins: [plugin] });
    export const status: "PASS" | "FAIL" | "INCONCLUSIVE" = (await run("short", { target: await cluster.leader() })).status;
    // @ts-expect-error
    await launchCluster({ members: "3" });`;
  writeFileSync(join(project, "typed.ts"), source);
  const types = `--typeRoots ${resolve("node_modules/@types")} --types node`;
  exec(0, `${resolve("node_modules/.bin/tsc")} --noEmit --strict --module nodenext --target es2022 ${types} typed.ts`);
});
