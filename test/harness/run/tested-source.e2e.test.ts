/** Repeats runs of a source target after its repository has changed. The "build" is a script that starts etcd-ts. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { shellLine } from "../../../src/base/shell-word.ts";
import { readSamples } from "../../../src/harness/stored/run-files.ts";
import { etcdTsCommand } from "../../../src/harness/targets/etcd-ts.ts";
import { ScratchRepository } from "../../support/git.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const PLAN =
  "name: p\nmembers: 1\nphases: [{ name: a, open: { ratePerSecond: 50 }, duration: 200ms, mix: { put: 1 } }]";
const GO = '#!/bin/sh\n[ "$1" = build ] || exit 0\nwhile [ "$1" != -o ]; do shift; done\ninstall main.go "$2"';
const SERVER = `#!/bin/sh\n[ "$1" = --version ] && exec echo etcd Version: 3.7.5\n${shellLine("exec", etcdTsCommand(null))} "$@"`;

test("a run of a branch repeats its commit, and a run of a working tree says that this has changed", (t) => {
  const folder = temporaryDirectory(t);
  const repository = new ScratchRepository(join(folder, "store"));
  const commit = repository.commit("first", { "go.mod": "", "main.go": SERVER, "etcdmain/a.go": "" });
  writeFileSync(join(folder, "go"), GO, { mode: 0o755 });
  writeFileSync(join(folder, "p.yaml"), PLAN);
  const env = { ...process.env, PATH: `${folder}:${process.env["PATH"]}`, XDG_CACHE_HOME: folder };
  const run = (out: string, ...args: readonly string[]) => {
    const line = [resolve("dist/src/main.js"), "run", ...args, "--out", out];
    const { stderr } = spawnSync(process.execPath, line, { cwd: folder, env, encoding: "utf8" });
    assert.ok(existsSync(join(folder, out)), stderr);
    const path = join(folder, out, readdirSync(join(folder, out)).find((name) => /^\d/.test(name)) ?? "");
    return { path, stderr, ...readSamples(path) };
  };
  const ofBranch = run("a", "p.yaml", "--target", "etcd@git:store#main");
  assert.ok(ofBranch.command.includes(`'etcd@git:store#${commit}'`), ofBranch.command);
  repository.commit("second", { "etcdmain/a.go": "pulled" });
  const repeated = run("b", ofBranch.path, "--trust");
  assert.equal(repeated.environment.build?.commit, commit);
  repository.write({ "etcdmain/a.go": "edited" });
  const ofTree = run("c", ofBranch.path, "--target", "etcd@git:store");
  const warning = /warning: .*(working tree|store#)/;
  assert.doesNotMatch(repeated.stderr + ofTree.stderr, warning);
  repository.write({ "etcdmain/a.go": "edited again" });
  assert.match(run("d", ofTree.path, "--trust").stderr, warning);
});
