/**
 * The step of `npm run build` that bundles each program into one script, with its position table, its code cache and
 * the licences of the packages in it, and does the same for testcontainers and Vega. A bundle is rebuilt only if one of
 * its inputs has changed. `--servers` builds only what a source target runs.
 *
 * It also replaces the compiled index.js, so that the library runs from faultline's bundle.
 *
 * The package leaves out the code cache of the server with mutants and test hooks. That saves 3 MB of every
 * installation, and costs about 50 ms at each start of such a member.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { exitAfterOutput } from "../env/node/exit.ts";
import { positionsFile } from "../env/node/source-positions.ts";
import { replaceFile, writeCodeCache } from "./code-cache.ts";
import { LOCK_FILES } from "./files.ts";
import { ENTRIES, loadEntry, SHARED } from "./harness.ts";
import { incrementalUpdate } from "./incremental.ts";
import { positionTable } from "./position-table.ts";
import { bundleFile, cacheFile, PROGRAMS, type Program } from "./run.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
/** The folder of the innermost package in a path, and that package's name. */
const PACKAGE = /^.*node_modules\/((?:@[^/]+\/)?[^/]+)/;
/** An `import()` of a name that is known only at run time, such as a plugin's. */
const COMPUTED_IMPORT = /(?<=await )import\((?!")/g;
const ZOD_LOCALES = "zod/v4/locales";
const NOTICE = /^(licen[cs]e|notice)/i;
/** Files that affect every bundle. */
const COMMON_INPUTS = [
  ...LOCK_FILES,
  "tsconfig.json",
  ...["build-main", "code-cache", "harness", "position-table", "run"].map((name) => `src/bundle/${name}.ts`),
];

/**
 * Imports that load the ordinary compiled module, because they are rarely needed and would double a bundle. Both sides
 * then have their own copy of each class, so only plain data and functions may cross.
 */
const UNBUNDLED: Readonly<Record<string, RegExp>> = {
  "src/etcd/entry.ts": /\/etcdctl\//,
  "src/etcdctl/node.ts": /\/etcd\//,
};

/** Replacements for the main modules of packages, without the unused parts that are slow to load. */
const TRIMMED: Readonly<Record<string, string>> = {
  // The rest is Pushgateway, cluster support and the default metrics, with OpenTelemetry.
  "prom-client": ["Counter", "Gauge", "Histogram", "Registry"]
    .map((name) => `export { default as ${name} } from "prom-client/lib/${name.toLowerCase()}.js";`)
    .join("\n"),
  // Its segmenter and its patterns are slow to create, so the package loads when it is first called.
  "string-width": `export default (text) => require("./node_modules/string-width/index.js").default(text);`,
  // pino's transports, which run in worker threads.
  "thread-stream": "",
  // lmdb's default encoder, which has a native addon. The backend brings its own encoder.
  msgpackr: `export class Encoder { constructor() { throw new Error("msgpackr is not bundled"); } }`,
};

/** Where `loadTestcontainers` finds the bundle. It is outside this folder, which the server's image contains. */
const TESTCONTAINERS_FILE = join(ROOT, "dist/src/harness/runtimes/docker/engine/testcontainers.bundle.cjs");
/** Where `loadVega` finds the bundle. */
const VEGA_FILE = join(ROOT, "dist/src/harness/report/document/vega.bundle.cjs");
/**
 * What testcontainers loads for features that the harness never uses, some of it native: SSH (the harness relays a
 * remote engine to a local socket), gRPC for BuildKit (it uses the classic builder), undici for waiting on an HTTP
 * port, and yaml for Compose files.
 */
const UNUSED_BY_HARNESS = /^(ssh2|ssh-remote-port-forward|protobufjs|@grpc\/.*|undici|yaml)$/;

/** Adapts ES modules to a script, through the `Host` of run.ts. */
const AS_SCRIPT: Plugin = {
  name: "as-script",
  setup(plugin) {
    plugin.onResolve({ filter: /^[^./]/ }, ({ path, kind }) => {
      if (kind === "dynamic-import") return { path, namespace: "on-demand" };
      return path in TRIMMED ? { path, namespace: "trimmed" } : null;
    });
    plugin.onResolve({ filter: /^\..*\.ts$/ }, ({ path, kind, importer, resolveDir }) => {
      if (kind !== "dynamic-import" || !UNBUNDLED[relative(ROOT, importer)]?.test(path)) return null;
      return { path: locate(join(resolveDir, path))[0] as string, namespace: "on-demand" };
    });
    // zod exports its messages in dozens of languages, which load when they are called. It imports English directly.
    plugin.onLoad({ filter: /node_modules\/zod\/v4\/locales\/index\.js$/ }, async () => ({
      contents: Object.keys(await import(ZOD_LOCALES))
        .map((name) => `export const ${name} = () => require("${ZOD_LOCALES}").${name}();`)
        .join("\n"),
    }));
    // A package that is imported on demand stays outside. `import()` resolves to what a module's `then` yields.
    plugin.onLoad({ filter: /./, namespace: "on-demand" }, ({ path }) => ({
      contents: `export const then = (...ends) => bundleHost.import(${JSON.stringify(path)}).then(...ends);`,
    }));
    plugin.onLoad({ filter: /./, namespace: "trimmed" }, ({ path }) => ({
      contents: TRIMMED[path] as string,
      resolveDir: ROOT,
    }));
    plugin.onLoad({ filter: /\.ts$|node_modules\/lmdb\/[^/]+\.js$/ }, ({ path }) => {
      const text = readFileSync(path, "utf8");
      const contents = text
        .replaceAll("import.meta", `bundleHost.meta(...${JSON.stringify(locate(path))})`)
        .replace(COMPUTED_IMPORT, "bundleHost.import(");
      return contents === text ? null : { contents, loader: path.endsWith(".ts") ? "ts" : "js" };
    });
  },
};

/** Leaves the `SHARED` modules out. Constants hold their exports, which are then as fast to use as bundled ones. */
const WITHOUT_SHARED: Plugin = {
  name: "without-shared",
  setup(plugin) {
    plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const name = relative(join(ROOT, "src"), path);
      const module = SHARED[name];
      return module ? { contents: reexport(module, `bundleHost.shared[${JSON.stringify(name)}]`) } : null;
    });
  },
};

