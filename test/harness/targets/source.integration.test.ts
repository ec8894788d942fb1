/** Source targets, with a real git, and compilers that are shell scripts. `.ci/nightly` uses the real ones. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { formatTarget, readLaunchedTarget } from "../../../src/harness/plan/target.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { atTestedCommits } from "../../../src/harness/run/tested-source.ts";
import { findSimulator } from "../../../src/harness/targets/etcd-ts-simulator.ts";
import { PATCHES } from "../../../src/harness/targets/go-overlay.ts";
import { findProgram } from "../../../src/harness/targets/resolve.ts";
import { withPinnedSources } from "../../../src/harness/targets/source/pinned.ts";
import { ScratchRepository } from "../../support/git.ts";
import { NO_DOWNLOADS } from "../../support/no-downloads.ts";
import { standInFiles, standInTools } from "../../support/stand-in-source.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { KINDS, PLAN } from "./source-kinds.ts";

const GO_FILES = {
  "server/go.mod": "replace api => ../api\n// replace raft => /src/raft\n",
  "server/main.go": "echo first\n",
  "server/etcdmain/main.go": "",
  ".gitignore": "ignored.go\n",
};
/** Its "binary" is a script that consists of the main package's files. */
const GO_BUILD = `
  [ "$1" = build ] || exit 0
  if grep -q broken main.go; then printf './main.go:1:1: undefined: broken\\ntoo many errors\\n' >&2; exit 1; fi
  while [ "$1" != -o ]; do shift; done
  { echo '#!/bin/sh'; echo 'echo etcd Version: 3.5.4'; cat *.go; } >"$2"
  chmod +x "$2"`;

function setUp(t: TestContext, files: Readonly<Record<string, string>> = GO_FILES) {
  const folder = temporaryDirectory(t);
  const repository = new ScratchRepository(join(folder, "my: store"));
  const commit = repository.commit("first", files);
  const messages: string[] = [];
  const environment = {
    ...NO_DOWNLOADS,
    PATH: `${folder}/bin:${process.env["PATH"]}`,
    HOME: folder,
    XDG_CACHE_HOME: folder,
    GIT_DIR: "/elsewhere",
  };
  const context = { environment, log: (text: string) => messages.push(text), signal: new AbortController().signal };
  const write = (path: string, content: string): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
    chmodSync(join(folder, path), 0o755);
  };
  write("bin/go", `#!/bin/sh${GO_BUILD}`);
  const find = (text: string, diskHooks = false) =>
    findProgram(readLaunchedTarget(text.replace("DIR", repository.root), KINDS, "t"), KINDS, { ...context, diskHooks });
  const printedBy = async (text: string): Promise<readonly string[]> => {
    const [binary = ""] = (await find(text)).command;
    return execFileSync(binary, { encoding: "utf8" }).trim().split("\n").slice(1);
  };
  return { folder, repository, commit, environment, messages, write, find, printedBy };
}

function contentsOf(root: string): readonly (readonly [string, string])[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => [join(parentPath, name), readFileSync(join(parentPath, name), "latin1")]);
}

test("a working tree is built with its uncommitted changes, and nothing in the repository changes", async (t) => {
  const { repository, commit, write, find, printedBy } = setUp(t, { ...GO_FILES, "server/gone.go": "echo gone\n" });
  repository.write({ "server/staged.go": "echo staged\n" });
  repository.git("add", "server/staged.go");
  repository.git("update-index", "--assume-unchanged", "server/main.go");
  repository.git("update-index", "--split-index");
  repository.write({
    "server/main.go": "echo edited\n",
    "server/new.go": "echo new\n",
    "server/ignored.go": "echo x\n",
  });
  rmSync(join(repository.root, "server/gone.go"));
  write("my: store/.git/hooks/post-index-change", `#!/bin/sh\ntouch "${repository.root}/hooked"`);
  const before = contentsOf(repository.root);
  assert.deepEqual(await printedBy("etcd@git:DIR"), ["edited", "new", "staged"]);
  assert.deepEqual(await printedBy("etcd@git:DIR#main"), ["gone", "first"]);
  const { identity, version, release } = await find("etcd@git:DIR");
  assert.deepEqual([identity.commit, identity.dirty, version, release], [commit, true, "3.5.4", undefined]);
  assert.deepEqual(contentsOf(repository.root), before);
});

