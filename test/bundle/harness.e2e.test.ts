/** The command, the library and plugins run one instance of the bundle, in a project that has the package linked. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { after, test } from "node:test";
import { SHARED } from "../../src/bundle/harness.ts";
import { bundleFile, cacheFile } from "../../src/bundle/run.ts";
import * as client from "../../src/client/node.ts";
import { FAULTLINE, Workspace } from "../support/faultline.ts";

const workspace = new Workspace(`
name: shared
members: 1
plugins: [plugin.mjs]
provoke: {}
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 300ms, mix: { get-linearizable: 1, put: 1 } }]
`);
after(() => workspace.remove());

/** A workload that makes the harness's client fail in each way, and prints whether it recognizes the errors. */
const PLUGIN = `
import { z } from "faultline";
import { GrpcError, LeaseLost, WatchError } from "faultline/client";
import { compare } from "faultline/client/txn";
import { z as own } from "zod";
const provoke = {
  name: "provoke",
  description: "Provokes errors.",
  settings: own.strictObject({
    first: z.int().optional().meta({ description: "From faultline's zod." }),
    second: own.int().optional().meta({ description: "From the project's zod." }),
  }),
  open: async (_, { members: [{ name }], client }) => ({
    async during() {},
    async finish() {
      const { kv, watch, lease } = client(name);
      const refused = await kv.range({ key: "a", revision: 1e9 }).catch((error) => error);
      const closed = await new Promise((closed) => watch.watch({ key: "b", rangeEnd: "a" }, { events() {}, closed }));
      const lost = await new Promise((lost) => lease.keepAlive(1n, { lost }));
      const { succeeded } = await kv.txn({ compare: [compare("a", { version: 0 })] });
      console.log("shared:", refused instanceof GrpcError, closed instanceof WatchError, lost instanceof LeaseLost, succeeded);
    },
  }),
};
export default { workloads: [provoke] };
`;
const ALL_SHARED = /^shared: true true true true$/m;

/**
 * A preload that lists each script that V8 has compiled, whether as a module or not. It writes a file, because Node
 * drops what does not fit into a pipe at its exit.
 */
const LIST_SCRIPTS = `
import { writeFileSync } from "node:fs";
import { Session } from "node:inspector";
const urls = [];
const session = new Session();
session.connect();
session.on("Debugger.scriptParsed", ({ params: { url } }) => urls.push(url));
process.on("exit", () => {
  session.post("Debugger.enable");
  writeFileSync("scripts.txt", urls.join("\\n"));
});
`;

function write(name: string, text: string): void {
  mkdirSync(dirname(join(workspace.folder, name)), { recursive: true });
  writeFileSync(join(workspace.folder, name), text);
}

write("plugin.mjs", PLUGIN);
write("list-scripts.mjs", LIST_SCRIPTS);
write("node_modules/.keep", "");
symlinkSync(resolve("."), join(workspace.folder, "node_modules/faultline"));
symlinkSync(resolve("node_modules/zod"), join(workspace.folder, "node_modules/zod"));

/** Runs Node in the project. `scripts` are those of faultline that it has loaded, relative to dist/src. */
function node(...args: readonly string[]): { readonly stdout: string; readonly scripts: readonly string[] } {
  const list = join(workspace.folder, "scripts.txt");
  rmSync(list, { force: true });
  const { status, stdout, stderr } = spawnSync(process.execPath, ["--import", "./list-scripts.mjs", ...args], {
    cwd: workspace.folder,
    encoding: "utf8",
  });
  assert.equal(status, 0, stdout + stderr);
  const scripts = readFileSync(list, "utf8").match(/(?<=\/dist\/src\/).*/g);
  return { stdout, scripts: scripts?.sort() ?? [] };
}

const evaluate = (source: string): ReturnType<typeof node> => node("--input-type=module", "-e", source);

const BUNDLE = "commands/faultline.bundle.js";
const LOADER = ["bundle/harness.js", "bundle/run.js", "client/app/errors.js", "client/errors.js", "grpc/status.js"];

/** The scripts that hold code of the harness, except for what main.ts needs to report a failure to load the bundle. */
function harnessIn(scripts: readonly string[]): readonly string[] {
  return scripts.filter((path) =>
    /^(harness|library|commands)\/(?!bug-text|host\/open-files|model\/exit\.)/.test(path),
  );
}

test("a command with a plugin runs the bundle once, and the plugin recognizes the errors of the harness's client", () => {
  const { stdout, scripts } = node(FAULTLINE, "run", workspace.plan, "--trust");
  assert.match(stdout, ALL_SHARED);
  assert.deepEqual(harnessIn(scripts), [BUNDLE]);
});

test("the same holds for a plugin that the library loads", () => {
  const { stdout, scripts } = evaluate(`import { run } from "faultline"; await run("small.yaml", { trust: true });`);
  assert.match(stdout, ALL_SHARED);
  assert.deepEqual(harnessIn(scripts), [BUNDLE]);
});

test("every class of errors that faultline/client exports is shared with the bundle", () => {
  const shared = Object.values(SHARED).flatMap((module) => Object.values(module));
  const classes = Object.values(client).filter((value) => Object.prototype.isPrototypeOf.call(Error, value));
  assert.ok(classes.includes(client.OutcomeUnknown));
  assert.deepEqual(
    classes.filter((value) => !shared.includes(value)),
    [],
  );
});