/** A statement that exports each name of `module` from the value of `expression`. */
function reexport(module: object, expression: string): string {
  return `export const { ${Object.keys(module).join(", ")} } = ${expression};\n`;
}

/** The source of a bundle's entry module. It is relative to src. */
function entrySource(program: Program): string {
  const prelude = `"./bundle/prelude.ts"`;
  if (program !== "faultline")
    return `import ${prelude}; import * as entry from "./${program}/entry.ts"; bundleHost.exports = entry;`;
  const loaders = Object.entries(ENTRIES).map(
    ([name, path]) => `${name}() { ${name === "library" ? "" : `require(${prelude});`} return require("./${path}"); }`,
  );
  return `bundleHost.exports = { ${loaders.join(", ")} };`;
}

/** The names come from src/index.ts, whose declarations stay in place. */
function writeIndex(): void {
  const exports = reexport(loadEntry("library"), `loadEntry("library")`);
  replaceFile(join(ROOT, "dist/src/index.js"), `import { loadEntry } from "./bundle/harness.js";\n${exports}`);
}

/** The arguments of `Host.meta` for a file: where its unbundled form is at run time. */
function locate(path: string): readonly string[] {
  const [folder, name] = PACKAGE.exec(relative(ROOT, path)) ?? [];
  if (folder !== undefined) return [relative(join(ROOT, folder), path), name as string];
  return [relative(join(ROOT, "src", "bundle"), path).replace(/\.ts$/, ".js")];
}

