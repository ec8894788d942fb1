/** When a stage of the build runs, and that it never leaves stale outputs. */
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { filesUnder } from "../../src/bundle/files.ts";
import { updateStage } from "../../src/bundle/stage.ts";
import { STAMP_FILE } from "../../src/harness/targets/package-identity.ts";
import { temporaryFolder } from "../support/resources.ts";

const CACHE = "dist/.tsbuildinfo";

/** A package that has been built once, by a compiler that trusts its cache as tsc does. */
class Project {
  readonly root: string;
  #seconds = 1000;

  constructor(t: TestContext) {
    this.root = temporaryFolder(t);
    this.write("src/a.ts", "a");
    this.write("src/b.ts", "b");
    this.build();
  }

  path(file: string): string {
    return join(this.root, file);
  }

  read(file: string): string {
    return fs.readFileSync(this.path(file), "utf8");
  }

  write(file: string, text: string, seconds = this.#seconds++): void {
    fs.mkdirSync(dirname(this.path(file)), { recursive: true });
    fs.writeFileSync(this.path(file), text);
    fs.utimesSync(this.path(file), seconds, seconds);
  }

  /** Returns the sources that were compiled, or null if the stage was skipped. */
  build(hooks: { beforeEmit?(): void; afterEmit?(): void; finish?(): void } = {}): string[] | null {
    let compiled: string[] | null = null;
    const compile = (): void => {
      hooks.beforeEmit?.();
      const cache = fs.existsSync(this.path(CACHE)) ? JSON.parse(this.read(CACHE)) : {};
      const sources = filesUnder(this.root, "src").filter((file) => file.endsWith(".ts"));
      compiled = sources.filter((source) => cache[source] !== this.read(source));
      for (const source of compiled) this.write(`dist/${source.replace(".ts", ".js")}`, this.read(source));
      hooks.afterEmit?.();
      this.write(CACHE, JSON.stringify(Object.fromEntries(sources.map((source) => [source, this.read(source)]))));
    };
    updateStage(this.root, { folder: "src", compilerCaches: [CACHE], compile, finish: hooks.finish });
    return compiled;
  }
}

function fail(): never {
  throw new Error("failed");
}

test("nothing is built after a source is touched, a commit is stamped or a test is edited", (t) => {
  const project = new Project(t);
  project.write("src/a.ts", "a");
  project.write(STAMP_FILE, "1234567");
  project.write("test/a.test.ts", "test");
  assert.equal(project.build(), null);
});

test("an edit and its reversal are each built once, even with the same size and time", (t) => {
  const project = new Project(t);
  for (const text of ["x", "a"]) {
    project.write("src/a.ts", text, 1000);
    assert.deepEqual(project.build(), ["src/a.ts"]);
    assert.equal(project.build(), null);
  }
});

test("a deleted or renamed source leaves no output behind", (t) => {
  const project = new Project(t);
  for (const name of ["a.js.map", "a.d.ts", "etcd.bundle.js"]) project.write(`dist/src/${name}`, "");
  fs.rmSync(project.path("src/a.ts"));
  project.build();
  fs.renameSync(project.path("src/b.ts"), project.path("src/c.ts"));
  project.build();
  assert.deepEqual(filesUnder(project.root, "dist/src"), ["dist/src/c.js", "dist/src/etcd.bundle.js"]);
});

test("a new source is compiled alone", (t) => {
  const project = new Project(t);
  project.write("src/c.ts", "c");
  assert.deepEqual(project.build(), ["src/c.ts"]);
});

test("the copy of a Go file follows its creation, edit and deletion, and nothing is compiled for it", (t) => {
  const project = new Project(t);
  for (const text of ["first", "other"]) {
    project.write("src/go/hook.go", text, 1000);
    assert.deepEqual(project.build(), []);
    assert.equal(project.read("dist/src/go/hook.go"), text);
    assert.equal(project.build(), null);
  }
  fs.rmSync(project.path("src/go/hook.go"));
  project.build();
  assert.deepEqual(filesUnder(project.root, "dist/src/go"), []);
});

test("a change of the settings or the dependencies runs the stage", (t) => {
  const project = new Project(t);
  for (const file of ["package.json", "tsconfig.json", "package-lock.json", "node_modules/.package-lock.json"]) {
    project.write(file, "{}");
    assert.notEqual(project.build(), null, file);
  }
});

test("a deleted or edited output is restored", (t) => {
  const project = new Project(t);
  fs.rmSync(project.path("dist/src/a.js"));
  project.build();
  assert.equal(project.read("dist/src/a.js"), "a");
  project.write("dist/src/a.js", "x");
  project.build();
  assert.equal(project.read("dist/src/a.js"), "a");
});

test("a failed build is tried again", (t) => {
  const project = new Project(t);
  project.write("src/a.ts", "x");
  assert.throws(() => project.build({ finish: fail }), /failed/);
  assert.throws(() => project.build({ finish: fail }), /failed/);
});

test("an edit that is reverted after an interrupted build does not stay in the outputs", (t) => {
  const project = new Project(t);
  project.write("src/a.ts", "x");
  assert.throws(() => project.build({ afterEmit: fail }), /failed/);
  project.write("src/a.ts", "a");
  project.build();
  assert.equal(project.read("dist/src/a.js"), "a");
});

test("an edit that is made during a build and then reverted does not stay in the outputs", (t) => {
  const project = new Project(t);
  project.write("src/b.ts", "x");
  project.build({ beforeEmit: () => project.write("src/a.ts", "x") });
  project.write("src/a.ts", "a");
  project.build();
  assert.equal(project.read("dist/src/a.js"), "a");
});

test("the build stays incremental although the bundler replaces the compiled index", (t) => {
  const project = new Project(t);
  project.write("src/index.ts", "index");
  project.build({ finish: () => project.write("dist/src/index.js", "from the bundle") });
  project.write("src/a.ts", "edited");
  assert.deepEqual(project.build(), ["src/a.ts"]);
});
