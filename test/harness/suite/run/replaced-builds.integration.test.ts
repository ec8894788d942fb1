/** What a build's hash covers, and what a suite does when it changes. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readLaunchedTarget } from "../../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../../src/harness/targets/catalogue.ts";
import { findRoles } from "../../../../src/harness/targets/file/programs.ts";
import { findProgram } from "../../../../src/harness/targets/resolve.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
const HEAD = "name: builds\nbudget: 10m\nmustFail: null\n";

function targetOf(text: string) {
  return readLaunchedTarget(text, TARGET_KINDS, "test");
}

test("a suite starts over if a binary has other content, even one whose plans have all run", async (t) => {
  for (const [code, runs] of [
    ["sync", 2],
    ["skip", 3],
  ] as const) {
    const fake = fakeSuiteRunner(t);
    const binary = join(fake.reports, "etcd");
    const install = (text: string): void =>
      writeFileSync(binary, `#!/bin/sh\necho 'etcd Version: 3.6.4' # ${text}\n`, { mode: 0o755 });
    install("sync");
    const { identity } = await findProgram(targetOf(`etcd=${binary}`), TARGET_KINDS, context);
    const suite = await suiteOf(`${HEAD}targets: ["etcd=${binary}", ts]\nplans: [steady]\n`);
    await fake.run(suite, (_, __, stop) => {
      stop("SIGINT");
      return { build: identity };
    });
    install(code);
    await fake.run(suite, () => ({}));
    assert.equal(fake.ran.length, runs);
    assert.equal(/was 3\.6\.4 \[files:\w+\], and is now 3\.6\.4 \[/.test(fake.logged.join("\n")), code === "skip");
  }
});

test("a run is inconclusive if a later one has another hash of the same scope", async (t) => {
  const suite = await suiteOf(`${HEAD}plans: [steady, short, safety]\n`);
  const outcomesOf = async (...hashes: (string | undefined)[]): Promise<string> => {
    const { runs } = await fakeSuiteRunner(t).run(suite, (_, count) => ({
      build: { version: "1", commit: "aaaaaaa", dirty: false, hash: hashes[count - 1] },
    }));
    return runs.map(({ outcome }) => outcome).join(" ");
  };
  assert.equal(await outcomesOf("image:1", "image:2", "files:3"), "inconclusive passed passed");
  assert.equal(await outcomesOf(undefined, "image:2", "files:3"), "passed passed passed");
});

test("the hash of a target file or a plugin's target follows its script, and not its log", async (t) => {
  const folder = fakeSuiteRunner(t).reports;
  const file = join(folder, "store.yaml");
  const command = ["sh", "{dir}/server.sh", "{dir}/server.log", "{client}"];
  writeFileSync(file, JSON.stringify({ name: "store", roles: [{ name: "store", command }] }));
  const kind = { name: "mine", resolve: () => ({ command: command.map((word) => word.replace("{dir}", folder)) }) };
  for (const find of [
    () => findRoles(targetOf(file), context, "process"),
    () => findProgram({ kind: "mine" }, [kind], context),
  ]) {
    const hashOf = async (script: string, log: string) => {
      // The difference lies beyond the first chunk that is read.
      writeFileSync(join(folder, "server.sh"), script.padStart(300_000));
      writeFileSync(join(folder, "server.log"), log);
      return (await find()).identity.hash;
    };
    const hash = await hashOf("sync", "");
    assert.equal(await hashOf("sync", "started"), hash);
    assert.notEqual(await hashOf("skip", ""), hash);
  }
});

test("etcd-ts has one hash, whether or not a plan's faults need hooks", async () => {
  const plain = await findProgram({ kind: "ts" }, TARGET_KINDS, context);
  const hooked = await findProgram({ kind: "ts" }, TARGET_KINDS, { ...context, diskHooks: true });
  assert.match(plain.identity.hash ?? "", /^files:[0-9a-f]{16}$/);
  assert.equal(hooked.identity.hash, plain.identity.hash);
});
