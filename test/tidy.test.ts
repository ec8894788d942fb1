/**
 * Project rules that the compiler cannot enforce: allowed imports between modules, banned APIs, and no unused files.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { test } from "node:test";
import { ETCD_ERRORS, WATCH_CANCEL_REASONS } from "../src/etcd/errors.ts";

/**
 * The project's modules, each a folder or a single file. A source file belongs to the module with the longest matching
 * prefix. Imports within a module are always allowed.
 */
const MODULES = [
  "src/base",
  "src/env",
  "src/env/node",
  "src/bundle",
  "src/action",
  "src/proto",
  "src/grpc",
  "src/etcd/model.ts",
  "src/etcd/errors.ts",
  "src/etcd/knobs.ts",
  "src/etcd/config",
  "src/etcd/raft",
  "src/etcd/wal",
  "src/etcd/backend",
  "src/etcd/backend/lmdb.ts",
  "src/etcd/backend/lmdb",
  "src/etcd/bolt",
  "src/etcd/backup",
  "src/etcd/backup/file.ts",
  "src/etcd/backup/sum.ts",
  "src/etcd/mvcc",
  "src/etcd/auth",
  "src/etcd/auth/jwt",
  "src/etcd/auth/passwords.ts",
  "src/etcd/lease",
  "src/etcd/cluster",
  "src/etcd/apply",
  "src/etcd/watch",
  "src/etcd/v2",
  "src/etcd/v2/http",
  "src/etcd/peer",
  "src/etcd/api",
  "src/etcd/boot",
  "src/etcd/restore",
  "src/etcd/server",
  "src/etcd/main.ts",
  "src/etcd/entry.ts",
  "src/etcd",
  "src/client",
  "src/client/node.ts",
  "src/etcdctl",
  "src/etcdctl/node.ts",
  "src/etcdctl/main.ts",
  "src/etcdctl/entry.ts",
  "src/toxiproxy",
  "src/harness/model",
  "src/harness/invocation.ts",
  "src/harness/policy",
  "src/harness/secrets",
  "src/harness/stats",
  "src/harness/host",
  "src/harness/plan",
  "src/harness/cluster",
  "src/harness/targets",
  "src/harness/runtimes",
  "src/harness/faults",
  "src/harness/load",
  "src/harness/patterns",
  "src/harness/history",
  "src/harness/stored",
  "src/harness/checks",
  "src/harness/metrics",
  "src/harness/diagnosis",
  "src/harness/report",
  "src/harness/registry.ts",
  "src/harness/plugins",
  "src/harness/run",
  "src/harness/worker",
  "src/harness/run-plan.ts",
  "src/harness/bench",
  "src/harness/reproduce",
  "src/harness/suite",
  "src/harness/conformance",
  "src/harness/starter",
  "src/sim",
  "src/mutants",
  "src/mutants/names.ts",
  "src/mutants/main.ts",
  "src/mutants/entry.ts",
  "src/mutants/gofail-endpoint.ts",
  "src/library",
  "src/index.ts",
  "src/commands",
  "src/main.ts",
] as const;
type Module = (typeof MODULES)[number];

const ETCD_MODEL: readonly Module[] = ["src/etcd/model.ts", "src/etcd/errors.ts", "src/etcd/knobs.ts"];
/** Hosting has three layers: a runtime may import the cluster, and both may import the targets. */
const HOSTING: readonly Module[] = [
  "src/harness/invocation.ts",
  "src/harness/secrets",
  "src/harness/plan",
  "src/mutants/names.ts",
  "src/harness/host",
  "src/base",
  "src/env",
  "src/env/node",
  "src/proto",
  "src/client",
  "src/harness/model",
  "src/harness/policy",
];
/** A run in this process, and its parts. */
const LOCAL_RUN: readonly Module[] = [
  "src/harness/invocation.ts",
  "src/harness/secrets",
  "src/harness/load",
  "src/harness/plugins",
  "src/harness/registry.ts",
  "src/harness/host",
  "src/harness/stats",
  "src/base",
  "src/env",
  "src/env/node",
  "src/client",
  "src/harness/model",
  "src/harness/policy",
  "src/harness/plan",
  "src/harness/cluster",
  "src/harness/faults",
  "src/harness/history",
  "src/harness/stored",
  "src/harness/checks",
  "src/harness/metrics",
  "src/harness/diagnosis",
  "src/harness/report",
  "src/harness/run",
  "src/harness/targets",
];
/** What a feature that is built on runs may import. */
const FEATURE: readonly Module[] = [...LOCAL_RUN, "src/harness/run-plan.ts"];
const ANY = "anything";

