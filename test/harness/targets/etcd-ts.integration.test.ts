/** Finding and identifying the etcd-ts of another checkout or installed package. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { findProgram } from "../../../src/harness/targets/resolve.ts";
import type { Program } from "../../../src/harness/targets/target.ts";
import { TargetError } from "../../../src/harness/targets/target.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const timeout = 30_000;

const options = { environment: process.env, log: () => undefined, signal: new AbortController().signal };

function find(directory: string): Promise<Program> {
  return findProgram({ kind: "ts", directory }, TARGET_KINDS, options);
}

function write(folder: string, files: Readonly<Record<string, string>>): string {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

const manifest = JSON.stringify({ name: "faultline", version: "9.8.7", type: "module" });
const MAIN = "dist/src/etcd/main.js";

test("this checkout works as ts=DIR and reports its version", { timeout }, async () => {
  assert.match((await find(".")).label, /^etcd-ts \d+\.\d+\.\d+( \([0-9a-f]+(-dirty)?\))?$/);
});

test("a package that was built without a stamp has a version and no commit", { timeout }, async (t) => {
  const folder = write(temporaryDirectory(t), { "package.json": manifest, [MAIN]: "" });
  assert.equal((await find(folder)).label, "etcd-ts 9.8.7");
});

test("a package's hash follows its server's code, with or without a bundle", { timeout }, async (t) => {
  for (const file of ["dist/src/bundle/etcd.bundle.js", "dist/src/etcd/wal/wal.js"]) {
    const hashOf = async (code: string) =>
      (await find(write(temporaryDirectory(t), { "package.json": manifest, [MAIN]: "", [file]: code }))).identity.hash;
    const hash = await hashOf("sync()");
    assert.equal(await hashOf("sync()"), hash);
    assert.notEqual(await hashOf("skip()"), hash);
  }
});

test("a checkout, the package built from it and one built from its archive name the commit", { timeout }, async (t) => {
  const [checkout, archive] = [temporaryDirectory(t), temporaryDirectory(t)];
  const stamper = "dist/src/harness/targets/stamp-main.js";
  write(checkout, { "package.json": manifest, [MAIN]: "", ".gitattributes": `${stamper} export-subst\n` });
  for (const folder of ["base", "env", "harness/host", "harness/targets"])
    cpSync(`dist/src/${folder}`, join(checkout, "dist/src", folder), { recursive: true });
  const git = (...words: string[]): Buffer =>
    execFileSync("git", ["-C", checkout, "-c", "user.name=t", "-c", "user.email=t@localhost", ...words]);
  git("init", "-q");
  git("add", "-f", ".");
  git("commit", "-q", "--no-gpg-sign", "-m", "first");
  const clean = { version: "9.8.7", commit: git("rev-parse", "HEAD").toString().trim(), dirty: false };
  const identify = async (folder: string) => {
    const { version, commit, dirty } = (await find(folder)).identity;
    return { version, commit, dirty };
  };
  assert.deepEqual(await identify(checkout), clean);

  const tarball = join(temporaryDirectory(t), "sources.tar");
  git("archive", "--output", tarball, "HEAD");
  execFileSync("tar", ["-x", "-f", tarball, "-C", archive]);
  execFileSync(process.execPath, [join(archive, stamper)]);
  assert.deepEqual(await identify(archive), clean);

  write(checkout, { [MAIN]: "// changed" });
  execFileSync(process.execPath, [join(checkout, stamper)]);
  // The surrounding repository gets a newer commit, as a user's project would.
  git("commit", "-q", "--no-gpg-sign", "-a", "-m", "second");
  const installed = write(join(checkout, "node_modules", "faultline"), { "package.json": manifest });
  cpSync(join(checkout, "dist"), join(installed, "dist"), { recursive: true });
  assert.deepEqual(await identify(installed), { ...clean, dirty: true });
  assert.equal((await find(installed)).label, `etcd-ts 9.8.7 (${clean.commit.slice(0, 7)}-dirty)`);
});

test("Go etcd's Git SHA is its commit, unless it was built without one", { timeout }, async (t) => {
  const commitOf = async (sha: string): Promise<string | null> => {
    const binary = join(temporaryDirectory(t), "etcd");
    writeFileSync(binary, `#!/bin/sh\necho 'etcd Version: 3.6.4\nGit SHA: ${sha}'\n`, { mode: 0o755 });
    const program = await findProgram({ kind: "etcd", source: { kind: "binary", binary } }, TARGET_KINDS, options);
    return program.identity.commit;
  };
  assert.equal(await commitOf("5400cdc"), "5400cdc");
  assert.equal(await commitOf("5400cdc-FAILPOINTS"), "5400cdc");
  assert.equal(await commitOf("Not provided (use ./build instead of go build)"), null);
});

test("a folder without a working server is rejected in one line, with the remedy", { timeout }, async (t) => {
  const fails = async (files: Readonly<Record<string, string>>, wanted: RegExp): Promise<void> => {
    await assert.rejects(find(write(temporaryDirectory(t), files)), (error) => {
      assert.ok(error instanceof TargetError, String(error));
      assert.match(error.message, wanted);
      assert.ok(!error.message.includes("\n"), error.message);
      return true;
    });
  };
  await fails({ "package.json": manifest }, / npm ci && npm run build/);
  await fails(
    { "package.json": manifest, [MAIN]: 'import "no-such-package";' },
    / does not start: .*Cannot find package 'no-such-package'.* npm ci && npm run build/,
  );
});