test("--trust loads no further code, and the library loads only the bundle, also through require()", () => {
  const { scripts } = node(FAULTLINE, "validate", "quickstart");
  assert.deepEqual(harnessIn(scripts), [BUNDLE]);
  assert.deepEqual(node(FAULTLINE, "validate", "quickstart", "--trust").scripts, scripts);
  const library = [...LOADER, BUNDLE, "index.js"].sort();
  assert.deepEqual(evaluate(`import "faultline";`).scripts, library);
  assert.deepEqual(node("-e", `require("faultline").z.string();`).scripts, library);
});

test("the client alone loads neither the harness nor a bundle", () => {
  const { scripts } = evaluate(`import "faultline/client"; import "faultline/client/txn";`);
  assert.ok(scripts.includes("client/txn.js"));
  assert.deepEqual(
    scripts.filter((path) => !/^(base|client|env|grpc|proto)\//.test(path)),
    [],
  );
});

test("the metadata of schemas reaches the harness from either zod, and the exported one has its locales", () => {
  const { stdout } = node(FAULTLINE, "schema", "plan", "--plugin", "plugin.mjs");
  const { first, second } = JSON.parse(stdout).properties.provoke.anyOf[0].properties;
  assert.deepEqual([first.description, second.description], ["From faultline's zod.", "From the project's zod."]);
  const inGerman = `import { z } from "faultline";
    z.config(z.locales.de());
    console.log(z.string().safeParse(1).error.issues[0].message);`;
  assert.match(evaluate(inGerman).stdout, /^Ungültige Eingabe/);
});

test("a plugin may import another installation, whose code cache is stale", () => {
  const other = join(workspace.folder, "other/node_modules/faultline");
  const files = [...LOADER, BUNDLE, "index.js"].map((path) => `dist/src/${path}`);
  for (const path of ["package.json", ...files]) cpSync(path, join(other, path));
  cpSync(cacheFile(bundleFile("etcdctl")), cacheFile(join(other, "dist/src", BUNDLE)));
  symlinkSync(resolve("node_modules"), join(other, "node_modules"));
  write("other/plugin.mjs", PLUGIN.replace(/^import .*\/client.*\n/gm, ""));
  const { stdout, scripts } = node(FAULTLINE, "schema", "plan", "--plugin", "other/plugin.mjs");
  assert.deepEqual(harnessIn(scripts), [BUNDLE, BUNDLE]);
  assert.match(stdout, /From faultline's zod\./);
});

test("neither the import nor a cluster's life changes a global or the application's settings of zod", () => {
  const { stdout } = evaluate(`
    import assert from "node:assert/strict";
    import { z } from "zod";
    z.config(z.locales.de());
    z.object({});
    // Node defines some globals by getters, and replaces each with its value when it is first read.
    const propertiesOf = (owner) => new Map(Reflect.ownKeys(owner).map((key) => [key, Object.getOwnPropertyDescriptor(owner, key).value]));
    const owners = [Error, Error.prototype, Object.prototype, Array.prototype, Promise, Symbol, console, z.config()];
    const globals = () => ({
      names: Reflect.ownKeys(globalThis),
      properties: owners.map(propertiesOf),
      listeners: process.eventNames().map((name) => [name, process.listenerCount(name)]),
      exits: [process.exit, process.reallyExit, process.exitCode],
      environment: { ...process.env },
    });
    const before = globals();
    const { launchCluster } = await import("faultline");
    assert.deepEqual(globals(), before);
    const cluster = await launchCluster({ members: 1, report: true });
    await cluster.stop();
    assert.deepEqual(globals(), before);
    console.log("unchanged");
  `);
  assert.equal(stdout, "unchanged\n");
});

test("the stack trace of the library's error names its function, a readable line, and the caller", () => {
  const { stdout } = evaluate(`
    import { loadPlan, PlanError } from "faultline";
    async function caller() { await loadPlan("quickstart", { members: 0 }); }
    await caller().catch((error) => console.log(error instanceof PlanError && error.stack));
  `);
  const [, file = "", line] = /^PlanError: .*\n +at validateOptions \((.*):(\d+):\d+\)\n/.exec(stdout) ?? [];
  assert.match(readFileSync(file, "utf8").split("\n")[Number(line) - 1] ?? "", /throw new PlanError\(/);
  assert.match(stdout, /^ +at caller /m);
});

test("the library's errors belong to the context into which a test runner has loaded it", () => {
  const source = `
    import { readFileSync } from "node:fs";
    import { dirname } from "node:path";
    import { fileURLToPath } from "node:url";
    import vm from "node:vm";
    const context = vm.createContext();
    const own = vm.runInContext("globalThis", context);
    for (const name of Object.getOwnPropertyNames(globalThis))
      if (!(name in own)) Object.defineProperty(own, name, { get: () => globalThis[name] });
    const modules = new Map();
    const load = (url) => modules.getOrInsertComputed(url, () => {
      const path = fileURLToPath(url);
      const initializeImportMeta = (meta) => Object.assign(meta, { url, dirname: dirname(path) });
      return new vm.SourceTextModule(readFileSync(path, "utf8"), { context, identifier: url, initializeImportMeta });
    });
    const index = load(import.meta.resolve("faultline"));
    await index.link((name, { identifier }) => load(new URL(name, identifier).href));
    await index.evaluate();
    await index.namespace.loadPlan("absent").catch((error) => console.log(error instanceof own.Error && error.stack));
  `;
  const { stdout } = node("--experimental-vm-modules", "--input-type=module", "-e", source);
  assert.match(stdout, /^PlanError: absent: no such plan.*\/faultline\.bundle\.js:\d+/s);
});