const MAY_IMPORT: Readonly<Record<Module, readonly Module[] | typeof ANY>> = {
  "src/base": [],
  "src/env": ["src/base"],
  "src/env/node": ["src/base", "src/env"],
  "src/action": ["src/env/node", "src/harness/model", "src/main.ts"],
  "src/bundle": ["src/env/node", "src/grpc", "src/client"],
  "src/etcd/main.ts": ["src/bundle"],
  "src/etcdctl/main.ts": ["src/bundle"],
  "src/mutants/main.ts": ["src/bundle"],
  "src/proto": ["src/base"],
  "src/grpc": ["src/base", "src/env"],
  "src/etcd/model.ts": ["src/base", "src/proto", "src/etcd/errors.ts"],
  "src/etcd/knobs.ts": ["src/base", "src/etcd/model.ts"],
  "src/etcd/errors.ts": ["src/base", "src/proto"],
  "src/etcd/config": ["src/base", ...ETCD_MODEL],
  "src/etcd/raft": ["src/base", ...ETCD_MODEL],
  "src/etcd/wal": ["src/base", "src/env", ...ETCD_MODEL],
  "src/etcd/backend": ["src/base", "src/env", ...ETCD_MODEL],
  // The LMDB backend needs a real disk, so the core never imports it: boot code and tests inject it.
  "src/etcd/backend/lmdb.ts": ["src/base", ...ETCD_MODEL, "src/etcd/backend", "src/etcd/backend/lmdb"],
  "src/etcd/backend/lmdb": ["src/base", ...ETCD_MODEL, "src/etcd/backend"],
  "src/etcd/bolt": ["src/base"],
  "src/etcd/backup": [
    "src/base",
    "src/proto",
    ...ETCD_MODEL,
    "src/etcd/backend",
    "src/etcd/bolt",
    "src/etcd/mvcc",
    "src/etcd/auth",
  ],
  // Reads and writes backup files on a real disk.
  "src/etcd/backup/file.ts": [
    "src/env/node",
    "src/etcd/backend/lmdb.ts",
    "src/etcd/bolt",
    "src/etcd/backup",
    "src/etcd/backup/sum.ts",
  ],
  "src/etcd/backup/sum.ts": [],
  "src/etcd/mvcc": ["src/base", "src/proto", ...ETCD_MODEL, "src/etcd/backend"],
  "src/etcd/auth": ["src/base", "src/env", "src/proto", ...ETCD_MODEL, "src/etcd/backend", "src/etcd/mvcc"],
  // The parts of auth that need Node's crypto or bcrypt.
  "src/etcd/auth/jwt": [...ETCD_MODEL, "src/etcd/auth"],
  "src/etcd/auth/passwords.ts": ETCD_MODEL,
  "src/etcd/cluster": ["src/base", "src/proto", ...ETCD_MODEL, "src/etcd/backend"],
  "src/etcd/lease": ["src/base", "src/proto", ...ETCD_MODEL, "src/etcd/backend"],
  "src/etcd/apply": [
    "src/base",
    "src/proto",
    ...ETCD_MODEL,
    "src/etcd/mvcc",
    "src/etcd/auth",
    "src/etcd/lease",
    "src/etcd/cluster",
    "src/etcd/v2",
  ],
  "src/etcd/watch": ["src/base", "src/proto", ...ETCD_MODEL, "src/etcd/mvcc"],
  "src/etcd/v2": ["src/base", "src/env", "src/proto", ...ETCD_MODEL, "src/etcd/backend", "src/etcd/lease"],
  "src/etcd/v2/http": [
    "src/base",
    "src/env",
    "src/proto",
    "src/grpc",
    ...ETCD_MODEL,
    "src/etcd/backend",
    "src/etcd/lease",
    "src/etcd/cluster",
    "src/etcd/peer",
    "src/etcd/api",
    "src/etcd/v2",
  ],
  "src/etcd/peer": ["src/base", "src/env", "src/proto", "src/grpc", ...ETCD_MODEL],
  "src/etcd/api": ["src/base", "src/env", "src/proto", "src/grpc", ...ETCD_MODEL],
  // The member and its services: the rest of the server's core, which does no I/O directly.
  "src/etcd": [
    "src/base",
    "src/env",
    "src/proto",
    ...ETCD_MODEL,
    "src/etcd/raft",
    "src/etcd/wal",
    "src/etcd/backend",
    "src/etcd/backup",
    "src/etcd/mvcc",
    "src/etcd/auth",
    "src/etcd/lease",
    "src/etcd/cluster",
    "src/etcd/apply",
    "src/etcd/watch",
    "src/etcd/v2",
  ],
  "src/etcd/boot": [
    "src/base",
    "src/env",
    "src/env/node",
    ...ETCD_MODEL,
    "src/etcd/config",
    "src/etcd/wal",
    "src/etcd/backend",
    "src/etcd/backend/lmdb.ts",
    "src/etcd/backup",
    "src/etcd/backup/file.ts",
    "src/etcd/mvcc",
    "src/etcd/auth",
    "src/etcd/cluster",
    "src/etcd/peer",
    "src/etcd",
  ],
  // Restores a backup into a data directory.
  "src/etcd/restore": [
    "src/base",
    "src/env",
    "src/env/node",
    ...ETCD_MODEL,
    "src/etcd/config",
    "src/etcd/backend",
    "src/etcd/backend/lmdb.ts",
    "src/etcd/backup",
    "src/etcd/backup/file.ts",
    "src/etcd/mvcc",
    "src/etcd/cluster",
    "src/etcd/boot",
    "src/etcd",
  ],
  // Wires all parts of the server together.
  "src/etcd/server": [
    "src/base",
    "src/env",
    "src/env/node",
    "src/proto",
    "src/grpc",
    // For discovery, which reads the initial members from another etcd.
    "src/client",
    ...ETCD_MODEL,
    "src/etcd/config",
    "src/etcd/raft",
    "src/etcd/wal",
    "src/etcd/backend",
    "src/etcd/backend/lmdb.ts",
    "src/etcd/mvcc",
    "src/etcd/auth",
    "src/etcd/auth/jwt",
    "src/etcd/auth/passwords.ts",
    "src/etcd/lease",
    "src/etcd/cluster",
    "src/etcd/apply",
    "src/etcd/watch",
    "src/etcd/v2",
    "src/etcd/v2/http",
    "src/etcd/peer",
    "src/etcd/api",
    "src/etcd/boot",
    "src/etcd",
  ],
  "src/etcd/entry.ts": ["src/env/node", "src/etcd/server", "src/etcdctl/node.ts"],
  "src/client": ["src/base", "src/env", "src/proto", "src/grpc"],
  // The package's client entry point, which injects Node's clock and streams.
  "src/client/node.ts": ["src/base", "src/env", "src/env/node", "src/grpc", "src/client"],
  "src/etcdctl": ["src/base", "src/env", "src/proto", "src/grpc", "src/client", "src/etcd/backup/sum.ts"],
  "src/etcdctl/entry.ts": ["src/env/node", "src/etcdctl/node.ts"],
  "src/etcdctl/node.ts": [
    "src/base",
    "src/env",
    "src/env/node",
    "src/proto",
    "src/grpc",
    "src/client",
    "src/etcdctl",
    "src/etcd/backup/file.ts",
    "src/etcd/restore",
  ],
  "src/toxiproxy": ["src/base", "src/env", "src/env/node", "src/bundle"],
  "src/harness/model": [],
  "src/harness/invocation.ts": ["src/base"],
  "src/harness/policy": ["src/base", "src/harness/model"],
  "src/harness/secrets": ["src/base", "src/harness/host", "src/harness/model"],
  "src/harness/stats": ["src/base", "src/harness/model"],
  "src/harness/host": ["src/base", "src/env", "src/env/node", "src/harness/model"],
  "src/harness/plan": [
    "src/harness/secrets",
    "src/harness/host",
    "src/base",
    "src/harness/model",
    "src/harness/policy",
    "src/harness/metrics",
  ],
  "src/harness/starter": ["src/base", "src/env/node", "src/harness/model", "src/harness/plan", "src/harness/host"],
  "src/harness/targets": HOSTING,
  "src/harness/cluster": [...HOSTING, "src/grpc", "src/harness/targets"],
  "src/harness/runtimes": [...HOSTING, "src/grpc", "src/harness/targets", "src/harness/cluster"],
  "src/harness/faults": [
    "src/harness/stats",
    "src/grpc",
    "src/harness/host",
    "src/toxiproxy",
    "src/base",
    "src/env",
    "src/env/node",
    "src/proto",
    "src/client",
    "src/harness/model",
    "src/harness/plan",
    "src/harness/cluster",
    "src/harness/targets",
  ],
  "src/harness/load": [
    "src/base",
    "src/env",
    "src/env/node",
    "src/proto",
    "src/grpc",
    "src/client",
    "src/harness/model",
    "src/harness/plan",
    "src/harness/history",
    "src/harness/host",
  ],
  "src/harness/patterns": ["src/base", "src/env/node", "src/harness/model"],
  "src/harness/history": ["src/harness/secrets", "src/base", "src/harness/model", "src/harness/patterns"],
  "src/harness/stored": [
    "src/harness/secrets",
    "src/base",
    "src/env/node",
    "src/harness/model",
    "src/harness/policy",
    "src/harness/history",
    "src/harness/metrics",
  ],
  "src/harness/checks": [
    "src/base",
    "src/proto",
    "src/harness/model",
    "src/harness/policy",
    "src/harness/history",
    "src/harness/plan",
    "src/harness/metrics",
  ],
  "src/harness/metrics": [
    "src/harness/stats",
    "src/base",
    "src/harness/model",
    "src/harness/history",
    "src/harness/policy",
  ],
  "src/harness/diagnosis": [
    "src/base",
    "src/harness/model",
    "src/harness/policy",
    "src/harness/host",
    "src/harness/plan",
    "src/harness/targets",
    "src/harness/stored",
    "src/harness/checks",
  ],
  "src/harness/report": [
    "src/harness/invocation.ts",
    "src/harness/policy",
    "src/harness/secrets",
    "src/base",
    "src/env/node",
    "src/harness/stats",
    "src/harness/model",
    "src/harness/history",
    "src/harness/stored",
    "src/harness/checks",
    "src/harness/metrics",
  ],
  // Collects the targets, faults, workloads and checks that a plan can name.
  "src/harness/registry.ts": [
    "src/harness/model",
    "src/harness/cluster",
    "src/harness/targets",
    "src/harness/faults",
    "src/harness/load",
    "src/harness/checks",
  ],
  "src/harness/plugins": [
    "src/base",
    "src/harness/model",
    "src/harness/plan",
    "src/harness/cluster",
    "src/harness/targets",
    "src/harness/faults",
    "src/harness/load",
    "src/harness/checks",
    "src/harness/registry.ts",
  ],
  "src/harness/run": [
    "src/harness/invocation.ts",
    "src/harness/patterns",
    "src/harness/diagnosis",
    "src/harness/secrets",
    "src/harness/runtimes",
    "src/harness/plugins",
    "src/harness/registry.ts",
    "src/harness/host",
    "src/toxiproxy",
    "src/base",
    "src/env",
    "src/env/node",
    "src/client",
    "src/harness/model",
    "src/harness/policy",
    "src/harness/plan",
    "src/harness/cluster",
    "src/harness/targets",
    "src/harness/faults",
    "src/harness/load",
    "src/harness/history",
    "src/harness/stored",
    "src/harness/checks",
    "src/harness/metrics",
    "src/harness/report",
  ],
  "src/harness/worker": [...LOCAL_RUN, "src/harness/runtimes", "src/toxiproxy", "src/bundle"],
  "src/harness/run-plan.ts": [...LOCAL_RUN, "src/harness/worker"],
  "src/harness/bench": [...FEATURE, "src/proto", "src/grpc"],
  "src/harness/reproduce": [...FEATURE, "src/harness/worker", "src/harness/bench"],
  "src/harness/suite": [
    ...FEATURE,
    "src/harness/worker",
    "src/harness/bench",
    "src/harness/reproduce",
    "src/harness/conformance",
  ],
  // The conformance rows send raw gRPC requests.
  "src/harness/conformance": [...FEATURE, "src/harness/bench", "src/grpc", "src/proto"],
  // The simulator runs the server's unmodified core, and imports the modules whose internals it inspects.
  "src/sim": [
    "src/base",
    "src/env",
    "src/proto",
    ...ETCD_MODEL,
    "src/etcd",
    "src/etcd/wal",
    "src/etcd/backend",
    "src/etcd/cluster",
    "src/etcd/mvcc",
    "src/etcd/peer",
    "src/etcd/raft",
    "src/harness/model",
    "src/harness/history",
    "src/harness/checks",
  ],
  "src/mutants": [
    "src/base",
    "src/env",
    "src/proto",
    ...ETCD_MODEL,
    "src/etcd",
    "src/etcd/raft",
    "src/etcd/wal",
    "src/etcd/backend",
    "src/etcd/apply",
    "src/mutants/names.ts",
  ],
  "src/mutants/names.ts": [],
  // Starts a real server with a mutant's mutation hooks.
  "src/mutants/entry.ts": [
    "src/base",
    "src/etcd/knobs.ts",
    "src/mutants",
    "src/mutants/gofail-endpoint.ts",
    "src/etcd",
    "src/etcd/server",
    "src/env/node",
  ],
  "src/mutants/gofail-endpoint.ts": ["src/mutants"],
  "src/library": [
    "src/harness/invocation.ts",
    "src/base",
    "src/env",
    "src/env/node",
    "src/harness/cluster",
    "src/harness/history",
    "src/harness/stored",
    "src/harness/model",
    "src/harness/plan",
    "src/harness/faults",
    "src/harness/metrics",
    "src/harness/plugins",
    "src/harness/registry.ts",
    "src/harness/run",
    "src/harness/run-plan.ts",
  ],
  "src/index.ts": ANY,
  "src/commands": ANY,
  "src/main.ts": ANY,
};

