/** Finding and building Go etcd, with a `go` and an `etcd` that are shell scripts. */

import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { EtcdSource } from "../../../src/harness/model/plan.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { findGoEtcd } from "../../../src/harness/targets/go-etcd.ts";
import { cacheFolder } from "../../../src/harness/targets/go-etcd-build.ts";
import type { GoEtcd } from "../../../src/harness/targets/go-etcd-version.ts";
import { describeTarget, findProgram } from "../../../src/harness/targets/resolve.ts";
import type { ResolveContext } from "../../../src/harness/targets/target.ts";
import { TargetError } from "../../../src/harness/targets/target.ts";
import { NO_DOWNLOADS } from "../../support/no-downloads.ts";
import { eventually, temporaryDirectory } from "../cluster/support.ts";

const timeout = 30_000;

class Machine {
  readonly folder: string;
  readonly bin: string;
  readonly cache: string;
  readonly messages: string[] = [];
  readonly abort: AbortController = new AbortController();
  readonly environment: NodeJS.ProcessEnv;

  constructor(t: TestContext) {
    this.folder = temporaryDirectory(t);
    this.bin = join(this.folder, "bin");
    mkdirSync(this.bin);
    const home = join(this.folder, "cache");
    this.cache = join(home, "faultline", "etcd");
    this.environment = { ...NO_DOWNLOADS, PATH: `${this.bin}:/usr/bin:/bin`, XDG_CACHE_HOME: home };
  }

  script(name: string, lines: string): string {
    const path = join(this.bin, name);
    writeFileSync(path, `#!/bin/sh\n${lines}\n`);
    chmodSync(path, 0o755);
    return path;
  }

  /** Installs a fake `go` that logs its arguments, and "builds" a script that prints the version given to `go get`. */
  go(slow = ""): void {
    this.script(
      "go",
      `echo "$@" >> ${this.folder}/calls
       case "$1" in
         get) echo "\${2##*@v}" > version ;;
         build) ${slow}
           { echo "#!/bin/sh"; echo "echo etcd Version: $(cat version)"; echo "echo Go Version: go1.99"; } > etcd
           chmod +x etcd ;;
       esac`,
    );
  }

  calls(): string[] {
    const path = join(this.folder, "calls");
    return existsSync(path) ? readFileSync(path, "utf8").trimEnd().split("\n") : [];
  }

  get context(): ResolveContext {
    return { environment: this.environment, log: (text) => this.messages.push(text), signal: this.abort.signal };
  }

  find(source: EtcdSource): Promise<GoEtcd> {
    return findGoEtcd(source, this.context);
  }

  async label(binary: string): Promise<string> {
    return (await findProgram({ kind: "etcd", source: { kind: "binary", binary } }, TARGET_KINDS, this.context)).label;
  }

  release(version: string): Promise<GoEtcd> {
    return this.find({ kind: "version", version });
  }

  binary(binary: string): Promise<GoEtcd> {
    return this.find({ kind: "binary", binary });
  }
}

/** Expects a one-line `TargetError`, which ends a run with exit code 69. */
const fails = (matching: RegExp) => (error: unknown) => {
  assert.ok(error instanceof TargetError, String(error));
  assert.match(error.message, matching);
  assert.equal(error.message.includes("\n"), false, error.message);
  return true;
};

test("a binary's version is read; a relative path starts at the working directory, a name on the PATH", {
  timeout,
}, async (t) => {
  const machine = new Machine(t);
  const path = machine.script("etcd-x", "echo etcd Version: 3.5.9; echo Git SHA: abc; echo Go Version: go1.20.1");
  const program = await machine.binary(path);
  assert.deepEqual(program, { binary: path, version: "3.5.9", compiler: "go1.20.1" });
  assert.equal(await machine.label(path), "etcd 3.5.9 (go1.20.1)");
  assert.equal(await machine.label("etcd-x"), "etcd 3.5.9 (go1.20.1)");
  await assert.rejects(machine.binary("./etcd-x"), fails(/etcd-x is not an executable program; name another/));
});

