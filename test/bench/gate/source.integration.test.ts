/** Tests reach and mutations on a tiny server whose truth is known, with the real compiler, bundler and V8. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { build } from "esbuild";
import { positionTable } from "../../../src/bundle/position-table.ts";
import { positionsFile } from "../../../src/env/node/source-positions.ts";
import { killOnExit, temporaryFolder } from "../../support/resources.ts";
import { readCoverage } from "./coverage.ts";
import { sampleBeforeKilling } from "./recorder.ts";
import { ServerSource } from "./server-source.ts";
import { SourceCoverage } from "./source-coverage.ts";
import { mutationsOf, regionsOf } from "./syntax.ts";

const FILE = "src/etcd/entry.ts";

function serverOf(t: TestContext, text: string): { readonly root: string; readonly source: ServerSource } {
  const root = realpathSync(temporaryFolder(t));
  for (const folder of ["src/etcd", "logs"]) mkdirSync(join(root, folder), { recursive: true });
  writeFileSync(join(root, FILE), text);
  writeFileSync(join(root, "tsconfig.json"), JSON.stringify({ compilerOptions: { strict: true, lib: ["es2023"] } }));
  const source = new ServerSource(root);
  t.after(() => source.close());
  return { root, source };
}

test("mutations change code but not types, and the type checker rejects some", (t) => {
  const { source } = serverOf(
    t,
    `// 5 µs
export function f(n: number, s: string | null): string | true | 7 {
  if (s === null) return true;
  if (n < 2) f(n, s);
  return s + s.length;
}`,
  );
  const results = source.collect(mutationsOf).map((mutation) => [mutation.after.trim(), source.compiles(mutation)]);
  assert.deepEqual(results, [
    ["if (s !== null) return true;", false],
    ["if (s === null) {}", false],
    ["if (s === null) return false;", false],
    ["if (!(n < 2)) f(n, s);", true],
    ["if (n <= 2) f(n, s);", true],
    ["if (n < 3) f(n, s);", true],
    ["if (n < 2) {}", true],
    ["{}", false],
    ["return s - s.length;", false],
  ]);
});

test("reach includes a worker thread, and what a member did just before SIGKILL", async (t) => {
  const { root, source } = serverOf(
    t,
    `// 5 µs
export function inMain(n: number): unknown {
  const uncalled = () => n + 1;
  if (n > 5) return undefined;
  for (const each of [n]) if (each === 1) break;
  return n === 1 ? uncalled : [];
}
export function inWorker(): void {}
export class Unused {
  static limit = 1;
  size = 0;
  grow(): void { this.size++; }
}`,
  );
  const [bundle, logs, main] = ["dist/src/bundle/etcd.bundle.js", "logs", "main.mjs"].map((path) => join(root, path));
  await build({ entryPoints: [join(root, FILE)], outfile: bundle, bundle: true, format: "cjs", sourcemap: "external" });
  writeFileSync(positionsFile(bundle), positionTable(JSON.parse(readFileSync(`${bundle}.map`, "utf8"))));
  writeFileSync(
    main,
    `import { isMainThread, Worker } from "node:worker_threads";
    import { recordCoverage } from ${JSON.stringify(import.meta.resolve("./recorder.js"))};
    recordCoverage(${JSON.stringify(logs)});
    const { default: server } = await import(${JSON.stringify(bundle)});
    if (!isMainThread) server.inWorker();
    else new Worker(import.meta.filename).on("exit", () => {
      server.inMain(1);
      process.stdin.resume();
      console.log("done");
    });`,
  );
  const member = spawn(process.execPath, [main], { stdio: ["pipe", "pipe", "inherit"] });
  killOnExit(member);
  await once(member.stdout, "data");
  // The mocks restore `kill` afterwards, and give a slow member all the time that it needs.
  t.mock.method(process, "kill");
  t.mock.timers.enable({ apis: ["setTimeout"] });
  sampleBeforeKilling(logs);
  process.kill(member.pid as number, "SIGKILL");
  assert.deepEqual(await once(member, "exit"), [null, "SIGKILL"]);

  const reached = new SourceCoverage(root).reached(readCoverage(logs));
  const [text, regions] = [readFileSync(join(root, FILE), "utf8"), source.collect(regionsOf)];
  const unreached = regions.filter((region) => !reached.region(region)).map(({ start, end }) => text.slice(start, end));
  assert.equal(regions.length, 9);
  assert.deepEqual(unreached, ["n + 1", "return undefined;", "[]", "{ this.size++; }"]);
  assert.deepEqual(
    [4, 12].map((line) => reached.line({ file: FILE, line })),
    [true, false],
  );
});