interface SourceFile {
  readonly path: string;
  readonly text: string;
  readonly imports: readonly string[];
}

const IMPORT =
  /(?:^|\n)\s*(?:import|export)\s[^;]*?from\s+"([^"]+)"|(?:^|\n)import\s+"([^"]+)"|\bimport\(\s*"([^"]+)"\s*\)|new URL\(\s*"(\.[^"]+)"/g;

function sourceFiles(folder: string): SourceFile[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((name) => join(folder, name))
    .filter((path) => path.endsWith(".ts") && statSync(path).isFile())
    .sort()
    .map((path) => {
      const text = readFileSync(path, "utf8");
      const imports = [...text.matchAll(IMPORT)].map(
        (match) => (match[1] ?? match[2] ?? match[3] ?? match[4]) as string,
      );
      return { path, text, imports };
    });
}

/** Each layer of apps/ follows the rules of the module that it is named after, which keeps apps/checks/ pure. */
function withoutApps(path: string): string {
  return path.replace("src/harness/apps/", "src/harness/");
}

function moduleOf(file: string): Module {
  const path = withoutApps(file);
  const module = MODULES.filter((name) => path === name || path.startsWith(`${name}/`)).sort(
    (a, b) => b.length - a.length,
  )[0];
  assert.ok(module !== undefined, `${file} belongs to no module: add its folder to MODULES`);
  return module;
}

/** Resolves a relative import to its source file. `new URL()` specifiers name the built .js file. */
function target(file: SourceFile, specifier: string): string {
  return normalize(join(dirname(file.path), specifier)).replace(/\.js$/, ".ts");
}

const files = sourceFiles("src");

test("every import between modules is allowed by MAY_IMPORT", () => {
  const wrong: string[] = [];
  let checked = 0;
  for (const file of files) {
    const module = moduleOf(file.path);
    const allowed = MAY_IMPORT[module];
    for (const specifier of file.imports) {
      if (!specifier.startsWith(".")) continue;
      checked++;
      const other = target(file, specifier);
      if (!other.startsWith("src/")) {
        // Source may refer to files outside src/, such as package.json, but never to tests.
        if (other.startsWith("test/")) wrong.push(`${file.path} imports a test: ${specifier}`);
        continue;
      }
      const otherModule = moduleOf(other);
      if (otherModule === module || allowed === ANY || allowed.includes(otherModule)) continue;
      wrong.push(`${file.path} (${module}) must not import ${other} (${otherModule})`);
    }
  }
  assert.ok(checked > 100, `too few imports were found (${checked})`);
  assert.deepEqual(wrong, []);
});

test("no imports form a cycle, not even those of types", () => {
  // A program that is started by its URL may import the file that starts it.
  const imported = (file: SourceFile): string[] =>
    file.imports.filter((one) => one.startsWith(".") && !one.endsWith(".js")).map((one) => target(file, one));
  const graph = new Map(files.map((file) => [file.path, imported(file)]));
  const cycles: string[] = [];
  const done = new Set<string>();
  const visit = (path: string, importers: readonly string[]): void => {
    if (importers.includes(path)) cycles.push([...importers.slice(importers.indexOf(path)), path].join(" -> "));
    else if (!done.has(path)) {
      for (const next of graph.get(path) ?? []) visit(next, [...importers, path]);
      done.add(path);
    }
  };
  for (const path of graph.keys()) visit(path, []);
  assert.deepEqual(cycles, []);
});

/** The layers of the checker, lowest first. docs/internals/checker.md explains them. */
const CHECKER_LAYERS = ["model", "index", "gaps", "search", "replay"];

test("no layer of the checker imports a higher one", () => {
  const layerOf = (path: string): number =>
    CHECKER_LAYERS.findIndex((layer) => path.startsWith(`src/harness/checks/${layer}/`));
  assert.equal(new Set(files.map(({ path }) => layerOf(path))).size, CHECKER_LAYERS.length + 1);
  const wrong = files
    .filter(({ path }) => layerOf(path) >= 0)
    .flatMap((file) =>
      file.imports
        .filter((specifier) => layerOf(target(file, specifier)) > layerOf(file.path))
        .map((specifier) => `${file.path} imports ${specifier}`),
    );
  assert.deepEqual(wrong, []);
});

test("only the modules that argue about every log can turn a boolean into a proof", () => {
  const minting = sourceFiles("src").filter(({ path }) => /\bproven\(|\bas Proven\b/.test(readFileSync(path, "utf8")));
  assert.deepEqual(minting.map(({ path }) => path.replace("src/harness/checks/", "")).sort(), [
    "gaps/known.ts",
    "gaps/proven.ts",
    "search/prover.ts",
  ]);
});

test("a run uses whole histories and epochs through their interface, and the evaluator knows neither", () => {
  const layoutOf = (path: string): string | undefined => /^src\/harness\/run\/(whole|epochs)\//.exec(path)?.[1];
  const importers = sourceFiles("src/harness/run").filter((file) =>
    file.imports.some((specifier) => ![undefined, layoutOf(file.path)].includes(layoutOf(target(file, specifier)))),
  );
  // `faultline check` also accepts the folder of a single epoch.
  assert.deepEqual(
    importers.map(({ path }) => path),
    ["src/harness/run/check-path.ts", "src/harness/run/layouts.ts"],
  );
});

test("the hunt's generators import none of its other stages, so that earlier runs cannot change a seed's plan", () => {
  const hunt = "src/harness/reproduce/hunt/";
  const wrong = sourceFiles(`${hunt}generate`)
    .flatMap((file) => file.imports.map((specifier) => target(file, specifier)))
    .filter((path) => path.startsWith(hunt) && !path.startsWith(`${hunt}generate/`));
  assert.deepEqual(wrong, []);
});

test("reports and runs get stored files already upgraded", () => {
  const wrong = files
    .filter(({ path }) => /^src\/harness\/(report|run)\//.test(withoutApps(path)))
    .filter((file) =>
      file.imports.some((specifier) => target(file, specifier).startsWith("src/harness/stored/upgrade/")),
    )
    .map(({ path }) => `${path}: use the readers of stored/`);
  assert.deepEqual(wrong, []);
});

/** Restricts imports of npm packages and Node built-ins, which keeps the server's core and the checks free of I/O. */
const EXTERNAL_IMPORTS: readonly { readonly modules: RegExp; readonly allowed: RegExp }[] = [
  { modules: /^src\/base$/, allowed: /^(@exodus\/bytes\/encoding-lite\.js|@node-rs\/crc32|string-width)$/ },
  { modules: /^src\/(proto|client|grpc)$/, allowed: /^$/ },
  { modules: /^src\/env$/, allowed: /^$/ },
  {
    modules:
      /^src\/etcd\/(model\.ts|errors\.ts|raft|wal|backend|bolt|backup|mvcc|auth|lease|apply|watch|peer|v2|v2\/http)$|^src\/etcd$/,
    allowed: /^$/,
  },
  {
    modules: /^src\/etcd\/backend\/lmdb(\.ts)?$/,
    allowed: /^(lmdb|@node-rs\/crc32|node:(fs|fs\/promises|timers\/promises))$/,
  },
  { modules: /^src\/etcd\/auth\/jwt$/, allowed: /^(jose|node:crypto)$/ },
  { modules: /^src\/etcd\/auth\/passwords\.ts$/, allowed: /^bcrypt$/ },
  { modules: /^src\/etcd\/backup\/file\.ts$/, allowed: /^node:fs(\/promises)?$/ },
  { modules: /^src\/etcd\/backup\/sum\.ts$|^src\/etcd\/cluster$/, allowed: /^node:crypto$/ },
  { modules: /^src\/etcd\/api$/, allowed: /^(prom-client|node:crypto)$/ },
  { modules: /^src\/etcd\/config$/, allowed: /^yaml$/ },
  { modules: /^src\/harness\/(checks|metrics|model|policy)$|^src\/(sim|mutants)$/, allowed: /^$/ },
];

test("pure modules import only their allowed npm packages and Node built-ins", () => {
  const wrong: string[] = [];
  for (const file of files) {
    const rule = EXTERNAL_IMPORTS.find((candidate) => candidate.modules.test(moduleOf(file.path)));
    if (rule === undefined) continue;
    for (const specifier of file.imports)
      if (!specifier.startsWith(".") && !rule.allowed.test(specifier)) wrong.push(`${file.path} imports ${specifier}`);
  }
  assert.deepEqual(wrong, []);
});

interface Ban {
  readonly pattern: RegExp;
  readonly where: RegExp;
  readonly instead: string;
}

const BANS: readonly Ban[] = [
  {
    pattern: /\bDate\.now\(|\bnew Date\(\)|\bperformance\.now\(/,
    where: /^src\/(base|proto|grpc|client|sim|mutants|etcd\/(?!main\.ts)|harness\/checks)/,
    instead: "env's Clock",
  },
  {
    pattern: /\bsetTimeout\(|\bsetInterval\(/,
    where: /^src\/(base|proto|grpc|client|sim|mutants|etcd\/(?!main\.ts)|harness\/checks)/,
    instead: "env's Clock.after",
  },
  {
    pattern: /(?:\bkind [!=]==|\bcase) "(?:ts|etcd|mutant|endpoints)"|[tT]arget\??\.kind [!=]==|\bdataFormat [!=]== "/,
    where: /^src\/(?:commands|index|harness\/(?!targets\/))/,
    instead: "the target's capabilities, or isExternal",
  },
  {
    pattern: /\bsetImmediate\(|\bprocess\.nextTick\(/,
    where: /^src\/(grpc\/(?!turns\.ts)|etcd\/peer)/,
    instead: "turnsOf(clock), which the simulator replaces",
  },
  { pattern: /\bMath\.random\(/, where: /^src\//, instead: "an injected, seeded Prng" },
  {
    pattern: /\bMath\.random\(|\brandomInt\(/,
    where: /^test\/.*\.test\.ts$/,
    instead: "a fixed seed, so that the test is deterministic",
  },
  {
    pattern: /\bprocess\.exit\(/,
    where: /^src\/(?!main\.ts|library\/signals\.ts|env\/node\/exit\.ts)/,
    instead: "returning an exit code to main, which ends through env/node/exit.ts",
  },
  { pattern: /\b(?:TODO|FIXME|XXX)\b/, where: /^src\//, instead: "doing it, or an issue" },
  { pattern: /\bas any\b|: any\b|<any>/, where: /^src\//, instead: "unknown and a type guard" },
  { pattern: /@ts-ignore|@ts-nocheck/, where: /^(src|test)\/(?!tidy)/, instead: "the right type" },
];

test("no code uses a banned API or marker", () => {
  const wrong: string[] = [];
  for (const file of [...files, ...sourceFiles("test")]) {
    for (const ban of BANS) {
      if (!ban.where.test(withoutApps(file.path))) continue;
      file.text.split("\n").forEach((line, i) => {
        const code = line.replace(/\/\/.*$|^\s*\*.*$|^\s*\/\*.*$/, "");
        if (ban.pattern.test(code)) wrong.push(`${file.path}:${i + 1} use ${ban.instead}: ${line.trim()}`);
      });
    }
  }
  assert.deepEqual(wrong, []);
});

const MAY_MATCH_ERRORS = [
  "model/etcd-errors.ts",
  // It tests the texts themselves.
  "conformance/",
  // These match the same words in members' logs, other tools' histories, the model's errors, Docker and Kubernetes.
  "diagnosis/timeline.ts",
  "report/run/member-log.ts",
  "report/run/notable-lines.ts",
  "stored/import/",
  "checks/search/oracle.ts",
  "runtimes/",
];

/** The parts of etcd's error messages that this code searches for, compares with, or has in a regular expression. */
function matchedErrorTexts(code: string): string[] {
  const messages = [
    ...Object.values(ETCD_ERRORS).map(({ message }) => message),
    ...Object.values(WATCH_CANCEL_REASONS),
  ];
  const strings = code.matchAll(/(?:\.(?:includes|startsWith|endsWith|indexOf)\(\s*|[!=]== |\bcase )"([^"]+)"/g);
  const patterns = code.matchAll(/[\s(!]\/(?![/*\s])((?:\\.|[^/\n])+)\/[a-z]*[.,;)\]]/g);
  return [...strings, ...patterns]
    .flatMap(([, text = ""]) => text.split(/[^\w :]+/))
    .map((part) => part.trim())
    .filter(
      (part) => /NOSPACE|etcdserver:/.test(part) || (part.includes(" ") && messages.some((one) => one.includes(part))),
    );
}

test("only classifyError and its neighbours match etcd's error texts", () => {
  assert.deepEqual(matchedErrorTexts('reason.endsWith("role name not found")'), ["role name not found"]);
  assert.deepEqual(matchedErrorTexts("const GONE = /(user|role) name not found/;"), ["name not found"]);
  const wrong = files
    .filter(({ path }) => /^src\/(harness|commands|library)\//.test(path))
    .filter(({ path }) => !MAY_MATCH_ERRORS.some((allowed) => path.startsWith(`src/harness/${allowed}`)))
    .flatMap(({ path, text }) => matchedErrorTexts(text).map((part) => `${path}: use classifyError for "${part}"`));
  assert.deepEqual(wrong, []);
});

const SENTENCE = /\b(?:summary|headline|sentence|description|detail|subject|(?:finding|outage|onset)\.text)/.source;
const SEARCHES = [
  // A literal or a constant knows a wording. Looking for one text in another, to avoid saying it twice, does not.
  `${SENTENCE}\\??\\.(?:includes|startsWith|endsWith|indexOf|split|match|matchAll|search|replace|replaceAll)\\((?:["\`/][^"\`/$]*[a-z]{2}|[A-Z]{2}|\\w+\\()`,
  `\\.(?:test|exec)\\([\\w.]*${SENTENCE}\\)`,
].map((source) => new RegExp(source));

// This goes by the names of the fields that hold sentences, so it misses one that was copied to another name.
test("only the upgrade of stored files searches a result's sentences for words", () => {
  const isSearch = (line: string): boolean => SEARCHES.some((search) => search.test(line));
  for (const line of ["summary.includes(textOf(fault))", "run.headline.indexOf(NO_TOOL)", "WRONG.test(row.detail)"])
    assert.ok(isSearch(line), line);
  const wrong = files
    .filter(({ path }) => /^src\/(harness|commands|library)\//.test(path) && !path.includes("/stored/upgrade/"))
    .flatMap(({ path, text }) => text.split("\n").flatMap((line) => (isSearch(line) ? `${path}: ${line.trim()}` : [])));
  assert.deepEqual(wrong, [], "give the result a typed field instead");
});

test("no file is dead: each is an entry point or imported by another", () => {
  const entries =
    /^src\/(main|index|(etcd|mutants|etcdctl|toxiproxy)\/(main|entry)|client\/node|action\/main|.*\/(stamp|schemas)-main|bundle\/(\w+-main|prelude)|.*\/browser\/without-plots)\.ts$/;
  const used = new Set<string>();
  // Imports by tests do not count, because code that only tests use belongs under test/ and is not shipped.
  for (const file of files) for (const s of file.imports) if (s.startsWith(".")) used.add(target(file, s));
  const dead = files.map((file) => file.path).filter((path) => !entries.test(path) && !used.has(path));
  assert.deepEqual(dead, []);
});

test("every program ends through env/node/exit.ts, and nothing else imports it", () => {
  const importers = files.filter((file) => file.imports.some((one) => target(file, one) === "src/env/node/exit.ts"));
  // The other files named main.ts only start the bundle of an entry.ts, or run in a browser.
  const programs = /^src\/((action\/)?main|.*-main|\w+\/entry|etcd\/server\/process)\.ts$/;
  assert.deepEqual(
    importers.map(({ path }) => path),
    files.map(({ path }) => path).filter((path) => programs.test(path)),
  );
});

test("the harness and the commands export only names that an importing file mentions", () => {
  const mentioned = new Map<string, Set<string>[]>();
  for (const file of [...files, ...sourceFiles("test")]) {
    const words = new Set(file.text.match(/\w+/g));
    for (const path of file.imports.map((specifier) => target(file, specifier)))
      mentioned.set(path, [...(mentioned.get(path) ?? []), words]);
  }
  const unused = files
    .filter(({ path }) => /^src\/(harness|commands)\//.test(path))
    .flatMap(({ path, text }) =>
      [...text.matchAll(/^export (?:async |abstract )?(?:interface|type|class|const|function\*?) (\w+)/gm)]
        .filter(([, name]) => !mentioned.get(path)?.some((words) => words.has(name as string)))
        .map(([, name]) => `${path}: remove "export" from ${name}`),
    );
  assert.deepEqual(unused, []);
});

test("property tests import fast-check through test/support, which configures it to generate long lists", () => {
  const bare = sourceFiles("test").filter((file) => file.imports.includes("fast-check"));
  assert.deepEqual(
    bare.map((file) => file.path),
    ["test/support/fast-check.ts"],
  );
});

test("every property is awaited, so that it can fail its test", () => {
  const floating = sourceFiles("test").filter(({ text }) => /[;{}]\n\s*fc\.assert\(/.test(text));
  assert.deepEqual(
    floating.map(({ path }) => path),
    [],
  );
});

test("no hand-written source file exceeds 600 lines", () => {
  const long = files
    .filter((file) => !file.path.includes("/gen/"))
    .map((file) => ({ path: file.path, lines: file.text.split("\n").length }))
    .filter((file) => file.lines > 600);
  assert.deepEqual(long, []);
});
