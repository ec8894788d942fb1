/** The built bundles: when a code cache is used, and that positions in a bundle are reported as source positions. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { writeCodeCache } from "../../src/bundle/code-cache.ts";
import { bundleFile, cacheFile, compileBundle, PROGRAMS } from "../../src/bundle/run.ts";
import { freePorts, ServerProcess } from "../support/etcd-server.ts";
import { Faultline } from "../support/faultline.ts";
import { temporaryFolder } from "../support/resources.ts";

const RUN = new URL("../../src/bundle/run.js", import.meta.url).href;

function sourceLine(file: string, line: number): string {
  return fs.readFileSync(file, "utf8").split("\n")[line - 1] ?? "";
}

/** Compiles the bundles in a new process, and returns `cachedDataRejected` of each. */
function rejections(options: readonly string[]): string {
  const script = `import { bundleFile, compileBundle, PROGRAMS } from ${JSON.stringify(RUN)};
    console.log(PROGRAMS.map((program) => compileBundle(bundleFile(program)).cachedDataRejected).join());`;
  const { stdout, stderr } = spawnSync(process.execPath, [...options, "--input-type=module", "-e", script]);
  return `${stdout}${stderr}`.trim();
}

test("a member's Node options accept the build's caches, and other V8 flags silently do without", (t) => {
  if (!fs.existsSync(cacheFile(bundleFile("etcd")))) return t.skip("another Node release built the package");
  assert.equal(rejections(["--enable-source-maps", "--v8-pool-size=1"]), PROGRAMS.map(() => false).join());
  assert.equal(rejections(["--no-opt"]), PROGRAMS.map(() => true).join());
});

test("the cache of faultline has only a part of its functions, and so is a fraction of its bundle", (t) => {
  if (!fs.existsSync(cacheFile(bundleFile("etcd")))) return t.skip("another Node release built the package");
  const bundle = bundleFile("faultline");
  assert.ok(fs.statSync(cacheFile(bundle)).size < fs.statSync(bundle).size / 2);
});

test("a cache is ignored unless it is intact, belongs to this source, and only the bundle's writers can write it", (t) => {
  const folder = temporaryFolder(t);
  const bundle = join(folder, "a.bundle.js");
  const cache = cacheFile(bundle);
  const runAfter = (change: () => void): readonly unknown[] => {
    fs.writeFileSync(bundle, "1 + 1");
    fs.chmodSync(bundle, 0o644);
    writeCodeCache(bundle);
    change();
    const script = compileBundle(bundle);
    return [script.runInThisContext(), script.cachedDataRejected === false ? "cached" : "compiled"];
  };
  assert.deepEqual(
    runAfter(() => fs.chmodSync(cache, 0o444)),
    [2, "cached"],
  );
  assert.deepEqual(
    runAfter(() => fs.writeFileSync(bundle, "1 + 2")),
    [3, "compiled"],
  );
  const letGroupWriteBoth = (): void => {
    for (const file of [bundle, cache]) fs.chmodSync(file, 0o664);
  };
  assert.deepEqual(runAfter(letGroupWriteBoth), [2, "cached"]);
  const changes: Record<string, () => void> = {
    missing: () => fs.rmSync(cache),
    "another Node release's": () => fs.renameSync(cache, cache.replace(process.version, "v20.0.0")),
    empty: () => fs.truncateSync(cache),
    damaged: () =>
      fs.writeFileSync(
        cache,
        fs.readFileSync(cache).map((byte, at, all) => byte ^ +(at === all.length - 9)),
      ),
    "writable by the group": () => fs.chmodSync(cache, 0o664),
    "writable by everyone": () => fs.chmodSync(cache, 0o646),
    "a link": () => {
      fs.renameSync(cache, `${cache}.moved`);
      fs.symlinkSync(`${cache}.moved`, cache);
    },
    ...(process.getuid?.() === 0 && {
      "another user's": () => fs.chownSync(cache, 12345, 12345),
      "writable by another group": () => {
        letGroupWriteBoth();
        fs.chownSync(cache, 0, 12345);
      },
    }),
  };
  for (const [name, change] of Object.entries(changes)) assert.deepEqual(runAfter(change), [2, "compiled"], name);
});

test("log lines, CPU profiles and the stack trace of a crash name source lines", async (t) => {
  const [clientPort = 0] = await freePorts(t, 1);
  // Makes the server's handler of SIGTERM throw.
  const sabotage = `process.on("message", () => { Date.prototype.toISOString = null; process.emit("SIGTERM"); })`;
  const nodeArgs = ["--import", `data:text/javascript,${encodeURIComponent(sabotage)}`];
  const server = new (class extends ServerProcess {
    crash = (): boolean => this.process.send("crash");
  })(t, { clientPort, flags: ["--enable-pprof"], nodeArgs });
  server.start();
  await server.ready();

  const { caller, msg } = JSON.parse(server.log.slice(0, server.log.indexOf("\n")));
  const [file, line] = caller.split(":");
  assert.ok(sourceLine(`src/etcd/${file}`, Number(line)).includes(msg), caller);

  type Frame = { readonly url: string; readonly functionName: string; readonly lineNumber: number };
  const response = await fetch(`${server.clientUrl}/debug/pprof/cpuprofile?seconds=0.01`);
  const frames = ((await response.json()) as { nodes: { callFrame: Frame }[] }).nodes.map((node) => node.callFrame);
  // V8 takes the first sample in the function that starts the profile.
  const serve = frames.find(({ functionName }) => functionName === "#serve");
  assert.ok(serve !== undefined, JSON.stringify(frames));
  assert.match(sourceLine(fileURLToPath(serve.url), serve.lineNumber + 1), /^ {2}#serve\(/);

  server.crash();
  assert.equal(await server.exited(), 70);
  assert.doesNotMatch(server.log, /\.bundle\.js/);
  const [, path = "", row, column] = /internal error: TypeError.*\n +at .*?\((.*):(\d+):(\d+)\)/.exec(server.log) ?? [];
  assert.equal(path, resolve("src/env/node/trace.ts"), server.log);
  assert.match(sourceLine(path, Number(row)).slice(Number(column) - 1), /^toISOString\(/);
});

test("the licence of every bundled package is shipped", () => {
  const text = fs.readFileSync(`${bundleFile("etcd")}.licenses.txt`, "utf8");
  for (const name of ["lmdb", "pino", "prom-client"])
    assert.match(text, new RegExp(`^===== ${name} \\S+ .*\n\n[^=]`, "m"));
});

test("faultline runs from its bundle, also if it may load a plugin, and a bug's stack names source files", async () => {
  // Throws the name of the script that first calls console.error, before any translation of positions.
  const sabotage = `const print = console.error;
  console.error = () => {
    console.error = print;
    const translate = Error.prepareStackTrace;
    Error.prepareStackTrace = (_, sites) => sites[1].getFileName();
    const caller = new Error().stack;
    Error.prepareStackTrace = translate;
    throw new Error(caller);
  };`;
  const nodeArgs = ["--import", `data:text/javascript,${encodeURIComponent(sabotage)}`];
  for (const consent of [[], ["--trust"]]) {
    const { code, stderr } = await new Faultline(["check", "absent", ...consent], nodeArgs).ended;
    assert.equal(code, 70);
    assert.match(stderr, /Error: .*\/faultline\.bundle\.js\n/);
    const line = Number(/src\/commands\/program\.ts:(\d+)/.exec(stderr)?.[1]);
    assert.match(sourceLine("src/commands/program.ts", line), /console\.error/);
  }
});
