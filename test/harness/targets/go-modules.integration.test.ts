/** Workspaces and vendor folders in source targets, with a real Go and a server that only prints a constant. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { onPath } from "../../../src/harness/host/exec.ts";
import { withBuildErrors } from "../../../src/harness/targets/build-errors.ts";
import { GO_ETCD } from "../../../src/harness/targets/go-etcd.ts";
import { buildGoSource } from "../../../src/harness/targets/source/build-go.ts";
import { withPinnedSources } from "../../../src/harness/targets/source/pinned.ts";
import { ScratchRepository } from "../../support/git.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const skip = onPath("go", process.env) === null && "Go is not installed";
const RAFT = "example.com/raft";
const SERVER_MANIFEST = `module example.com/server\ngo 1.22\nrequire ${RAFT} v1.0.0\nreplace ${RAFT} => ../stock\n`;
const raftSource = (name: string): string => `package raft\nconst Name = "${name}"\n`;
const raftModule = (name: string) => ({
  [`${name}/go.mod`]: `module ${RAFT}\ngo 1.22\n`,
  [`${name}/raft.go`]: raftSource(name),
});

const printing = (text: string): string =>
  `package main\nimport "os"\nfunc main() { os.Stdout.WriteString("${text}") }\n`;

function setUp(t: TestContext) {
  const folder = temporaryDirectory(t);
  const repository = new ScratchRepository(join(folder, "etcd"));
  repository.commit("first", {
    ".gitignore": "vendor\ngo.work\n",
    "server/go.mod": SERVER_MANIFEST,
    "server/main.go": `package main\nimport "${RAFT}"\nfunc main() { print(raft.Name) }\n`,
    "server/etcdmain/main.go": "package etcdmain\n",
    ...raftModule("stock"),
  });
  const env = { ...process.env, GOPROXY: "off", GOWORK: "", GOFLAGS: "-buildvcs=false" };
  const go = (...args: readonly string[]): string =>
    execFileSync("go", args, { cwd: join(repository.root, "server"), env, encoding: "utf8" }).trim();
  // Go's own cache would follow XDG_CACHE_HOME, and the runtime would be compiled again.
  const caches = { GOCACHE: go("env", "GOCACHE"), XDG_CACHE_HOME: folder };
  const messages: string[] = [];
  const contextWith = (variables: NodeJS.ProcessEnv = {}) => ({
    environment: { ...env, ...caches, ...variables },
    log: (text: string) => messages.push(text),
    signal: t.signal,
  });
  const builtRaft = async (variables: NodeJS.ProcessEnv = {}): Promise<string> => {
    const { signal } = t;
    const context = contextWith(variables);
    const { binary } = await withBuildErrors(
      buildGoSource({ kind: "git", repository: repository.root }, {}, context),
      signal,
    );
    return spawnSync(binary, { encoding: "utf8" }).stderr;
  };
  const target = { kind: "etcd", source: { kind: "git", repository: repository.root } } as const;
  const buildServer = () => GO_ETCD.resolve(target, contextWith());
  const builtTool = async (): Promise<string> => {
    const { command } = await GO_ETCD.describe(target).findRestoreTool(contextWith());
    return spawnSync(command[0], { encoding: "utf8" }).stdout;
  };
  return { repository, go, messages, builtRaft, buildServer, builtTool };
}

test("a workspace and its vendor folder are built, although git ignores them", { skip }, async (t) => {
  const { repository, go, builtRaft } = setUp(t);
  repository.write({ ...raftModule("fork"), "go.work": "go 1.22\nuse ./server\nuse ./fork\n" });
  assert.equal(await builtRaft(), "fork");
  assert.equal(await builtRaft({ GOWORK: "off" }), "stock");
  repository.write({ "go.work": "go 1.22\nuse ./server\n" });
  go("work", "vendor");
  repository.write({ [`vendor/${RAFT}/raft.go`]: raftSource("patched") });
  assert.equal(await builtRaft(), "patched");
});

test("a module's vendor folder is built, and one that Go does not use is reported", { skip }, async (t) => {
  const { repository, go, messages, builtRaft } = setUp(t);
  go("mod", "vendor");
  repository.write({ [`server/vendor/${RAFT}/raft.go`]: raftSource("patched") });
  assert.equal(await builtRaft(), "patched");
  assert.doesNotMatch(messages.join(), /warning/);
  repository.write({ "server/go.mod": SERVER_MANIFEST.replace("v1.0.0", "v1.1.0") });
  await assert.rejects(builtRaft(), /: inconsistent vendoring$/);
  assert.equal(await builtRaft({ GOFLAGS: "-mod=mod" }), "stock");
  assert.match(messages.join(), /warning: Go does not use server\/vendor\/ for the server/);
});

test("a checkout's restore tool is built from the same files as its server", { skip }, async (t) => {
  const { repository, buildServer, builtTool } = setUp(t);
  repository.commit("second", {
    "server/main.go": printing("etcd Version: 3.7.5"),
    "etcdutl/go.mod": "module example.com/etcdutl\ngo 1.22\n",
    "etcdutl/main.go": printing("committed"),
  });
  await withPinnedSources(async () => {
    await buildServer();
    repository.write({ "etcdutl/main.go": printing("edited") });
    assert.equal(await builtTool(), "committed");
  });
  assert.equal(await builtTool(), "edited");
  await withPinnedSources(async () => {
    await buildServer();
    repository.write({ "etcdutl/main.go": printing("edited again") });
    await assert.rejects(builtTool(), /has changed since etcd was built/);
  });
});

test("the restore tool of 3.4 is etcdctl, a package of the server's module", { skip }, async (t) => {
  const { repository, builtTool } = setUp(t);
  rmSync(join(repository.root, "server"), { recursive: true });
  repository.commit("second", {
    "go.mod": "module example.com/etcd\ngo 1.22\n",
    "main.go": printing("etcd Version: 3.4.23"),
    "etcdmain/main.go": "package etcdmain\n",
    "etcdctl/main.go": printing("own"),
  });
  assert.equal(await builtTool(), "own");
});