test("a binary that is missing, fails or is not etcd is rejected by name", { timeout }, async (t) => {
  const machine = new Machine(t);
  await assert.rejects(
    machine.binary("no-such-etcd"),
    fails(/^no-such-etcd is not an executable program; .* --target etcd=BINARY/),
  );
  await assert.rejects(machine.binary(machine.script("a", "echo hello")), fails(/a does not report an etcd version/));
  await assert.rejects(
    machine.binary(machine.script("b", "echo first >&2; echo last word >&2; exit 3")),
    fails(/b --version exited with 3: last word$/),
  );
});

test("a release is built once, from its module, and then taken from the cache", { timeout }, async (t) => {
  const machine = new Machine(t);
  machine.go();
  const program = await machine.release("3.7.3");
  const binary = join(machine.cache, "3.7.3", "etcd");
  assert.deepEqual(program, { binary, version: "3.7.3", compiler: "go1.99", origin: "source" });
  assert.match(readFileSync(join(machine.cache, "3.7.3", "main.go"), "utf8"), /etcdmain\.Main\(os\.Args\)/);
  assert.equal(machine.calls()[1], "get go.etcd.io/etcd/server/v3@v3.7.3");
  assert.equal(machine.messages.length, 1);
  const calls = machine.calls().length;
  assert.deepEqual(await machine.release("3.7.3"), program);
  assert.equal(machine.calls().length, calls, "nothing is built the second time");
  assert.equal(machine.messages.length, 1);
  assert.equal((await machine.release("3.6.0")).version, "3.6.0");
  assert.deepEqual(readdirSync(machine.cache).sort(), ["3.6.0", "3.7.3"], "nothing else is left");
});

test("two concurrent builds of the same release both succeed", { timeout }, async (t) => {
  const machine = new Machine(t);
  // Neither build finishes before both have started.
  machine.go(`while [ "$(grep -c ^build ${machine.folder}/calls)" -lt 2 ]; do sleep 0.01; done`);
  const [first, second] = await Promise.all([machine.release("3.7.3"), machine.release("3.7.3")]);
  assert.deepEqual(first, second);
  assert.deepEqual(readdirSync(machine.cache), ["3.7.3"]);
});

test("the etcd on the PATH is used if it is the requested release", { timeout }, async (t) => {
  const machine = new Machine(t);
  machine.script("etcd", "echo etcd Version: 3.4.23; echo Go Version: go1.19");
  assert.deepEqual(await machine.release("3.4.23"), {
    binary: "etcd",
    version: "3.4.23",
    compiler: "go1.19",
    origin: "path",
  });
  await assert.rejects(machine.release("3.3.27"), fails(/^etcd 3\.3\.27 (?!.*toolchain).* v3\.3\.27/));
  assert.equal(existsSync(machine.cache), false);
});

test("3.4 is built in a clone of its tag, which is then removed", { timeout }, async (t) => {
  const machine = new Machine(t);
  machine.environment["FAULTLINE_ETCD_REPOSITORY"] = "file:///mirror";
  machine.script("git", `echo "$@" >> ${machine.folder}/calls; mkdir checkout`);
  machine.script("go", `printf '#!/bin/sh\\necho etcd Version: 3.4.22' > ../etcd; chmod +x ../etcd`);
  assert.equal((await machine.release("3.4.22")).version, "3.4.22");
  assert.deepEqual(machine.calls(), ["clone --quiet --depth=1 --branch=v3.4.22 -- file:///mirror checkout"]);
  assert.deepEqual(readdirSync(join(machine.cache, "3.4.22")), ["etcd"]);
});

test("an instrumented build is refused with an unknown Go, and is never the etcd on the PATH", {
  timeout,
}, async (t) => {
  const machine = new Machine(t);
  machine.script("etcd", "echo etcd Version: 3.7.5");
  machine.script("go", `echo '{"GOVERSION":"go1.99.0","GOOS":"linux","GOARCH":"amd64"}'`);
  const finding = findGoEtcd({ kind: "version", version: "3.7.5" }, machine.context, { instrumented: true });
  await assert.rejects(finding, fails(/would use go1\.99\.0/));
  assert.deepEqual(readdirSync(machine.cache), []);
});