test("equal content is built once, whatever names it, and reports in the checkout do not count", async (t) => {
  const { folder, repository, messages, find } = setUp(t);
  await find("etcd@git:DIR#HEAD");
  const second = repository.commit("empty");
  repository.git("clone", "--bare", ".", join(folder, "bare"));
  repository.write({ "reports/verdict.json": "{}" });
  const { identity } = await find("etcd@git:DIR");
  await find(`etcd@git:${folder}/bare#main`);
  assert.deepEqual([identity.commit, identity.dirty, messages.length], [second, false, 1]);
  await assert.rejects(find(`etcd@git:${folder}/bare`), /has no working tree: add #REVISION$/);
});

test("an edit does not change the target of a command that is running", async (t) => {
  const { repository, printedBy } = setUp(t);
  await withPinnedSources(async () => {
    await printedBy("etcd@git:DIR");
    repository.write({ "server/main.go": "echo later\n" });
    assert.deepEqual(await printedBy("etcd@git:DIR"), ["first"]);
  });
  assert.deepEqual(await printedBy("etcd@git:DIR"), ["later"]);
});

test("a source that cannot be built gets one line with the cause, and leaves nothing in the cache", async (t) => {
  const { folder, find } = setUp(t, { ...GO_FILES, "server/main.go": "broken" });
  for (const [text, message] of [
    ["etcd@git:DIR", /^[^:]*: \.\/main\.go:1:1: undefined: broken$/],
    ["etcd@git:DIR#nowhere", /has no commit "nowhere"$/],
    ["etcd@git:DIR/server", /is not a repository, but a folder of .*store$/],
    ["etcd@git:DIR/missing", /does not exist/],
    ["etcd@git:DIR+failpoints", /has no failpoints$/],
    ["ts@git:DIR", /does not hold etcd-ts/],
  ] as const)
    await assert.rejects(find(text), { name: "TargetError", message });
  assert.deepEqual(readdirSync(join(folder, "faultline/source-builds")), []);
});

test("a module outside the repository is refused, because the cache would miss its changes", async (t) => {
  const { repository, find } = setUp(t);
  for (const path of ["/src/raft", "../../raft"]) {
    repository.write({ "server/go.mod": `replace (\n\traft => ${path}\n)\n` });
    await assert.rejects(find("etcd@git:DIR"), /go\.mod uses \S+\/raft, which is outside the repository/);
  }
});

test("with a newer Go, an instrumented build uses a copy of a downloaded toolchain", async (t) => {
  const { folder, write, find, printedBy } = setUp(t);
  const report = (version: string, root: string): string =>
    `printf '{"GOVERSION":"%s","GOOS":"linux","GOARCH":"amd64","GOROOT":"%s"}' "${version}" "${root}"`;
  write("bin/go", `#!/bin/sh\n${report("$(printenv GOTOOLCHAIN || echo go1.28.0)", `${folder}/modules/go`)}`);
  const initialize = '[ "$2" = init ] && echo go 1.27.5 >go.mod';
  write(
    "modules/go/bin/go",
    `#!/bin/sh\n${report("go1.27.5", "$GOROOT")}\necho "echo $0 $2" >main.go\n${initialize}${GO_BUILD}`,
  );
  for (const [file, patches] of Object.entries(PATCHES))
    write(`modules/go/src/${file}`, patches.map(([anchor]) => anchor).join(" "));
  const [compiledWith = ""] = await printedBy("etcd@git:DIR+instrumented");
  assert.match(compiledWith, /\/faultline\/go-toolchains\/\w+\/bin\/go -overlay=/);
  const [binary = ""] = (await find("etcd@3.5.4+instrumented")).command;
  assert.equal(readFileSync(join(binary, "../go.mod"), "utf8"), "go 1.27.5\n", "the compiler wrote a release's go.mod");
});

test("commits of etcd-ts share their dependencies by lock file, and their build by its inputs", async (t) => {
  const manifests = { "package.json": '{"version":"9.0.0"}', "package-lock.json": "1", "tsconfig.json": "{}" };
  const { folder, repository, messages, write, find } = setUp(t, { ...manifests, "src/etcd/main.ts": "first" });
  write("tsc", "#!/bin/sh\nmkdir -p dist/src/etcd && cp src/etcd/main.ts dist/src/etcd/main.js");
  write("bin/npm", `#!/bin/sh\nmkdir -p node_modules/.bin && cp ${folder}/tsc node_modules/.bin`);
  const stepsAfter = async (files: Readonly<Record<string, string>>): Promise<unknown> => {
    repository.write(files);
    repository.git("add", "--all");
    await find("ts@git:DIR");
    return messages.splice(0).map((message) => message.split(" ")[0]);
  };
  assert.deepEqual(await stepsAfter({}), ["installing", "building"]);
  assert.deepEqual(await stepsAfter({ "README.md": "" }), []);
  assert.deepEqual(await stepsAfter({ "src/etcd/main.ts": "second" }), ["building"]);
  assert.deepEqual(await stepsAfter({ "package-lock.json": "2" }), ["installing", "building"]);
  rmSync(join(folder, "faultline/source-dependencies"), { recursive: true });
  const { command, label } = await find("ts@git:DIR", true);
  assert.match(`${label}: ${command.join(" ")}`, /^etcd-ts 9\.0\.0 \(\w{7}-dirty\): .*mutants\/main\.js healthy$/);
  assert.ok(existsSync(join(command.at(-2) as string, "../../../../node_modules/.bin/tsc")));
});

test("a commit of etcd-ts restores with its server, without another build, unless it is too old for that", async (t) => {
  const folder = temporaryDirectory(t);
  const repository = new ScratchRepository(join(folder, "store"));
  const { "src/etcdctl/restore.ts": _, ...older } = standInFiles();
  const commits = [repository.commit("older", older), repository.commit("newer", standInFiles())];
  const messages: string[] = [];
  const context = { environment: standInTools(folder), log: (text: string) => messages.push(text), signal: t.signal };
  const find = (commit: string, restoresBackup: boolean) =>
    findProgram(readLaunchedTarget(`ts@git:${repository.root}#${commit}`, KINDS, "test"), KINDS, {
      ...context,
      restoresBackup,
    });
  const { command } = await find(commits[1], false);
  messages.length = 0;
  assert.deepEqual((await find(commits[1], true)).restoreTool, { command: [process.execPath, command.at(-1)] });
  assert.deepEqual(messages, []);
  await assert.rejects(find(commits[0], true), { missing: "restore-program" });
});

test("a commit's simulator is compiled only when it is asked for, and has the identity of its server", async (t) => {
  const manifests = { "package.json": '{"version":"9.0.0"}', "package-lock.json": "1", "tsconfig.json": "{}" };
  const { folder, repository, environment, messages, write, find } = setUp(t, { ...manifests, "src/etcd/main.ts": "" });
  write("tsc", "#!/bin/sh\nmkdir -p dist/src && cp tsconfig.json dist/src/main.js");
  write("bin/npm", `#!/bin/sh\nmkdir -p node_modules/.bin && cp ${folder}/tsc node_modules/.bin`);
  const { identity } = await find("ts@git:DIR");
  assert.ok(!existsSync(join(folder, "faultline/source-simulators")));
  const context = { environment, log: (text: string) => messages.push(text), signal: new AbortController().signal };
  messages.length = 0;
  for (const revision of ["", "#main"]) {
    const { program, build } = await findSimulator(`ts@git:${repository.root}${revision}`, context);
    assert.deepEqual([build, messages.length], [identity, 1]);
    assert.ok(JSON.parse(readFileSync(program.at(-1), "utf8")).include.includes("src/commands/sim"));
  }
});

test("index flags hide neither an edit nor a deletion", async (t) => {
  for (const flags of [["--skip-worktree"], ["--assume-unchanged"], ["--skip-worktree", "--assume-unchanged"]]) {
    const { repository, printedBy } = setUp(t, { ...GO_FILES, "server/gone.go": "echo gone\n" });
    for (const flag of flags) repository.git("update-index", flag, "server/main.go", "server/gone.go");
    repository.write({ "server/main.go": "echo other\n" });
    rmSync(join(repository.root, "server/gone.go"));
    const before = contentsOf(repository.root);
    assert.deepEqual(await printedBy("etcd@git:DIR"), ["other"], flags.join());
    assert.deepEqual(contentsOf(repository.root), before);
  }
});

test("a file that a sparse checkout leaves out is built as committed, unless it has been written", async (t) => {
  for (const index of ["--sparse-index", "--no-sparse-index"]) {
    const files = { ...GO_FILES, "server/absent.go": "echo absent\n", "client/client.go": "" };
    const { repository, find, printedBy } = setUp(t, files);
    repository.git("sparse-checkout", "set", "--cone", index, "client");
    assert.equal((await find("etcd@git:DIR")).identity.dirty, false);
    repository.write({ "server/main.go": "echo edited\n" });
    assert.deepEqual(await printedBy("etcd@git:DIR"), ["absent", "edited"]);
  }
});

test("a clone's remote branches and a path from ~ name a source", async (t) => {
  const { folder, repository, commit, find } = setUp(t);
  repository.git("checkout", "-b", "release");
  const release = repository.commit("second");
  repository.git("checkout", "main");
  const clone = join(folder, "clone");
  repository.git("clone", ".", clone);
  const commitOf = async (revision: string) => (await find(`etcd@git:~/clone#${revision}`)).identity.commit;
  assert.deepEqual([await commitOf("release"), await commitOf("release~1")], [release, commit]);
  repository.git("-C", clone, "remote", "rename", "origin", "upstream");
  assert.equal(await commitOf("release"), release);
  repository.git("-C", clone, "remote", "add", "--fetch", "fork", repository.root);
  await assert.rejects(commitOf("release"), /write #fork\/release or #upstream\/release$/);
  repository.git("-C", clone, "branch", "release", commit);
  assert.equal(await commitOf("release"), commit);
  await assert.rejects(commitOf("release~1"), /has no commit/);
});

test("a workspace that reaches outside the repository is refused", async (t) => {
  const { folder, repository, environment, write, find } = setUp(t, { ...GO_FILES, ".gitignore": "go.work\n" });
  write("raft/go.mod", "");
  symlinkSync(join(folder, "raft"), join(repository.root, "link"));
  repository.commit("link", { "tools/go.mod": "replace raft v1.0.0 => ../../raft" });
  new ScratchRepository(join(repository.root, "nested")).commit("first", { "go.mod": "", "raft.go": "" });
  for (const [workspace, message] of [
    ["use (\n\t./server // ours\n\t../raft\n)", /^go\.work uses \.\.\/raft, which is outside the repository/],
    ['use ./server\nreplace raft => "../my raft"', /^go\.work uses \.\.\/my raft, which is outside/],
    ["use ./server\nuse ./tools", /^tools\/go\.mod uses \.\.\/\.\.\/raft, which is outside/],
    ["use link", /^go\.work uses link, which is outside/],
    ["use ./nested", /a repository of its own/],
  ] as const) {
    repository.write({ "go.work": workspace });
    await assert.rejects(find("etcd@git:DIR"), { name: "TargetError", message });
  }
  rmSync(join(repository.root, "go.work"));
  write("go.work", "use ./raft");
  await find("etcd@git:DIR");
  write("go.work", 'use ./raft\nuse "./my: store/server"');
  await assert.rejects(find("etcd@git:DIR"), /which is not the repository's go\.work: set GOWORK=off/);
  await find("etcd@git:DIR#main");
  Object.assign(environment, { GOWORK: "off" });
  await find("etcd@git:DIR");
});

test("a stored plan and command name the commits that were tested", async () => {
  const from = "etcd@git:.#main+instrumented+failpoints";
  const to = "etcd@git:.#main-2";
  const upgrading = `${PLAN}faults: [{ upgrade: { to: "${to}" }, phase: a }]`;
  const loaded = await loadPlanText(upgrading, "p.yaml", ".", { target: from, trust: true });
  const at = (commit: string) => ({ version: "3.7.5", commit, dirty: false });
  const asked = { ...loaded, command: `run --target '${from}' --upgrade-to '${to}'` };
  const { plan, command } = atTestedCommits(asked, at("aa"), new Map([[to, { identity: at("bb") }]]));
  assert.equal(command, "run --target 'etcd@git:.#aa+instrumented+failpoints' --upgrade-to 'etcd@git:.#bb'");
  assert.equal(formatTarget(plan.target, KINDS), "etcd@git:.#aa+failpoints+instrumented");
  assert.match(JSON.stringify(plan.faults), /"to":"etcd@git:\.#bb"/);
});