/** Returns the bundle's inputs, relative to the package's root. Rejects after esbuild has printed its errors. */
async function writeBundle(program: Program): Promise<readonly string[]> {
  const file = bundleFile(program);
  const { outputFiles, metafile, warnings } = await build({
    stdin: { contents: entrySource(program), resolveDir: join(ROOT, "src") },
    absWorkingDir: ROOT,
    outfile: file,
    bundle: true,
    platform: "node",
    format: "cjs",
    target: "node26",
    banner: { js: `(function (require, bundleHost) { "use strict";` },
    footer: { js: "})" },
    // The first package looks for its native addon beside itself. The server needs yaml only for a configuration file.
    external: ["@node-rs/crc32", ...(program === "faultline" ? [ZOD_LOCALES] : ["yaml"])],
    plugins: program === "faultline" ? [WITHOUT_SHARED, AS_SCRIPT] : [AS_SCRIPT],
    sourcemap: "external",
    sourcesContent: false,
    legalComments: "none",
    metafile: true,
    write: false,
  });
  if (warnings.length > 0) throw new Error(`bundling ${program} caused warnings`);
  const text = (path: string): string => outputFiles.find((output) => output.path === path)?.text as string;
  const inputs = Object.keys(metafile.inputs);
  replaceFile(positionsFile(file), positionTable(JSON.parse(text(`${file}.map`))));
  replaceFile(`${file}.licenses.txt`, licences(inputs));
  replaceFile(file, asAscii(text(file)));
  writeCodeCache(file);
  return inputs;
}

/** Installed as a package, testcontainers and its dependencies would be a quarter of an installation. */
function writeTestcontainers(): Promise<readonly string[]> {
  const withoutUnused: Plugin = {
    name: "without-unused",
    setup(plugin) {
      plugin.onResolve({ filter: UNUSED_BY_HARNESS }, ({ path }) => ({ path, namespace: "unused" }));
      plugin.onLoad({ filter: /./, namespace: "unused" }, () => ({ contents: "" }));
    },
  };
  return writeLibrary(TESTCONTAINERS_FILE, {
    entryPoints: ["testcontainers"],
    platform: "node",
    plugins: [withoutUnused],
  });
}

/**
 * Vega consists of thirty packages whose ranges of versions can conflict, and npm then installs many copies of them.
 * Its build for browsers draws the same SVG, and does not look for the native package `canvas`.
 */
function writeVega(): Promise<readonly string[]> {
  const contents = `export * as vega from "vega"; export * as vegaLite from "vega-lite";`;
  return writeLibrary(VEGA_FILE, { stdin: { contents, resolveDir: ROOT }, platform: "browser" });
}

async function writeLibrary(file: string, options: BuildOptions): Promise<readonly string[]> {
  const { outputFiles, metafile, warnings } = await build({
    ...options,
    absWorkingDir: ROOT,
    bundle: true,
    format: "cjs",
    target: "node26",
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    write: false,
  });
  if (warnings.length > 0) throw new Error(`bundling ${relative(ROOT, file)} caused warnings`);
  const inputs = Object.keys(metafile.inputs);
  replaceFile(`${file}.licenses.txt`, licences(inputs));
  replaceFile(file, outputFiles[0]?.text as string);
  return inputs;
}

/** The bundle is read as Latin-1, which needs no decoding. esbuild escapes all but comments and regular expressions. */
function asAscii(code: string): string {
  return code.replace(/[\x80-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

function licences(inputs: readonly string[]): string {
  const folders = new Set(inputs.flatMap((input) => PACKAGE.exec(input)?.[0] ?? []));
  const sections = [...folders].sort().map((folder) => {
    const read = (name: string): string => readFileSync(join(ROOT, folder, name), "utf8");
    const { name, version, license } = JSON.parse(read("package.json"));
    const named = (pattern: RegExp): string[] => readdirSync(join(ROOT, folder)).filter((each) => pattern.test(each));
    // A package without a licence file has its notice and its author in these.
    const notices = named(named(NOTICE).length > 0 ? NOTICE : /^(readme|package\.json)/i);
    return [`===== ${name} ${version} (${license})`, ...notices.map(read)].join("\n\n");
  });
  return `${sections.join("\n\n")}\n`;
}

const update = incrementalUpdate(ROOT, COMMON_INPUTS);
const updateProgram = (program: Program): Promise<void> =>
  update(program, [bundleFile(program), cacheFile(bundleFile(program))], () => writeBundle(program));
if (process.argv.includes("--servers")) await Promise.all([updateProgram("etcd"), updateProgram("mutants")]);
else
  await Promise.all([
    ...PROGRAMS.filter((program) => program !== "faultline").map(updateProgram),
    updateProgram("faultline").then(writeIndex),
    update("testcontainers", [TESTCONTAINERS_FILE], writeTestcontainers),
    update("vega", [VEGA_FILE], writeVega),
  ]);
await exitAfterOutput();