test("a build with the race detector needs a C compiler, and has cgo but no checkptr", { timeout }, async (t) => {
  const machine = new Machine(t);
  const find = () => findGoEtcd({ kind: "version", version: "3.7.5" }, machine.context, { race: true });
  machine.script("etcd", "echo etcd Version: 3.7.5");
  machine.script("go", `case $1 in env) echo "own-cc -m64";; build) echo "cgo $CGO_ENABLED $*" >&2; exit 1;; esac`);
  await assert.rejects(find(), fails(/^\+race needs a C compiler, and there is no own-cc: install gcc[^\n]*$/));
  machine.script("own-cc", "");
  await assert.rejects(find(), fails(/cgo 1 build .* -race -gcflags=all=-d=checkptr=0 /));
  assert.deepEqual(readdirSync(machine.cache), []);
});

test("hunts do not shorten the election timeout of a build with the race detector", () => {
  const variesTimeout = (race: boolean): boolean => {
    const target = { kind: "etcd", source: { kind: "version", version: "3.7.5" }, race } as const;
    const groups = describeTarget(target, TARGET_KINDS).variations.flags;
    return groups.flat().some((flags) => "election-timeout" in flags);
  };
  assert.deepEqual([variesTimeout(false), variesTimeout(true)], [true, false]);
});

test("a missing or failing Go toolchain is reported, and the cache stays clean", { timeout }, async (t) => {
  const machine = new Machine(t);
  machine.environment["PATH"] = machine.bin;
  await assert.rejects(machine.release("3.7.3"), fails(/\bGo .* etcd 3\.7\.3, .* v3/));
  machine.script("go", 'echo one >&2; echo "unknown revision" >&2; exit 1');
  await assert.rejects(machine.release("3.7.99"), fails(/exited with 1: unknown revision\), and .* has no v3\.7\.99/));
  assert.deepEqual(readdirSync(machine.cache), []);
});

test("an unwritable cache is an environment error", { timeout }, async (t) => {
  const machine = new Machine(t);
  machine.go();
  machine.environment["XDG_CACHE_HOME"] = join(machine.bin, "go");
  await assert.rejects(machine.release("3.7.3"), fails(/ENOTDIR.* XDG_CACHE_HOME /));
});

test("an abort kills the build with its child processes, and leaves nothing", { timeout }, async (t) => {
  const machine = new Machine(t);
  machine.go(`sh -c 'echo $$ > ${machine.folder}/pid; exec sleep 60'`);
  const building = machine.release("3.7.3");
  const pidFile = join(machine.folder, "pid");
  await eventually(() => existsSync(pidFile) && readFileSync(pidFile, "utf8").endsWith("\n"));
  machine.abort.abort(new Error("enough"));
  await assert.rejects(building, /enough/);
  const pid = Number(readFileSync(pidFile, "utf8"));
  await eventually(() => !existsSync(`/proc/${pid}/exe`));
  assert.deepEqual(readdirSync(machine.cache), []);
});

test("a cached binary of another version is rejected, and abandoned builds are removed", { timeout }, async (t) => {
  const machine = new Machine(t);
  machine.go();
  mkdirSync(join(machine.cache, ".building-3.7.3-old"), { recursive: true });
  mkdirSync(join(machine.cache, ".building-3.7.3-new"));
  utimesSync(join(machine.cache, ".building-3.7.3-old"), 1, 1);
  await machine.release("3.7.3");
  assert.deepEqual(readdirSync(machine.cache).sort(), [".building-3.7.3-new", "3.7.3"]);
  writeFileSync(join(machine.cache, "3.7.3", "etcd"), "#!/bin/sh\necho etcd Version: 3.7.2\n");
  await assert.rejects(machine.release("3.7.3"), fails(/is not etcd 3\.7\.3: remove .*3\.7\.3 and run again$/));
});

test("the cache folder follows the XDG specification", () => {
  assert.equal(cacheFolder({ XDG_CACHE_HOME: "/c", HOME: "/h" }), "/c/faultline/etcd");
  assert.equal(cacheFolder({ XDG_CACHE_HOME: "relative", HOME: "/h" }), "/h/.cache/faultline/etcd");
  assert.equal(cacheFolder({ HOME: "/h" }), "/h/.cache/faultline/etcd");
});
